/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `protect-place`: turns the machine of a backup or replica into a VM of this cluster. A peer's
 * machine gets only the networks and boot files that its pairing allows, and no PCI device.
 */
#include "clusterd/config/field_json.h"
#include "clusterd/config/vm_mac.h"
#include "clusterd/core/protect/syntax.h"
#include "clusterd/core/vm/disk_format.h"
#include "clusterd/requests/protect/protect.h"
#include "clusterd/system/check.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/pki_gnutls.h"

struct placement {
	const struct core_state *st;
	const json_t *request;
	struct core_command *cmd;
	const struct core_protect *replica, *peer;
	const char *isolated; /* the switch of unmapped NICs */
	json_t *unmapped;
	bool test, copy;
	char error[400];
};

static int machine_read(struct placement *p, const char *name)
{
	const char *hex = cd_field_text(json_object_get(p->request, "machine"), "entry");
	const size_t len = strlen(hex) / 2;
	struct core_command *cmd = p->cmd;
	static uint8_t entry[LOG_ENTRY_MAX];

	if (len > sizeof(entry) || cd_hex_decode(hex, entry, len) < 0 ||
	    core_command_decode(cmd, entry, len) < 0 || cmd->kind != CORE_CMD_VM_EXPECT ||
	    cmd->vm.disk_count != json_array_size(json_object_get(p->request, "disks")) ||
	    (p->replica && memcmp(p->replica->uuid, cmd->vm.uuid, CL_UUID_BYTES) != 0))
		return cd_check_fail(p->error, sizeof(p->error), -EBADMSG,
				     "the VM's definition is damaged, or from a newer release");
	cmd->kind = CORE_CMD_VM_PLACE;
	cmd->level = cd_choice_index(CORE_PLACE_MODES, cd_field_text(p->request, "mode"));
	cmd->adopt = true;
	cmd->layers.count = 0;
	cmd->offset = (uint32_t)json_integer_value(json_object_get(p->request, "overlay"));
	cmd->guest.reverts = (uint32_t)json_integer_value(json_object_get(p->request, "reverts"));
	snprintf(cmd->name, sizeof(cmd->name), "%s", name);
	snprintf(cmd->vm.name, sizeof(cmd->vm.name), "%s", name);
	core_protect_init(&cmd->protect, CORE_PROTECT_INCOMING, name, "");
	return cd_protect_read(json_object_get(p->request, "values"), true, &cmd->protect, p->error,
			       sizeof(p->error));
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
	p->cmd->keep |= json_is_true(json_object_get(file, "grown"));
}

static void nic_take(const struct placement *p, struct core_net *nic)
{
	const char *map = !p->replica		? cd_field_text(p->request, "map")
			  : p->peer && !p->test ? p->peer->list
						: "";
	char to[CORE_WORD_MAX];

	if (core_network_map(map, nic->network, to)) {
		snprintf(nic->network, sizeof(nic->network), "%.63s", to);
	} else if (p->replica) {
		json_array_append_new(p->unmapped, json_string(nic->network));
		snprintf(nic->network, sizeof(nic->network), "%s", p->isolated);
		nic->vlan = 0;
		nic->trunk[0] = nic->acl[0] = 0;
		nic->min_mbit = 0;
	}
	if (p->replica) {
		nic->vf[0] = 0;
		nic->mirror = 0;
	}
}

static int boot_file_check(struct placement *p, const char *path)
{
	const char *directory = p->peer ? p->peer->text : "";
	const size_t len = strlen(directory);

	if (!path[0] || !p->replica ||
	    (len && !strncmp(path, directory, len) && (path[len] == '/' || path[len - 1] == '/') &&
	     !strstr(path, "..")))
		return 0;
	return cd_check_fail(p->error, sizeof(p->error), -EACCES,
			     "the boot file %.200s is outside the --boot-directory of peer %s",
			     path, p->replica->other);
}

static int placement_read(struct placement *p, const char *name)
{
	struct core_vm_spec *vm = &p->cmd->vm;
	int rc = machine_read(p, name);

	if (rc < 0)
		return rc;
	policy_take(p);
	identity_take(p);
	for (uint8_t i = 0; i < vm->disk_count; i++)
		disk_take(p, i, json_array_get(json_object_get(p->request, "disks"), i));
	for (uint8_t i = 0; i < vm->net_count; i++)
		nic_take(p, &vm->nets[i]);
	if (p->replica)
		vm->pci[0] = 0;
	if (p->cmd->level >= CORE_PLACE_PLANNED && json_array_size(p->unmapped))
		return cd_check_fail(
			p->error, sizeof(p->error), -ENOENT,
			"network %s is not mapped; use `replica pair --map` in cluster %s",
			json_string_value(json_array_get(p->unmapped, 0)), p->st->name);
	rc = boot_file_check(p, vm->kernel);
	return rc < 0 ? rc : boot_file_check(p, vm->initrd);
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
