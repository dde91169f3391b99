/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A close that travels with the node's next request, which saves a round trip for each small file.
 *
 * The closing thread waits for that request's reply, as it would for its own. So the owner sees the
 * opens and closes of a file in the same order as without this shortcut.
 */
#ifndef CSV_CLIENT_CARRY_H
#define CSV_CLIENT_CARRY_H

#include "csv/client/inode.h"

/* On the stack of the closing thread; under vol->lock. */
struct csv_carried {
	struct csv_fh fh;
	bool ended, closed;
};

/* Under inode->open_lock. False: no request has closed the file, so the caller sends a CLOSE. */
bool csv_carry_offer(struct csv_vol *v, const struct csv_inode *inode);
/* The close that this request is to carry, until csv_carry_end(); or NULL. */
struct csv_carried *csv_carry_take(struct csv_vol *v, enum csv_rpc_op op);
void csv_carry_end(struct csv_vol *v, struct csv_carried *carried, bool closed);

#endif
