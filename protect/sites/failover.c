/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The tasks at the replica site: unplanned failover, test failover, and removal. */
#include "clusterd/core/protect/syntax.h"
#include "protect/sites/sites.h"
#include "protect/worker/source.h"

#define TEST_NETWORK	 "dr-test"
#define ISOLATED_NETWORK "dr-isolated"
#define STANDBY_MS	 60000u

static struct pr_replica replica;
static struct pr_promotion promotion;

static int lock(const char *name)
{
	replica.name = name;
	return pr_replica_lock(&replica);
}

static bool uses_test_files(const json_t *vm)
{
	const char *prefix = pr_format("%s/" PR_TEST_DIRECTORY "/", replica.dir.relative);

	for (size_t i = 0; pr_disk_at(vm, i); i++)
		if (pr_is(pr_disk_at(vm, i), "volume", replica.dir.volume) &&
		    !strncmp(pr_text(pr_disk_at(vm, i), "path"), prefix, strlen(prefix)))
			return true;
	return false;
}

static int test_vm_note(struct pr_dir *test, const char *name)
{
	json_auto_t *view = NULL;
	const int rc = pr_view(name, &view);

	return rc < 0 ? rc
		      : pr_file_replace(test, PR_TEST_VM_FILE,
					pr_text(pr_get(pr_get(view, "vm"), "machine"), "uuid"));
}

/* Without the file, the test was interrupted or begun by an older release. */
static bool is_test_vm(const json_t *vm)
{
	char uuid[40] = "";

	(void)pr_file_read(&replica.dir, PR_TEST_DIRECTORY "/" PR_TEST_VM_FILE, 0, uuid,
			   sizeof(uuid) - 1);
	return uuid[0] ? pr_is(pr_get(vm, "machine"), "uuid", uuid)
		       : core_tags_meet(pr_text(vm, "tags"), CORE_TEST_TAG);
}

/* Looks at every VM: the test VM may have been renamed, and another VM may have one of its disks.
 */
static int test_vm_find(json_t **ret_vm)
{
	json_auto_t *status = NULL, *view = NULL;
	int rc = pr_call(json_pack("{s:s}", "do", "status"), &status);
	const json_t *vm;

	for (size_t i = 0; rc == 0 && (vm = json_array_get(pr_get(status, "vms"), i)); i++) {
		rc = pr_view(pr_text(vm, "name"), &view);
		if (rc < 0 || !uses_test_files(pr_get(view, "vm")))
			continue;
		if (*ret_vm || !is_test_vm(pr_get(view, "vm")))
			return pr_fail(
				-EBUSY,
				"VM %s has a disk of the test failover, which is to be deleted; "
				"detach that disk first",
				pr_text(vm, "name"));
		*ret_vm = json_pack("{s:O s:O}", "name", pr_get(vm, "name"), "uuid",
				    pr_get(pr_get(pr_get(view, "vm"), "machine"), "uuid"));
	}
	return rc;
}

static int test_end(void)
{
	const char *directory = pr_format("%s/" PR_TEST_DIRECTORY, replica.dir.path);
	json_auto_t *vm = NULL;
	int rc;

	if (access(directory, F_OK) < 0)
		return errno == ENOENT ? 0 : pr_errno(directory);
	rc = test_vm_find(&vm);
	if (rc == 0 && vm) {
		json_t *stop = json_pack("{s:s s:b}", "do", "vm-stop", "force", 1);

		json_object_update(stop, vm);
		(void)pr_change(stop);
		json_object_set_new(vm, "do", json_string("vm-delete"));
		rc = pr_change(json_incref(vm));
	}
	if (rc == 0)
		pr_files_remove(directory, "*");
	return rc;
}

static int incomplete_cds_eject(const char *name)
{
	const json_t *disk;
	int rc = 0;

	for (size_t i = 0; rc == 0 && (disk = pr_disk_at(promotion.files, i)); i++)
		if (pr_flag(disk, "incomplete"))
			rc = pr_change(json_pack("{s:s s:s s:s++}", "do", "vm-disk-remove", "name",
						 name, "disk", pr_text(disk, "volume"), "/",
						 pr_text(disk, "path")));
	return rc;
}

/* For the result. */
static const char *cds_note(int eject_rc)
{
	for (size_t i = 0; pr_disk_at(promotion.files, i); i++)
		if (pr_flag(pr_disk_at(promotion.files, i), "incomplete"))
			return eject_rc < 0 ? "; warning: its CD is incomplete, and was not ejected"
					    : "; its CD was still being copied, and is ejected";
	return "";
}

/* Defines the VM. 1: some NICs are on the isolated network, which is created unless the user chose
 * it. */
static int place(const char *name, const char *mode, const char *isolated, bool create)
{
	json_auto_t *request = pr_promotion_request(&replica, &promotion, mode), *reply = NULL;
	bool unmapped;
	int rc;

	json_object_update_new(
		request, json_pack("{s:s s:s s:b}", "name", name, "isolated", isolated, "look", 1));
	rc = pr_call(json_incref(request), &reply);
	unmapped = json_array_size(pr_get(reply, "unmapped"));
	if (unmapped && create)
		rc = pr_change(json_pack("{s:s s:s s:s s:{s:s}}", "do", "network-create", "kind",
					 "switch", "name", isolated, "settings", "type",
					 "private"));
	json_object_del(request, "look");
	rc = rc < 0 && rc != -EEXIST ? rc : pr_change(json_incref(request));
	return rc < 0 ? rc : unmapped;
}

static const char *point_time(void)
{
	const time_t at = (time_t)(pr_number(promotion.point, "time_ms") / 1000);
	static char text[40];
	struct tm local;

	return localtime_r(&at, &local) && strftime(text, sizeof(text), "%F %T", &local) ? text
											 : "?";
}

static int point_select(const json_t *request)
{
	const int rc = pr_replica_open(&replica, NULL);

	return rc < 0 ? rc : pr_promotion_begin(&replica, pr_text(request, "point"), &promotion);
}

/* The vmm of an interrupted planned failover is killed when this task begins, or fenced with its
 * node. */
static int standby_await(void)
{
	const uint64_t end_ms = cl_now_ms() + STANDBY_MS;
	int rc = 0;

	while (rc == 0 && pr_flag(pr_get(replica.view, "vm"), "active")) {
		if (cl_now_ms() > end_ms)
			return pr_fail(-EBUSY,
				       "the standby VM has not stopped yet; see `why vm %s`",
				       replica.name);
		poll(NULL, 0, 100);
		rc = pr_view(replica.name, &replica.view);
	}
	return rc;
}

int pr_failover_run(const char *name, const json_t *request)
{
	const json_t *manifest;
	int rc = lock(name);
	const bool loses_backups =
		pr_flag(replica.record, "backed_up") && !pr_flag(replica.view, "backed_up");
	const char *cds;
	bool runs;

	rc = rc < 0 ? rc : standby_await();
	rc = rc < 0 ? rc : test_end();
	rc = rc < 0 ? rc : point_select(request);
	rc = rc < 0 ? rc : pr_promotion_files(&replica, &promotion, NULL);
	rc = rc < 0 ? rc : place(name, "failover", ISOLATED_NETWORK, true);
	if (rc < 0)
		return rc;
	cds = cds_note(incomplete_cds_eject(name));
	manifest = pr_get(promotion.point, "manifest");
	runs = pr_flag(pr_get(manifest, "machine"), "run");
	(void)pr_tracking_begin(name, promotion.files,
				promotion.map_id); /* without it, hashes are compared */
	pr_replica_erase(&replica);
	if (runs && pr_vm_change("vm-start", name) < 0)
		return pr_fail(-EIO, "VM %s has failed over, but did not start: %s", name,
			       pr_error);
	printf("VM %s has failed over to the point of %s and %s%s%s%s\n", name, point_time(),
	       runs ? "is running" : "is stopped, as it was then",
	       rc ? "; unmapped NICs are on " ISOLATED_NETWORK : "", cds,
	       loses_backups ? "; warning: no backup job at this site includes the VM" : "");
	return 0;
}

int pr_test_run(const char *name, const json_t *request)
{
	const char *network = pr_text(request, "network");
	const char *test_name = pr_format("%.*s-test", (int)(CL_NAME_MAX - sizeof("-test")), name);
	struct pr_dir test;
	int rc;

	replica = (struct pr_replica){ .name = name, .tests = true };
	rc = pr_replica_find(&replica);
	if (rc == 0 && (pr_flag(request, "stop") || !pr_replica_is_tested(&replica)))
		rc = test_end();
	if (rc == 0 && pr_flag(request, "stop"))
		return printf("VM %s: the test failover has ended\n", name) < 0;
	if (rc == 0 && pr_replica_is_tested(&replica))
		return pr_fail(-EBUSY, PR_TEST_RUNS);
	rc = rc < 0 ? rc : pr_replica_lock(&replica);
	rc = rc < 0 ? rc : point_select(request);
	rc = rc < 0 ? rc : pr_separation_reset(&replica);
	rc = rc < 0 ? rc
		    : pr_dir_open(&test, replica.dir.volume,
				  pr_format("%s/" PR_TEST_DIRECTORY, replica.dir.relative));
	if (rc < 0)
		return rc;
	rc = pr_promotion_files(&replica, &promotion, &test);
	rc = rc < 0 ? rc
		    : place(test_name, "test", network[0] ? network : TEST_NETWORK, !network[0]);
	rc = rc < 0 ? rc : test_vm_note(&test, test_name);
	rc = rc < 0 ? rc : incomplete_cds_eject(test_name);
	rc = rc < 0 ? rc : pr_vm_change("vm-start", test_name);
	if (rc < 0) {
		const char *error = pr_format("%s", pr_error);

		(void)test_end();
		return pr_fail(rc, "%s", error);
	}
	printf("VM %s is running from the point of %s; end the test with `replica test %s "
	       "--stop`\n",
	       test_name, point_time(), name);
	return 0;
}

int pr_remove_run(const char *name, const json_t *request)
{
	int rc = lock(name);
	const bool standby = pr_get(replica.view, "vm");
	bool whole;

	rc = rc < 0 ? rc : test_end();
	whole = rc == 0 && standby && point_select(request) == 0;
	rc = rc < 0 ? rc : pr_act("delete", replica.record, json_object());
	if (rc < 0)
		return rc;
	pr_replica_erase(&replica);
	printf("VM %s: the replica is deleted%s\n", name,
	       !standby ? ""
	       : whole	? "; the standby VM remains for `vm claim` or `vm delete`"
			: "; the standby VM remains, but its disks are inconsistent");
	return 0;
}
