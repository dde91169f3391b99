/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides which path carries a fence.  Only an active path does: a reset through a standby
 * controller need not end the commands that the active controller holds.  Paths are examined one
 * at a time, so a dead path delays a fence only if it comes before the first usable one.
 */
#include "scsi3pr/array.h"
#include "scsi3pr/device.h"
#include "scsi3pr/mutant.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

bool scsi3pr_is_path_error(int error)
{
	switch (error < 0 ? -error : error) {
	case ETIMEDOUT:
	case EBUSY:
	case EIO:
	case ENXIO:
	case ENODEV:
	case ENOLINK:
	case ECONNRESET:
	case EPIPE:
		return true;
	default:
		return false;
	}
}

int scsi3pr_path_read(struct scsi3pr_dev *dev)
{
	return scsi3pr_dev_read_block0(dev);
}

bool scsi3pr_path_lacks_key(struct scsi3pr_dev *dev, uint64_t key, unsigned n_paths)
{
	struct scsi3pr_check check;
	enum scsi3pr_alua state;
	int ret;

	scsi3pr_check(dev, key, &check);
	if (check.health != SCSI3PR_NO_ANSWER || !check.type)
		return check.health == SCSI3PR_LOST_NEXUS;
	/* The count only avoids the probe, for which kernel and target both log a conflict. */
	if (scsi3pr_keys_count(&dev->keys, key) >= n_paths || scsi3pr_alua_read(dev, &state) < 0 ||
	    state != SCSI3PR_ALUA_STANDBY)
		return false;
	/*
	 * A standby path refuses every read.  REGISTER with both keys 0 changes nothing, and
	 * succeeds only on a path that is not registered (SPC-4 5.13.7).
	 */
	ret = scsi3pr_register_exact(dev, 0, 0, true);
	return ret == 0;
}

/* True if the path is active.  Otherwise fence says why it is not. */
static bool can_fence(struct scsi3pr_dev *dev, enum scsi3pr_alua *ret_state,
		      struct scsi3pr_fence *fence)
{
	int ret = scsi3pr_alua_read(dev, ret_state);

	*fence = (struct scsi3pr_fence){ .proof = SCSI3PR_FAILED, .error = ret };
	if (ret < 0) {
		if (ret == -ETIMEDOUT)
			fence->proof = SCSI3PR_UNKNOWN;
		snprintf(fence->text, sizeof(fence->text), "%s", dev->error);
		return false;
	}
	if (scsi3pr_alua_is_active(*ret_state) || SCSI3PR_MUTANT(8))
		return true;
	/* A path that reads is active, whatever state is reported. */
	if (*ret_state == SCSI3PR_ALUA_STANDBY && scsi3pr_path_read(dev) == 0)
		return true;
	fence->error = *ret_state == SCSI3PR_ALUA_TRANSITIONING ? -EBUSY : -ENODEV;
	snprintf(fence->text, sizeof(fence->text), "%.100s: the path's ALUA state is %s", dev->name,
		 scsi3pr_alua_name(*ret_state));
	return false;
}

/* Our own PREEMPT AND ABORT succeeded on a path that failed afterwards: the reset is missing. */
static void fence_complete(struct scsi3pr_dev *dev, uint64_t own_key, uint64_t victim_key,
			   struct scsi3pr_fence *fence)
{
	if (!SCSI3PR_MUTANT(9)) {
		scsi3pr_drain(dev, own_key, victim_key, fence);
		if (fence->proof != SCSI3PR_DRAINED)
			return;
	}
	fence->proof = SCSI3PR_FENCED;
	snprintf(fence->text, sizeof(fence->text),
		 "%.64s: LUN reset answered GOOD after PREEMPT AND ABORT of key 0x%016" PRIx64
		 " on another path; key gone, reservation in place",
		 dev->name, victim_key);
}

/* A target that does not report TAS gets no notice, and is fenced all the same. */
static void fence_with_notice(struct scsi3pr_dev *dev, uint64_t own_key, uint64_t victim_key,
			      struct scsi3pr_fence *fence)
{
	enum scsi3pr_bit tas;

	(void)scsi3pr_tas_read(dev, &tas);
	dev->notice_ms = tas == SCSI3PR_BIT_OFF ? SCSI3PR_RESET_NOTICE_MS : 0;
	scsi3pr_fence(dev, own_key, victim_key, fence);
}

/* An unregistered path gets a conflict where a registered one succeeds. */
static bool is_final(const struct scsi3pr_fence *fence)
{
	return fence->proof != SCSI3PR_UNKNOWN && fence->error != -EBADE &&
	       !scsi3pr_is_path_error(fence->error);
}

static int run_on_any(struct scsi3pr_dev *const *paths, unsigned n, uint64_t own_key,
		      uint64_t victim_key, bool drain, struct scsi3pr_fence *ret_fence)
{
	bool preempted = false, unknown = false;
	int used = -1;

	*ret_fence = (struct scsi3pr_fence){ .proof = SCSI3PR_FAILED,
					     .error = -ENODEV,
					     .text = "the LUN has no path" };
	for (unsigned i = 0; i < n && used < 0; i++) {
		struct scsi3pr_fence skipped;
		enum scsi3pr_alua state;

		if (!can_fence(paths[i], &state, &skipped)) {
			/* Standby is normal: the failure of another path explains more. */
			if (i == 0 || state != SCSI3PR_ALUA_STANDBY)
				*ret_fence = skipped;
			continue;
		}
		if (drain)
			scsi3pr_drain(paths[i], own_key, victim_key, ret_fence);
		else
			fence_with_notice(paths[i], own_key, victim_key, ret_fence);
		preempted = preempted || ret_fence->preempted;
		if (preempted && ret_fence->proof == SCSI3PR_KEY_ABSENT)
			fence_complete(paths[i], own_key, victim_key, ret_fence);
		unknown = unknown || ret_fence->proof == SCSI3PR_UNKNOWN;
		if (is_final(ret_fence))
			used = (int)i;
	}
	/* A command without an answer may have removed the key while its abort still runs. */
	if (unknown && ret_fence->proof != SCSI3PR_FENCED && ret_fence->proof != SCSI3PR_DRAINED)
		ret_fence->proof = SCSI3PR_UNKNOWN;
	return used;
}

int scsi3pr_fence_any(struct scsi3pr_dev *const *paths, unsigned n, uint64_t own_key,
		      uint64_t victim_key, struct scsi3pr_fence *ret_fence)
{
	return run_on_any(paths, n, own_key, victim_key, false, ret_fence);
}

int scsi3pr_drain_any(struct scsi3pr_dev *const *paths, unsigned n, uint64_t own_key,
		      uint64_t absent_key, struct scsi3pr_fence *ret_fence)
{
	return run_on_any(paths, n, own_key, absent_key, true, ret_fence);
}
