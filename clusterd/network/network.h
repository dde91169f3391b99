/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's networking, for the rest of clusterd. */
#ifndef CD_NETWORK_H
#define CD_NETWORK_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

struct cd;
struct core_state;
struct core_vm_config;

/* Loop thread: after the state has changed, and before an effect on a VM. */
void cd_network_changed(struct cd *cd);
/* Loop thread, from the timer: reports health, repairs and the result of a tried change. */
void cd_network_keep(struct cd *cd);
/* Worker: returns when the VM's existing taps are connected. 0, or -errno and a line in error. */
int cd_network_connect(const char *vm, char *error, size_t cap_bytes);
/* Worker: the answer to the members' question "network" (README.md). */
json_t *cd_network_describe(const char *node);
/* Any thread: {"health", "warnings"}, for `validate`. */
json_t *cd_network_facts(void);

/* Loop thread: the tagged VLANs of the VM's NICs, as {MAC: [[first, last]]}. */
json_t *cd_network_trunks(const struct core_state *st, const struct core_vm_config *c);

/* At the start. `look` returns 0 only for a VM without a process on this node. */
void cd_pci_init(int (*look)(const char *vm));
/* Loop thread: a list with the pool of each PCI device that the VM is to have. */
json_t *cd_pci_wanted(const struct core_state *st, uint8_t node, const struct core_vm_config *c);
/*
 * Worker, with the VM's presence: reserves and binds devices, and returns the vmm's "pci". NULL: a
 * required device is missing. `why` also says why a NIC gets no virtual function.
 */
json_t *cd_pci_claim(const char *vm, const json_t *wanted, char *why, size_t cap_bytes);

#endif
