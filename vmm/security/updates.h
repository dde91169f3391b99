/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which of a guest's own updates of db and dbx are retained.  Does no I/O.
 *
 * The firmware verifies an update's signature and stores only its entries, and a guest kernel can
 * write entries without the firmware.  So the entries are checked, not their origin:
 *
 *   dbx  hashes and Microsoft's certificates.  A revocation can only prevent a boot.
 *   db   Microsoft's certificates of 2023, while KEK has Microsoft's key of 2011.  Microsoft has
 *        published these updates signed with that key, so any machine would accept them.
 *
 * Only appended entries count.  PK and KEK never change.
 */
#ifndef VMM_SECURITY_UPDATES_H
#define VMM_SECURITY_UPDATES_H

#include "vmm/security/variables.h"

/*
 * The id of the keys' record, which is never 0.  An administrator's change takes effect at the next
 * boot, so until then the guest's databases begin with other entries than the record's.  The id
 * then holds their lengths, to tell later updates from entries that the administrator removed.
 */
#define VMM_KEYS_IMPOSED 1u
uint64_t vmm_updates_mark(struct vmm_bytes variables);

/*
 * Copies the keys, with what the guest has appended to `name` ("db" or "dbx") in its variables.
 * False: there is nothing to retain, and `out` is not valid.
 */
bool vmm_updates_retain(struct vmm_bytes keys, uint64_t id, struct vmm_bytes variables,
			const char *name, struct cl_writer *out);

/* Whether the signature lists have that one of Microsoft's certificates. */
bool vmm_lists_have(struct vmm_bytes lists, unsigned authority);

#endif
