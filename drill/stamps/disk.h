/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checker's input: a guest's disk, which may be in use, and the guest's acknowledgements. */
#ifndef DRILL_STAMPS_DISK_H
#define DRILL_STAMPS_DISK_H

#include "drill/stamps/check.h"

struct stamp_disk {
	struct stamp_super super;
	struct check_slot *slots; /* free() it, also after an error */
	uint64_t slots_count;
	uint64_t from_seq; /* for struct check_input */
};

/*
 * Reads the stamps from_seq to to_seq, and some on either side; all if to_seq is 0, or if the ring
 * may have wrapped.  Never writes.  0, -ENODATA if nothing was ever written, -EBADMSG if there is
 * no superblock, or another -errno.
 */
int stamp_disk_read(const char *path, uint64_t from_seq, uint64_t to_seq, struct stamp_disk *ret);

/* A guest's line "ack ...", with its line feed. */
bool stamp_ack_parse(const char *text, struct check_ack *ret_ack, uint64_t *ret_generation);

#endif
