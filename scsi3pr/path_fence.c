/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One path of this node does not answer, another does (docs/design/volumes.md#paths).
 *
 * All paths of an incarnation are registered with one key.  PREEMPT AND ABORT takes a key wherever
 * it is registered, so the paths that answer change to the incarnation's second key first, by
 * REGISTER with the key that they must have: if this node was fenced meanwhile, that is refused.
 * tests/sim/path is the proof.
 *
 * Decides what is proof, as fence.c does, with one addition: a key that is absent is drained.
 * Only this node's own dead path can have had it, and only we or a node that fences us can have
 * removed it.  That holds only if the dead path did not change its key along with the others, as it
 * does on a target that registers an initiator port on all target ports at once (ALL_TG_PT).  So
 * the registrations are counted after the change.
 */
#include "scsi3pr/mutant.h"
#include "scsi3pr/array.h"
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

/*
 * Changes all of them; returns the first that has it, or the last error.  ret_changed: bit i is
 * set if paths[i] has confirmed the change.
 */
static int keys_change(struct scsi3pr_dev *const *paths, unsigned n, uint64_t from, uint64_t to,
		       uint32_t *ret_changed, struct scsi3pr_fence *fence)
{
	int first = -ENODEV;

	*ret_changed = 0;
	*fence = (struct scsi3pr_fence){ .proof = SCSI3PR_FAILED };
	for (unsigned i = 0; i < n; i++) {
		int ret = key_change(paths[i], from, to, to);

		if (ret == 0)
			*ret_changed |= 1u << i;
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

static bool same_initiator(const struct scsi3pr_nexus *a, const struct scsi3pr_nexus *b)
{
	size_t len = name_bytes(a->initiator);

	return len == name_bytes(b->initiator) && memcmp(a->initiator, b->initiator, len) == 0;
}

/* The registrations of one key. */
struct census {
	unsigned n, initiators;
	bool all_ports; /* one of them has ALL_TG_PT set */
	bool twins;	/* two of them differ only in the session */
	bool software;	/* one of them is not of a Fibre Channel or SAS port */
};

static struct census census_take(const struct scsi3pr_full_status *status, uint64_t key)
{
	struct census census = { 0 };

	for (unsigned i = 0; i < status->n; i++) {
		const struct scsi3pr_nexus *a = &status->nexus[i];
		bool first = true;

		if (a->key != key)
			continue;
		for (unsigned j = 0; j < i; j++) {
			const struct scsi3pr_nexus *b = &status->nexus[j];

			if (b->key != key || !same_initiator(a, b))
				continue;
			first = false;
			census.twins |= a->target_port == b->target_port;
		}
		census.n++;
		census.initiators += first;
		census.all_ports |= a->all_ports;
		census.software |= strncmp(a->initiator, "fc.", 3) != 0 &&
				   strncmp(a->initiator, "sas.", 4) != 0;
	}
	return census;
}

bool scsi3pr_paths_apart(const struct scsi3pr_full_status *status, uint64_t key, unsigned n)
{
	struct census census = census_take(status, key);

	return census.n == n && !census.twins && !census.all_ports && !status->truncated;
}

bool scsi3pr_has_twins(const struct scsi3pr_full_status *status, uint64_t key)
{
	return census_take(status, key).twins;
}

/* The number of initiator ports among the paths in mask; 0 if that of one path is not known. */
static unsigned initiators_count(struct scsi3pr_dev *const *paths, unsigned n, uint32_t mask)
{
	unsigned count = 0;

	for (unsigned i = 0; i < n; i++) {
		bool first = mask >> i & 1;

		if (first && paths[i]->initiator < 0)
			return 0;
		for (unsigned j = 0; j < i && first; j++)
			first = !(mask >> j & 1) || paths[j]->initiator != paths[i]->initiator;
		count += first;
	}
	return count;
}

static const struct {
	const char *name, *text;
} failovers[] = {
	[SCSI3PR_FAILOVER_PER_PATH] = { "per-path", "each path has its own registration" },
	[SCSI3PR_FAILOVER_PER_INITIATOR] = { "per-initiator",
		"between HBA ports; the target registers a port on all target ports at once (ALL_TG_PT)" },
	[SCSI3PR_FAILOVER_ONE_PATH] = { "one-path", "only one path is registered" },
	[SCSI3PR_FAILOVER_ALL_TG_PT] = { "all-tg-pt",
		"the target registers all target ports at once (ALL_TG_PT), and the node has no second Fibre Channel or SAS port" },
	[SCSI3PR_FAILOVER_SHARED] = { "shared",
		"the paths share a registration, or differ only in their iSCSI session and have not passed a trial" },
	[SCSI3PR_FAILOVER_TRUNCATED] = { "truncated", "the LUN has more than 512 registrations, or their list exceeds 64 KiB" },
	[SCSI3PR_FAILOVER_NO_STATUS] = { "no-full-status", "the target does not support READ FULL STATUS" },
	[SCSI3PR_FAILOVER_TRIAL_FAILED] = { "trial-failed", "the target failed the trial of `volume add`" },
	[SCSI3PR_FAILOVER_UNKNOWN] = { "unknown", "the registrations could not be read" },
};

const char *scsi3pr_failover_name(enum scsi3pr_failover failover)
{
	return failovers[failover].name;
}

const char *scsi3pr_failover_text(enum scsi3pr_failover failover)
{
	return failovers[failover].text;
}

static int status_read_any(struct scsi3pr_dev *const *paths, unsigned n,
			   struct scsi3pr_full_status *ret_status)
{
	int ret = -ENODEV;

	for (unsigned i = 0; i < n && ret < 0 && ret != -EOPNOTSUPP; i++)
		ret = scsi3pr_full_status_read(paths[i], ret_status);
	return ret;
}

enum scsi3pr_failover scsi3pr_failover_read(struct scsi3pr_dev *const *paths, unsigned n,
					    uint64_t key, enum scsi3pr_trial trial,
					    struct scsi3pr_full_status *status)
{
	unsigned initiators = initiators_count(paths, n, UINT32_MAX);
	struct census census;
	int ret;

	if (n < 2)
		return SCSI3PR_FAILOVER_ONE_PATH;
	if (trial == SCSI3PR_TRIAL_FAILED)
		return SCSI3PR_FAILOVER_TRIAL_FAILED;
	ret = status_read_any(paths, n, status);
	if (ret < 0)
		return ret == -EOPNOTSUPP ? SCSI3PR_FAILOVER_NO_STATUS : SCSI3PR_FAILOVER_UNKNOWN;
	if (status->truncated)
		return SCSI3PR_FAILOVER_TRUNCATED;
	if (scsi3pr_paths_apart(status, key, n))
		return SCSI3PR_FAILOVER_PER_PATH;
	census = census_take(status, key);
	if (census.n == n && !census.all_ports && (trial == SCSI3PR_TRIAL_TWINS_PASSED || SCSI3PR_MUTANT(12)))
		return SCSI3PR_FAILOVER_PER_PATH;
	/* Some targets list such a registration once for each target port, without the flag. */
	if ((census.all_ports || census.n > n) && !census.software && initiators >= 2 &&
	    census.initiators >= initiators)
		return SCSI3PR_FAILOVER_PER_INITIATOR;
	return census.all_ports ? SCSI3PR_FAILOVER_ALL_TG_PT : SCSI3PR_FAILOVER_SHARED;
}

static int refuse(struct scsi3pr_fence *fence, int error, const char *text)
{
	*fence = (struct scsi3pr_fence){ .proof = SCSI3PR_FAILED, .error = error };
	snprintf(fence->text, sizeof(fence->text), "%s", text);
	return error;
}

/*
 * 0 if only the paths that confirmed the change have the second key.  With status, initiator
 * ports are counted instead of paths.
 */
static int change_verify(struct scsi3pr_dev *const *paths, unsigned n, uint32_t changed,
			 uint64_t second, struct scsi3pr_full_status *status,
			 struct scsi3pr_fence *fence)
{
	struct scsi3pr_dev *dev = paths[__builtin_ctz(changed)];
	int ret = status ? scsi3pr_full_status_read(dev, status) : scsi3pr_keys_read(dev, &dev->keys);
	bool alone;

	if (ret < 0)
		return refuse(fence, ret, dev->error);
	if (status) {
		struct census census = census_take(status, second);

		alone = !status->truncated && !census.software &&
			census.initiators <= initiators_count(paths, n, changed);
	} else {
		alone = scsi3pr_keys_count(&dev->keys, second) <= (unsigned)__builtin_popcount(changed);
	}
	if (alone || SCSI3PR_MUTANT(6))
		return 0;
	return refuse(fence, -EXDEV, "the failed path may share its registration with a working path");
}

static bool proven(const struct scsi3pr_fence *fence)
{
	return fence->proof == SCSI3PR_FENCED || fence->proof == SCSI3PR_DRAINED ||
	       SCSI3PR_MUTANT(1) || /* planted: sent again without the proof */
	       (SCSI3PR_MUTANT(3) &&
		fence->proof == SCSI3PR_KEY_ABSENT); /* planted: that is proof */
}

static int path_fence(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
		      struct scsi3pr_full_status *status, struct scsi3pr_fence *ret_fence)
{
	uint64_t second = scsi3pr_second_key(key);
	struct scsi3pr_fence back;
	uint32_t changed;
	int path, ret;

	path = keys_change(paths, n, key, second, &changed, ret_fence);
	if (path < 0)
		return path;
	if (change_verify(paths, n, changed, second, status, ret_fence) == 0) {
		(void)scsi3pr_fence_any(paths + path, n - (unsigned)path, second, key, ret_fence);
		if (ret_fence->proof == SCSI3PR_KEY_ABSENT && !SCSI3PR_MUTANT(3))
			(void)scsi3pr_drain_any(paths + path, n - (unsigned)path, second, key, ret_fence);
	}
	/* With or without proof: normally a node has one key. */
	ret = keys_change(paths, n, second, key, &changed, &back);
	if (!proven(ret_fence))
		return ret_fence->error < 0 ? ret_fence->error : -EIO;
	if (ret < 0)
		*ret_fence = back;
	return ret;
}

int scsi3pr_path_fence(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
		       struct scsi3pr_fence *ret_fence)
{
	return path_fence(paths, n, key, NULL, ret_fence);
}

/* Leaves the key on all paths of the failed initiator port, so that they are fenced together. */
static int initiator_fence(struct scsi3pr_dev *const *paths, unsigned n, int failed_initiator,
			   uint64_t key, struct scsi3pr_full_status *status,
			   struct scsi3pr_fence *ret_fence)
{
	struct scsi3pr_dev *others[SCSI3PR_LUN_PATHS];
	unsigned index[SCSI3PR_LUN_PATHS], n_others = 0;
	int ret;

	for (unsigned i = 0; i < n && failed_initiator >= 0; i++) {
		if (paths[i]->initiator < 0 || paths[i]->initiator == failed_initiator)
			continue;
		index[n_others] = i;
		others[n_others++] = paths[i];
	}
	if (n_others == 0)
		return refuse(ret_fence, -EXDEV,
			      "the failed path shares its registration (ALL_TG_PT), and no other HBA port has a working path");
	ret = path_fence(others, n_others, key, status, ret_fence);
	return ret < 0 ? ret : (int)index[ret];
}

/* A path that failed during an earlier change may have kept the second key, and would spoil every count. */
static void second_key_remove(struct scsi3pr_dev *dev, uint64_t key)
{
	uint64_t second = scsi3pr_second_key(key);

	if (scsi3pr_keys_read(dev, &dev->keys) == 0 && scsi3pr_keys_have(&dev->keys, second))
		(void)scsi3pr_preempt(dev, key, second, SCSI3PR_EXCLUSIVE_ACCESS_AR, true);
}

int scsi3pr_path_failover(struct scsi3pr_dev *const *paths, unsigned n, int failed_initiator,
			  uint64_t key, struct scsi3pr_full_status *status,
			  struct scsi3pr_fence *ret_fence)
{
	int ret = status_read_any(paths, n, status);
	bool all_ports;

	/* Such a target gets no map with several paths; its one path may return under another name. */
	if (ret == -EOPNOTSUPP)
		return path_fence(paths, n, key, NULL, ret_fence);
	if (ret < 0)
		return refuse(ret_fence, ret, failovers[SCSI3PR_FAILOVER_UNKNOWN].text);
	if (status->truncated)
		return refuse(ret_fence, -EXDEV, failovers[SCSI3PR_FAILOVER_TRUNCATED].text);
	all_ports = census_take(status, key).all_ports || census_take(status, scsi3pr_second_key(key)).all_ports;
	ret = all_ports && !SCSI3PR_MUTANT(7) ? -EXDEV : path_fence(paths, n, key, NULL, ret_fence);
	if (ret == -EXDEV)
		ret = initiator_fence(paths, n, failed_initiator, key, status, ret_fence);
	if (ret == -EXDEV)
		second_key_remove(paths[0], key);
	return ret;
}
