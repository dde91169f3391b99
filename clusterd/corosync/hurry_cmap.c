/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A write of the key runs the handler of corosync's token timer, whose effect depends on the state:
 *
 *   operational       starts to gather a membership
 *   gather            declares the nodes failed that have not agreed yet
 *   commit, recovery  abandons the ring that is forming
 *
 * The value must be a string: corosync frees an uninitialised pointer for any other type.
 */
#include "clusterd/corosync/hurry_cmap.h"

#include <corosync/cmap.h>
#include <errno.h>
#include <stdio.h>

#include "clusterd/corosync/group_cpg.h"
#include "clusterd/system/clock.h"

#define KEY "runtime.force_gather"

int cd_corosync_may_hurry(void)
{
	const int alone = cd_group_is_only();
	cmap_value_types_t type;
	cmap_handle_t handle;
	cs_error_t error;
	size_t len;

	if (alone <= 0)
		return alone;
	if (cmap_initialize(&handle) != CS_OK)
		return -EAGAIN;
	error = cmap_get(handle, KEY, NULL, &len, &type);
	cmap_finalize(handle);
	if (error == CS_OK)
		return type == CMAP_VALUETYPE_STRING;
	return error == CS_ERR_NOT_EXIST ? 0 : -EAGAIN;
}

const char *cd_corosync_timer_expire(uint64_t before_ms)
{
	const int may = cd_corosync_may_hurry();
	cmap_handle_t handle;
	bool expired;

	if (may == 0)
		return "corosync is not hurried, because Pacemaker or another program uses it";
	if (may < 0 || cmap_initialize(&handle) != CS_OK)
		return "corosync does not answer";
	expired = cd_now_ms() < before_ms && cmap_set_string(handle, KEY, "yes") == CS_OK;
	cmap_finalize(handle);
	return expired ? "corosync's timer was expired" : "corosync did not answer in time";
}

static bool is_linked(cmap_handle_t handle, unsigned node)
{
	uint8_t connected = 0;
	char key[64];

	for (unsigned link = 0; link < CORE_LINKS_MAX && !connected; link++) {
		snprintf(key, sizeof(key), "stats.knet.node%u.link%u.connected", node, link);
		(void)cmap_get_uint8(handle, key, &connected);
	}
	return connected;
}

bool cd_ring_watch_read(struct cd_ring_watch *watch, core_nodes nodes)
{
	if (!watch->open)
		watch->open = cmap_initialize_map(&watch->handle, CMAP_MAP_STATS) == CS_OK;
	if (!watch->open ||
	    cmap_get_uint64(watch->handle, "stats.srp.memb_join_tx", &watch->joins) != CS_OK ||
	    cmap_get_uint64(watch->handle, "stats.srp.commit_entered", &watch->commits) != CS_OK)
		return false;
	for (unsigned node = 1; node <= CL_NODES_MAX; node++)
		if (nodes & CORE_NODE_BIT(node) && !is_linked(watch->handle, node))
			return false;
	return true;
}

void cd_ring_watch_close(struct cd_ring_watch *watch)
{
	if (watch->open)
		cmap_finalize(watch->handle);
	watch->open = false;
}
