/* SPDX-License-Identifier: GPL-2.0-or-later */
/* FENCE: the key of a lost node is taken from a LUN, and that is the proof that it cannot write there any more. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_paths.h"
#include "clusterd/effects/effect_share.h"
#include "clusterd/system/clock.h"
#include "clusterd/volumes/heartbeat.h"
#include "clusterd/volumes/leases.h"
#include "clusterd/volumes/mark.h"
#include "clusterd/volumes/path_scsi3pr.h"
#include "common/cl_cleanup.h"
#include "csv/lun/lun.h"
#include "scsi3pr/array.h"

bool cd_fence_is_marked(const struct cd_effect *fx, const char *path)
{
	struct csv_note mark = { .node = fx->effect.peer, .key = fx->effect.pr_key };

	memcpy(mark.volume_uuid, fx->volume_uuid, CL_UUID_BYTES);
	return cd_mark_may_be_there(path, &mark);
}

/* The fenced node's maps get error tables, which answer a flush with success. */
static int cache_flush(const char *path, char *error, size_t cap_bytes)
{
	CL_CLEANUP_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd >= 0 && fdatasync(fd) == 0)
		return 0;
	snprintf(error, cap_bytes, "%.64s: cannot flush the LUN's cache: %s", path, strerror(errno));
	return -EIO;
}

/* The fences of all LUNs share one deadline, also those that waited for a thread.  Each still checks once. */
static uint32_t confirmation_ms(const struct cd_effect *fx)
{
	uint64_t queued_ms = cd_now_ms() - fx->submitted_ms;

	if (!fx->effect.pause_ms)
		return 0;
	return queued_ms < fx->effect.pause_ms ? fx->effect.pause_ms - (uint32_t)queued_ms : 1;
}

void cd_fence_announce(struct cd_effect *fx)
{
	fx->result.values[1] = cd_heartbeat_ask(fx->volume, fx->effect.peer, fx->effect.pr_key, confirmation_ms(fx), &fx->cancelled);
}

/*
 * The proof is a key that was seen, and that our own PREEMPT AND ABORT removed.  The victim's
 * key of the previous incarnation counts as well, where it is listed.  A key that is gone needs sanlock's DEAD, and a reset.
 */
void cd_effect_fence(struct cd_effect *fx)
{
	char error[CORE_TEXT_MAX] = "";
	struct scsi3pr_fence fence;
	struct cd_paths paths;
	int rc, answered = -1;

	/* Only now: without its key it can say nothing there any more. */
	cd_fence_announce(fx);
	rc = cd_paths_open(fx->lun, true, &paths, error, sizeof(error));
	cd_path_keys_lock(fx->lun);
	if (rc == 0 && fx->effect.pr_key_old)
		rc = cd_paths_key_remove(&paths, fx->own_key, fx->effect.pr_key_old, fx->effect.flags & CORE_FLAG_RESET, error, sizeof(error));
	if (rc == 0 && fx->effect.flags & CORE_FLAG_EVERY)
		rc = cd_paths_keys_remove(&paths, fx->own_key, fx->effect.pr_key, CD_KEYS_OF_NODE, error,
					  sizeof(error));
	if (rc == 0)
		answered = scsi3pr_fence_any(paths.dev, paths.n, fx->own_key, fx->effect.pr_key, &fence);
	cd_path_keys_unlock(fx->lun);
	/* Not before, and not under the lock: a sanlock that hangs must not hold up a fence that needs none. */
	if (rc == 0 && fence.proof == SCSI3PR_KEY_ABSENT && cd_leases_dead(fx->volume_uuid, fx->effect.peer, fx->effect.generation)) {
		cd_path_keys_lock(fx->lun);
		answered = scsi3pr_drain_any(paths.dev, paths.n, fx->own_key, fx->effect.pr_key, &fence);
		cd_path_keys_unlock(fx->lun);
	}
	/* Without its key it leaves no mark any more. */
	fx->result.values[0] = answered >= 0 && !fx->raw && cd_fence_is_marked(fx, paths.lun.path[answered]);
	if (answered >= 0 && fence.proof == SCSI3PR_FENCED && fx->effect.flags & CORE_FLAG_KEEP)
		rc = cache_flush(paths.lun.path[answered], error, sizeof(error));
	if (rc < 0) {
		cd_paths_close(&paths);
		cd_effect_error(fx, -rc, error);
		return;
	}
	cd_paths_close(&paths);
	switch (fence.proof) {
	case SCSI3PR_FENCED:
		cd_effect_done(fx);
		snprintf(fx->result.text, sizeof(fx->result.text), "%.180s", fence.text);
		break;
	case SCSI3PR_DRAINED:
		cd_effect_failed(fx, EOWNERDEAD, "sanlock reports generation %llu as DEAD; the node's key is absent from %s, and the LUN was reset",
				 (unsigned long long)fx->effect.generation, fx->volume);
		break;
	case SCSI3PR_KEY_ABSENT:
		cd_effect_failed(fx, ENOKEY, "%.180s", fence.text);
		break;
	case SCSI3PR_UNKNOWN:
		cd_effect_unknown(fx, "%.180s", fence.text);
		break;
	default:
		cd_effect_failed(fx, fence.error ? -fence.error : EIO, "%.180s", fence.text);
		break;
	}
}
