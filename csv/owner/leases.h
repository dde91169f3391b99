/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which nodes may cache an inode's attributes and, for a directory, its entries.
 *
 * Inodes share a fixed number of slots, so a recall may cover more than the inode that changes.
 * All leases of a node expire together, CSV_LEASE_MS after their last renewal.
 *
 *   - A change proceeds when every other holder has answered its recall or has expired.
 *   - No lease is granted between the begin and the end of a change.
 *   - Each change raises the slot's version, so a client recognizes a grant that a recall overtook.
 *   - A holder that was passed over gets a new epoch, which makes the client empty its cache.
 *   - A node that owes an answer gets no renewal, so no change waits longer than CSV_LEASE_MS.
 *
 * Pure: the caller brings the lock and the time. Masks have bit n-1 for node n.
 */
#ifndef CSV_OWNER_LEASES_H
#define CSV_OWNER_LEASES_H

#include "csv/rpc/proto.h"

#define CSV_LEASE_REFUSAL_MS 60000u /* no leases for a node that has ignored a recall */

struct csv_leases {
	struct csv_lease_slot {
		uint64_t version, granted; /* now, and at the last grant */
		uint32_t holders, changes;
	} slots[CSV_LEASE_SLOTS];
	struct csv_lease_node {
		uint64_t epoch, until_ms, refused_until_ms;
		unsigned owed; /* answers that changes wait for */
	} nodes[CL_NODES_MAX];
	uint32_t inherited; /* may still use leases of the previous owner */
	uint64_t inherited_until_ms;
};

struct csv_lease_change {
	struct csv_fh fh;
	uint64_t version, began_ms;
	uint32_t awaited;
	uint32_t ignored; /* expired, although they had time to answer */
};

/* t is zeroed. */
void csv_leases_init(struct csv_leases *t, uint32_t members, uint64_t now_ms);
/* The node has connected, and has emptied its cache before. */
void csv_leases_hello(struct csv_leases *t, uint32_t node);
/* Before the inode is read for the node. */
bool csv_leases_grant(struct csv_leases *t, struct csv_fh fh, uint32_t node, uint64_t now_ms,
		      uint64_t *ret_version);
/* The same after the node's own change, unless another change has begun since. */
bool csv_leases_regrant(struct csv_leases *t, struct csv_lease *changed, uint32_t node,
			uint64_t now_ms);
/* epoch: the node's, before the grants that the reply carries. */
bool csv_leases_renew(struct csv_leases *t, uint32_t node, uint64_t epoch, uint64_t now_ms);

/* The caller sends a recall to the result's awaited nodes, which are among `nodes`. */
struct csv_lease_change csv_leases_begin(struct csv_leases *t, struct csv_fh fh, uint32_t nodes,
					 uint64_t now_ms);
void csv_leases_returned(struct csv_leases *t, struct csv_fh fh, uint32_t node, uint64_t version);
/* 0: the change may proceed. Otherwise ask again after an answer, or after so many ms. */
uint32_t csv_leases_wait_ms(struct csv_leases *t, struct csv_lease_change *change, uint64_t now_ms);
void csv_leases_end(struct csv_leases *t, const struct csv_lease_change *change);

#endif
