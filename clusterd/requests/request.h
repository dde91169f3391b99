/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shared by the files that answer requests of the local service; and what main.c calls. */
#ifndef CD_REQUEST_H
#define CD_REQUEST_H

#include "clusterd/core/vm/settings/field.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/requests/request_task.h"
#include "clusterd/system/field.h"
#include "clusterd/system/ipc_qb.h"

/* ---- dispatch.c ---- */
/* One request of a client, from the IPC service; arg is the struct cd. */
void cd_request(void *arg, struct cd_ipc_call *call, const json_t *request);

/* ---- audit.c ---- */
/* If the request would change something, one line of the log will say who asked for what, and with what outcome. */
void cd_audit(struct cd_ipc_call *call, const json_t *request);

/* ---- door.c ---- */
/* Opens the web console's socket, and lets its user in once there is one; from the timer. */
void cd_door_keep(struct cd *cd);

/* ---- request.c ---- */
/* The member key as a name; NULL if it is not a valid one, and the client has its error. */
const char *cd_request_name(struct cd_ipc_call *call, const json_t *request, const char *key);
/* The VM of the member "name"; NULL: an error was replied. */
const struct core_vm *cd_request_named_vm(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* For what a node of an older release could not decode.
 * False: the functional level is lower, and the client has its error, which begins with what: "tags need". */
bool cd_request_level(const struct cd *cd, struct cd_ipc_call *call, uint32_t level, const char *what);
/* A command of that kind, otherwise empty; free() it. */
struct core_command *cd_request_command(enum core_command_kind kind);
/* False: the log takes no command now, and the client has its error. */
bool cd_request_quorate(const struct cd *cd, struct cd_ipc_call *call);
/* Proposes cmd (borrowed) and replies with the outcome. */
void cd_request_propose(struct cd *cd, struct cd_ipc_call *call, const struct core_command *cmd);
/* Replies with the outcome of one that was proposed by cd_host_command(). */
void cd_request_answer(struct cd *cd, struct cd_ipc_call *call, int err, const struct core_answer *answer);
/* Why the log takes no command now, in a sentence that ends with outcome. */
void cd_request_quorum_text(const struct cd *cd, const char *outcome, char *out, size_t cap_bytes);

/* ---- request_clone.c ---- */
void cd_request_vm_clone(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- machine_changes.c ---- */
/* "memory_mib 512 -> 1024, cpus 1 -> 2", or "" if nothing of the machine differs. */
void cd_vm_machine_changes(const struct core_vm_config *have, const struct core_vm_config *want, char *out, size_t cap_bytes);

/* ---- request_machine.c ---- */
/* For the VM's network of that number: the MAC that it has there, or one that no VM has. */
void cd_vm_mac_free(const struct cd *cd, const char *vm, unsigned index, uint8_t out[6]);
/* The members memory_mib, cpus, kernel, initrd, append and nets that there are, to cmd->vm; cmd->machine says which.  0 or -EINVAL. */
int cd_vm_machine_read(const struct cd *cd, const json_t *request, struct core_command *cmd, char *error, size_t cap_bytes);
/* A bit for each NIC that names a switch or network, and so needs no bridge yet. */
uint32_t cd_vm_nics_defined(const struct cd *cd, const struct core_vm_config *vm);
/* Whether this node has what these fields (enum core_machine_field) name.  Blocks: for workers only. */
int cd_vm_machine_check(const struct core_vm_config *vm, uint8_t set, uint32_t defined, char *error, size_t cap_bytes);
/* A disk or a NIC from an object that has only settings of the table.  0 or -errno. */
int cd_vm_device_read(const struct cd *cd, enum core_scope scope, json_t *json, void *device, char *error, size_t cap_bytes);
void cd_request_vm_settings(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_set(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- generated_names.c ---- */
/* Proposes or plans cmd, and frees it.  First each disk whose name is `generated` gets a free one (system/free_name.h). */
void cd_request_propose_generated(struct cd *cd, struct cd_ipc_call *call, struct core_command *cmd,
				  const bool generated[CORE_DISKS_MAX], bool plan);

/* ---- request_firmware.c ---- */
/* One disk more for cmd, on that volume: UEFI's variables. */
void cd_nvram_add(const struct cd *cd, const char *volume, struct core_command *cmd);
/* `vm-set` with a firmware. */
void cd_request_vm_firmware(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_vm.c ---- */
void cd_request_vm_create(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* Answers as `vm-create` would, and creates nothing. */
void cd_request_vm_check(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* Proposes cmd (borrowed), which makes a VM, if this node has the files and bridges that it names. */
void cd_request_vm_propose(struct cd *cd, struct cd_ipc_call *call, const struct core_command *cmd);
/* The same as a plan, for which the disks need not exist. */
void cd_request_vm_try(struct cd *cd, struct cd_ipc_call *call, const struct core_command *cmd);
void cd_request_vm_seed(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_cdrom(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_disk_add(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/*
 * Asks the volume's owner whether the file may become a disk of the new VM vm.  0: yes; -EBUSY: it is another VM's disk,
 * under this name or another; -ENOENT: there is no such file; else the owner could not be asked.  error gets a sentence.
 * Blocks: for workers only.
 */
int cd_disk_unclaimed(const char *volume, const struct core_disk *disk, const char *vm, char *error,
		    size_t cap_bytes);

/* ---- request_transfer.c ---- */
void cd_request_vm_offer(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_expect(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_whole(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_leave(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_address.c ---- */
void cd_request_node_address(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_keys.c ---- */
void cd_request_quorum_force(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_witness_set(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_cluster_rekey(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_fence.c ---- */
void cd_request_fence_device_add(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_fence_agents(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_resource.c ---- */
void cd_request_resource_add(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_resource_set(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* ---- request_notify.c ---- */
void cd_request_notify_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_notify_add(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_notify_remove(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_notify_test(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_plan.c ---- */
/* Replies with what cmd (borrowed) would do. */
void cd_request_plan(struct cd *cd, struct cd_ipc_call *call, const struct core_command *cmd);
void cd_request_node_fail(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_timing(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_usage.c ---- */
void cd_request_usage(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_usage(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_balance.c ---- */
void cd_request_balance(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_volume_state.c ---- */
void cd_request_volume_state(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_volume_add(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_meters.c ---- */
void cd_request_meters(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_validate.c ---- */
/* Every LUN, as every node sees it. */
void cd_request_luns(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_validate(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_run.c ---- */
/* Replies with what node n answers to the question (validate/question.h; taken over). */
void cd_request_ask(struct cd *cd, struct cd_ipc_call *call, const struct core_node *n, json_t *question);
/* The same for an answer that is not the reply.  The answer is borrowed, and NULL if the node gave none. */
void cd_request_inquire(struct cd *cd, const struct core_node *n, json_t *question, void (*answered)(void *arg, json_t *answer), void *arg);
void cd_request_support_report(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_node_run(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_agent.c ---- */
void cd_request_vm_agent(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_guest(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_nmi(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_keys(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_keys_change(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_firmware_show(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_firmware_update(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_unchanged.c ---- */
/*
 * The request's member `digest`: *ret_digest, 0 where it has none.  False: the configuration is another one already, or the
 * digest is none, and the client has its error.
 */
bool cd_request_digest(const struct cd *cd, struct cd_ipc_call *call, const json_t *request, uint64_t *ret_digest);
/* As cd_request_propose(); with `digest` the core refuses it if the configuration has changed by then. */
void cd_request_propose_unchanged(struct cd *cd, struct cd_ipc_call *call, const json_t *request,
				  const struct core_command *cmd);

/* ---- request_config.c ---- */
void cd_request_config_import(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_config_export(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* ---- request_wait.c ---- */
struct cd_requests *cd_requests_new(void);
/* After each change and each timer: answers waiting clients. */
void cd_request_wake(struct cd *cd);
/* How many wait. */
unsigned cd_requests_waiting(const struct cd *cd);
void cd_request_status(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_job(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_events(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
