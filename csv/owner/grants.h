/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which nodes an owner serves the disk image of a VM to: those that the cluster's log names for
 * that VM, each up to the generation that the log gave it.  clusterd sends the whole table of a
 * volume, numbered by the log's entries; an older table changes nothing.
 *
 * Until the first table arrives every node is served: an owner without clusterd (in tests of csvd
 * alone) never gets one.  A file that is not in the table is open to every node; so is the disk of
 * a stopped VM.  The owner's own node is always served, since it has the file system mounted.
 *
 * Pure.
 */
#ifndef CSV_GRANTS_H
#define CSV_GRANTS_H

#include "common/cl_types.h"
#include "csv/rpc/proto.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CSV_GRANTS_DISKS 4u
#define CSV_GRANTS_VMS	 262144u /* entries: a VM with more files than one takes has several, with the same generations */
#define CSV_GRANTS_PATH	 256u

struct csv_grant_vm {
	char vm[CL_NAME_MAX];
	char path[CSV_GRANTS_DISKS][CSV_GRANTS_PATH]; /* "" none; below the volume's root */
	struct csv_fh fh[CSV_GRANTS_DISKS];	      /* ino 0: not found (yet) */
	bool shared;				      /* the files are read-only, and other VMs may have them too */
	uint64_t generation[CL_NODES_MAX];	      /* [n-1]: node n's highest; 0: none */
};

struct csv_grants {
	uint64_t seq; /* 0: no table has come */
	size_t count;
	const uint32_t *by_file, *by_vm; /* hash tables of csv_grants_index(): entry + 1, or 0 */
	struct csv_grant_vm vms[]; /* count */
};

enum csv_grants_say {
	CSV_GRANTS_YES = 0,
	CSV_GRANTS_NOT_HERE, /* the log names other nodes, or the table is too old to name this one */
	CSV_GRANTS_TOO_HIGH, /* a generation that the log did not give */
	CSV_GRANTS_OTHER_VM, /* the file is another VM's */
};

/* Bytes of a table of count entries, with space for its index. */
size_t csv_grants_bytes(size_t count);
/* Builds the index that the lookups below need, once all file handles are set. */
void csv_grants_index(struct csv_grants *g);

/* May node open fh exclusively for vm? *ret_vm: whose disk it is, for OTHER_VM. */
enum csv_grants_say csv_grants_xopen(const struct csv_grants *g, struct csv_fh fh, uint32_t node,
				     const char *vm, uint64_t generation, const char **ret_vm);
/* May node read or change fh? *ret_vm: whose disk it is, if it may not. */
enum csv_grants_say csv_grants_io(const struct csv_grants *g, struct csv_fh fh, uint32_t node,
				  const char **ret_vm);
bool csv_grants_shared(const struct csv_grants *g, struct csv_fh fh);

#endif
