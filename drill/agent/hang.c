/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Faults by SIGSTOP.  For an eviction the cluster software hangs while the guests keep writing,
 * so nothing but the array stands between them and their successors.
 */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>

#include "clusterd/system/watchdog.h"
#include "common/cl_file.h"
#include "drill/agent/agent.h"
#include "scsi3pr/scsi3pr.h"

#define FENCE_MS	90000 /* beyond the order's hold, the node waits so long for its fence */
#define COMMAND_MS	5000
#define WATCHDOG_MORE_S 30

/* Not pulsed: without it the guests would freeze before the fence. */
static const char *const cluster_software[] = { "csvd", "clusterd", "corosync" };

void daemons_continue(void)
{
	for (unsigned i = CL_ARRAY_LEN(cluster_software); i--;)
		daemon_signal(cluster_software[i], SIGCONT);
	daemon_signal("wdmd", SIGCONT);
}

/* NULL: the path still has this node's key, or does not answer. */
static const char *path_probe(const char *device, uint64_t own_key)
{
	static struct scsi3pr_keys keys;
	char name[SCSI3PR_PATH_MAX];
	struct scsi3pr_check check = { .health = SCSI3PR_NO_ANSWER };
	struct scsi3pr_dev *dev;

	(void)snprintf(name, sizeof(name), "/dev/%s", device);
	if (scsi3pr_open(name, COMMAND_MS, &dev, NULL) < 0)
		return NULL;
	/* Asked for another node's key, the check goes on to read a block. */
	if (scsi3pr_keys_read(dev, &keys) == 0 && !scsi3pr_keys_have(&keys, own_key))
		scsi3pr_check(dev, keys.n ? keys.key[0] : own_key, &check);
	scsi3pr_close(dev);
	if (check.health == SCSI3PR_NO_ANSWER)
		return NULL;
	if (check.health == SCSI3PR_HEALTHY) /* under Write Exclusive, only the guests can tell */
		return check.type == SCSI3PR_WRITE_EXCLUSIVE_AR ? "readable" : "accepted";
	return check.health == SCSI3PR_LOST_NEXUS ? "refused" : "unreserved";
}

/* Adds `outcome` and `fenced_ms` to the paths that have lost the key.  True: all have. */
static bool paths_probe(json_t *paths, uint64_t own_key)
{
	bool all = true;
	json_t *path;

	for (size_t i = 0; (path = json_array_get(paths, i)); i++) {
		const char *outcome;

		if (json_object_get(path, "outcome"))
			continue;
		outcome = path_probe(ctl_text(path, "device"), own_key);
		all &= outcome != NULL;
		if (outcome)
			json_object_update_new(path, json_pack("{s:s s:I}", "outcome", outcome,
							       "fenced_ms", wall_ms()));
	}
	return all;
}

void node_hang(const json_t *view)
{
	const json_t *self =
		ctl_find(json_object_get(view, "nodes"), "name", ctl_text(view, "self"));
	const uint64_t own_key = strtoull(ctl_text(self, "key"), NULL, 16);
	const uint64_t hold_end_ms =
		cl_now_ms() + (uint64_t)ctl_number(json_object_get(view, "order"), "hold_ms");
	json_t *paths = paths_list(view);

	for (unsigned i = 0; i < CL_ARRAY_LEN(cluster_software); i++)
		daemon_signal(cluster_software[i], SIGSTOP);
	while ((!paths_probe(paths, own_key) || cl_now_ms() < hold_end_ms) &&
	       cl_now_ms() < hold_end_ms + FENCE_MS)
		(void)poll(NULL, 0, 250);
	journal_note("probes", paths);
	daemons_continue();
}

/* Some chips reset only at their second expiry, so the wait is twice the timeout. */
void watchdog_starve(void)
{
	json_auto_t *watchdogs = cd_watchdogs_read("/sys");
	json_int_t timeout_s = 0;
	const json_t *watchdog;
	char left[24];

	daemon_signal("wdmd", SIGSTOP);
	for (size_t i = 0; (watchdog = json_array_get(watchdogs, i)); i++) {
		if (!ctl_flag(watchdog, "active"))
			continue;
		timeout_s = ctl_number(watchdog, "timeout_s");
		if (cl_attribute_read(left, sizeof(left), "/sys/class/watchdog/%s/timeleft",
				      ctl_text(watchdog, "name")) >= 0)
			journal_note("fed_before_ms",
				     json_integer(1000 * (timeout_s - strtol(left, NULL, 10))));
	}
	(void)poll(NULL, 0, (int)(1000 * (2 * timeout_s + WATCHDOG_MORE_S)));
	daemons_continue();
}
