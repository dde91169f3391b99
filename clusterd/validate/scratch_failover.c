/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See scratch_failover.h. */
#include "clusterd/validate/scratch_failover.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "clusterd/system/path_setup.h"
#include "scsi3pr/disk.h"

#define COMMAND_MS 10000u

static enum cd_verdict report(enum cd_verdict verdict, const char *result, const char *detail,
			      char *text)
{
	snprintf(text, SEEN_MAX, "%s: %s", result, detail);
	return verdict;
}

static enum cd_verdict exercise(struct scsi3pr_dev *const *paths, unsigned n, int last_initiator,
				uint64_t key, struct scsi3pr_full_status *status, char *text)
{
	struct scsi3pr_dev *last = paths[n - 1];
	enum scsi3pr_failover failover;
	struct scsi3pr_fence fence;
	int rc;

	for (unsigned i = 0; i < n; i++)
		if (scsi3pr_register(paths[i], key, true) < 0)
			return report(CD_VERDICT_UNKNOWN, "not tried", scsi3pr_error(paths[i]),
				      text);
	if (scsi3pr_reserve(paths[0], key, 0, NULL) < 0)
		return report(CD_VERDICT_UNKNOWN, "not tried", scsi3pr_error(paths[0]), text);
	failover = scsi3pr_failover_read(paths, n, key, status);
	if (!scsi3pr_failover_is_possible(failover))
		return report(failover == SCSI3PR_FAILOVER_UNKNOWN ? CD_VERDICT_UNKNOWN
								   : CD_VERDICT_WARNING,
			      "not possible", scsi3pr_failover_text(failover), text);
	rc = scsi3pr_path_failover(paths, n - 1, last_initiator, key, status, &fence);
	if (rc < 0)
		return report(rc == -EXDEV ? CD_VERDICT_WARNING : CD_VERDICT_UNKNOWN,
			      "not possible", fence.text, text);
	rc = scsi3pr_register_exact(last, key, key, true);
	if (rc == 0)
		return report(CD_VERDICT_FAILED, "unsafe, a fenced path is still registered",
			      scsi3pr_name(last), text);
	if (rc != -EBADE)
		return report(CD_VERDICT_UNKNOWN, "not verified", scsi3pr_error(last), text);
	return report(CD_VERDICT_OK, "possible, one path was fenced",
		      fence.preempted ? "the other paths kept the key" : fence.text, text);
}

enum cd_verdict cd_scratch_failover_try(struct scsi3pr_dev *const *paths, unsigned n,
					int last_initiator, uint64_t key, char *text)
{
	struct scsi3pr_full_status *status = calloc(1, sizeof(*status));
	uint64_t second = scsi3pr_second_key(key);
	struct scsi3pr_keys keys;
	enum cd_verdict verdict;

	if (!status)
		abort();
	verdict = exercise(paths, n, last_initiator, key, status, text);
	free(status);
	/* The reservation ends with the last registration. */
	for (unsigned i = 0; i < n; i++)
		if (scsi3pr_unregister(paths[i], key) == -EBADE)
			(void)scsi3pr_unregister(paths[i], second);
	if (scsi3pr_keys_read(paths[0], &keys) == 0 && !scsi3pr_keys_have(&keys, key) &&
	    !scsi3pr_keys_have(&keys, second))
		return verdict;
	cd_seen_add(text, "; key 0x%016llx may be left on the LUN", (unsigned long long)key);
	return verdict > CD_VERDICT_UNKNOWN ? verdict : CD_VERDICT_UNKNOWN;
}

void cd_scratch_failover(json_t *lines, const char *node, const char *id, uint64_t key)
{
	char subject[SCSI3PR_LUN_ID_MAX + 32], seen[SEEN_MAX];
	const struct cd_about about = {
		"array", node, subject, "possible",
		"give the node paths that the array registers separately; until then a failed path "
		"restarts the node's VMs elsewhere"
	};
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
	snprintf(subject, sizeof(subject), "%s: path failover", id);
	if (n < 2) {
		cd_line(lines, &about, CD_VERDICT_UNKNOWN,
			"not tried: fewer than two paths answer");
	} else {
		int initiator = scsi3pr_disk_initiator(scsi3pr_name(paths[n - 1]));
		enum cd_verdict verdict = cd_scratch_failover_try(paths, n, initiator, key, seen);

		cd_line(lines, &about, verdict, seen);
	}
	while (n > 0)
		scsi3pr_close(paths[--n]);
}
