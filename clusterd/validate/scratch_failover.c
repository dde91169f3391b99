/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See scratch_failover.h. */
#include "clusterd/validate/scratch_failover.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "clusterd/system/path_setup.h"
#include "clusterd/validate/scratch_stall.h"

#define COMMAND_MS 10000u

static void report(struct cd_scratch_finding *finding, enum cd_verdict verdict, const char *result,
		   const char *detail)
{
	finding->verdict = verdict;
	snprintf(finding->seen, sizeof(finding->seen), "%s: %s", result, detail);
}

static void failover_try(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
			 struct cd_scratch_finding *finding)
{
	struct scsi3pr_full_status *status = calloc(1, sizeof(*status));
	enum scsi3pr_trial trial = SCSI3PR_TRIAL_NONE;
	enum scsi3pr_failover failover;
	char text[SCSI3PR_TEXT_MAX];

	if (!status)
		abort();
	failover = scsi3pr_failover_read(paths, n, key, SCSI3PR_TRIAL_TWINS_PASSED, status);
	(void)scsi3pr_path_trial(paths, n, key, status, &trial, text);
	if (trial == SCSI3PR_TRIAL_PASSED && scsi3pr_has_twins(status, key))
		report(finding, CD_VERDICT_FAILED, "not possible",
		       scsi3pr_failover_text(SCSI3PR_FAILOVER_SHARED));
	else if (trial == SCSI3PR_TRIAL_PASSED || trial == SCSI3PR_TRIAL_TWINS_PASSED)
		report(finding, CD_VERDICT_OK, "possible", text);
	else if (trial == SCSI3PR_TRIAL_NONE &&
		 (scsi3pr_failover_is_possible(failover) || failover == SCSI3PR_FAILOVER_UNKNOWN))
		report(finding, CD_VERDICT_UNKNOWN, "not verified", text);
	else
		report(finding, CD_VERDICT_FAILED, "not possible", text);
	free(status);
}

/* NULL, or the path that has failed. */
static struct scsi3pr_dev *paths_register(struct scsi3pr_dev *const *paths, unsigned n,
					  uint64_t key)
{
	for (unsigned i = 0; i < n; i++)
		if (scsi3pr_register(paths[i], key, true) < 0)
			return paths[i];
	return scsi3pr_reserve(paths[0], key, 0, NULL) < 0 ? paths[0] : NULL;
}

/* The reservation ends with the last registration.  False: a key may be left. */
static bool paths_unregister(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key)
{
	const uint64_t all[] = { key, scsi3pr_second_key(key), scsi3pr_trial_key(key) };
	struct scsi3pr_keys keys;

	for (unsigned i = 0; i < n; i++)
		for (unsigned k = 0; k < CL_ARRAY_LEN(all); k++)
			if (scsi3pr_unregister(paths[i], all[k]) != -EBADE)
				break;
	if (scsi3pr_keys_read(paths[0], &keys) < 0)
		return false;
	for (unsigned k = 0; k < CL_ARRAY_LEN(all); k++)
		if (scsi3pr_keys_have(&keys, all[k]))
			return false;
	return true;
}

void cd_scratch_paths_try(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
			  struct cd_scratch_finding *ret_failover,
			  struct cd_scratch_finding *ret_stall)
{
	struct scsi3pr_dev *failed = paths_register(paths, n, key);

	if (failed) {
		report(ret_failover, CD_VERDICT_UNKNOWN, "not tried", scsi3pr_error(failed));
		*ret_stall = *ret_failover;
	} else {
		ret_stall->verdict = cd_scratch_stall(paths, n, key, ret_stall->seen);
		failover_try(paths, n, key, ret_failover);
	}
	if (paths_unregister(paths, n, key))
		return;
	cd_seen_add(ret_failover->seen, "; key 0x%016llx may be left on the LUN",
		    (unsigned long long)key);
	if (ret_failover->verdict < CD_VERDICT_UNKNOWN)
		ret_failover->verdict = CD_VERDICT_UNKNOWN;
}

static void lines_add(json_t *lines, const char *node, const char *id,
		      const struct cd_scratch_finding *failover,
		      const struct cd_scratch_finding *stall)
{
	char subject[SCSI3PR_LUN_ID_MAX + 32];
	struct cd_about about = {
		"array", node, subject, "possible",
		"give the node paths that the array registers separately (on LIO, a portal group "
		"for each portal), or use one path over a bond"
	};

	snprintf(subject, sizeof(subject), "%s: path failover", id);
	cd_line(lines, &about, failover->verdict, failover->seen);
	if (!stall->seen[0])
		return;
	snprintf(subject, sizeof(subject), "%s: stall during a fence", id);
	about.allowed = "at most 2 s";
	about.todo = "enable TAS on the array, if that shortens the stall; otherwise, as on SCST, "
		     "leave TAS off";
	cd_line(lines, &about, stall->verdict, stall->seen);
}

void cd_scratch_failover(json_t *lines, const char *node, const char *id, uint64_t key)
{
	struct cd_scratch_finding failover, stall = { .seen = "" };
	struct scsi3pr_dev *paths[SCSI3PR_LUN_PATHS];
	struct scsi3pr_lun lun;
	unsigned n = 0;

	if (scsi3pr_lun_find(id, &lun) < 0 || lun.n_paths < 2)
		return;
	cd_lun_prefer_active(&lun);
	for (unsigned i = 0; i < lun.n_paths; i++) {
		enum scsi3pr_alua state;

		if (scsi3pr_open(lun.path[i], COMMAND_MS, &paths[n], NULL) < 0)
			continue;
		if (scsi3pr_alua_read(paths[n], &state) == 0 && state <= SCSI3PR_ALUA_STANDBY)
			n++;
		else
			scsi3pr_close(paths[n]);
	}
	if (n < 2)
		report(&failover, CD_VERDICT_UNKNOWN, "not tried", "fewer than two paths answer");
	else
		cd_scratch_paths_try(paths, n, key, &failover, &stall);
	lines_add(lines, node, id, &failover, &stall);
	while (n > 0)
		scsi3pr_close(paths[--n]);
}
