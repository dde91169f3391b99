/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The lease page of this node's VMs, and the clocks by which it ends: looked at before each beat is
 * sent, so that a lease that its answer gives ends on all of them (common/cl_moment.h).
 */
#ifndef CD_LEASE_H
#define CD_LEASE_H

#include <stdbool.h>
#include <stdint.h>

struct cd;
struct cd_lease;

/* Makes cd->vms.  0 or -errno, and the log says why. */
int cd_lease_open(struct cd *cd);
/* Before beats are sent. */
void cd_lease_look(struct cd *cd);
/* Both on CLOCK_BOOTTIME; until_ms 0: it ends now. */
void cd_lease_give(struct cd *cd, uint64_t until_ms, uint64_t proof_ms);

/* The same for this node's right to register keys (REPLICA_KEYS).  It ends with this process. */
void cd_lease_keys_give(struct cd *cd, uint64_t until_ms, uint64_t proof_ms);
const struct cd_lease *cd_lease_of(const struct cd *cd);
/* Loop thread: for how long this node's VMs may run without another word from the cluster. */
uint64_t cd_lease_left_ms(const struct cd *cd);
/* For workers. */
bool cd_lease_keys_hold(const struct cd_lease *lease);
/* Whether the vmms obey the short lease, which pulsed renews. */
void cd_lease_short_enforce(struct cd *cd, bool enforced);

#endif
