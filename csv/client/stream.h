/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Direct writes into blocks that the owner has reserved (docs/design/volumes.md#new-files).
 *
 *   no batch ──reserve──> open ──seal──> sealed ──the owner answers a commit──> no batch
 *
 * A sealed batch never changes, so any thread may send it, and none holds inode->io meanwhile.
 * The node returns its layout, closes the file or ends its reclaim only after the answer.
 */
#ifndef CSV_CLIENT_STREAM_H
#define CSV_CLIENT_STREAM_H

#include "csv/client/inode.h"

/* The number of bytes, from the start of w, that the open batch has taken, or the LUN's -errno. */
ssize_t csv_stream_write(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w);
/* Counts a write that no layout covers. True if a window is likely to pay off. */
bool csv_stream_wanted(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w);
/* Commits the batch, and tries to open one at off, which starts a block. */
void csv_stream_reserve(struct csv_vol *v, struct csv_inode *n, uint64_t off);
/* The open batch has not taken a write at off. */
void csv_stream_missed(struct csv_vol *v, struct csv_inode *n, uint64_t off);
/*
 * Around a write through the owner. That write recalls the node's own window, so a reservation
 * waits for it: otherwise parallel writers would void each other's windows for ever.
 */
void csv_stream_bypass_begin(struct csv_vol *v, struct csv_inode *n, uint64_t off);
void csv_stream_bypass_end(struct csv_inode *n);

/*
 * Seals and commits the batch, if there is one. -errno: the owner was not reached, and the batch
 * remains. If the owner refuses, the data is lost, and n->stream.error says so.
 */
int csv_stream_commit(struct csv_vol *v, struct csv_inode *n, csv_caller call);
/* Commits if the window overlaps this range. -errno also for n->stream.error. */
int csv_stream_flush(struct csv_vol *v, struct csv_inode *n, uint64_t off, uint64_t len);
/* Whether the batch is old enough to be committed unasked. */
bool csv_stream_due(const struct csv_inode *n);

#endif
