/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `vm backup`: the disks of a VM that runs here, at one moment, to a folder or to NBD exports (docs/design/disks.md#backup).
 * Nothing in the cluster changes.  The vmm may be its guest's: whatever it says is checked, and reaches only this backup's images.
 */
#include "clusterd/ctl/vm_backup.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clusterd/ctl/image_nbd.h"
#include "clusterd/ctl/ovf.h"
#include "clusterd/ctl/parse.h"
#include "clusterd/ctl/table.h"
#include "common/cl_backup.h"
#include "common/cl_cleanup.h"
#include "common/cl_ctl.h"
#include "common/cl_progress.h"

#define ASK_MS	       60000
#define FREEZE_MS      60000
#define PROGRESS_MS    200
#define DISK_BYTES_MAX (64ull << 40)
#define NUMBER_MAX     (CORE_DISK_SLOTS + 1)
#define ID_MASK	       ((1ull << 52) - 1) /* so that any reader of JSON keeps it */
#define DISK_TOKEN     "{disk}"

struct run {
	struct ctl_backup b;
	const char *name;
	const char *uri; /* NULL: to a folder */
	int fd;
	struct ctl_image *images[CTL_DISKS_MAX];
	uint64_t sizes[CTL_DISKS_MAX];
	uint64_t data_ends[CTL_DISKS_MAX]; /* a new file without a backing file has only zeros from here on */
	uint64_t taken_bytes;
	bool ready, frozen;
	char agent_error[256];
	uint8_t data[CL_BACKUP_DATA_MAX];
};

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
	interrupted = 1;
}

/* text may be the vmm's. */
static int fail(const struct run *run, const char *code, const char *text)
{
	char clean[512];

	ctl_clean_text(clean, sizeof(clean), text);
	ctl_progress_end(run->b.ctl);
	return ctl_error(run->b.ctl, CTL_FAILED, code, "VM %s: no backup: %s", run->name, clean);
}

static int image_fail(const struct run *run, unsigned disk)
{
	char text[800];

	snprintf(text, sizeof(text), "%.300s: %s", run->b.disks[disk].place, ctl_image_error());
	return fail(run, "EIO", text);
}

/* ---- the beginning -------------------------------------------------------------------------- */

static bool disks_take(struct run *run, const json_t *disks)
{
	struct ctl_backup *b = &run->b;
	json_int_t before = -1;
	const json_t *disk;
	size_t i;

	if (json_array_size(disks) > CTL_DISKS_MAX)
		return false;
	json_array_foreach(disks, i, disk) {
		json_int_t index = ctl_number(disk, "disk"), size = ctl_number(disk, "size");
		bool incremental = json_is_true(json_object_get(disk, "incremental"));

		if (index <= before || index >= NUMBER_MAX || size <= 0 || (uint64_t)size > DISK_BYTES_MAX || (incremental && !b->since))
			return false;
		before = index;
		run->sizes[i] = (uint64_t)size;
		b->disks[b->n_disks++] = (struct ctl_backup_disk){ (unsigned)index + 1, (uint64_t)size, incremental, "" };
	}
	/* A disk added since the status was read could be taken for the UEFI variables. */
	return b->n_disks && (!ctl_ovf_source(b->vm, 0) || (ctl_ovf_source(b->vm, b->n_disks - 1) && !ctl_ovf_source(b->vm, b->n_disks)));
}

static int vmm_ask(struct run *run, uint32_t mbps)
{
	json_t *args = json_pack("{s:I s:I s:I}", "backup", (json_int_t)run->b.id, "since", (json_int_t)run->b.since, "mbps", (json_int_t)mbps);
	struct timeval silence = { .tv_sec = run->b.ctl->timeout_s };
	CL_CLEANUP_FREE char *error = NULL;
	json_t *reply = NULL;
	int fd = ctl_vmm_stream(run->name, "backup", args, &reply, &error);
	bool ok;

	if (fd == -EOPNOTSUPP)
		return fail(run, "EOPNOTSUPP", "the vmm is from an older release; migrate or restart the VM to update the vmm");
	if (fd < 0)
		return fail(run, cl_errno_name(-fd), error ? error : strerror(-fd));
	run->fd = fd;
	(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &silence, sizeof(silence));
	ok = disks_take(run, json_object_get(reply, "disks"));
	json_decref(reply);
	return ok ? CTL_OK : fail(run, "EBADMSG", "invalid disk list from the vmm");
}

static int exports_name(struct run *run)
{
	const char *at = strstr(run->uri, DISK_TOKEN);

	if (!at && run->b.n_disks > 1)
		return fail(run, "EINVAL", "the VM has several disks: the URI needs " DISK_TOKEN " as a placeholder for the disk number");
	for (struct ctl_backup_disk *d = run->b.disks; d < run->b.disks + run->b.n_disks; d++)
		if (at)
			snprintf(d->place, sizeof(d->place), "%.*s%u%s", (int)(at - run->uri), run->uri, d->number, at + strlen(DISK_TOKEN));
		else
			snprintf(d->place, sizeof(d->place), "%s", run->uri);
	return CTL_OK;
}

static int images_open(struct run *run)
{
	int rc = run->uri ? exports_name(run) : ctl_backup_folder_images(&run->b);

	for (unsigned i = 0; i < run->b.n_disks && rc == CTL_OK; i++) {
		run->images[i] = ctl_image_open(run->b.disks[i].place, run->sizes[i]);
		if (!run->images[i])
			rc = image_fail(run, i);
	}
	return rc;
}

/* ---- the stream ----------------------------------------------------------------------------- */

static int bytes_take(const struct run *run, uint8_t *out, size_t len_bytes)
{
	while (len_bytes) {
		ssize_t n = interrupted ? -1 : read(run->fd, out, len_bytes);

		if (interrupted)
			return fail(run, "EINTR", "interrupted");
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EAGAIN)
			return fail(run, "ETIMEDOUT", "the vmm stopped sending data (--timeout)");
		if (n <= 0)
			return fail(run, "EPIPE", "the vmm aborted the backup: the VM has moved or stopped, or the target is too slow");
		out += n;
		len_bytes -= (size_t)n;
	}
	return CTL_OK;
}

/* True: the guest's agent has frozen its file systems; or, of fsthaw, they were frozen until now. */
static bool agent_ask(struct run *run, bool freeze)
{
	json_t *request = json_pack("{s:s s:s s:s}", "do", "vm-agent", "name", run->name, "action", freeze ? "fsfreeze" : "fsthaw");
	json_t *reply;
	bool done;

	if (freeze)
		json_object_set_new(request, "time_ms", json_integer(FREEZE_MS));
	(void)ctl_ask(run->b.ctl, request, ASK_MS, &reply);
	done = json_is_true(freeze ? json_object_get(reply, "ok") : json_object_get(json_object_get(reply, "guest"), "held"));
	if (!done)
		ctl_clean_text(run->agent_error, sizeof(run->agent_error),
			       ctl_text(reply, "error")[0] ? ctl_text(reply, "error") : "the guest did not stay frozen");
	json_decref(reply);
	return done;
}

static int finish_ask(struct run *run)
{
	const char word = CL_BACKUP_FINISH;

	if (run->ready)
		return fail(run, "EBADMSG", "invalid data from the vmm");
	run->ready = true;
	run->frozen = json_is_true(json_object_get(json_object_get(run->b.vm, "policy"), "guest_agent")) && agent_ask(run, true);
	/* If the vmm has gone, the stream says why. */
	(void)send(run->fd, &word, 1, MSG_NOSIGNAL);
	return CTL_OK;
}

static int record_take(struct run *run, const struct cl_backup_record *r)
{
	int rc = r->kind == CL_BACKUP_ZEROS ? CTL_OK : bytes_take(run, run->data, r->len_bytes);

	if (rc != CTL_OK || r->kind == CL_BACKUP_END)
		return rc;
	if (r->kind == CL_BACKUP_READY)
		return finish_ask(run);
	if (r->kind == CL_BACKUP_ERROR) {
		run->data[r->len_bytes] = '\0';
		return fail(run, "ECANCELED", (const char *)run->data);
	}
	run->taken_bytes += r->len_bytes;
	if (r->kind == CL_BACKUP_ZEROS && !run->uri && !run->b.disks[r->disk].incremental && r->offset_bytes >= run->data_ends[r->disk])
		return CTL_OK;
	if (r->kind == CL_BACKUP_DATA && r->offset_bytes + r->len_bytes > run->data_ends[r->disk])
		run->data_ends[r->disk] = r->offset_bytes + r->len_bytes;
	if (!ctl_image_write(run->images[r->disk], r->offset_bytes, r->kind == CL_BACKUP_DATA ? run->data : NULL, r->len_bytes))
		return image_fail(run, r->disk);
	return CTL_OK;
}

static void progress_show(const struct run *run, uint64_t left_bytes, long took_ms)
{
	double taken = (double)run->taken_bytes;
	char text[CL_PROGRESS_MAX];

	if (run->taken_bytes)
		ctl_progress(run->b.ctl, "VM %s: backup, %.0f MiB of disk data, %s", run->name, taken / (1 << 20),
			     cl_progress_text(text, taken, taken + (double)left_bytes, (uint64_t)took_ms));
}

static int stream_take(struct run *run)
{
	long began_ms = ctl_now_ms(), shown_ms = began_ms;
	struct cl_backup_record record = { 0 };
	uint8_t head[CL_BACKUP_HEAD_BYTES];
	int rc = CTL_OK;

	while (rc == CTL_OK && record.kind != CL_BACKUP_END) {
		rc = bytes_take(run, head, sizeof(head));
		if (rc == CTL_OK && cl_backup_decode(head, run->sizes, run->b.n_disks, &record) < 0)
			rc = fail(run, "EBADMSG", "invalid data from the vmm");
		if (rc == CTL_OK)
			rc = record_take(run, &record);
		if (rc == CTL_OK && ctl_now_ms() - shown_ms > PROGRESS_MS) {
			shown_ms = ctl_now_ms();
			progress_show(run, record.left_bytes, shown_ms - began_ms);
		}
	}
	run->frozen = run->frozen && agent_ask(run, false);
	for (unsigned i = 0; i < run->b.n_disks && rc == CTL_OK; i++)
		if (!ctl_image_flush(run->images[i]))
			rc = image_fail(run, i);
	ctl_progress_end(run->b.ctl);
	return rc;
}

/* ---- the command ---------------------------------------------------------------------------- */

static int result_show(struct run *run)
{
	struct ctl_backup *b = &run->b;
	json_t *disks = json_array();
	char size[24];

	for (const struct ctl_backup_disk *d = b->disks; d < b->disks + b->n_disks; d++) {
		json_array_append_new(disks, json_pack("{s:s s:I s:b}", "to", d->place, "size", (json_int_t)d->size_bytes, "incremental",
						       d->incremental));
		if (!b->ctl->json)
			printf("%s: %s\n", d->place, d->incremental ? "changes since the last backup" : "the whole disk");
	}
	if (b->ctl->json)
		return ctl_json(json_pack("{s:b s:s* s:I s:s* s:I s:b s:o}", "ok", 1, "warning", run->agent_error[0] ? run->agent_error : NULL,
					  "id", (json_int_t)b->id, "file", run->uri ? NULL : b->description,
					  "bytes", (json_int_t)run->taken_bytes, "frozen", run->frozen, "disks", disks));
	json_decref(disks);
	ctl_ovf_left_out(b->vm);
	ctl_size_text(run->taken_bytes, size, sizeof(size));
	printf("%s were read; %s\n", size,
	       run->frozen ? "the guest's file systems were frozen" : "no guest agent froze the file systems: the backup is crash-consistent");
	if (run->agent_error[0])
		printf("warning: %s\n", run->agent_error);
	if (run->uri)
		printf("next time: --since %llu\n", (unsigned long long)b->id);
	else if (b->ctl->cmd->run == ctl_task_worker) /* the last line is the task's result */
		printf("%s\n", b->description);
	else
		printf("to restore: clusterctl vm import %s --volume VOLUME\n", b->description);
	return CTL_OK;
}

static int backup_run(struct run *run, uint32_t mbps)
{
	struct sigaction action = { .sa_handler = on_signal };
	int rc = run->uri ? CTL_OK : ctl_backup_folder_open(&run->b, run->b.ctl->argv[1]);

	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	if (rc == CTL_OK && getrandom(&run->b.id, sizeof(run->b.id), 0) < 0)
		rc = fail(run, "EIO", strerror(errno));
	run->b.id = (run->b.id & ID_MASK) | 1;
	if (rc == CTL_OK)
		rc = vmm_ask(run, mbps);
	if (rc == CTL_OK)
		rc = images_open(run);
	if (rc == CTL_OK)
		rc = stream_take(run);
	if (run->fd >= 0)
		close(run->fd);
	for (unsigned i = 0; i < run->b.n_disks; i++)
		ctl_image_close(run->images[i]);
	if (rc == CTL_OK && !run->uri)
		rc = ctl_backup_folder_keep(&run->b);
	ctl_backup_folder_close(&run->b);
	return rc == CTL_OK ? result_show(run) : rc;
}

static int options_take(struct run *run, uint32_t *ret_mbps)
{
	const struct ctl *ctl = run->b.ctl;

	if (strncmp(ctl->argv[1], "nbd", 3) == 0 && strstr(ctl->argv[1], "://"))
		run->uri = ctl->argv[1];
	if (ctl->since && (!run->uri || ctl->full))
		return ctl_usage_error(ctl, "--since requires an NBD URI and excludes --full; a directory records its last backup");
	if (ctl->since && ctl_number_parse(ctl->since, 1, ID_MASK, &run->b.since) < 0)
		return ctl_usage_error(ctl, "--since: expected the number printed by the last backup");
	return ctl_limit_get(ctl, ret_mbps);
}

static int backup_here(struct ctl *ctl)
{
	CL_CLEANUP_FREE struct run *run = calloc(1, sizeof(*run));
	const char *state, *node;
	json_t *status;
	uint32_t mbps = 0;
	int rc;

	if (!run)
		abort();
	run->b.ctl = ctl;
	run->fd = -1;
	run->name = ctl_name_arg(ctl, 0);
	rc = run->name ? options_take(run, &mbps) : CTL_USAGE;
	if (rc == CTL_OK)
		rc = ctl_vm_get(ctl, run->name, &status, &run->b.vm);
	if (rc != CTL_OK)
		return rc;
	state = ctl_text(run->b.vm, "state");
	node = ctl_text(run->b.vm, "node");
	if (strcmp(state, "running") != 0)
		rc = ctl_error(ctl, CTL_FAILED, "EBUSY", "VM %s is %s: `vm backup` is for a running VM, `vm export` for a stopped one", run->name,
			       state);
	else if (strcmp(node, ctl_text(status, "node")) != 0)
		rc = ctl_error(ctl, CTL_FAILED, "EREMOTE", "VM %s runs on node %s: run the backup there", run->name, node);
	else
		rc = backup_run(run, mbps);
	json_decref(status);
	return rc;
}

int ctl_vm_backup(struct ctl *ctl)
{
	return ctl->background ? ctl_task_submit_copy(ctl, "vm-backup") : backup_here(ctl);
}
