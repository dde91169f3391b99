/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of clusterctl share. */
#ifndef CTL_CTL_H
#define CTL_CTL_H

#include <jansson.h>
#include <stdbool.h>

#include "clusterd/core/core.h"
#include "clusterd/core/vm/settings/fields.h"
#include "clusterd/ctl/parse.h"
#include "clusterd/ctl/reply.h"
#include "clusterd/ctl/settings/device.h"
#include "clusterd/ctl/task.h"
#include "clusterd/vms/console.h"

/* Exit codes, in clusterctl(8). */
enum ctl_exit {
	CTL_OK = 0,
	CTL_FAILED = 1,	    /* refused, or tried and failed */
	CTL_USAGE = 2,	    /* the command line is wrong; nothing was sent */
	CTL_NO_CLUSTER = 3, /* clusterd does not run here, or this node is in no cluster */
	CTL_TIMEOUT = 4,    /* no answer: it goes on, or may have been done */
	CTL_NO_QUORUM = 5,
};

#define CTL_DISKS_MAX 128u
#define CTL_NETS_MAX  32u
#define CTL_NETDEF_TAGS 32u
#define CTL_TAGS_MAX 32u
#define CTL_PARAMETERS_MAX 64u
#define CTL_POLICY_OPTIONS ((unsigned)CORE_POLICY_OPTIONS)

struct ctl;

/* A row of requests/verb_table.h. */
struct ctl_command {
	int (*run)(struct ctl *ctl); /* an exit code */
	const char *usage;
	const char *request, *members; /* for ctl_change_named(); else NULL and "" */
};

#define CTL_HARDWARE_MEMBER(tag, member, ...) const char *member;
/* The values of the hardware options; NULL: not given. */
struct ctl_hardware {
	CORE_VM_FIELDS(CTL_HARDWARE_MEMBER, CORE_FIELD_SKIP)
};

/* The command line.  Strings are borrowed from argv. */
struct ctl {
	bool json, no_wait, force, drain, failback, live, quick, follow, tty, plan, raise;
	bool no_display, revert;
	const char *format, *map, *allow;
	const char *description; /* of a checkpoint */
	bool import, keep_disks, paths, kill, http, watch, resume, display, full, facts, with_memory, with_settings, pass_through;
	bool shutdown, keep_out, unfence;
	bool adapt, without_memory;
	bool require_totp, unattended, warm;
	const char *role_tags, *deadline, *save;
	const char *from, *shutdown_timeout, *user, *password_file, *fingerprint; /* import sources */
	const char *mutual_password_file;
	const char *steps, *network, *target, *idle_volumes; /* drill */
	bool disruptive, anonymous, skip;
	bool power_off, keep_snapshots, abandon;
	long timeout_s;
	bool command_timeout; /* --timeout follows the command's words and precedes --force */
	bool all;
	const char *tags[CTL_TAGS_MAX];
	unsigned n_tags;
	bool background, thin, linked, instant, keep_chain, on_all_nodes, local;
	unsigned overlays; /* of each disk of an imported VM */
	json_t *task_policy; /* of an import task; takes the place of the policy options */
	const char *address, *token, *name, *lun, *firmware, *drive, *boot, *to;
	const char *cdrom, *cdroms[CORE_DRIVES_MAX]; /* the last, and all */
	unsigned n_cdroms;
	struct ctl_hardware hardware;
	const char *token_ms, *since, *report, *scratch, *share, *size, *if_unchanged, *iops, *mbps, *passphrase_file, *command, *reboot;
	const char *location, *sheet_file, *credentials_file, *region, *s3_style, *ca_file, *as_of, *point; /* restore */
	const char *agent, *secret_file, *level, *off_time, *delay;
	const char *with, *possible, *start_time, *stop_time, *monitor_time, *every, *after[CORE_AFTER_MAX];
	unsigned n_after;
	const char *selected_uuid; /* of the VM in turn, in a command for several */
	const char *sort, *period, *volume, *cloud_init, *network_config, *time, *limit, *to_cluster;
	const char *disks[CTL_DISKS_MAX], *nets[CTL_NETS_MAX];
	const char *nodes[CL_NODES_MAX], *parameters[CTL_PARAMETERS_MAX];
	unsigned n_disks, n_nets, n_nodes, n_parameters;
	const char *sets[CORE_SETS_MAX]; /* by setting; NULL: not named */
	const char *policy[CTL_POLICY_OPTIONS]; /* by ctl_policy_options; NULL: not named */
	const char *netdef[CTL_NETDEF_TAGS], *rules_file; /* by tag in core/network/fields.h, or as protect/protect.h says */
	const char *argv[4]; /* after the command's words */
	int argc;
	char **names; /* the arguments for "[VM]..." */
	int n_names;
	const json_t *batch_requests; /* by VM name, while a batch of imports runs */
	const char *error_note; /* what ctl_error() appends, or NULL */
	bool start;
	bool from_request; /* the import's options are those of a task or a batch */
	bool silent; /* ctl_change() shows only errors */
	struct cd_ipc_client *client;
	const struct ctl_command *cmd; /* NULL: not known yet */
};

/* ---- call.c ---- */
/* Unless connected already.  An exit code; an error is shown. */
int ctl_connect(struct ctl *ctl);
/*
 * Sends request (taken over) and waits for the reply.  CTL_OK with *ret_reply, else an exit code after the
 * error was shown.
 */
int ctl_call(struct ctl *ctl, json_t *request, int timeout_ms, json_t **ret_reply);
/* As ctl_call(), but prints the reply of --json.  *ret_reply is NULL unless the caller has text to print. */
int ctl_query(struct ctl *ctl, json_t *request, int timeout_ms, json_t **ret_reply);
/* Sends a changing command, waits for its job with progress, shows the result. */
int ctl_change(struct ctl *ctl, json_t *request);
/* Shows an error as text on stderr or as JSON on stdout; returns code. */
int ctl_error(const struct ctl *ctl, int code, const char *name, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
/* The same with a code of common/cl_reason.h, where the errno alone implies another reason. */
int ctl_refuse(const struct ctl *ctl, int status, int code, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
/* Prints json (taken over) as one document. */
int ctl_json(json_t *json);
void ctl_progress(const struct ctl *ctl, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void ctl_progress_end(const struct ctl *ctl);
long ctl_now_ms(void);

/* Shows what is wrong with the command line, and the command's usage.  CTL_USAGE.  (main.c) */
int ctl_usage_error(const struct ctl *ctl, const char *what);

/* ---- verbs.c: one function a command; an exit code ---- */
/* Sends the request of the command's row, with the arguments and options that were given. */
int ctl_change_named(struct ctl *ctl);
int ctl_cluster_create(struct ctl *ctl);
int ctl_cluster_token(struct ctl *ctl);
int ctl_cluster_join(struct ctl *ctl);
int ctl_cluster_status(struct ctl *ctl);
/* Shows why this node has no cluster to show; takes over status. */
int ctl_no_cluster(struct ctl *ctl, json_t *status);
int ctl_node_list(struct ctl *ctl);
int ctl_volume_add(struct ctl *ctl);
int ctl_volume_list(struct ctl *ctl);
int ctl_volume_state(struct ctl *ctl);
int ctl_volume_locks(struct ctl *ctl);
/* (vm_seed.c) */
int ctl_vm_create(struct ctl *ctl);
/* Everything of --cloud-init that can fail before its disk is written. */
int ctl_seed_check(const struct ctl *ctl);
/* (vm_change.c, as the others that change a VM) Asks for the VM of the command line, with its disks as they are. */
int ctl_vm_request(struct ctl *ctl);
/* Only builds that request. */
int ctl_vm_request_build(struct ctl *ctl, json_t **ret_request);
/* (vm_import.c) */
int ctl_vm_import(struct ctl *ctl);
int ctl_vm_set(struct ctl *ctl);
int ctl_vm_clone(struct ctl *ctl);
int ctl_vm_export(struct ctl *ctl);
int ctl_vm_backup(struct ctl *ctl);
int ctl_vm_migrate(struct ctl *ctl);
int ctl_vm_stop(struct ctl *ctl);
/* Warns if --timeout does not delay --force.  Call once for all VMs, before timeout_s gets its default. */
void ctl_vm_stop_warn(const struct ctl *ctl);
int ctl_vm_nmi(struct ctl *ctl);
int ctl_vm_receive(struct ctl *ctl);
/* --limit in 10^6 bytes a second, 0 without it; an exit code. */
int ctl_limit_get(const struct ctl *ctl, uint32_t *ret_mbps);
int ctl_vm_disk_grow(struct ctl *ctl);
int ctl_vm_disk_shrink(struct ctl *ctl);
int ctl_vm_disk_convert(struct ctl *ctl);
int ctl_vm_disk_limit(struct ctl *ctl);
int ctl_vm_disk_add(struct ctl *ctl);
int ctl_vm_disk_remove(struct ctl *ctl);
int ctl_vm_checkpoint(struct ctl *ctl);
int ctl_vm_checkpoint_list(struct ctl *ctl);
int ctl_vm_move_disk(struct ctl *ctl);
int ctl_vm_list(struct ctl *ctl);
int ctl_vm_show(struct ctl *ctl);
int ctl_vm_console(struct ctl *ctl);
int ctl_vm_display(struct ctl *ctl);
int ctl_vm_screenshot(struct ctl *ctl);
int ctl_vm_here(struct ctl *ctl);
/* (vm_agent.c) */
int ctl_vm_agent(struct ctl *ctl);
int ctl_vm_keys_list(struct ctl *ctl);
int ctl_vm_keys_trust(struct ctl *ctl);
int ctl_vm_keys_revoke(struct ctl *ctl);
int ctl_vm_keys_remove(struct ctl *ctl);
int ctl_vm_keys_reset(struct ctl *ctl);
int ctl_vm_keys_enroll(struct ctl *ctl);
int ctl_vm_firmware_show(struct ctl *ctl);
int ctl_vm_firmware_update(struct ctl *ctl);
/* Adds "guest" to a VM that runs: what its agent says; nothing where there is none. */
void ctl_guest_add(struct ctl *ctl, json_t *vm);
void ctl_show_guest(const json_t *guest);
int ctl_metrics(struct ctl *ctl);
int ctl_support_report(struct ctl *ctl);
int ctl_node_address(struct ctl *ctl);
int ctl_node_fail(struct ctl *ctl);
int ctl_fence_device_list(struct ctl *ctl);
int ctl_node_leave(struct ctl *ctl);
int ctl_volume_mode(struct ctl *ctl);
int ctl_volume_grow(struct ctl *ctl);
int ctl_events(struct ctl *ctl);
int ctl_why(struct ctl *ctl);

/* ---- cluster_verbs.c ---- */
int ctl_cluster_set(struct ctl *ctl);
int ctl_cluster_level(struct ctl *ctl);
int ctl_cluster_rekey(struct ctl *ctl);
int ctl_quorum_status(struct ctl *ctl);
int ctl_quorum_force(struct ctl *ctl);
int ctl_witness_set(struct ctl *ctl);
int ctl_timing(struct ctl *ctl);

/* ---- fence.c ---- */
int ctl_fence_device_add(struct ctl *ctl);
int ctl_fence_agents(struct ctl *ctl);
void ctl_show_fence_devices(const json_t *devices);

/* ---- resource.c ---- */
int ctl_resource_add(struct ctl *ctl);
int ctl_resource_set(struct ctl *ctl);
int ctl_resource_list(struct ctl *ctl);
int ctl_resource_show(struct ctl *ctl);
void ctl_show_resources(const json_t *resources);
/* ---- notify.c ---- */
int ctl_notify_list(struct ctl *ctl);
int ctl_notify_add(struct ctl *ctl);
int ctl_notify_remove(struct ctl *ctl);
int ctl_notify_test(struct ctl *ctl);

/* ---- luns.c ---- */
int ctl_lun_list(struct ctl *ctl);

/* ---- top.c ---- */
int ctl_top(struct ctl *ctl);

/* ---- validate.c ---- */
int ctl_validate(struct ctl *ctl);

/* ---- validate_with.c ---- */
/* It can be given to ssh as a host. */
bool ctl_host_valid(const char *host);
int ctl_validate_facts(struct ctl *ctl);
/* Asks the hosts of --with; *ret_others is the request's "others".  An exit code. */
int ctl_validate_others(struct ctl *ctl, json_t **ret_others);

/* ---- report.c ---- */
/* Writes what validate found to FILE.html and FILE.json; an exit code, after the error was shown. */
int ctl_report_write(const struct ctl *ctl, const char *file, const json_t *reply);
/* The same for any report and its page. */
int ctl_report_files_write(const struct ctl *ctl, const char *file, const json_t *report, const char *html);

/* ---- config.c ---- */
int ctl_config_export(struct ctl *ctl);
int ctl_config_import(struct ctl *ctl);
int ctl_config_check(struct ctl *ctl);

/* ---- quiet.c ---- */
/* As cd_ipc_client_call(), request taken over; connects anew where clusterd has restarted, and shows nothing. */
int ctl_ask(struct ctl *ctl, json_t *request, int timeout_ms, json_t **ret_reply);
/* Waits for the job's end; error "": it is done.  0: there is none to wait for. */
int ctl_job_quiet(struct ctl *ctl, json_int_t job, char *error, size_t cap_bytes);
/* A changing request (taken over) and its job, to the end; error "": it is done.  Both return the error's enum cl_reason. */
int ctl_change_quiet(struct ctl *ctl, json_t *request, char *error, size_t cap_bytes);

/* ---- vmm_stream.c ---- */
/* Sends a request (args are taken over) to the VM's vmm on this node.  The socket on which its records come, or -errno; blocks. */
int ctl_vmm_stream(const char *vm, const char *verb, json_t *args, json_t **ret_reply, char **ret_error);

/* ---- usage_history.c ---- */
int ctl_vm_usage(struct ctl *ctl);
int ctl_node_usage(struct ctl *ctl);

/* ---- balance.c ---- */
int ctl_cluster_balance(struct ctl *ctl);

/* ---- update.c ---- */
int ctl_cluster_update(struct ctl *ctl);

/* ---- backup.c ---- */
int ctl_backup(struct ctl *ctl);
int ctl_restore(struct ctl *ctl);

/* ---- restore_resources.c ---- */
/* Creates the resources of a backup's config that are not there; missing gets a line for each that cannot be.  An exit code. */
int ctl_restore_resources(struct ctl *ctl, const json_t *config, const json_t *nodes, json_t *missing, size_t *ret_created);

/* ---- show_plan.c ---- */
/* Shows what the request (taken over) would do.  CTL_FAILED: it would not be done, or not all of it. */
int ctl_plan(struct ctl *ctl, json_t *request);

/* ---- convert.c ---- */
/* Why cd_exec_run() gave rc, in one line; said is the program's output, and is cut to its first line. */
const char *ctl_program_failure(int rc, char *said);
/* What a program answers in JSON, or NULL and a line in why. */
json_t *ctl_program_json(const char *const argv[], char *why, size_t cap_bytes);
/* The same, of qemu-img about an image.  format NULL: source says it ("json:..."). */
json_t *ctl_image_info(const char *source, const char *format, char *why, size_t cap_bytes);
/* Runs a program to its end, also when an interrupt ends it, and shows its progress: 0 or -EIO.  Its error goes to why, or without why to stderr. */
int ctl_convert(const struct ctl *ctl, const char *const argv[], char *why, size_t cap_bytes);

/* ---- verbs.c ---- */
/* The argument at i as a name, or NULL after the error was shown. */
const char *ctl_name_arg(const struct ctl *ctl, int i);
json_t *ctl_request_new(const char *verb);
/* Nothing if value is NULL or "". */
void ctl_request_set(json_t *request, const char *key, const char *value);
/* Nothing if value is false, so that an older clusterd accepts the request. */
void ctl_request_flag(json_t *request, const char *key, bool value);
/* The status (new reference) and the VM in it (borrowed); or an exit code, after the error was shown. */
int ctl_vm_get(struct ctl *ctl, const char *name, json_t **ret_status, json_t **ret_vm);

/* ---- policy_options.c ---- */
/* The parts between commas, also the empty ones. */
json_t *ctl_list(const char *text);
extern const char *const ctl_policy_options[CTL_POLICY_OPTIONS];
/* Adds "policy" to the request if one was named; an exit code, after the error was shown. */
int ctl_policy_request(const struct ctl *ctl, json_t *request);
/* The same for the hardware options that take a value. */
int ctl_hardware_request(const struct ctl *ctl, json_t *request);

/* ---- show.c ---- */
void ctl_show_status(const json_t *status);
void ctl_show_quorum(const json_t *status);
void ctl_show_nodes(const json_t *nodes);
void ctl_show_volumes(const json_t *volumes);
void ctl_show_volume_states(const json_t *reply);
void ctl_show_vms(const json_t *vms);
/* What follows a VM's state: ", frozen", ", unreachable", ", paused" or "". */
const char *ctl_vm_condition_text(const json_t *vm);
/* (vm_show.c) defaults: also the settings that have their default values. */
void ctl_vm_print(const json_t *vm, bool defaults);
void ctl_show_event(const json_t *event);

/* Where a VM runs: peer is its node as `status` shows it, or NULL when that is this one. */
struct ctl_place {
	const char *vm, *node;
	const json_t *peer;
};
/* A connected socket, or an exit code (below 0) after the error was shown.  (terminal.c) */
int ctl_line_open(struct ctl *ctl, const struct ctl_place *place, enum cd_line line);
/* Calls run with the place of the command's VM; or says why it has none.  (verbs.c) */
int ctl_at_vm(struct ctl *ctl, const char *lacks, int (*run)(struct ctl *ctl, const struct ctl_place *place));

#endif
