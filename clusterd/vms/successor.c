/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each vmm holds the lock of its run folder while it lives; see successor.h. */
#include "clusterd/vms/successor.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>

#include "clusterd/system/clock.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/presence.h"
#include "clusterd/vms/rundir.h"
#include "clusterd/vms/vm_words.h"
#include "common/cl_cleanup.h"

#define POLL_MS	  20
#define BOTH_MS	  120000 /* the vmms' own time-outs are shorter */
#define LOG_BYTES 65536u

static void words_take(const char *name, char *words, size_t cap_bytes)
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[CD_PATH_MAX];

	cd_path(path, sizeof(path), CD_DIR_RUN, CD_RUNDIR_NEXT "/%s/vmm.log", name);
	if (cd_file_read(path, LOG_BYTES, &text, NULL) == 0)
		(void)cd_log_words(text, CD_WORDS_FIRST_ERROR, words, cap_bytes);
}

/* One of them hangs.  Without its successor the VM either goes on, or has ended and is started anew. */
static void successor_kill(const char *name)
{
	pid_t pid = cd_rundir_pid(CD_RUNDIR_NEXT, name);
	uint64_t start = pid > 1 ? cd_exec_start(pid) : 0;

	if (start && cd_rundir_held(CD_RUNDIR_NEXT, name) > 0)
		(void)cd_exec_kill_started(pid, start);
}

int cd_successor_settle(const char *name, const atomic_bool *cancelled, char *words, size_t cap_bytes)
{
	uint64_t end_ms = cd_now_ms() + BOTH_MS;

	for (;;) {
		int next = cd_rundir_held(CD_RUNDIR_NEXT, name), old = cd_rundir_held(CD_RUNDIR_NOW, name);

		if (next < 0 || old < 0)
			return next < 0 ? next : old;
		if (!next) {
			words_take(name, words, cap_bytes);
			return cd_rundir_next_remove(name);
		}
		if (!old) {
			cd_presence_succeed(name, cd_rundir_pid(CD_RUNDIR_NEXT, name));
			return cd_rundir_next_promote(name);
		}
		if (atomic_load(cancelled))
			return -ECANCELED;
		if (cd_now_ms() >= end_ms) {
			successor_kill(name);
			return -ETIMEDOUT;
		}
		poll(NULL, 0, POLL_MS);
	}
}
