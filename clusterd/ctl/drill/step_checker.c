/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The checker proves that it can fail.  The faults are written to a guest's real disk, so the proof
 * covers the whole way: the guest, the agent, the volume and the check.
 */
#include <errno.h>

#include "clusterd/ctl/drill/worker.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "drill/stamps/stamp.h"

#define STAMPS_MIN 8u

static enum core_finding disk_finding(struct drill *d, const char *name)
{
	json_auto_t *requests = json_pack("[o]", drill_disk_request(d, name, 0));
	json_auto_t *verdicts =
		drill_disks_check(d, ctl_text(drill_guest(d, name), "node"), requests);

	return (enum core_finding)ctl_number(json_array_get(verdicts, 0), "finding");
}

static uint64_t newest_ack(const struct drill *d, const char *name)
{
	return (uint64_t)ctl_number(drill_guest_record(d, drill_guest(d, name)), "seq");
}

/* The volume's owner refuses writes until a moment after the VM has stopped. */
static void stamp_put(struct drill *d, const char *path, const uint8_t *bytes, uint64_t offset)
{
	const long end_ms = ctl_now_ms() + DRILL_START_MS;
	int rc;

	do {
		CL_CLEANUP_CLOSE int fd = open(path, O_WRONLY | O_DSYNC | O_CLOEXEC);

		rc = fd < 0 ? -errno : cl_write_at(fd, bytes, STAMP_BYTES, offset);
	} while (rc == -ETXTBSY && drill_wait(d, end_ms));
	if (rc < 0)
		drill_find(d, CORE_FOUND_UNREADABLE, "%s: %s", path, strerror(-rc));
}

/* Replaces the stamp by zeros, or by that of a rival, and puts it back after the check. */
static void fault_plant(struct drill *d, const char *name, uint64_t seq, enum core_finding expected)
{
	const uint64_t offset = stamp_slot_offset(seq - 1);
	uint8_t original[STAMP_BYTES], planted[STAMP_BYTES] = { 0 };
	CL_CLEANUP_CLOSE int fd = -1;
	char path[CD_PATH_MAX];
	struct stamp stamp;

	drill_disk_path(drill_guest(d, name), path, sizeof(path));
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || cl_read_at(fd, original, STAMP_BYTES, offset) < 0 ||
	    stamp_decode(original, &stamp) < 0) {
		drill_find(d, CORE_FOUND_UNREADABLE, "%s: %m", path);
		return;
	}
	stamp.wall_ns++;
	if (expected == CORE_FOUND_TWO_WRITERS)
		stamp_encode(&stamp, planted);
	stamp_put(d, path, planted, offset);
	if (disk_finding(d, name) != expected)
		drill_find(d, CORE_FOUND_CHECKER_BLIND, "expected %s",
			   core_finding(expected)->code);
	stamp_put(d, path, original, offset);
}

static bool guest_write(struct drill *d, char name[CL_NAME_MAX])
{
	const long end_ms = ctl_now_ms() + DRILL_START_MS;
	char node[CL_NAME_MAX], error[DRILL_ERROR_MAX];

	(void)snprintf(
		node, sizeof(node), "%s",
		ctl_text(ctl_find(json_object_get(d->view, "nodes"), "state", "up"), "name"));
	if (!drill_guest_start(d, &(struct drill_guest_spec){ .node = node }, name))
		return false;
	do {
		if (!drill_guests_await(d, end_ms, error))
			return drill_find(d, CORE_FOUND_NO_GUEST, "%s", error);
	} while (newest_ack(d, name) < STAMPS_MIN);
	drill_disks_judge(d);
	return drill_change(d,
			    json_pack("{s:s s:s s:b}", "do", "vm-stop", "name", name, "force", 1),
			    error) ||
	       drill_find(d, CORE_FOUND_NOT_READY, "%s", error);
}

static void run(struct drill *d)
{
	char name[CL_NAME_MAX];

	if (!guest_write(d, name) || drill_has_failed(d))
		return;
	fault_plant(d, name, newest_ack(d, name), CORE_FOUND_WRITES_LOST);
	fault_plant(d, name, STAMPS_MIN / 2, CORE_FOUND_TWO_WRITERS);
	if (disk_finding(d, name))
		drill_find(d, CORE_FOUND_CHECKER_BLIND, "a sound disk is reported as damaged");
}

const struct drill_step drill_checker = { NULL, run };
