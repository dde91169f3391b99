/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Nothing of what clusterd started on this node is left: no resource, no vmm, no csvd (and with it no mount), no device-mapper
 * device. What does not end is reported; then only a reboot helps.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/system/clock.h"
#include "clusterd/vms/service.h"
#include "clusterd/vms/vmproc.h"
#include "clusterd/volumes/csvd.h"
#include "csv/lun/map.h"

#define KILL_MS	 20000
#define UNMAP_MS 30000u

/* I/O that waits on a fenced LUN must fail before its holder can end.  The number of devices, or -errno. */
static long maps_down(bool remove, char *name, size_t cap_bytes)
{
	struct csv_map_info *info = NULL;
	size_t n = 0;
	int rc = csv_map_list(&info, &n);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < n; i++) {
		csv_map_down(info[i].name);
		if (remove)
			csv_map_remove(info[i].name, false);
		snprintf(name, cap_bytes, "%s", info[i].name);
	}
	free(info);
	return (long)n;
}

static int maps_remove(char *left, size_t cap_bytes)
{
	uint64_t end = cd_now_ms() + UNMAP_MS;
	long n;

	while ((n = maps_down(true, left, cap_bytes)) > 0) {
		if (cd_now_ms() >= end)
			return -EBUSY;
		poll(NULL, 0, 100);
	}
	return (int)n;
}

/* csvd's death takes its private mount with it, once nothing below it blocks. */
int cd_csvd_put_down(char *error, size_t cap_bytes)
{
	char left[CSV_MAP_NAME_MAX + 32] = "";
	int rc;

	maps_down(false, left, sizeof(left));
	rc = cd_csvd_kill(KILL_MS);
	if (rc < 0) {
		snprintf(error, cap_bytes, "cannot confirm that csvd has exited: %s",
			 rc == -ETIMEDOUT ? "the process cannot be killed" : strerror(-rc));
		return rc;
	}
	rc = maps_remove(left, sizeof(left));
	if (rc < 0)
		snprintf(error, cap_bytes, "cannot remove a device: %.100s", left[0] ? left : strerror(-rc));
	return rc;
}

int cd_node_clear(bool may_abandon, char *error, size_t cap_bytes)
{
	char left[CL_NAME_MAX] = "?";
	int rc = cd_vmprocs_kill_all(KILL_MS);

	/*
	 * A killed vmm waits for its queued I/O, and a fenced node never reinstates a path.  So that I/O must fail, but
	 * only with may_abandon: otherwise a takeover would follow while the storage can still execute an unanswered write.
	 */
	if (rc == -ETIMEDOUT && may_abandon) {
		(void)cd_services_end(left, sizeof(left));
		maps_down(false, NULL, 0);
		rc = cd_vmprocs_kill_all(KILL_MS);
	}
	if (rc < 0) {
		snprintf(error, cap_bytes, "cannot confirm that all vmms have exited: %s",
			 rc == -ETIMEDOUT ? "a vmm cannot be killed" : strerror(-rc));
		return rc;
	}
	/* They may use files of csvd's. */
	rc = cd_services_end(left, sizeof(left));
	if (rc < 0) {
		snprintf(error, cap_bytes, "resource %s may still be active: %s", left, strerror(-rc));
		return rc;
	}
	return cd_csvd_put_down(error, cap_bytes);
}
