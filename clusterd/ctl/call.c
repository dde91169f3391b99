/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requests to clusterd: replies, jobs, progress, errors. */
#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/moved.h"
#include "clusterd/ctl/result.h"
#include "clusterd/system/ipc_qb.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_ctl.h"
#include "common/cl_progress.h"
#include "common/cl_time.h"

#define JOB_SLICE_MS 1000
#define CONNECT_MS   30000

long ctl_now_ms(void)
{
	return (long)cl_now_ms();
}

int ctl_json(json_t *json)
{
	int rc = json_dumpf(cl_refusal_complete(json), stdout, JSON_INDENT(2));

	json_decref(json);
	putchar('\n');
	return rc < 0 || fflush(stdout) ? CTL_FAILED : CTL_OK;
}

__attribute__((format(printf, 4, 0)))
static void error_print(const struct ctl *ctl, const char *name, const char *reason, const char *format, va_list ap)
{
	const char *shown = getenv("HOLDFAST_REASON_CODES");
	char text[2048];

	vsnprintf(text, sizeof(text), format, ap);
	if (ctl->error_note)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s", ctl->error_note);
	ctl_progress_end(ctl);
	if (ctl->json)
		ctl_json(json_pack("{s:b s:s s:s s:s}", "ok", 0, "code", name, "reason_code", reason, "error", text));
	else if (shown && strcmp(shown, "1") == 0)
		fprintf(stderr, "clusterctl: %s: %s\n", reason, text);
	else
		fprintf(stderr, "clusterctl: %s\n", text);
}

int ctl_error(const struct ctl *ctl, int code, const char *name, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	error_print(ctl, name, cl_reason_name(cl_errno_from_name(name)), format, ap);
	va_end(ap);
	return code;
}

int ctl_refuse(const struct ctl *ctl, int status, int code, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	error_print(ctl, cl_errno_name(cl_reason_errno(code)), cl_reason_name(code), format, ap);
	va_end(ap);
	return status;
}

void ctl_progress(const struct ctl *ctl, const char *format, ...)
{
	struct winsize size = { 0 };
	char text[1024];
	va_list ap;

	if (!ctl->tty || ctl->json)
		return;
	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	/* A line that wraps could not be taken back. */
	if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1 && size.ws_col < sizeof(text))
		text[size.ws_col - 1] = '\0';
	fprintf(stderr, "\r\033[K%s", text);
	fflush(stderr);
}

void ctl_progress_end(const struct ctl *ctl)
{
	if (ctl->tty && !ctl->json)
		fputs("\r\033[K", stderr);
}

static int code_of(const char *name)
{
	if (strcmp(name, "ENOLINK") == 0)
		return CTL_NO_QUORUM;
	if (strcmp(name, "ENOTCONN") == 0)
		return CTL_NO_CLUSTER;
	if (strcmp(name, "ETIMEDOUT") == 0)
		return CTL_TIMEOUT;
	return CTL_FAILED;
}

int ctl_reply_error(const struct ctl *ctl, const json_t *reply)
{
	return ctl_refuse(ctl, code_of(ctl_text(reply, "code")), cl_refusal_code(reply), "%s", ctl_text(reply, "error"));
}

int ctl_connect(struct ctl *ctl)
{
	int rc = ctl->client ? 0 : cd_ipc_client_connect(NULL, CONNECT_MS, &ctl->client);

	if (rc == -EACCES)
		return ctl_error(ctl, CTL_NO_CLUSTER, "EACCES", "clusterctl must be run as root");
	if (rc == -ETIMEDOUT)
		return ctl_error(ctl, CTL_TIMEOUT, "ETIMEDOUT",
				 "clusterd runs on this node but accepted no connection for %d s", CONNECT_MS / 1000);
	if (rc < 0)
		return ctl_refuse(ctl, CTL_NO_CLUSTER, CL_REASON_NO_DAEMON,
				  "clusterd does not run on this node: `service clusterd start`;"
				  " if clusterd stopped by itself, the journal shows why");
	return CTL_OK;
}

int ctl_call(struct ctl *ctl, json_t *request, int timeout_ms, json_t **ret_reply)
{
	json_t *reply = NULL;
	int rc;

	if (!request) /* json_pack() has refused a string */
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "an argument or the standard input is not UTF-8 text");
	rc = ctl_connect(ctl);
	if (rc != CTL_OK) {
		json_decref(request);
		return rc;
	}
	rc = cd_ipc_client_call(ctl->client, request, timeout_ms, &reply);
	json_decref(request);
	if (rc == -ETIMEDOUT)
		return ctl_error(ctl, CTL_TIMEOUT, "ETIMEDOUT", "clusterd did not answer within %d s",
				 timeout_ms / 1000);
	if (rc < 0) {
		cd_ipc_client_free(ctl->client);
		ctl->client = NULL;
		return ctl_error(ctl, CTL_TIMEOUT, "EPIPE",
				 "clusterd on this node stopped before it answered; the command may have"
				 " taken effect");
	}
	if (!json_is_true(json_object_get(reply, "ok"))) {
		rc = ctl_reply_error(ctl, reply);
		json_decref(reply);
		return rc;
	}
	json_object_del(reply, "unit_warnings"); /* only clusterctl knows whether a unit was typed */
	*ret_reply = reply;
	return CTL_OK;
}

int ctl_query(struct ctl *ctl, json_t *request, int timeout_ms, json_t **ret_reply)
{
	json_t *reply = NULL;
	int rc = ctl_call(ctl, request, timeout_ms, &reply);

	*ret_reply = ctl->json ? NULL : reply;
	return rc == CTL_OK && ctl->json ? ctl_json(reply) : rc;
}

/* clusterd may restart while we wait.  The job goes on, so connect again. */
static int job_poll(struct ctl *ctl, json_int_t job, long end_ms, json_t **ret_reply)
{
	json_t *request = json_pack("{s:s s:I s:i}", "do", "job", "id", job, "wait_ms", JOB_SLICE_MS);
	int rc = 0;

	while (ctl_now_ms() < end_ms) {
		if (!ctl->client && cd_ipc_client_connect(NULL, CONNECT_MS, &ctl->client) < 0) {
			ctl_progress(ctl, "clusterd on this node is not running; waiting for it");
			poll(NULL, 0, 500);
			continue;
		}
		rc = cd_ipc_client_call(ctl->client, request, 30000, ret_reply);
		if (rc == 0)
			break;
		cd_ipc_client_free(ctl->client);
		ctl->client = NULL;
		rc = -ETIMEDOUT;
		poll(NULL, 0, 500);
	}
	json_decref(request);
	return rc < 0 || !*ret_reply ? -ETIMEDOUT : 0;
}

/* ", 3 GiB of disk 1 copied: 15 %": of a disk that is being copied it is there under a name with the VM's id (effects/effect_copy.c). */
static void copied_text(const json_t *vm, long took_ms, char *out, size_t cap_bytes)
{
	const json_t *disk;
	size_t i;

	out[0] = '\0';
	json_array_foreach(json_object_get(vm, "disks"), i, disk) {
		const json_t *at = json_object_get(disk, "moves_to") ? json_object_get(disk, "moves_to") : disk;
		char path[CD_PATH_MAX], done[24], share[CL_PROGRESS_MAX];
		struct stat st;

		if (!ctl_text(at, "volume")[0] || strlen(ctl_text(at, "path")) >= CORE_PATH_MAX)
			continue;
		cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/%s.%.8s~", ctl_text(at, "volume"), ctl_text(at, "path"),
			ctl_text(vm, "uuid"));
		if (stat(path, &st) < 0)
			continue;
		ctl_size_text((uint64_t)st.st_size, done, sizeof(done));
		cl_progress_text(share, (double)st.st_size, (double)ctl_number(disk, "size"), (uint64_t)took_ms);
		snprintf(out, cap_bytes, ", %s of disk %zu copied: %s", done, i + 1, ctl_number(disk, "size") ? share : "? %");
	}
}

static void job_progress(const struct ctl *ctl, const json_t *reply, long since_ms)
{
	const json_t *object = json_object_get(reply, "object"), *job = json_object_get(reply, "job");
	const json_t *migration = json_object_get(object, "migration");
	const json_t *vms = json_object_get(object, "vms"), *vm;
	const char *node = ctl_text(object, "node"), *reason = ctl_text(object, "reason");
	char moved[200], copied[120] = "";
	size_t i;

	if (strcmp(ctl_text(object, "state"), "creating") == 0 || strcmp(ctl_text(job, "command"), "vm-move-disk") == 0)
		copied_text(object, ctl_now_ms() - since_ms, copied, sizeof(copied));
	if (json_is_array(vms))
		ctl_moved_all_text(vms, strcmp(ctl_text(job, "command"), "node-resume") == 0 ? "to come" : "left", moved, sizeof(moved));
	else
		ctl_moved_text(migration, moved, sizeof(moved));
	if (strcmp(ctl_text(job, "command"), "vm-checkpoint-delete") == 0)
		ctl_merge_text(object, moved, sizeof(moved));
	/* What the first of them waits for says more than why the node is as it is. */
	json_array_foreach(vms, i, vm)
		if (!json_is_object(json_object_get(vm, "migration"))) {
			reason = ctl_text(vm, "reason");
			break;
		}
	ctl_progress(ctl, "%s %s: %s%s%s%s%s%s%s%s (%ld s)  %s", ctl_text(job, "command"),
		     ctl_text(job, "name"), ctl_text(object, "state"), node[0] ? " on " : "", node,
		     json_is_object(migration) ? ", " : "", ctl_text(migration, "phase"), copied,
		     moved[0] ? " " : "", moved, (ctl_now_ms() - since_ms) / 1000, reason);
}

int ctl_result_wait(struct ctl *ctl, json_int_t job, const char *verb, const char *name)
{
	long start = ctl_now_ms(), end = start + ctl->timeout_s * 1000;

	for (;;) {
		json_t *reply = NULL, *j;
		char state[16], text[512];
		int failure;

		if (job_poll(ctl, job, end, &reply) < 0 || ctl_now_ms() >= end) {
			json_decref(reply);
			return ctl_error(ctl, CTL_TIMEOUT, "ETIMEDOUT",
					 "not done after %ld s; the task continues: `clusterctl task list`",
					 ctl->timeout_s);
		}
		if (!json_is_true(json_object_get(reply, "ok"))) {
			const char *code = ctl_text(reply, "code");
			/* A clusterd that has just started again may not have heard of the job yet. */
			bool early = strcmp(code, "EAGAIN") == 0;
			int rc = early ? 0 : ctl_reply_error(ctl, reply);

			json_decref(reply);
			if (early)
				continue;
			return rc;
		}
		j = json_object_get(reply, "job");
		snprintf(state, sizeof(state), "%s", ctl_text(j, "state"));
		snprintf(text, sizeof(text), "%s", ctl_text(j, "text"));
		failure = cl_refusal_code(j);
		if (strcmp(state, "running") == 0)
			job_progress(ctl, reply, start);
		json_decref(reply);
		if (strcmp(state, "running") == 0)
			continue;
		ctl_progress_end(ctl);
		if (strcmp(state, "done") != 0)
			return ctl_refuse(ctl, CTL_FAILED, failure, "%s", text);
		if (ctl->silent)
			return CTL_OK;
		if (ctl->json)
			return ctl_json(json_pack("{s:b s:I s:s s:s s:I}", "ok", 1, "job", job,
						  "state", state, "text", text, "ms",
						  (json_int_t)(ctl_now_ms() - start)));
		ctl_result_print(verb, name, text);
		return CTL_OK;
	}
}

int ctl_change(struct ctl *ctl, json_t *request)
{
	json_auto_t *sent = json_incref(request);
	const char *verb = ctl_text(sent, "do"), *name = ctl_text(sent, "name");
	json_t *reply = NULL;
	json_int_t job;
	int rc;

	rc = ctl_call(ctl, request, (int)(ctl->timeout_s * 1000), &reply);
	if (rc != CTL_OK)
		return rc;
	job = json_integer_value(json_object_get(reply, "job"));
	if (job && !ctl->no_wait) {
		json_decref(reply);
		return ctl_result_wait(ctl, job, verb, name);
	}
	if (ctl->silent) {
		json_decref(reply);
		return CTL_OK;
	}
	if (ctl->json)
		return ctl_json(reply);
	if (!job)
		ctl_result_print(verb, name, ctl_text(reply, "text"));
	else if (ctl_text(reply, "text")[0])
		printf("%s\n", ctl_text(reply, "text"));
	json_decref(reply);
	return CTL_OK;
}
