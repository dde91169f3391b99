/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns the weights and reservations of a node's VMs into cgroup weights.  Linux has no CPU
 * reservation, so each VM's weight is made proportional to what the VM is entitled to when all VMs
 * are busy: its weighted share of the host, or its reservation if that is more.  Pure.
 */
#ifndef CD_CPU_SHARES_H
#define CD_CPU_SHARES_H

struct cd_share {
	unsigned vcpus;
	unsigned weight;	/* of each vCPU */
	unsigned reservation;	/* per cent of one host CPU */
	unsigned cgroup_weight; /* the result */
};

/* The largest result is `top`, and none is 0. */
void cd_shares_compute(struct cd_share *vms, unsigned count, unsigned host_cpus, unsigned top);

#endif
