/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What corosync says of its links to other nodes.  May block: workers only. */
#ifndef CD_KNET_CMAP_H
#define CD_KNET_CMAP_H

#include <stdbool.h>
#include <stdint.h>

#include "clusterd/system/node_file.h"

#define CD_KNET_LINKS 8u /* at most, to each node */

struct cd_knet_link {
	bool known; /* corosync has it */
	bool connected;
	uint32_t latency_us; /* average */
	uint32_t downs;	     /* how often it was lost since corosync started */
	char address[CD_ADDRESS_MAX]; /* of the other node; "": not known */
};

/* The link of that number to node id. */
struct cd_knet_link cd_knet_link_read(unsigned id, unsigned number);

/* The node's address on that link, as corosync runs; "": not known. */
void cd_knet_address(unsigned id, unsigned number, char out[CD_ADDRESS_MAX]);
/* The first `links` of corosync's links to every node, without addresses.  False: corosync does not tell.
 * One caller at a time. */
bool cd_knet_links_read(unsigned links, struct cd_knet_link ret_links[CL_NODES_MAX + 1][CD_KNET_LINKS]);

#endif
