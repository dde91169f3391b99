/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A slot is one connection to a volume's owner, with one message in flight.  Nothing here retries.
 */
#ifndef CSV_CLIENT_SLOT_H
#define CSV_CLIENT_SLOT_H

#include "csv/rpc/rpc.h"
#include "csv/vol.h"

/* The owner as it was known when an attempt began, copied under vol->lock. */
struct csv_target {
	uint32_t owner;
	uint64_t term;
	uint64_t link;
	bool posix, leasing;
	char address[CSVD_ADDRESS];
};

/* One message to the owner and its answer. */
struct csv_exchange {
	enum csv_rpc_op op;
	uint32_t flags; /* of the header */
	const struct csv_rpc_msg *msg;
	struct csv_rpc_msg *reply;
	int32_t status; /* the owner's */
};

/* Connects to an owner on another node.  `flags` and *ret_knows are CSV_HELLO_*. */
int csv_slot_connect(struct csv_vol *v, struct csv_slot *s, const struct csv_target *t,
		     uint32_t flags, struct cl_tls **ret_tls, uint32_t *ret_knows,
		     const char **ret_why);
/* Connects if necessary.  Returns -errno of the transport; the owner's answer is in x. */
int csv_slot_call(struct csv_vol *v, unsigned slot, const struct csv_target *t,
		  struct csv_exchange *x);

#endif
