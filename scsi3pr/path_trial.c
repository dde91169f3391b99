/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides by a real failover whether a target can fence one path of a node
 * (docs/design/volumes.md#paths).  READ FULL STATUS cannot show that: LIO and SCST both list two
 * sessions to one target port separately, but LIO checks access for the pair as a whole.
 *
 * Only a read shows what the target enforces.  It must succeed on every active path before the
 * fence, and afterwards on exactly those that kept the key.  The first condition matters: LIO lets
 * one of two twins read while that twin holds the reservation, which looks like a working fence.
 */
#include "scsi3pr/array.h"
#include "scsi3pr/device.h"
#include "scsi3pr/mutant.h"

#include <errno.h>
#include <stdio.h>

/* Steps return 0, -EXDEV if the target has failed the trial, or the error that interrupted it. */
struct trial {
	struct scsi3pr_dev *const *paths;
	unsigned n;
	uint64_t key;
	uint32_t active; /* bit i: paths[i] is expected to read */
	char *text;
};

static int path_failure(const struct trial *t, unsigned path, int error)
{
	snprintf(t->text, SCSI3PR_TEXT_MAX, "%s", t->paths[path]->error);
	return error;
}

static int target_failure(const struct trial *t, unsigned path, const char *what)
{
	snprintf(t->text, SCSI3PR_TEXT_MAX, "%.64s %s", t->paths[path]->name, what);
	return -EXDEV;
}

static int active_find(struct trial *t)
{
	for (unsigned i = 0; i < t->n; i++) {
		int ret = scsi3pr_path_read(t->paths[i]);

		if (ret == -EBADE && SCSI3PR_MUTANT(13))
			ret = 0;
		if (ret == -EBADE)
			return target_failure(t, i,
					      "is registered, but the target refuses its reads");
		if (ret == -ETIMEDOUT)
			return path_failure(t, i, ret);
		t->active |= (uint32_t)(ret == 0) << i;
	}
	return 0;
}

/* A path's own REGISTER shows whether it has the key, in standby too. */
static int access_verify(const struct trial *t, unsigned path, bool fenced)
{
	struct scsi3pr_dev *dev = t->paths[path];
	int registered = scsi3pr_register_held(dev, t->key);
	int read = t->active >> path & 1 ? scsi3pr_path_read(dev) : registered;

	if (registered < 0 && registered != -EBADE)
		return path_failure(t, path, registered);
	if (read < 0 && read != -EBADE)
		return path_failure(t, path, read);
	if (fenced && (registered == 0 || (read == 0 && !SCSI3PR_MUTANT(14))))
		return target_failure(t, path, "was fenced, but still has access");
	if (read != registered && !SCSI3PR_MUTANT(14))
		return target_failure(t, path, "has access that does not follow its registration");
	return 0;
}

/* Safe beside a fence by another node: see scsi3pr_path_admit(). */
static int keys_restore(const struct trial *t)
{
	for (unsigned i = 0; i < t->n; i++) {
		int ret = scsi3pr_register_held(t->paths[i], t->key);

		if (ret == -EBADE)
			ret = scsi3pr_path_admit(t->paths[i], t->key);
		if (ret < 0)
			return path_failure(t, i, ret);
	}
	return 0;
}

static int failover_try(const struct trial *t, unsigned failed, struct scsi3pr_full_status *status)
{
	struct scsi3pr_dev *others[SCSI3PR_LUN_PATHS];
	struct scsi3pr_fence fence;
	unsigned n = 0;
	int ret;

	for (unsigned i = 0; i < t->n; i++)
		if (i != failed)
			others[n++] = t->paths[i];
	ret = scsi3pr_path_failover(others, n, t->paths[failed]->initiator, t->key, status, &fence);
	if (ret < 0) {
		snprintf(t->text, SCSI3PR_TEXT_MAX, "%s", fence.text);
		return ret;
	}
	ret = 0;
	for (unsigned i = 0; i < t->n && ret == 0; i++)
		ret = access_verify(t, i, i == failed);
	return ret;
}

/* A fence needs an active path, with ALL_TG_PT one of another initiator port. */
static bool can_fail(const struct trial *t, unsigned failed, enum scsi3pr_failover failover)
{
	for (unsigned i = 0; i < t->n; i++)
		if (i != failed && t->active >> i & 1 &&
		    (failover != SCSI3PR_FAILOVER_PER_INITIATOR ||
		     t->paths[i]->initiator != t->paths[failed]->initiator))
			return true;
	return false;
}

/* The number of paths that were fenced, or an error. */
static int failovers_try(struct trial *t, enum scsi3pr_failover failover,
			 struct scsi3pr_full_status *status)
{
	int ret = active_find(t), fenced = 0;

	for (unsigned i = t->n; i-- > 0 && ret == 0;) {
		int restored;

		if (!can_fail(t, i, failover))
			continue;
		ret = failover_try(t, i, status);
		restored = keys_restore(t);
		if (restored < 0)
			ret = ret == -ETIMEDOUT ? ret : restored;
		fenced++;
	}
	return ret < 0 ? ret : fenced;
}

int scsi3pr_path_trial(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
		       struct scsi3pr_full_status *status, enum scsi3pr_trial *ret_trial,
		       char *text)
{
	struct trial t = { .paths = paths, .n = n, .key = key, .text = text };
	enum scsi3pr_failover failover =
		scsi3pr_failover_read(paths, n, key, SCSI3PR_TRIAL_TWINS_PASSED, status);
	bool twins;
	int fenced;

	*ret_trial = SCSI3PR_TRIAL_NONE;
	snprintf(text, SCSI3PR_TEXT_MAX, "%s", scsi3pr_failover_text(failover));
	if (!scsi3pr_failover_is_possible(failover))
		return 0;
	twins = scsi3pr_has_twins(status, key);
	fenced = failovers_try(&t, failover, status);
	if (fenced == -EXDEV)
		*ret_trial = twins ? SCSI3PR_TRIAL_TWINS_FAILED : SCSI3PR_TRIAL_FAILED;
	if (fenced < 0)
		return fenced == -ETIMEDOUT ? fenced : 0;
	if (fenced == 0) {
		snprintf(text, SCSI3PR_TEXT_MAX, "no active path could take over from another");
		return 0;
	}
	/* Twins in standby have not shown what the target enforces for them. */
	twins = twins && (unsigned)__builtin_popcount(t.active) == n;
	*ret_trial = twins ? SCSI3PR_TRIAL_TWINS_PASSED : SCSI3PR_TRIAL_PASSED;
	snprintf(text, SCSI3PR_TEXT_MAX,
		 "%d of %u paths were fenced in turn, and lost their access", fenced, n);
	return 0;
}
