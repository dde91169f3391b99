/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Effects on a VM's process: start, stop, kill, resume, query.  Every one may be
 * asked twice and looks first what is there.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_vm.h"
#include "clusterd/system/check.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/meters.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/presence.h"
#include "clusterd/vms/rundir.h"
#include "clusterd/vms/vmproc.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define VMM_OWN_MIB   1024u /* the tables of very large images take most of it */
#define VMM_TASKS_MAX 4096u /* with io_uring's workers */
#define START_MS    120000
#define SHUTDOWN_MS 120000 /* for a guest to power off, then it is ended */
#define KILL_MS	    20000
#define CALL_MS	    15000
#define POLL_MS	    50
#define PLUG_MS	    90000 /* the vmm gives its guest a minute */

#define SPARES 4u /* checkpoints of a VM between two starts or moves of it */

#define DOWNTIME_MAX_US 3600000000

static bool cancelled(const struct cd_effect *fx)
{
	return atomic_load(&((struct cd_effect *)fx)->cancelled);
}

const char *cd_effect_vmm_path(void)
{
	static _Thread_local char path[CD_PATH_MAX];

	cd_path_program(path, sizeof(path), "vmm");
	return path;
}

/* With checkpoints: the file that is written, and those below it. */
static void layers_put(const struct cd_effect *fx, const struct core_disk *d, json_t *disk)
{
	json_t *parents = json_array(), *spares = json_array();
	char path[CORE_PATH_MAX];

	for (uint8_t i = 0; i < fx->layer_count; i++) {
		(void)core_layer_path(d->path, fx->layers[i], path, sizeof(path));
		if (i)
			json_array_append_new(parents, json_string(path));
		else
			json_object_set_new(disk, "path", json_string(path));
	}
	if (json_array_size(parents))
		json_object_set(disk, "parents", parents);
	json_decref(parents);
	for (uint32_t i = 1; fx->spares && i <= SPARES && core_layer_path(d->path, fx->layer_last + i, path, sizeof(path)); i++)
		json_array_append_new(spares, json_string(path));
	if (json_array_size(spares))
		json_object_set(disk, "spares", spares);
	json_decref(spares);
}

static json_t *config_disk(const struct cd_effect *fx, uint8_t i)
{
	const struct core_disk *d = &fx->vm.disks[i];
	json_t *disk = fx->disk_volumes[i][0]
			       ? json_pack("{s:s s:s}", "volume", fx->disk_volumes[i],
					   "path", d->path)
			       : json_pack("{s:s}", "file", d->path);

	if (core_disk_layered(d))
		layers_put(fx, d, disk);
	if (d->readonly)
		json_object_set_new(disk, "readonly", json_true());
	if (d->role)
		json_object_set_new(disk, d->role == CORE_DISK_NVRAM ? "nvram" : "cdrom", json_true());
	if (d->role == CORE_DISK_CDROM_FIRST)
		json_object_set_new(disk, "first", json_true());
	if (d->iops)
		json_object_set_new(disk, "iops", json_integer(d->iops));
	if (d->mbps)
		json_object_set_new(disk, "mbps", json_integer(d->mbps));
	return disk;
}

/* Those that were there when it started, or those in its bays: {} is an empty one. */
static json_t *config_disks(const struct cd_effect *fx, bool bays)
{
	json_t *list = json_array();

	for (uint8_t i = 0; !bays && i < fx->vm.disk_count; i++)
		if (!fx->vm.disks[i].bay)
			json_array_append_new(list, config_disk(fx, i));
	for (uint8_t bay = 1; bays && bay <= CORE_BAYS; bay++) {
		json_t *disk = json_object();

		for (uint8_t i = 0; i < fx->vm.disk_count; i++)
			if (fx->vm.disks[i].bay == bay) {
				json_decref(disk);
				disk = config_disk(fx, i);
			}
		json_array_append_new(list, disk);
	}
	return list;
}

static json_int_t queues(const struct cd_effect *fx, uint8_t net)
{
	uint8_t set = net < fx->vm.net_count ? fx->vm.nets[net].queues : 0;

	return set ? set : fx->vm.cpus < CL_NET_QUEUES_MAX ? fx->vm.cpus : CL_NET_QUEUES_MAX;
}

/* At most 15 bytes, the same on every node. */
void cd_effect_tap_name(const struct cd_effect *fx, unsigned net, char out[16])
{
	snprintf(out, 16, "hf%u.%u", fx->effect.vm, net);
}

void cd_effect_mac_text(const uint8_t m[6], char out[20])
{
	snprintf(out, 20, "%02x:%02x:%02x:%02x:%02x:%02x", m[0], m[1], m[2], m[3], m[4], m[5]);
}

static json_t *config_net(const struct cd_effect *fx, uint8_t i)
{
	const struct core_net *net = &fx->vm.nets[i];
	char tap[16], mac[20];

	cd_effect_tap_name(fx, i, tap);
	cd_effect_mac_text(net->mac, mac);
	return json_pack("{s:s s:s s:s s:b s:o* s:o*}", "tap", tap, "bridge", net->network, "mac", mac, "offload", fx->offload, "mtu",
			 net->mtu ? json_integer(net->mtu) : NULL, "queues", fx->offload ? json_integer(queues(fx, i)) : NULL);
}

/* Those that were there when it started; one in a bay is the last. */
static json_t *config_nets(const struct cd_effect *fx)
{
	json_t *list = json_array();

	for (uint8_t i = 0; i < fx->vm.net_count && !fx->vm.nets[i].bay; i++)
		json_array_append_new(list, config_net(fx, i));
	return list;
}

/* With its tap, whether a network is there or not.  NULL: there are as many as can be. */
static json_t *config_net_bay(const struct cd_effect *fx)
{
	uint8_t i = fx->vm.net_count;
	char tap[16];

	if (i && fx->vm.nets[i - 1].bay)
		return config_net(fx, i - 1);
	if (i == CORE_NETS_MAX)
		return NULL;
	cd_effect_tap_name(fx, i, tap);
	return json_pack("{s:s s:b s:o*}", "tap", tap, "offload", fx->offload, "queues", fx->offload ? json_integer(queues(fx, i)) : NULL);
}

/* Another one for a copy of the VM, which has a UUID of its own, and each time that the VM goes back to a checkpoint. */
static json_t *config_generation_id(const struct cd_effect *fx)
{
	uint64_t change = fx->reverts ? cl_hash64(fx->reverts, fx->vm.uuid, CL_UUID_BYTES) : 0;
	uint8_t id[CL_UUID_BYTES];
	char text[CD_UUID_TEXT];

	for (unsigned i = 0; i < CL_UUID_BYTES; i++)
		id[i] = fx->vm.uuid[i] ^ (uint8_t)(change >> i % 8 * 8);
	cd_uuid_text(id, text);
	return json_string(text);
}

static int config_write(const struct cd_effect *fx, const char *dir, const char *path, bool paused)
{
	const bool uefi = core_vm_nvram(&fx->vm);
	const char *firmware = uefi ? CD_UEFI : CD_BIOS;
	char uuid[CD_UUID_TEXT], lease[CD_PATH_MAX], paging[CD_PATH_MAX], cpu[CL_CPU_TEXT_MAX];
	json_t *json;

	cd_uuid_text(fx->vm.uuid, uuid);
	cd_path(lease, sizeof(lease), CD_DIR_RUN, "lease");
	cd_path(paging, sizeof(paging), CD_DIR_STATE, ".");
	json = json_pack("{s:s s:s s:I s:I s:i s:s s:s s:I s:o s:o s:s s:i s:b s:s}", "name",
			 fx->vm.name, "uuid", uuid, "generation",
			 (json_int_t)fx->effect.generation, "memory_mib",
			 (json_int_t)(fx->map_mib ? fx->map_mib : fx->vm.memory_mib), "cpus", fx->vm.cpus,
			 fx->vm.kernel[0] ? "kernel" : "firmware", fx->vm.kernel[0] ? fx->vm.kernel : firmware, "append", fx->vm.append, "uid",
			 (json_int_t)CD_VM_UID(fx->effect.vm), "disks", config_disks(fx, false), "nets",
			 config_nets(fx), "run_dir", dir, "downtime_ms", 300,
			 "paused", paused, "lease", lease);
	if (json && fx->map_mib) {
		json_object_set_new(json, "balloon", json_true());
		if (fx->effect.kind == CORE_FX_VM_START && (fx->effect.flags & CORE_FLAG_PAGED)) {
			/* It boots with all of its startup memory; what it was granted of that is memory. */
			json_object_set_new(json, "lent_mib", json_integer((json_int_t)fx->map_mib - (json_int_t)fx->vm.memory_mib));
			json_object_set_new(json, "paged_mib", json_integer((json_int_t)fx->map_mib - (json_int_t)fx->grant_mib));
			json_object_set_new(json, "paging_dir", json_string(paging));
		} else {
			json_object_set_new(json, "lent_mib", json_integer((json_int_t)fx->map_mib - (json_int_t)fx->grant_mib));
		}
	}
	if (json && fx->saving_ms)
		json_object_set_new(json, "stopped_since_ms", json_integer((json_int_t)fx->saving_ms));
	if (json && (fx->devices & CORE_GUEST_PANIC))
		json_object_set_new(json, "panic", json_true());
	if (json && (fx->devices & CORE_GUEST_WATCHDOG))
		json_object_set_new(json, "watchdog", json_true());
	if (json && (fx->devices & CORE_GUEST_GENID))
		json_object_set_new(json, "generation_id", config_generation_id(fx));
	if (json && fx->typed)
		json_object_set_new(json, "machine", json_string(fx->vm.kernel[0] ? "direct-1" : fx->devices & CORE_GUEST_PC2 ? "pc-2" : "pc-1"));
	if (json && (fx->devices & CORE_GUEST_NETBOOT))
		json_object_update_new(json, json_pack("{s:b s:s*}", "netboot", 1, "net_rom", uefi ? NULL : CD_NET_BIOS));
	if (json && (fx->devices & CORE_GUEST_AGENT))
		json_object_set_new(json, "agent", json_true());
	cl_cpu_text(&fx->cpu, cpu);
	if (json && fx->cpu.vendor)
		json_object_set_new(json, "processor", json_string(cpu));
	if (json && (fx->vm.options & CORE_VM_DISPLAY)) {
		json_object_set_new(json, "display", json_true());
		if (!uefi)
			json_object_set_new(json, "video_rom", json_string(CD_VIDEO_BIOS));
	}
	if (json && fx->numa > 1)
		json_object_set_new(json, "numa", json_integer(fx->numa));
	if (json && fx->hyperv)
		json_object_set_new(json, "enlightenments", json_true());
	if (json && (fx->devices & CORE_GUEST_BAYS)) {
		json_t *net = config_net_bay(fx);

		json_object_set_new(json, "bays", config_disks(fx, true));
		if (net)
			json_object_set_new(json, "net_bay", net);
	}
	if (json && uefi)
		json_object_set_new(json, "vars", json_string(CD_UEFI_VARS));
	if (json && fx->vm.initrd[0])
		json_object_set_new(json, "initrd", json_string(fx->vm.initrd));
	return cd_json_write(path, json);
}

/*
 * What is ended first when memory runs out: VMs before the cluster's daemons (-900) and what the node needs, those of
 * low priority before those of high.
 */
static int oom_score(const struct cd_effect *fx)
{
	static const int of[] = { [CORE_PRIORITY_NONE] = 300,
				  [CORE_PRIORITY_LOW] = 250,
				  [CORE_PRIORITY_MEDIUM] = 200,
				  [CORE_PRIORITY_HIGH] = 100 };

	return fx->priority < CL_ARRAY_LEN(of) ? of[fx->priority] : 200;
}

/* Its guest's memory, the kernel's tables for that, and the vmm's own: far more than it needs, far less than the node has. */
static uint64_t memory_limit_bytes(const struct cd_effect *fx)
{
	uint64_t mib = fx->map_mib ? fx->map_mib : fx->vm.memory_mib;

	return (mib + mib / 16 + VMM_OWN_MIB) << 20;
}

int cd_effect_vmm_spawn(struct cd_effect *fx, const char *option, const char *value)
{
	char dir[CD_PATH_MAX], config[CD_PATH_MAX], holder[CD_PATH_MAX], cgroup[CL_NAME_MAX + 8];
	const char *argv[10];
	CL_CLEANUP_CLOSE int dir_fd = -1, log_fd = -1;
	struct cd_presence presence = CD_PRESENCE_NONE;
	int n = 0, rc;
	pid_t pid;

	cd_path(dir, sizeof(dir), CD_DIR_RUN, "vm/%s", fx->vm.name);
	cd_path(config, sizeof(config), CD_DIR_RUN, "vm/%s/config.json", fx->vm.name);
	snprintf(cgroup, sizeof(cgroup), "vm-%s", fx->vm.name);
	if (fx->lease_arg[0]) {
		cd_path_program(holder, sizeof(holder), "vmm-lease");
		argv[n++] = holder;
		argv[n++] = fx->lease_arg;
	}
	argv[n++] = cd_effect_vmm_path();
	argv[n++] = "--config";
	argv[n++] = config;
	if (option)
		argv[n++] = option;
	if (value)
		argv[n++] = value;
	argv[n] = NULL;
	dir_fd = cd_rundir_make(fx->vm.name);
	log_fd = dir_fd < 0 ? dir_fd : cd_rundir_log(dir_fd, "vmm.log");
	rc = log_fd < 0 ? log_fd : config_write(fx, dir, config, option != NULL);
	if (rc == 0)
		rc = cd_presence_take(fx->vm.name, cgroup, &presence);
	if (rc < 0)
		return rc;
	if (!cd_vmproc_gate_enter(fx->effect.incarnation)) {
		cd_presence_release(&presence);
		return -EPERM;
	}
	rc = cancelled(fx) ? -ECANCELED :
			     cd_exec_spawn(&(struct cd_exec){ .argv = argv,
							      .log_fd = log_fd,
							      .cgroup = cgroup,
							      .memory_max_bytes = memory_limit_bytes(fx),
							      .tasks_max = VMM_TASKS_MAX,
							      .oom_score_adj = oom_score(fx),
							      .own_pids = true,
							      .pass_fds = { presence.pass_fd, -1 } },
					   &pid);
	cd_vmproc_gate_leave();
	if (rc == 0)
		cd_presence_pid(&presence, pid);
	cd_presence_release(&presence);
	return rc;
}

int cd_effect_vmm_wait(struct cd_effect *fx, const char *const states[], int timeout_ms,
		   struct cd_vm_status *status)
{
	uint64_t end = cd_now_ms() + (uint64_t)timeout_ms;

	for (;;) {
		int rc = cd_vmproc_status(fx->vm.name, CALL_MS, status);

		for (unsigned i = 0; rc == 0 && states[i]; i++)
			if (strcmp(status->state, states[i]) == 0)
				return 0;
		if (rc < 0 && cd_vmproc_look(fx->vm.name) == 0)
			return -ESRCH;
		if (cancelled(fx))
			return -ECANCELED;
		if (cd_now_ms() >= end)
			return -ETIMEDOUT;
		poll(NULL, 0, POLL_MS);
	}
}

static void cannot_tell(struct cd_effect *fx, int rc)
{
	cd_effect_unknown(fx, "node %s cannot tell whether a vmm of VM %s runs there: %s", fx->self,
		      fx->vm.name, strerror(-rc));
}

int cd_effect_vmm_here(struct cd_effect *fx)
{
	int rc = cd_vmproc_look(fx->vm.name);

	if (rc < 0)
		cannot_tell(fx, rc);
	return rc;
}

/* No vmm of this VM is left here, or the result is set and false returned. */
bool cd_effect_vmm_clear(struct cd_effect *fx)
{
	int rc = cd_vmproc_kill(fx->vm.name, KILL_MS);

	if (rc == -ETIMEDOUT)
		cd_effect_unknown(fx, "a process of VM %s does not end on node %s", fx->vm.name,
			      fx->self);
	else if (rc < 0)
		cannot_tell(fx, rc);
	return rc == 0;
}

bool cd_effect_vmm_check(struct cd_effect *fx)
{
	char error[CORE_TEXT_MAX];
	int rc = cd_check_uid(CD_VM_UID(fx->effect.vm), "/etc/subuid", error, sizeof(error));

	if (rc == 0)
		rc = cd_check_uid(CD_VM_UID(fx->effect.vm), "/etc/subgid", error, sizeof(error));
	if (rc == 0)
		rc = cd_check_boot(fx->vm.kernel, core_vm_nvram(&fx->vm), error, sizeof(error));

	if (rc == 0 && fx->vm.initrd[0])
		rc = cd_check_file(fx->vm.initrd, "initrd", error, sizeof(error));
	for (uint8_t i = 0; rc == 0 && i < fx->vm.net_count; i++)
		rc = cd_check_bridge(fx->vm.nets[i].network, fx->vm.nets[i].mtu, error, sizeof(error));
	if (rc < 0)
		cd_effect_failed(fx, -rc, "node %s: %s", fx->self, error);
	return rc == 0;
}

bool cd_effect_vmm_lease(struct cd_effect *fx, bool later)
{
	char error[CORE_TEXT_MAX] = "";
	uint64_t begin = cd_now_ms();
	int rc = cd_lease_ready(&fx->lease, later, &fx->cancelled, fx->lease_arg, error, sizeof(error));

	if (rc > 0 && !later)
		cl_info("VM %s: its lease is free after %llu ms", fx->vm.name,
			(unsigned long long)(cd_now_ms() - begin));
	if (rc == 0 && error[0])
		cl_notice("VM %s runs without a lease: %s", fx->vm.name, error);
	if (rc < 0)
		cd_effect_failed(fx, -rc, "VM %s on node %s: %s", fx->vm.name, fx->self, error);
	return rc >= 0;
}

bool cd_effect_lease_take(struct cd_effect *fx)
{
	char error[CORE_TEXT_MAX] = "";
	int rc = cd_lease_take(&fx->lease, fx->vm.name, error, sizeof(error));

	if (rc < 0)
		cd_effect_unknown(fx, "VM %s on node %s waits: %s", fx->vm.name, fx->self, error);
	return rc == 0;
}

/* The vmm's words of a disk that refused it (vmm/disks/disk_libcsv.c); 0: of something else. */
static uint64_t floor_in(const char *words)
{
	const char *at = strstr(words, "generation_floor=");

	return at ? strtoull(at + strlen("generation_floor="), NULL, 10) : 0;
}

/* After a vmm that should have come up did not: end it, so that FAILED is true. */
void cd_effect_vmm_fail(struct cd_effect *fx, int err)
{
	char words[CORE_TEXT_MAX];

	if (err != ESRCH)
		snprintf(words, sizeof(words), "%s", strerror(err));
	else if (!cd_vmproc_words(fx->vm.name, CD_WORDS_FIRST_ERROR, words, sizeof(words)))
		snprintf(words, sizeof(words), "the vmm ended at once and logged nothing");
	if (cd_effect_vmm_clear(fx)) {
		cd_effect_failed(fx, err == ESRCH ? EIO : err, "VM %s on node %s: %s", fx->vm.name,
			     fx->self, words);
		fx->result.values[1] = floor_in(words);
	}
}

void cd_effect_vm_start(struct cd_effect *fx)
{
	static const char *const up[] = { "running", "stopped", NULL };
	struct cd_vm_status status;
	int rc = cd_effect_vmm_here(fx);

	if (rc < 0)
		return;
	if (rc && cd_effect_vmm_wait(fx, up, START_MS, &status) == 0 &&
	    strcmp(status.state, "running") == 0 && status.generation == fx->effect.generation) {
		cd_effect_done(fx);
		return;
	}
	if (!cd_effect_vmm_clear(fx) || !cd_effect_vmm_check(fx) || !cd_effect_vmm_lease(fx, false))
		return;
	rc = cd_effect_vmm_spawn(fx, NULL, NULL);
	if (rc < 0) {
		if (cd_effect_vmm_clear(fx))
			cd_effect_failed(fx, -rc, "VM %s on node %s: %s: %s", fx->vm.name, fx->self,
				     cd_effect_vmm_path(), strerror(-rc));
		return;
	}
	rc = cd_effect_vmm_wait(fx, up, START_MS, &status);
	if (rc == 0 && strcmp(status.state, "running") != 0)
		rc = -ESRCH;
	if (rc < 0)
		cd_effect_vmm_fail(fx, -rc);
	else
		cd_effect_done(fx);
}

void cd_effect_vm_stop(struct cd_effect *fx)
{
	bool force = fx->effect.flags & CORE_FLAG_FORCE;
	int here = cd_effect_vmm_here(fx);
	json_t *result;
	char *error;

	if (here < 0)
		return;
	if (here) {
		cd_vmproc_call(fx->vm.name, force ? "quit" : "shutdown", NULL, CALL_MS, &result,
			       &error);
		json_decref(result);
		free(error);
		if (cd_vmproc_wait(fx->vm.name, force ? CALL_MS : SHUTDOWN_MS) < 0 &&
		    !cd_effect_vmm_clear(fx))
			return;
	}
	cd_effect_done(fx);
}

void cd_effect_vm_kill(struct cd_effect *fx)
{
	struct cd_vm_status status;
	int rc = cd_effect_vmm_here(fx);

	if (rc < 0)
		return;
	/* A copy of a later generation is not ours to end. */
	rc = rc ? cd_vmproc_status(fx->vm.name, 2000, &status) : -ENOENT;
	if (cd_vmproc_own_trouble(rc)) {
		cannot_tell(fx, rc);
		return;
	}
	if (rc == 0 && status.generation > fx->effect.generation) {
		cd_effect_done(fx);
		return;
	}
	if (cd_effect_vmm_clear(fx))
		cd_effect_done(fx);
}

/* Of a guest that came by live migration.  A vmm that lies spoils one sample, by no more than a migration may take. */
static void downtime_note(const json_t *resumed)
{
	json_int_t us = json_integer_value(json_object_get(resumed, "downtime_us"));

	if (us > 0 && us <= DOWNTIME_MAX_US)
		cd_histogram_add(CD_HISTOGRAM_DOWNTIME, (uint64_t)us);
}

/* What stays in the status of a vmm that may go on. */
void cd_effect_vm_resume(struct cd_effect *fx)
{
	static const char *const up[] = { "running", NULL };
	struct cd_vm_status status;
	CL_CLEANUP_FREE char *error = NULL;
	json_t *result;
	int rc;

	if (!cd_effect_lease_take(fx))
		return;
	/* At once: a guest stands still until then.  It is refused to one that runs already. */
	rc = cd_vmproc_call(fx->vm.name, "resume",
				json_pack("{s:I}", "generation",
					  (json_int_t)fx->effect.generation),
				START_MS, &result, &error);

	if (rc == 0)
		downtime_note(result);
	json_decref(result);
	if (cd_vmproc_status(fx->vm.name, CALL_MS, &status) == 0 &&
	    strcmp(status.state, "running") == 0 && status.generation == fx->effect.generation)
		rc = 0;
	else if (rc == 0)
		rc = cd_effect_vmm_wait(fx, up, START_MS, &status);
	if (rc == 0)
		cd_effect_done(fx);
	else if (cd_vmproc_look(fx->vm.name) == 0)
		cd_effect_vmm_fail(fx, ESRCH);
	else
		cd_effect_unknown(fx, "VM %s on node %s does not resume: %s", fx->vm.name, fx->self,
			      error ? error : strerror(-rc));
}

uint8_t cd_effect_vmm_seen(const char *state)
{
	static const struct {
		const char *state;
		enum core_vm_seen seen;
	} table[] = {
		{ "running", CORE_SEEN_RUNNING },   { "migrating", CORE_SEEN_MIGRATING },
		{ "paused", CORE_SEEN_PAUSED },	    { "switched", CORE_SEEN_PAUSED },
		/* What matters of a save is that it will stand still: nobody may take it for one that just runs. */
		{ "saving", CORE_SEEN_PAUSED },
		{ "ready", CORE_SEEN_PAUSED },	    { "incoming", CORE_SEEN_STARTING },
		{ "starting", CORE_SEEN_STARTING }, { "saved", CORE_SEEN_SAVED },
		{ "stopped", CORE_SEEN_NONE },
	};

	for (unsigned i = 0; i < CL_ARRAY_LEN(table); i++)
		if (strcmp(table[i].state, state) == 0)
			return (uint8_t)table[i].seen;
	return CORE_SEEN_STARTING;
}

void cd_effect_vm_query(struct cd_effect *fx)
{
	struct cd_vm_status status;
	int here = cd_effect_vmm_here(fx);

	if (here < 0)
		return;
	if (!here) {
		fx->result.values[0] = CORE_SEEN_NONE;
	} else if (cd_vmproc_status(fx->vm.name, CALL_MS, &status) < 0) {
		if (cd_vmproc_look(fx->vm.name) != 0) {
			cd_effect_unknown(fx, "VM %s on node %s does not answer", fx->vm.name, fx->self);
			return;
		}
		fx->result.values[0] = CORE_SEEN_NONE;
	} else {
		fx->result.values[0] = cd_effect_vmm_seen(status.state);
		fx->result.values[1] = status.generation;
	}
	cd_effect_done(fx);
}

/* The vmm's number of a disk: those in bays are behind the others. */
static int number_of(const struct cd_effect *fx, uint8_t index)
{
	const struct core_disk *disk = &fx->vm.disks[index];
	int before = 0;

	for (uint8_t i = 0; i < fx->vm.disk_count; i++)
		before += !fx->vm.disks[i].bay;
	return disk->bay ? before + disk->bay - 1 : index;
}

/* One that moves, or waits for its disk, is told later. */
void cd_effect_disk_tell(struct cd_effect *fx)
{
	CL_CLEANUP_FREE char *error = NULL;
	json_t *result = NULL;
	int rc = cd_vmproc_same(fx->vm.name, fx->effect.generation, CALL_MS);

	if (rc == 0)
		rc = cd_vmproc_call(fx->vm.name, "disk-grow",
				    json_pack("{s:i s:I}", "disk", number_of(fx, fx->effect.disk), "size", (json_int_t)fx->effect.term), CALL_MS,
				    &result, &error);
	json_decref(result);
	if (rc == 0)
		cd_effect_done(fx);
	else if (rc == -EOPNOTSUPP) /* a vmm of an older release */
		cd_effect_error(fx, -rc, error);
	else
		cd_effect_unknown(fx, "the guest of VM %s on node %s is not told yet that a disk has grown: %.80s", fx->vm.name,
				  fx->self, error ? error : strerror(-rc));
}

/* All its disks: what one has already changes nothing. */
void cd_effect_disk_limit(struct cd_effect *fx)
{
	int rc = cd_vmproc_same(fx->vm.name, fx->effect.generation, CALL_MS);

	for (uint8_t i = 0; rc == 0 && i < fx->vm.disk_count; i++) {
		const struct core_disk *d = &fx->vm.disks[i];
		CL_CLEANUP_FREE char *error = NULL;
		json_t *result = NULL;

		rc = cd_vmproc_call(fx->vm.name, "disk-limit",
				    json_pack("{s:i s:I s:I}", "disk", number_of(fx, i), "iops", (json_int_t)d->iops, "mbps", (json_int_t)d->mbps), CALL_MS,
				    &result, &error);
		json_decref(result);
	}
	if (rc == 0)
		cd_effect_done(fx);
	else if (rc == -EOPNOTSUPP) /* a vmm of an older release */
		cd_effect_failed(fx, -rc, "the vmm is of an older release");
	else
		cd_effect_unknown(fx, "VM %s on node %s does not go by the limits of its disks yet: %s", fx->vm.name, fx->self, strerror(-rc));
}

void cd_effect_bay_call(struct cd_effect *fx, const char *verb, json_t *args)
{
	CL_CLEANUP_FREE char *error = NULL;
	json_t *result = NULL;
	int rc = cd_vmproc_same(fx->vm.name, fx->effect.generation, CALL_MS);

	if (rc == 0)
		rc = cd_vmproc_call(fx->vm.name, verb, json_incref(args), PLUG_MS, &result, &error);
	json_decref(args);
	json_decref(result);
	if (rc == 0)
		cd_effect_done(fx);
	else if (rc == -ENODEV || rc == -EOPNOTSUPP || rc == -ETXTBSY || rc == -EINVAL ||
		  (rc == -EBUSY && strstr(verb, "unplug") && error && strstr(error, "let go")))
		cd_effect_failed(fx, -rc, "node %s: %.120s", fx->self, error ? error : strerror(-rc));
	else
		cd_effect_unknown(fx, "VM %s on node %s: %.100s", fx->vm.name, fx->self, error ? error : strerror(-rc));
}

/* False, and the result is set, if csvd does not know. */
static bool disk_bind(struct cd_effect *fx, bool may)
{
	CL_CLEANUP_FREE char *error = NULL;
	int rc = cd_effect_disk_permit(fx, fx->volume, fx->vm.disks[fx->effect.disk].path, may, &error);

	if (rc < 0)
		cd_effect_unknown(fx, "VM %s on node %s: %.100s", fx->vm.name, fx->self, error ? error : strerror(-rc));
	return rc == 0;
}

void cd_effect_disk_plug(struct cd_effect *fx)
{
	const struct core_disk *disk = &fx->vm.disks[fx->effect.disk];

	if (!disk_bind(fx, true))
		return;
	cd_effect_bay_call(fx, "disk-plug",
			   json_pack("{s:i s:s s:s s:b s:I s:I}", "bay", disk->bay, "volume", fx->volume, "path", disk->path, "readonly",
				     disk->readonly, "iops", (json_int_t)disk->iops, "mbps", (json_int_t)disk->mbps));
	if (fx->result.outcome == CL_FAILED)
		(void)disk_bind(fx, false);
}

/* From then on the file may be another VM's. */
void cd_effect_disk_unplug(struct cd_effect *fx)
{
	cd_effect_bay_call(fx, "disk-unplug", json_pack("{s:i}", "bay", fx->vm.disks[fx->effect.disk].bay));
	if (fx->result.outcome == CL_DONE)
		(void)disk_bind(fx, false);
}
