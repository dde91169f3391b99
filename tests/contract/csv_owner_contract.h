/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Between the files of the owner's contract: one owner, and the message that it is asked with next. */
#ifndef TESTS_CSV_OWNER_CONTRACT_H
#define TESTS_CSV_OWNER_CONTRACT_H

#include "csv/owner/owner.h"
#include "tests/contract/check.h"

extern struct csv_owner *owner;
extern struct csv_rpc_msg m, r; /* asked, answered */
extern uint64_t keys[3], term;
extern void *buf;
extern unsigned recalls[3]; /* that a node was sent */
extern unsigned lease_warnings;
extern bool answers; /* the nodes answer recalls */

int32_t ask(uint32_t node, enum csv_rpc_op op);
void msg(struct csv_fh fh, const char *name);
int32_t greet(uint32_t node);
/* A planned move to the next term, with both nodes as members. */
int owner_move(void);

/* csv_owner_beside.c: operations beside others that are under way.  0, or 1 and a line that says what was wrong. */
int under_way(struct csv_fh img);
/* csv_owner_grow.c: as that; VM "vm" has img at node 2, generation 6. */
int grows(struct csv_fh img);
/* csv_owner_rename.c: as that. */
int renames(void);
/* csv_owner_locks.c: as that; it changes the term. */
int locks(struct csv_fh img);
/* csv_owner_mount.c: as that. */
int keeps(void);

#endif
