/* SPDX-License-Identifier: GPL-2.0-or-later */
/* corosync's configuration and its statistics of knet (cmap_keys(8)) behind knet_cmap.h. */
#include "clusterd/corosync/knet_cmap.h"

#include <stdio.h>
#include <stdlib.h>

#include <corosync/cmap.h>

/* The node's place in the configuration's list is not its id. */
void cd_knet_address(unsigned id, unsigned number, char out[CD_ADDRESS_MAX])
{
	char key[CMAP_KEYNAME_MAXLEN], *text;
	cmap_handle_t handle;

	out[0] = '\0';
	if (cmap_initialize(&handle) != CS_OK)
		return;
	for (unsigned place = 0; place < CL_NODES_MAX && !out[0]; place++) {
		uint32_t its = 0;

		snprintf(key, sizeof(key), "nodelist.node.%u.nodeid", place);
		if (cmap_get_uint32(handle, key, &its) != CS_OK || its != id)
			continue;
		snprintf(key, sizeof(key), "nodelist.node.%u.ring%u_addr", place, number);
		if (cmap_get_string(handle, key, &text) != CS_OK)
			break;
		snprintf(out, CD_ADDRESS_MAX, "%s", text);
		free(text);
	}
	cmap_finalize(handle);
}

static struct cd_knet_link stats_read(cmap_handle_t handle, unsigned id, unsigned number)
{
	struct cd_knet_link link = { 0 };
	char key[CMAP_KEYNAME_MAXLEN];
	uint8_t connected = 0;

	snprintf(key, sizeof(key), "stats.knet.node%u.link%u.connected", id, number);
	link.known = cmap_get_uint8(handle, key, &connected) == CS_OK;
	if (!link.known)
		return link;
	link.connected = connected != 0;
	snprintf(key, sizeof(key), "stats.knet.node%u.link%u.latency_ave", id, number);
	(void)cmap_get_uint32(handle, key, &link.latency_us);
	snprintf(key, sizeof(key), "stats.knet.node%u.link%u.down_count", id, number);
	(void)cmap_get_uint32(handle, key, &link.downs);
	return link;
}

struct cd_knet_link cd_knet_link_read(unsigned id, unsigned number)
{
	struct cd_knet_link link = { 0 };
	cmap_handle_t handle;

	if (cmap_initialize_map(&handle, CMAP_MAP_STATS) != CS_OK)
		return link;
	link = stats_read(handle, id, number);
	cmap_finalize(handle);
	if (link.known)
		cd_knet_address(id, number, link.address);
	return link;
}

bool cd_knet_links_read(unsigned links, struct cd_knet_link ret_links[CL_NODES_MAX + 1][CD_KNET_LINKS])
{
	/* Kept between calls: for each new connection corosync allocates and clears 24 MiB. */
	static cmap_handle_t handle;
	static bool connected;
	uint64_t tokens;

	if (connected && cmap_get_uint64(handle, "stats.srp.orf_token_rx", &tokens) != CS_OK) {
		cmap_finalize(handle);
		connected = false;
	}
	if (!connected && cmap_initialize_map(&handle, CMAP_MAP_STATS) != CS_OK)
		return false;
	connected = true;
	for (unsigned id = 1; id <= CL_NODES_MAX; id++)
		for (unsigned k = 0; k < links && k < CD_KNET_LINKS; k++)
			ret_links[id][k] = stats_read(handle, id, k);
	return true;
}
