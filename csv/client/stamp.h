/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The modification time of a file that this node overwrites directly, unseen by the owner.
 *
 * The owner stores a new time before the first write, and again every few seconds while writes
 * continue. So after a crash of any node the time is at most that much older than the last write.
 */
#ifndef CSV_CLIENT_STAMP_H
#define CSV_CLIENT_STAMP_H

#include "csv/client/inode.h"

/* Before a direct overwrite, without n->io. 0, or an error of csv_call(). */
int csv_stamp_write(struct csv_vol *v, struct csv_inode *n);
bool csv_stamp_due(const struct csv_inode *n);
/* Stores a new time if the file was written since the last one. */
void csv_stamp_renew(struct csv_vol *v, struct csv_inode *n);
/* A SETATTR. Earlier writes do not replace the time that it sets. */
int csv_stamp_setattr(struct csv_vol *v, struct csv_inode *n, const struct csv_rpc_msg *m,
		      struct csv_rpc_msg *ret_reply);

#endif
