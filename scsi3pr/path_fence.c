/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One path of this node does not answer, another does (docs/decisions/lost-storage.md).
 *
 * All paths of an incarnation are registered with one key.  PREEMPT AND ABORT takes a key wherever
 * it is registered, so the paths that answer change to the incarnation's second key first, by
 * REGISTER with the key that they must have: if this node was fenced meanwhile, that is refused.
 * tests/sim/path is the proof.
 *
 * Decides what is proof, as fence.c does, with one addition: a key that is absent is drained.
 * Only this node's own dead path can have had it, and only we or a node that fences us can have
 * removed it.
 */
#include "scsi3pr/mutant.h"
#include "scsi3pr/device.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* With APTPL where the target has it.  from 0: the path must not be registered. */
static int key_replace(struct scsi3pr_dev *path, uint64_t from, uint64_t key)
{
	int ret = scsi3pr_register_exact(path, from, key, true);

	return ret == -EOPNOTSUPP ? scsi3pr_register_exact(path, from, key, false) : ret;
}

/* Changes this path to key; it must have one of the other two. */
static int key_change(struct scsi3pr_dev *path, uint64_t from, uint64_t or_from, uint64_t key)
{
	int ret = key_replace(path, from, key);

	return ret == -EBADE ? key_replace(path, or_from, key) : ret;
}

int scsi3pr_path_admit(struct scsi3pr_dev *path, uint64_t key)
{
	uint64_t trial = scsi3pr_trial_key(key);
	int ret = key_replace(path, 0, trial);

	if (ret == 0)
		ret = scsi3pr_keys_read(path, &path->keys);
	if (ret < 0)
		return ret;
	if (scsi3pr_keys_have(&path->keys, key) || SCSI3PR_MUTANT(5))
		return key_replace(path, trial, key);
	(void)scsi3pr_unregister(path, trial);
	return -ENOKEY;
}

int scsi3pr_register_held(struct scsi3pr_dev *path, uint64_t key)
{
	return key_change(path, key, scsi3pr_second_key(key), key);
}

/* Changes all of them; returns the first that has it, or the last error. */
static int keys_change(struct scsi3pr_dev *const *paths, unsigned n, uint64_t from, uint64_t to,
		       struct scsi3pr_fence *fence)
{
	int first = -ENODEV;

	*fence = (struct scsi3pr_fence){ .proof = SCSI3PR_FAILED };
	for (unsigned i = 0; i < n; i++) {
		int ret = key_change(paths[i], from, to, to);

		if (ret == 0 && first < 0) {
			first = (int)i;
		} else if (ret < 0 && first < 0) {
			first = fence->error = ret;
			snprintf(fence->text, sizeof(fence->text), "%s", paths[i]->error);
		}
	}
	return first;
}

/* Without the session: "iqn.example:n1,i,0x00023d000001". */
static size_t name_bytes(const char *initiator)
{
	const char *session = strstr(initiator, ",i,");

	return session ? (size_t)(session - initiator) : strlen(initiator);
}

bool scsi3pr_paths_apart(const struct scsi3pr_full_status *status, uint64_t key, unsigned n)
{
	unsigned found = 0;

	for (unsigned i = 0; i < status->n; i++) {
		const struct scsi3pr_nexus *a = &status->nexus[i];

		if (a->key != key)
			continue;
		found++;
		for (unsigned j = 0; j < i; j++) {
			const struct scsi3pr_nexus *b = &status->nexus[j];
			size_t len = name_bytes(a->initiator);

			if (b->key == key && a->target_port == b->target_port &&
			    len == name_bytes(b->initiator) &&
			    memcmp(a->initiator, b->initiator, len) == 0)
				return false;
		}
	}
	return found == n && !status->truncated;
}

static bool proven(const struct scsi3pr_fence *fence)
{
	return fence->proof == SCSI3PR_FENCED || fence->proof == SCSI3PR_DRAINED ||
	       SCSI3PR_MUTANT(1) || /* planted: sent again without the proof */
	       (SCSI3PR_MUTANT(3) &&
		fence->proof == SCSI3PR_KEY_ABSENT); /* planted: that is proof */
}

int scsi3pr_path_fence(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
		       struct scsi3pr_fence *ret_fence)
{
	uint64_t second = scsi3pr_second_key(key);
	struct scsi3pr_fence back;
	int path, ret;

	path = keys_change(paths, n, key, second, ret_fence);
	if (path < 0)
		return path;
	scsi3pr_fence(paths[path], second, key, ret_fence);
	if (ret_fence->proof == SCSI3PR_KEY_ABSENT && !SCSI3PR_MUTANT(3))
		scsi3pr_drain(paths[path], second, key, ret_fence);
	/* With or without proof: normally a node has one key. */
	ret = keys_change(paths, n, second, key, &back);
	if (!proven(ret_fence))
		return ret_fence->error < 0 ? ret_fence->error : -EIO;
	if (ret < 0)
		*ret_fence = back;
	return ret;
}
