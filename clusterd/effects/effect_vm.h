/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the effects on vmms share.  Workers only. */
#ifndef CD_EFFECT_VM_H
#define CD_EFFECT_VM_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "clusterd/vms/tunnel.h"
#include "clusterd/vms/vmproc.h"

struct cd_effect;
struct core_net;
struct core_state;
struct core_vm;

/*
 * The VM's user, the same number on every node.  Above what is given to containers (useradd's subordinate ids end at
 * 600100000, systemd-nspawn's at 0x6fffffff) and below systemd's foreign ids and 2^31; cd_check_uid() asks this node.
 */
#define CD_VM_UID_BASE	 0x74000000u
#define CD_VM_UID(index) (CD_VM_UID_BASE + (index))

const char *cd_effect_vmm_path(void);
/* How long a stop without a deadline waits for the guest before the power-off. */
uint32_t cd_effect_shutdown_ms(const struct core_state *st, const struct core_vm *vm);
/* Folder, configuration, process.  option NULL: a fresh start; value may be NULL.  0 or -errno. */
int cd_effect_vmm_spawn(struct cd_effect *fx, const char *option, const char *value);
/* The same beside the vmm that runs, whose VM it is to take over on stream_fd (borrowed). */
int cd_effect_vmm_successor(struct cd_effect *fx, int stream_fd);
/* Until its state is one of states (NULL at the end): 0, -ESRCH: ended, -ETIMEDOUT, -ECANCELED. */
int cd_effect_vmm_wait(struct cd_effect *fx, const char *const states[], int timeout_ms,
		   struct cd_vm_status *status);
/* 1: a vmm of the VM is here, 0: none is; else it cannot be told and the result is set to UNKNOWN. */
int cd_effect_vmm_here(struct cd_effect *fx);
bool cd_effect_vmm_clear(struct cd_effect *fx);
/* Kernel, initrd and bridges are on this node; else FAILED is set. */
bool cd_effect_vmm_check(struct cd_effect *fx);
/*
 * The VM's lease can be taken by the vmm that is started next, or (later) when it resumes; else FAILED is set.  True also
 * where the VM goes without.
 */
bool cd_effect_vmm_lease(struct cd_effect *fx, bool later);
/* The vmm that is here takes it, before its guest goes on; else UNKNOWN is set: it waits. */
bool cd_effect_lease_take(struct cd_effect *fx);
/* Ends what is left of a start that failed and sets the result. */
void cd_effect_vmm_fail(struct cd_effect *fx, int err);
/* effect_vm_config.c, as the next two.  dir: the vmm's run folder.  0 or -errno. */
int cd_effect_vmm_config(const struct cd_effect *fx, const char *dir, const char *path, bool paused);
/* The serial number that the guest sees; NULL before machine version 3. */
json_t *cd_effect_disk_serial(const struct cd_effect *fx, uint8_t disk);
/* Of the VM's network of that number. */
void cd_effect_tap_name(const struct cd_effect *fx, unsigned net, char out[16]);
void cd_effect_mac_text(const uint8_t mac[6], char out[20]);
/* effect_mirror.c.  csvd lets a VM open its own disks only: that file is one from now on, or is one no more.  0, or -errno and why. */
int cd_effect_disk_permit(const struct cd_effect *fx, const char *volume, const char *path, bool may, char **ret_error);
/* Something comes to the guest or leaves it: the vmm's answer says what became of it; without one it is asked again.  Takes args. */
void cd_effect_bay_call(struct cd_effect *fx, const char *verb, json_t *args);
/* effect_migrate.c: the tunnel to or from the effect's peer.  Points into fx. */
struct cd_tunnel cd_effect_tunnel(const struct cd_effect *fx);

/* enum core_vm_seen of a vmm's state name. */
uint8_t cd_effect_vmm_seen(const char *state);

struct core_disk;

/* Adds "volume", "path" and, with checkpoints, "parents" to args, and returns args. */
json_t *cd_effect_disk_files(const struct cd_effect *fx, const char *volume, const struct core_disk *d, json_t *args);
/* cd_effect_disk_permit() for all of these files. */
int cd_effect_chain_permit(const struct cd_effect *fx, const char *volume, const struct core_disk *d, bool may, char **ret_error);

/* A disk, and a NIC with the vmm's number i, as the vmm's configuration has them. */
json_t *cd_effect_disk_config(const struct cd_effect *fx, uint8_t i);
json_t *cd_effect_nic_config(const struct cd_effect *fx, const struct core_net *net, unsigned i);
void cd_effect_boot_order_put(const struct cd_effect *fx, json_t *json);
void cd_effect_slots_change(struct cd_effect *fx);

#endif
