/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The `array` lines of `validate`: ALUA, write cache, TAS, thin provisioning, registrations and
 * path failover of one LUN.  Nodes with the same finding share a line.  The facts come from other
 * nodes and may be anything.
 */
#include <stdio.h>
#include <string.h>

#include "clusterd/core/forecast/model.h"
#include "clusterd/validate/judge_int.h"
#include "clusterd/system/path_setup.h"
#include "common/cl_types.h"

struct finding {
	enum cd_verdict verdict;
	const char *todo;
	char seen[SEEN_MAX]; /* "": there is nothing to report */
};

static void verdict_set(struct finding *f, enum cd_verdict verdict, const char *todo)
{
	f->verdict = verdict;
	f->todo = todo;
}

static const json_t *paths_of(const json_t *lun)
{
	const json_t *paths = json_object_get(lun, "paths");

	return json_array_size(paths) <= SCSI3PR_LUN_PATHS ? paths : NULL;
}

static bool is_ok(const json_t *path)
{
	return strcmp(cd_said(path, "state"), "ok") == 0;
}

static const json_t *first_ok(const json_t *lun)
{
	const json_t *paths = paths_of(lun);

	for (size_t i = 0; i < json_array_size(paths); i++)
		if (is_ok(json_array_get(paths, i)))
			return json_array_get(paths, i);
	return NULL;
}

static bool is_volume(const json_t *lun)
{
	return json_is_string(json_object_get(lun, "failover"));
}

static void alua_judge(struct finding *f, const json_t *lun)
{
	const json_t *paths = paths_of(lun);
	unsigned count[SCSI3PR_ALUA_OFFLINE + 1] = { 0 };

	for (size_t i = 0; i < json_array_size(paths); i++)
		for (unsigned state = 0; state < CL_ARRAY_LEN(count); state++)
			count[state] += strcmp(cd_said(json_array_get(paths, i), "alua"),
					       scsi3pr_alua_name(state)) == 0;
	for (unsigned state = 0; state < CL_ARRAY_LEN(count); state++)
		if (count[state] && state != SCSI3PR_ALUA_NONE)
			cd_seen_add(f->seen, "%s%u %s", f->seen[0] ? ", " : "paths: ", count[state],
				    scsi3pr_alua_name(state));
	if (!f->seen[0]) {
		if (count[SCSI3PR_ALUA_NONE])
			cd_seen_add(f->seen, "the target has no ALUA; all paths are equal");
	} else if (count[SCSI3PR_ALUA_UNKNOWN]) {
		verdict_set(f, CD_VERDICT_UNKNOWN, "run `sg_rtpg` on the node's paths");
	} else if (!count[SCSI3PR_ALUA_OPTIMIZED] && !count[SCSI3PR_ALUA_NON_OPTIMIZED]) {
		verdict_set(f, CD_VERDICT_FAILED,
			    "connect the node to the controller that owns the LUN, and enable "
			    "implicit ALUA on the array");
	} else if (!count[SCSI3PR_ALUA_OPTIMIZED]) {
		verdict_set(f, CD_VERDICT_WARNING,
			    "connect the node to the controller that owns the LUN");
	}
}

static const char *cache_name(const json_t *flag)
{
	return json_is_true(flag) ? "write back" : "write through";
}

static void cache_judge(struct finding *f, const json_t *lun)
{
	const json_t *paths = paths_of(lun), *agreed = NULL;
	bool unknown = false;

	for (size_t i = 0; i < json_array_size(paths); i++) {
		const json_t *path = json_array_get(paths, i);
		const json_t *target = json_object_get(path, "write_cache");
		const json_t *kernel = json_object_get(path, "kernel_write_cache");

		if (!is_ok(path))
			continue;
		if (!json_is_boolean(target) || !json_is_boolean(kernel)) {
			unknown = true;
		} else if (json_is_true(target) == json_is_true(kernel)) {
			agreed = target;
		} else {
			cd_seen_add(f->seen, "%.32s: %s on the target, but %s in the kernel%s",
				    cd_said(path, "device"), cache_name(target), cache_name(kernel),
				    json_is_true(target) ? ": flushes are not sent" : "");
			verdict_set(f,
				    json_is_true(target) && is_volume(lun) ? CD_VERDICT_FAILED
									   : CD_VERDICT_WARNING,
				    "remove any override of the disk's cache_type in sysfs; for a "
				    "volume, drain and reboot the node");
			return;
		}
	}
	if (unknown && is_volume(lun)) {
		cd_seen_add(f->seen, "the target does not report its cache mode");
		verdict_set(f, CD_VERDICT_UNKNOWN,
			    "make sure that the array's write cache is protected or disabled");
	} else if (agreed && !unknown) {
		cd_seen_add(f->seen, "%s on the target and in the kernel", cache_name(agreed));
	}
}

static void tas_judge(struct finding *f, const json_t *lun)
{
	const json_t *path = first_ok(lun), *tas = json_object_get(path, "tas");
	json_int_t timeout_s;

	if (json_is_true(tas)) {
		cd_seen_add(f->seen, "on: a fence does not stall the other nodes");
	} else if (json_is_false(tas)) {
		if (!is_volume(lun) || !cd_said_number(path, "timeout_s", 0, 1 << 20, &timeout_s))
			timeout_s = CD_PATH_TAS_OFF_TIMEOUT_S;
		cd_seen_add(
			f->seen,
			"off: a fence pauses the other nodes' I/O for %.1f s, at worst for %lld s",
			CORE_RESET_PAUSE_MS / 1000.0,
			CD_PATH_TIMEOUTS_OF_STALL * (long long)timeout_s);
		verdict_set(f, CD_VERDICT_WARNING,
			    "enable TAS on the array, unless it runs SCST, and verify that with "
			    "`clusterctl validate --scratch LUN`");
	} else if (path && is_volume(lun)) {
		cd_seen_add(f->seen, "the target does not report TAS");
		verdict_set(f, CD_VERDICT_UNKNOWN, "run `sg_modes -p 0x0a` on one of the paths");
	}
}

static void thin_judge(struct finding *f, const json_t *lun)
{
	const json_t *unmaps = json_object_get(first_ok(lun), "unmaps");

	if (json_is_true(unmaps)) {
		cd_seen_add(f->seen, "a guest's discard releases space on the array");
	} else if (json_is_false(unmaps)) {
		cd_seen_add(f->seen, "a guest's discard releases no space on the array");
		verdict_set(f, CD_VERDICT_WARNING,
			    "enable WRITE SAME with UNMAP on the array, or plan for a fully "
			    "allocated LUN");
	}
}

static void registrations_judge(struct finding *f, const json_t *lun)
{
	json_int_t n;

	if (!is_volume(lun) || !cd_said_number(first_ok(lun), "registrations", 0, 1 << 30, &n))
		return;
	cd_seen_add(f->seen, "%lld of at most %u", (long long)n, SCSI3PR_NEXUSES_MAX);
	if (n > SCSI3PR_NEXUSES_MAX)
		verdict_set(f, CD_VERDICT_WARNING, "export the LUN through fewer ports");
}

static const char *failover_remedy(enum scsi3pr_failover failover)
{
	switch (failover) {
	case SCSI3PR_FAILOVER_ONE_PATH:
		return "connect a second path; the node registers it within a minute";
	case SCSI3PR_FAILOVER_SHARED:
		return "on LIO, give each portal its own portal group; on other targets, add the "
		       "volume again with all paths connected";
	case SCSI3PR_FAILOVER_TRUNCATED:
		return "export the LUN through fewer ports";
	default:
		return "give the node paths that the array registers separately, or use one path "
		       "over a bond";
	}
}

static void failover_judge(struct finding *f, const json_t *lun)
{
	/* With several paths the administrator expects to survive the loss of one. */
	enum cd_verdict lack =
		json_array_size(paths_of(lun)) > 1 ? CD_VERDICT_FAILED : CD_VERDICT_WARNING;
	enum scsi3pr_failover failover = 0;

	if (!is_volume(lun))
		return;
	while (failover < SCSI3PR_FAILOVER_UNKNOWN &&
	       strcmp(cd_said(lun, "failover"), scsi3pr_failover_name(failover)) != 0)
		failover++;
	if (failover == SCSI3PR_FAILOVER_UNKNOWN) {
		cd_seen_add(f->seen, "not known: %s", scsi3pr_failover_text(failover));
		verdict_set(f, CD_VERDICT_UNKNOWN, "see `clusterctl lun list --paths`");
	} else if (!scsi3pr_failover_is_possible(failover)) {
		cd_seen_add(f->seen, "not possible: %s", scsi3pr_failover_text(failover));
		verdict_set(f, lack, failover_remedy(failover));
	} else if (json_is_false(json_object_get(lun, "failover_enabled"))) {
		cd_seen_add(f->seen,
			    "not enabled: it was not possible when the volume was attached");
		verdict_set(f, lack, "drain and reboot the node");
	} else {
		cd_seen_add(f->seen, "possible: %s", scsi3pr_failover_text(failover));
	}
}

static const struct aspect {
	const char *name, *allowed;
	void (*judge)(struct finding *f, const json_t *lun);
} aspects[] = {
	{ "ALUA", "at least one optimized path", alua_judge },
	{ "write cache", "the same mode on the target and in the kernel", cache_judge },
	{ "TAS", "on", tas_judge },
	{ "thin provisioning", "WRITE SAME with UNMAP", thin_judge },
	{ "registrations", "at most 512", registrations_judge },
	{ "path failover", "possible", failover_judge },
};

static void aspect_judge(json_t *lines, const struct aspect *aspect, const char *lun_name,
			 const struct cd_lun_view *views, unsigned n)
{
	struct finding findings[CL_NODES_MAX] = { 0 };
	char subject[160];
	bool same = true;

	snprintf(subject, sizeof(subject), "%s: %s", lun_name, aspect->name);
	for (unsigned i = 0; i < n; i++) {
		aspect->judge(&findings[i], views[i].lun);
		same = same && findings[i].verdict == findings[0].verdict &&
		       strcmp(findings[i].seen, findings[0].seen) == 0;
	}
	for (unsigned i = 0; i < n && (i == 0 || !same); i++) {
		const struct finding *f = &findings[i];
		struct cd_about about = { "array", same ? "" : views[i].node, subject,
					  aspect->allowed, f->todo ? f->todo : "" };

		if (f->seen[0])
			cd_line(lines, &about, f->verdict, f->seen);
	}
}

void cd_judge_array_lines(json_t *lines, const char *lun_name, const struct cd_lun_view *views,
			  unsigned n)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(aspects); i++)
		aspect_judge(lines, &aspects[i], lun_name, views, n);
}
