/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `protect-place`: turns the machine of a backup or replica into a VM of this cluster. What it may
 * name (worker/outside.h) follows from the pairing or the restore's task, never from the worker.
 */
#include "clusterd/config/field_json.h"
#include "clusterd/config/vm_mac.h"
#include "clusterd/core/protect/runs.h"
#include "clusterd/core/protect/syntax.h"
#include "clusterd/core/vm/disk_format.h"
#include "clusterd/core/vm/machine_type.h"
#include "clusterd/requests/outside.h"
#include "clusterd/requests/protect/protect.h"
#include "clusterd/system/check.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/core/vm/disk_size.h"

struct placement {
	const struct core_state *st;
	const json_t *request;
	struct core_command *cmd;
	const struct core_protect *replica, *peer;
	const char *isolated; /* the switch of unmapped NICs */
	json_t *unmapped;
	char origin[CL_NAME_MAX]; /* the name and UUID in the definition */
	uint8_t origin_uuid[CL_UUID_BYTES];
	bool test, copy;
	uint64_t test_task; /* of a restore test, or 0 */
	char error[CORE_TEXT_MAX];
};

/* The seal must be checked against the same entry that is decoded. */
static const char *entry_hex(const struct placement *p)
{
	const json_t *machine = json_object_get(p->request, "machine");

	if (p->st->level >= CORE_LEVEL_R5 && json_object_get(machine, "entry_11"))
		return cd_field_text(machine, "entry_11");
	if (p->st->level >= CORE_LEVEL_R4 && json_object_get(machine, "entry_10"))
		return cd_field_text(machine, "entry_10");
	return cd_field_text(machine, "entry");
}

static int machine_read(struct placement *p, const char *name)
{
	const char *hex = entry_hex(p);
	const size_t len = strlen(hex) / 2;
	struct core_command *cmd = p->cmd;
	static uint8_t entry[LOG_ENTRY_MAX];

	if (len > sizeof(entry) || cd_hex_decode(hex, entry, len) < 0 ||
	    core_command_decode(cmd, entry, len) < 0 || cmd->kind != CORE_CMD_VM_EXPECT ||
	    cmd->vm.disk_count != json_array_size(json_object_get(p->request, "disks")) ||
	    (p->replica && memcmp(p->replica->uuid, cmd->vm.uuid, CL_UUID_BYTES) != 0))
		return cd_check_fail(p->error, sizeof(p->error), -EBADMSG,
				     "the VM's definition is damaged, or from a newer release");
	memcpy(p->origin, cmd->vm.name, sizeof(p->origin));
	memcpy(p->origin_uuid, cmd->vm.uuid, sizeof(p->origin_uuid));
	cmd->kind = CORE_CMD_VM_PLACE;
	cmd->level = cd_choice_index(CORE_PLACE_MODES, cd_field_text(p->request, "mode"));
	cmd->adopt = true;
	cmd->layers.count = 0;
	cmd->offset = (uint32_t)json_integer_value(json_object_get(p->request, "overlay"));
	cmd->guest.reverts = (uint32_t)json_integer_value(json_object_get(p->request, "reverts"));
	snprintf(cmd->name, sizeof(cmd->name), "%s", name);
	snprintf(cmd->vm.name, sizeof(cmd->vm.name), "%s", name);
	if (json_object_get(p->request, "instant"))
		return cd_instant_record_read(p->st, p->request, &cmd->protect, p->error,
					      sizeof(p->error));
	core_protect_init(&cmd->protect, CORE_PROTECT_INCOMING, name, "");
	return cd_protect_read(json_object_get(p->request, "values"), true, &cmd->protect, p->error,
			       sizeof(p->error));
}

/*
 * Tags give rights and select backup jobs, so a restore does not take them back in time: a replaced
 * VM keeps its own, and a copy has none.
 */
static void tags_withhold(const struct placement *p)
{
	if (p->replica || (!p->copy && p->cmd->level != CORE_PLACE_REPLACE))
		return;
	p->cmd->policy.tags[0] = 0;
	for (const struct core_field *f = core_fields(CORE_SCOPE_POLICY); f->tag; f++)
		if (f->key && !strcmp(f->key, "tags"))
			p->cmd->set &= ~f->bit;
}

/* Settings that name nodes and groups come back only in their own cluster, and as far as they can.
 */
static void policy_take(const struct placement *p)
{
	const json_t *machine = json_object_get(p->request, "machine");
	const bool own =
		!p->replica && !p->copy && !strcmp(cd_field_text(machine, "cluster"), p->st->name);
	struct core_command *cmd = p->cmd;
	char ignored[256];

	cmd->set = core_fields_at_level(CORE_SCOPE_POLICY, p->st->level) &
		   ~(uint64_t)CORE_POLICY_LOCAL;
	for (const struct core_field *f = core_fields(CORE_SCOPE_POLICY); own && f->tag; f++) {
		const json_t *value =
			f->key && f->bit & CORE_POLICY_LOCAL
				? json_object_get(json_object_get(machine, "policy"), f->key)
				: NULL;

		if (value &&
		    cd_setting_read(p->st, f, value, &cmd->policy, ignored, sizeof(ignored)) == 0)
			cmd->set |= f->bit;
	}
	if (p->test) {
		strcpy(cmd->policy.tags, CORE_TEST_TAG);
		cmd->policy.template = false;
		strcpy(cmd->policy.together, CORE_TEST_TAG); /* a private switch ends at its node */
		cmd->set |= CORE_SET_TOGETHER;
	} else {
		tags_withhold(p);
	}
}

static void identity_take(const struct placement *p)
{
	struct core_vm_spec *vm = &p->cmd->vm;

	if (p->test && vm->os && !vm->bios_uuid[0])
		cd_uuid_text(vm->uuid, vm->bios_uuid);
	if (p->test || p->copy)
		cd_pki_random(vm->uuid, sizeof(vm->uuid));
	if (p->copy)
		vm->bios_uuid[0] = 0;
	for (uint8_t i = 0; i < vm->net_count; i++)
		if (p->copy || (p->test && core_mac_holder(p->st, vm->nets[i].mac, vm->name)))
			cd_vm_mac_unused(p->st, p->st->uuid, vm->name, i, vm->nets[i].mac);
}

static void disk_take(const struct placement *p, uint8_t index, const json_t *file)
{
	const uint64_t size = (uint64_t)json_integer_value(json_object_get(file, "size"));
	struct core_disk *d = &p->cmd->vm.disks[index];

	snprintf(p->cmd->volume_names[index], CL_NAME_MAX, "%s", cd_field_text(file, "volume"));
	snprintf(d->path, sizeof(d->path), "%s", cd_field_text(file, "path"));
	d->created = json_is_true(json_object_get(file, "created"));
	d->sealed = json_is_true(json_object_get(file, "sealed"));
	d->tracked = d->role == CORE_DISK_NVRAM && json_is_true(json_object_get(file, "layered"));
	d->sectors_512 |= json_is_true(json_object_get(file, "sectors_512"));
	d->readonly |= !d->role && !strcmp(cd_field_text(file, "role"), "readonly");
	d->shared = false;
	d->size_bytes = d->readonly || !d->created || size % CORE_DISK_UNIT ? 0 : size;
	d->thin = d->size_bytes && core_disk_format(d->path) == CORE_DISK_FORMAT_VHDX;
	d->virtual_bytes = 0;
	core_disk_resized(p->st, d, size);
	p->cmd->keep |= json_is_true(json_object_get(file, "grown"));
}

static void nic_isolate(const struct placement *p, struct core_net *nic)
{
	json_array_append_new(p->unmapped, json_string(nic->network));
	snprintf(nic->network, sizeof(nic->network), "%s", p->isolated);
	nic->vlan = 0;
	nic->trunk[0] = nic->acl[0] = 0;
	nic->min_mbit = 0;
}

static void nic_take(const struct placement *p, struct core_net *nic)
{
	const char *map = !p->replica		? cd_field_text(p->request, "map")
			  : p->peer && !p->test ? p->peer->list
						: "";
	char to[CORE_WORD_MAX];

	if (core_network_map(map, nic->network, to))
		snprintf(nic->network, sizeof(nic->network), "%.63s", to);
	else if (p->replica)
		nic_isolate(p, nic);
}

/* A failover does without a device or a mirror, and treats a VLAN like an unmapped network. */
static int refusal_take(struct placement *p, const json_t *refusal)
{
	const char *key = cd_field_text(refusal, "key"), *text = cd_field_text(refusal, "text");
	struct core_net *nic =
		&p->cmd->vm.nets[json_integer_value(json_object_get(refusal, "nic"))];
	const bool vlan = !strcmp(key, "vlan");

	if (!strcmp(key, "pci"))
		p->cmd->vm.pci[0] = 0;
	else if (!strcmp(key, "vf"))
		nic->vf[0] = 0;
	else if (!strcmp(key, "mirror"))
		nic->mirror = 0;
	else if (vlan && p->cmd->level < CORE_PLACE_PLANNED)
		nic_isolate(p, nic);
	else
		return cd_check_fail(p->error, sizeof(p->error), -EACCES,
				     "%.240s is outside %s of peer %s in cluster %s", text,
				     vlan		    ? "the --vlans"
				     : !strcmp(key, "luns") ? "the rights"
							    : "the --boot-directory",
				     p->replica->other, p->st->name);
	return 0;
}

/* A standby VM keeps what it had at this site. */
static int replica_check(struct placement *p)
{
	/* Older levels cannot store the list. */
	const char *vlans = p->st->level < CORE_LEVEL_R4 ? "1-4094" : p->peer ? p->peer->vlans : "";
	json_auto_t *definition = cd_outside_of_command(p->st, p->cmd), *refusals = NULL,
		    *known = cd_outside_of_vm(p->st, core_vm_find(p->st, p->replica->name, NULL));
	char allow[sizeof(p->peer->text) + sizeof(p->peer->vlans) + 8];
	const size_t len =
		(size_t)snprintf(allow, sizeof(allow), "%s,vlan=", p->peer ? p->peer->text : "");
	int rc = 0;

	snprintf(allow + len, sizeof(allow) - len, "%s", vlans);
	for (char *c = allow + len; (c = strchr(c, ','));)
		*c = '+';
	refusals = cd_outside_check(definition,
				    &(struct cd_outside_rules){ .known = known, .allow = allow });
	for (size_t i = 0; rc == 0 && i < json_array_size(refusals); i++)
		rc = refusal_take(p, json_array_get(refusals, i));
	return rc;
}

/* The restore's --allow. A replica's seed is restored, so the pairings' boot directories count. */
static json_t *restore_allow(const struct core_state *st, const json_t *order)
{
	json_t *allow = json_string(cd_field_text(order, "allow"));

	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count;
	     p++) {
		json_auto_t *longer =
			p->kind == CORE_PROTECT_PEER && p->text[0]
				? json_sprintf("%s,%s", json_string_value(allow), p->text)
				: NULL;

		if (longer)
			json_string_set(allow, json_string_value(longer));
	}
	return allow;
}

static int backup_check(struct placement *p, const char *name)
{
	const struct core_job *task = core_task_of(p->st, name);
	const json_t *machine = json_object_get(p->request, "machine");
	json_auto_t *order = task && task->work == CORE_WORK_RESTORE
				     ? json_loads(task->text, 0, NULL)
				     : NULL,
		    *allow = restore_allow(p->st, order),
		    *definition = cd_outside_of_command(p->st, p->cmd), *known = NULL,
		    *refusals = NULL;
	const char *source = order ? cd_field_text(order, "name") : name;
	const struct core_vm *vm = core_vm_find(p->st, source, NULL);

	known = cd_outside_of_vm(p->st, vm);
	if (json_is_true(json_object_get(p->request, "look"))) /* before the disks have files */
		json_object_del(definition, "luns");
	/* A seal counts only for the VM that was asked for: anyone can copy another's manifest. */
	if ((!strcmp(p->origin, source) ||
	     (vm && !memcmp(vm->config.uuid, p->origin_uuid, CL_UUID_BYTES))) &&
	    cd_outside_is_sealed(entry_hex(p), cd_field_text(machine, "seal"))) {
		json_t *disks = json_pack("{s:O*}", "luns", json_object_get(definition, "luns"));

		json_decref(definition);
		definition = disks;
	}
	refusals = cd_outside_check(
		definition,
		&(struct cd_outside_rules){ .known = known, .allow = json_string_value(allow) });
	if (!json_array_size(refusals))
		return 0;
	cd_outside_explain(refusals, p->error, sizeof(p->error) - 2 * CL_NAME_MAX);
	return -EACCES;
}

/* The other disks keep their serial numbers and slots. */
static void disks_omit(const struct placement *p)
{
	const json_t *files = json_object_get(p->request, "disks");
	struct core_command *cmd = p->cmd;
	uint8_t kept = 0;

	for (uint8_t i = 0; i < cmd->vm.disk_count; i++) {
		if (json_is_true(json_object_get(json_array_get(files, i), "omit")))
			continue;
		if (kept != i) {
			cmd->vm.disks[kept] = cmd->vm.disks[i];
			cmd->vm.disks[kept].id = core_disk_key(core_spec(&cmd->vm), i);
			memcpy(cmd->volume_names[kept], cmd->volume_names[i], CL_NAME_MAX);
		}
		kept++;
	}
	cmd->vm.disk_count = kept;
}

/* The restore's task says whether it is a test, so the worker cannot avoid the isolation. */
static void restore_test_detect(struct placement *p, const char *name)
{
	const struct core_job *task = core_task_of(p->st, name);
	json_auto_t *order =
		task && task->work == CORE_WORK_RESTORE ? json_loads(task->text, 0, NULL) : NULL;

	p->test_task = (uint64_t)json_integer_value(json_object_get(order, "test"));
	if (!p->test_task)
		return;
	p->test = true;
	p->copy = false;
	p->isolated = CORE_RESTORE_TEST;
}

/* A test VM reaches no network and no device, and is neither restarted nor preferred to others. */
static int restore_test_isolate(struct placement *p)
{
	const struct core_netdef *network = core_netdef_find(p->st, CORE_RESTORE_TEST);
	struct core_vm_policy *policy = &p->cmd->policy;
	struct core_vm_spec *vm = &p->cmd->vm;

	if (vm->net_count && (!network || network->kind != CORE_NETDEF_SWITCH ||
			      network->type != CORE_SWITCH_PRIVATE))
		return cd_check_fail(
			p->error, sizeof(p->error), -EINVAL,
			"the test needs a private switch: `switch create " CORE_RESTORE_TEST
			" --type private`");
	for (struct core_net *nic = vm->nets; nic < vm->nets + vm->net_count; nic++) {
		nic_isolate(p, nic);
		nic->vf[0] = 0;
		nic->mirror = 0;
	}
	vm->pci[0] = 0;
	strcpy(policy->tags, CORE_RESTORE_TEST);
	snprintf(policy->display_name, sizeof(policy->display_name), "Restore test of %s",
		 p->origin);
	policy->together[0] = policy->check[0] = 0;
	policy->priority = CORE_PRIORITY_NONE;
	policy->manager = CORE_MANAGER_CLUSTER;
	policy->on_panic = CORE_PANIC_PAUSE; /* for the screenshot */
	policy->heartbeat_s = policy->memory_max_mib = 0;
	policy->cpu_reservation = 0;
	strcpy(p->cmd->protect.other, CORE_RESTORE_TEST);
	p->cmd->protect.session = p->test_task;
	return 0;
}

static int placement_read(struct placement *p, const char *name)
{
	struct core_vm_spec *vm = &p->cmd->vm;
	int rc = machine_read(p, name);

	if (rc < 0)
		return rc;
	restore_test_detect(p, name);
	policy_take(p);
	identity_take(p);
	for (uint8_t i = 0; i < vm->disk_count; i++)
		disk_take(p, i, json_array_get(json_object_get(p->request, "disks"), i));
	for (uint8_t i = 0; i < vm->net_count; i++)
		nic_take(p, &vm->nets[i]);
	disks_omit(p);
	rc = p->test_task ? restore_test_isolate(p) : 0;
	if (rc < 0)
		return rc;
	if (p->cmd->level >= CORE_PLACE_PLANNED && json_array_size(p->unmapped))
		return cd_check_fail(
			p->error, sizeof(p->error), -ENOENT,
			"network %s is not mapped; use `replica pair --map` in cluster %s",
			json_string_value(json_array_get(p->unmapped, 0)), p->st->name);
	return p->replica ? replica_check(p) : backup_check(p, name);
}

void cd_request_protect_place(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_protect_ready(cd, call) ? cd_request_name(call, request, "name")
						      : NULL,
		   *mode = cd_field_text(request, "mode");
	CL_CLEANUP_FREE struct core_command *cmd = cd_request_command(CORE_CMD_VM_PLACE);
	json_auto_t *unmapped = json_array();
	struct placement p = { .st = cd_state(cd),
			       .request = request,
			       .cmd = cmd,
			       .unmapped = unmapped,
			       .isolated = cd_field_text(request, "isolated"),
			       .test = !strcmp(mode, "test"),
			       .copy = !strcmp(mode, "copy") };
	int rc;

	if (!name)
		return;
	p.replica = core_protect_find(p.st, CORE_PROTECT_INCOMING,
				      p.test ? cd_field_text(request, "replica") : name, NULL);
	p.peer = p.replica ? core_protect_find(p.st, CORE_PROTECT_PEER, p.replica->other, NULL)
			   : NULL;
	rc = placement_read(&p, name);
	if (rc < 0)
		cd_ipc_reply_error(call, -rc, "VM %s: %s", name, p.error);
	else if (json_is_true(json_object_get(request, "look")))
		cd_ipc_reply(call, json_pack("{s:b s:O}", "ok", 1, "unmapped", unmapped));
	else if (cmd->level == CORE_PLACE_LIVE) /* checks the bridges and boot files */
		cd_request_vm_propose(cd, call, cmd);
	else
		cd_request_propose(cd, call, cmd);
}
