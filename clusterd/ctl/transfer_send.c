/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `vm migrate --to-cluster`: passes what the VM's vmm sends to `vm receive` of the other cluster, and carries the word between
 * the two logs.  The other side is told to run the VM only after this log has said that it has left.
 */
#include "clusterd/ctl/transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/core/vm/disk_format.h"
#include "clusterd/ctl/ovf.h"
#include "clusterd/ctl/table.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_progress.h"
#include "common/cl_spawn.h"

#define ASK_MS	    60000
#define LEAVE_MS    120000 /* the vmm waits a little longer */
#define PROGRESS_MS 200
#define AGAIN_RAW   (-1) /* in place of an exit status */

struct send {
	struct ctl *ctl;
	const char *name;
	json_t *vm, *offer;
	int vmm_fd, ssh_fd, said_fd; /* said_fd: ssh's standard error */
	pid_t ssh;
	unsigned n_disks, n_sent;
	uint64_t sizes[CTL_TRANSFER_FILES];	 /* as the configuration has the disks */
	uint64_t sent_sizes[CTL_TRANSFER_FILES]; /* ... as the vmm sends them, */
	uint8_t index[CTL_TRANSFER_FILES];	 /* and which is which */
	uint64_t sent_bytes;
	long began_ms, shown_ms;
	char cluster[CL_NAME_MAX], node[CL_NAME_MAX]; /* the other side's */
	char error[512];
	bool raw;	       /* the second attempt: images arrive as raw disks */
	const char *needs_raw; /* why the first attempt cannot keep the images' formats */
	uint8_t data[CL_BACKUP_DATA_MAX];
};

/* Keeps the first cause; text may be the vmm's or the other side's.  False. */
static bool fail(struct send *s, const char *where, const char *text)
{
	char clean[400];

	ctl_clean_text(clean, sizeof(clean), text);
	if (!s->error[0])
		snprintf(s->error, sizeof(s->error), "%.80s%s%s", where, where[0] ? ": " : "", clean);
	return false;
}

/* Without checkpoints the active files are the disks' own, and the other layer is unused (core_transfer_offer()). */
static bool has_overlays(const struct send *s)
{
	return json_integer_value(json_array_get(json_object_get(s->offer, "layers"), 0)) != 0;
}

/* The VM has layers only so that its images keep their formats. */
static bool sends_images(const struct send *s)
{
	return json_array_size(json_object_get(s->offer, "layers")) && !has_overlays(s);
}

/* ---- the other cluster ---------------------------------------------------------------------- */

/* In a session of its own: an interrupt at the terminal must not cut the line between the two logs. */
static bool ssh_start(struct send *s)
{
	const char *const argv[] = { "ssh", "-T", "-oBatchMode=yes", "-oConnectTimeout=15", "-oServerAliveInterval=10", "-oServerAliveCountMax=4",
				     s->ctl->to_cluster, "clusterctl vm receive", NULL };
	int pair[2];
	pid_t pid;

	s->said_fd = memfd_create("ssh", MFD_CLOEXEC);
	if (s->said_fd < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return fail(s, "ssh", strerror(errno));
	s->ssh_fd = pair[0];
	pid = cl_spawn(&(struct cl_spawn){ .argv = argv, CL_FDS(pair[1], pair[1], s->said_fd), .session = true, .keep_signals = true });
	close(pair[1]);
	s->ssh = pid < 0 ? 0 : pid;
	return pid > 0 || fail(s, "ssh", pid == -ENOENT ? "not installed on this node (package openssh-client)" : strerror(-pid));
}

static bool ssh_fail(struct send *s, int rc)
{
	char said[4096] = "", *line;
	ssize_t len = pread(s->said_fd, said, sizeof(said) - 1, 0);

	while (len > 0 && strchr("\r\n", said[len - 1]))
		said[--len] = '\0';
	line = strrchr(said, '\n') ? strrchr(said, '\n') + 1 : said;
	return fail(s, s->ctl->to_cluster, line[0] ? line : rc == -EBADMSG ? "the reply is malformed" : "the connection was closed");
}

/* False: an error, or none.  ssh notices a peer that is gone. */
static bool answer_take(struct send *s)
{
	json_t *answer;
	int rc = ctl_transfer_hear(s->ssh_fd, -1, &answer);
	bool ok = json_is_true(json_object_get(answer, "ok")) && cl_name_valid(ctl_text(answer, "cluster"));
	/* All that an older release says about an offer that it cannot take. */
	bool is_older = strstr(ctl_text(answer, "error"), "protocol version");

	if (ok) {
		snprintf(s->cluster, sizeof(s->cluster), "%s", ctl_text(answer, "cluster"));
		ctl_clean_text(s->node, sizeof(s->node), ctl_text(answer, "node"));
	} else if (ctl_transfer_version(s->offer) == CTL_TRANSFER_VERSION_QCOW2 && is_older) {
		fail(s, s->ctl->to_cluster, "qcow2 overlays need functional level 10 there; upgrade that cluster, or delete the checkpoints");
	} else if (ctl_text(answer, "error")[0]) {
		if (sends_images(s) && is_older)
			s->needs_raw = "the other cluster has an older release";
		fail(s, s->ctl->to_cluster, ctl_text(answer, "error"));
	} else {
		ssh_fail(s, rc ? rc : -EBADMSG);
	}
	json_decref(answer);
	return ok;
}

/* Who takes no more has usually said why. */
static bool record_pass(struct send *s, const struct cl_backup_record *record)
{
	char text[CL_PROGRESS_MAX];
	double sent;

	if (ctl_transfer_record_write(s->ssh_fd, record, s->data) < 0)
		return answer_take(s) && ssh_fail(s, -EPIPE);
	s->sent_bytes += record->len_bytes;
	sent = (double)s->sent_bytes;
	if (ctl_now_ms() - s->shown_ms > PROGRESS_MS) {
		s->shown_ms = ctl_now_ms();
		ctl_progress(s->ctl, "VM %s is migrating to cluster %s: %.0f MiB, %s", s->name, s->cluster, sent / (1 << 20),
			     cl_progress_text(text, sent, sent + (double)record->left_bytes, (uint64_t)(s->shown_ms - s->began_ms)));
	}
	return true;
}

/* ---- disks ---------------------------------------------------------------------------------- */

static const json_t *disk_at(const struct send *s, unsigned i)
{
	return json_array_get(json_object_get(s->vm, "disks"), i);
}

static bool disk_is(const struct send *s, unsigned i, const char *what)
{
	return json_is_true(json_object_get(disk_at(s, i), what));
}

static void disk_path(const struct send *s, unsigned i, char out[CD_PATH_MAX])
{
	cd_path(out, CD_PATH_MAX, CD_DIR_STORAGE, "%s/%s", ctl_text(disk_at(s, i), "volume"), ctl_text(disk_at(s, i), "path"));
}

/* The format in which the disk arrives. */
static enum core_disk_format format_of(const struct send *s, unsigned i)
{
	return ctl_transfer_is_layered(s->offer, disk_at(s, i)) ? core_disk_format(ctl_text(disk_at(s, i), "path")) : CORE_DISK_FORMAT_RAW;
}

/* The vmm names the file if it sends an image's file instead of the disk's contents. */
static bool file_take(struct send *s, unsigned disk, unsigned sent, const char *file)
{
	char active[CORE_PATH_MAX] = "";

	if (has_overlays(s) ? ctl_transfer_is_layered(s->offer, disk_at(s, disk)) : format_of(s, disk) != CORE_DISK_FORMAT_RAW) {
		ctl_transfer_layer_path(s->offer, disk_at(s, disk), 0, active);
		s->sent_sizes[sent] = CTL_TRANSFER_IMAGE_MAX;
	}
	if (active[0] && !file[0] && sends_images(s))
		s->needs_raw = "the vmm is from an older release, which `vm update` changes";
	return strcmp(file, active) == 0 || fail(s, "", "the VM's checkpoints changed during the migration");
}

/* The vmm sends the disks that its guest has as such, in the order of its numbers.  The others are read here. */
static bool sizes_take(struct send *s, const json_t *sent)
{
	s->n_disks = (unsigned)json_array_size(json_object_get(s->vm, "disks"));
	for (unsigned i = 0; i < s->n_disks; i++) {
		json_int_t number = json_integer_value(json_array_get(json_object_get(s->offer, "numbers"), i));
		char path[CD_PATH_MAX];
		struct stat st;

		disk_path(s, i, path);
		if (!ctl_ovf_includes(s->vm, disk_at(s, i))) {
			if (stat(path, &st) < 0)
				return fail(s, path, strerror(errno));
			s->sizes[i] = (uint64_t)st.st_size;
			continue;
		}
		for (unsigned k = 0; k < json_array_size(sent) && k < CORE_DISKS_MAX; k++)
			if (ctl_number(json_array_get(sent, k), "disk") == number) {
				s->sizes[i] = s->sent_sizes[k] = (uint64_t)ctl_number(json_array_get(sent, k), "size");
				s->index[k] = (uint8_t)i;
				if (!file_take(s, i, k, ctl_text(json_array_get(sent, k), "file")))
					return false;
			}
		if (!s->sizes[i])
			return fail(s, "", "the VM's disks changed during the migration");
		s->n_sent++;
	}
	s->sent_sizes[s->n_sent] = ctl_transfer_saved_max(s->vm);
	s->index[s->n_sent] = (uint8_t)s->n_disks;
	return s->n_sent == json_array_size(sent) || fail(s, "", "the VM's disks changed during the migration");
}

static bool file_send(struct send *s, unsigned disk, size_t layer)
{
	struct cl_backup_record record = { .kind = CL_BACKUP_DATA, .disk = (uint8_t)disk };
	char path[CD_PATH_MAX], name[CORE_PATH_MAX];
	CL_CLEANUP_CLOSE int fd = -1;
	struct stat st;

	ctl_transfer_layer_path(s->offer, disk_at(s, disk), layer, name);
	cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/%s", ctl_text(disk_at(s, disk), "volume"), name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0)
		return fail(s, path, strerror(errno));
	for (; record.offset_bytes < (uint64_t)st.st_size; record.offset_bytes += record.len_bytes) {
		int rc;

		record.left_bytes = (uint64_t)st.st_size - record.offset_bytes;
		record.len_bytes = record.left_bytes < CL_BACKUP_DATA_MAX ? (uint32_t)record.left_bytes : CL_BACKUP_DATA_MAX;
		rc = ctl_transfer_read(fd, s->data, record.len_bytes, -1);
		if (rc < 0)
			return fail(s, path, strerror(-rc));
		if (!record_pass(s, &record))
			return false;
	}
	return true;
}

static bool files_send(struct send *s, const char *role)
{
	for (unsigned i = 0; i < s->n_disks; i++)
		if (disk_is(s, i, role) && !ctl_ovf_includes(s->vm, disk_at(s, i)) && !file_send(s, i, 0))
			return false;
	return true;
}

/* They do not change while the vmm sends: a merge would end its job. */
static bool checkpoints_send(struct send *s)
{
	for (size_t layer = 1; layer < json_array_size(json_object_get(s->offer, "layers")); layer++) {
		for (unsigned i = 0; i < s->n_disks && has_overlays(s); i++)
			if (ctl_transfer_is_layered(s->offer, disk_at(s, i)) && !file_send(s, i, layer))
				return false;
		if (!record_pass(s, &(struct cl_backup_record){ .kind = CL_BACKUP_END }))
			return false;
	}
	return true;
}

/* ---- the vmm -------------------------------------------------------------------------------- */

static bool vmm_ask(struct send *s, uint32_t mbps)
{
	const bool images = json_array_size(json_object_get(s->offer, "layers"));
	json_t *args = json_pack("{s:b s:b s:I s:I}", "overlays", 1, "images", images, "generation", ctl_number(s->offer, "generation"), "mbps", (json_int_t)mbps), *reply = NULL;
	CL_CLEANUP_FREE char *error = NULL;
	const long end_ms = ctl_now_ms() + ASK_MS;
	bool ok;
	int fd;

	/* The job of the first attempt may still be ending. */
	while ((fd = ctl_vmm_stream(s->name, "transfer", json_incref(args), &reply, &error)) == -EBUSY && s->raw && ctl_now_ms() < end_ms) {
		free(cl_steal_ptr(error));
		(void)poll(NULL, 0, PROGRESS_MS);
	}
	json_decref(args);
	if (fd < 0)
		return fail(s, "", fd == -EOPNOTSUPP ? "the vmm is from an older release: `vm update` first" : error ? error : strerror(-fd));
	s->vmm_fd = fd;
	ok = sizes_take(s, json_object_get(reply, "disks"));
	json_decref(reply);
	return ok;
}

/* Passes records on until one of that kind. */
static bool vmm_follow(struct send *s, enum cl_backup_kind until)
{
	for (;;) {
		struct cl_backup_record record;
		int rc = ctl_transfer_record_read(s->vmm_fd, (int)s->ctl->timeout_s * 1000, s->sent_sizes, s->n_sent + 1, &record, s->data);

		if (rc < 0)
			return fail(s, "vmm", rc == -EPIPE ? "the peer cancelled the move or exited" : strerror(-rc));
		if (record.kind == until)
			return true;
		if (record.kind == CL_BACKUP_ERROR) {
			s->data[record.len_bytes] = '\0';
			return fail(s, "", (const char *)s->data);
		}
		if (until != CL_BACKUP_END || record.kind == CL_BACKUP_READY)
			return fail(s, "vmm", strerror(EBADMSG));
		record.disk = s->index[record.disk];
		/* A receiver that has created the file itself would leave a hole, which prevents direct I/O. */
		if (record.kind == CL_BACKUP_ZEROS && disk_is(s, record.disk, "nvram")) {
			record.kind = CL_BACKUP_DATA;
			memset(s->data, 0, record.len_bytes);
		}
		if (!record_pass(s, &record))
			return false;
	}
}

static void word_say(int fd, char word)
{
	(void)ctl_transfer_write(fd, &word, 1);
}

/* ---- the move ------------------------------------------------------------------------------- */

static bool offer_make(struct send *s)
{
	json_t *disks = json_array(), *layers = json_object_get(s->offer, "layers");
	bool layered = json_array_size(layers);

	for (unsigned i = 0; i < s->n_disks; i++)
		json_array_append_new(disks, json_pack("{s:b s:b s:b s:I s:b s:b s:b}", "tracked", disk_is(s, i, "tracked"),
						       "vhdx", format_of(s, i) == CORE_DISK_FORMAT_VHDX, "vhd", format_of(s, i) == CORE_DISK_FORMAT_VHD,
						       "size", (json_int_t)s->sizes[i], "readonly", disk_is(s, i, "readonly"),
						       "cdrom", disk_is(s, i, "cdrom"), "nvram", disk_is(s, i, "nvram")));
	json_object_set(s->offer, "disks", disks);
	ctl_progress(s->ctl, "VM %s: %s is creating the disks ...", s->name, s->ctl->to_cluster);
	(void)ctl_transfer_say(s->ssh_fd, json_pack("{s:i s:O* s:s s:s s:s* s:o}", "version", ctl_transfer_version(s->offer),
						    "layers", layered ? layers : NULL, "name", s->name, "entry",
						    ctl_text(s->offer, "entry"), "volume", s->ctl->volume, "disks", disks));
	return answer_take(s);
}

/* True: the other cluster has all of the VM on its volume, and the guest is paused. */
static bool copy_run(struct send *s, uint32_t mbps)
{
	if (!vmm_ask(s, mbps) || !ssh_start(s) || !offer_make(s))
		return false;
	s->began_ms = ctl_now_ms();
	/* Variables change until the guest's last pause. */
	return checkpoints_send(s) && files_send(s, "cdrom") && vmm_follow(s, CL_BACKUP_END) && files_send(s, "nvram") &&
	       record_pass(s, &(struct cl_backup_record){ .kind = CL_BACKUP_END }) && answer_take(s);
}

/* FAILED only by the log's own answer: then the VM is still this cluster's. */
static enum cl_outcome leave(struct send *s)
{
	long end_ms = ctl_now_ms() + LEAVE_MS;
	enum cl_outcome outcome = CL_UNKNOWN;

	for (bool first = true; outcome == CL_UNKNOWN && ctl_now_ms() < end_ms; first = false) {
		json_t *reply;

		(void)poll(NULL, 0, first ? 0 : 500);
		(void)ctl_ask(s->ctl, json_pack("{s:s s:s s:s s:I s:s}", "do", "vm-leave", "name", s->name, "uuid", ctl_text(s->vm, "uuid"), "generation",
						ctl_number(s->offer, "generation"), "cluster", s->cluster), LEAVE_MS, &reply);
		if (json_is_true(json_object_get(reply, "ok"))) {
			outcome = CL_DONE;
		} else if (strcmp(ctl_text(reply, "code"), "ESTALE") == 0) {
			outcome = CL_FAILED;
			fail(s, "", ctl_text(reply, "error"));
		}
		json_decref(reply);
	}
	return outcome;
}

/* Once its vmm has ended. */
static void remains_delete(struct send *s, char *error, size_t cap_bytes)
{
	long end_ms = ctl_now_ms() + ASK_MS;
	json_auto_t *reply = NULL;
	int rc;

	do {
		json_decref(reply);
		rc = ctl_ask(s->ctl, json_pack("{s:s s:s s:s}", "do", "vm-delete", "name", s->name, "uuid", ctl_text(s->vm, "uuid")),
			     ASK_MS, &reply);
	} while (strcmp(ctl_text(reply, "code"), "EBUSY") == 0 && ctl_now_ms() < end_ms && poll(NULL, 0, 200) == 0);
	snprintf(error, cap_bytes, "%s", rc < 0 ? "clusterd does not answer" : ctl_text(reply, "error"));
	if (!error[0])
		ctl_job_quiet(s->ctl, ctl_number(reply, "job"), error, cap_bytes);
}

static int result_show(struct send *s)
{
	char left[CORE_TEXT_MAX] = "", size[24];

	if (!s->ctl->keep_disks)
		remains_delete(s, left, sizeof(left));
	if (s->ctl->json)
		return ctl_json(json_pack("{s:b s:s s:s s:I s:b}", "ok", 1, "cluster", s->cluster, "node", s->node, "bytes", (json_int_t)s->sent_bytes,
					  "deleted", !s->ctl->keep_disks && !left[0]));
	ctl_size_text(s->sent_bytes, size, sizeof(size));
	printf("VM %s runs on node %s of cluster %s; %s were sent\n", s->name, s->node, s->cluster, size);
	if (s->ctl->keep_disks || left[0])
		printf("the old copy of the VM remains in this cluster and cannot start%s%s\n", left[0] ? ": " : "", left);
	return CTL_OK;
}

static int send_run(struct send *s, uint32_t mbps)
{
	enum cl_outcome outcome = CL_FAILED;
	bool whole = copy_run(s, mbps);

	if (!s->needs_raw) { /* else another copy follows, which can be interrupted */
		signal(SIGINT, SIG_IGN);
		signal(SIGTERM, SIG_IGN);
		signal(SIGHUP, SIG_IGN);
	}
	ctl_progress_end(s->ctl);
	if (whole)
		word_say(s->vmm_fd, CL_BACKUP_COMMIT);
	if (whole && vmm_follow(s, CL_BACKUP_READY))
		outcome = leave(s);
	if (outcome == CL_UNKNOWN)
		return ctl_error(s->ctl, CTL_TIMEOUT, "ETIMEDOUT", "VM %s: the result of the migration is unknown; if `why vm %s` shows the VM as migrated "
				 "later, `vm claim %s` in cluster %s; otherwise delete the VM there", s->name, s->name, s->name, s->cluster);
	if (outcome == CL_FAILED) {
		word_say(s->vmm_fd, CL_BACKUP_ABORT);
		if (whole)
			word_say(s->ssh_fd, CL_BACKUP_ABORT);
		if (s->needs_raw && !s->raw) {
			fprintf(stderr, "clusterctl: warning: the disks of VM %s become raw disks of their full size: %s\n", s->name, s->needs_raw);
			return AGAIN_RAW;
		}
		return ctl_error(s->ctl, CTL_FAILED, "EIO", "VM %s stays in this cluster: %s", s->name, s->error);
	}
	word_say(s->ssh_fd, CL_BACKUP_COMMIT);
	if (!answer_take(s))
		return ctl_error(s->ctl, CTL_TIMEOUT, "EIO", "VM %s has migrated to cluster %s, but is not known to have resumed there (%s); `why vm %s` there "
				 "says what to do", s->name, s->cluster, s->error, s->name);
	return result_show(s);
}

/* The other side tidies up before ssh ends. */
static void send_close(struct send *s)
{
	if (s->vmm_fd >= 0)
		close(s->vmm_fd);
	if (s->ssh_fd >= 0)
		(void)shutdown(s->ssh_fd, SHUT_WR);
	if (s->ssh)
		(void)cl_wait(s->ssh);
	if (s->ssh_fd >= 0)
		close(s->ssh_fd);
	if (s->said_fd >= 0)
		close(s->said_fd);
	json_decref(s->offer);
}

static int transfer(struct ctl *ctl, const char *name, uint32_t mbps, bool raw)
{
	CL_CLEANUP_FREE struct send *s = calloc(1, sizeof(*s));
	json_t *status;
	int rc;

	if (!s)
		abort();
	s->ctl = ctl;
	s->name = name;
	s->raw = raw;
	s->vmm_fd = s->ssh_fd = s->said_fd = -1;
	rc = ctl_vm_get(ctl, name, &status, &s->vm);
	if (rc != CTL_OK)
		return rc;
	signal(SIGPIPE, SIG_IGN);
	rc = ctl_call(ctl, json_pack("{s:s s:s s:o*}", "do", "vm-offer", "name", name, "raw", raw ? json_true() : NULL), ASK_MS, &s->offer);
	if (rc == CTL_OK && strcmp(ctl_text(s->vm, "node"), ctl_text(status, "node")) != 0)
		rc = ctl_error(ctl, CTL_FAILED, "EREMOTE", "VM %s runs on node %s: run this command there", name, ctl_text(s->vm, "node"));
	if (rc == CTL_OK)
		rc = send_run(s, mbps);
	send_close(s);
	json_decref(status);
	return rc;
}

int ctl_vm_migrate(struct ctl *ctl)
{
	const char *name;
	uint32_t mbps;
	int rc;

	if (!ctl->to_cluster)
		return ctl->volume || ctl->limit || ctl->keep_disks ? ctl_usage_error(ctl, "--volume, --limit and --keep go with --to-cluster") :
								      ctl_change_named(ctl);
	if (ctl->to || ctl->live || ctl->quick || ctl->plan || ctl->no_wait)
		return ctl_usage_error(ctl, "--to-cluster does not go with --to, --live, --quick, --plan or --no-wait");
	if (!ctl_host_valid(ctl->to_cluster))
		return ctl_usage_error(ctl, "--to-cluster expects the name or address of a node of the other cluster");
	if (ctl->volume && !cl_name_valid(ctl->volume))
		return ctl_usage_error(ctl, "--volume expects the name of a volume of the other cluster");
	name = ctl_name_arg(ctl, 0);
	rc = name ? ctl_limit_get(ctl, &mbps) : CTL_USAGE;
	if (rc == CTL_OK)
		rc = transfer(ctl, name, mbps, false);
	return rc == AGAIN_RAW ? transfer(ctl, name, mbps, true) : rc;
}
