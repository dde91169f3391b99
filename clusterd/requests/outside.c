/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See outside.h. */
#include "clusterd/requests/outside.h"

#include <stdio.h>
#include <string.h>

#include "clusterd/config/config_json.h"
#include "clusterd/core/vm/settings/recorded.h"
#include "clusterd/system/field.h"

static json_t *of_config(const struct core_vm_config *c)
{
	/* A path that is not UTF-8 matches no rule. */
	json_t *kernel = json_string(c->kernel), *initrd = json_string(c->initrd);

	return json_pack("{s:o s:o s:s s:b s:b s:b s:o s:[]}", "kernel",
			 kernel ? kernel : json_string("(not UTF-8)"), "initrd",
			 initrd ? initrd : json_string("(not UTF-8)"), "pci", c->pci, "secure_boot",
			 c->secure_boot, "tpm", c->tpm, "nested", c->nested, "nets",
			 cd_config_nets(c), "luns");
}

static void lun_add(json_t *definition, const struct core_volume *volume)
{
	if (volume && volume->raw)
		json_array_append_new(json_object_get(definition, "luns"),
				      json_string(volume->name));
}

json_t *cd_outside_of_command(const struct core_state *st, const struct core_command *cmd)
{
	json_t *definition = of_config(core_spec(&cmd->vm));

	for (uint8_t i = 0; i < cmd->vm.disk_count; i++)
		lun_add(definition, core_volume_find(st, cmd->volume_names[i], NULL));
	return definition;
}

json_t *cd_outside_of_vm(const struct core_state *st, const struct core_vm *vm)
{
	json_t *definition = vm ? of_config(&vm->config) : NULL;

	for (uint8_t i = 0; vm && i < vm->config.disk_count; i++)
		if (vm->config.disks[i].volume < st->volume_count)
			lun_add(definition, &st->volumes[vm->config.disks[i].volume]);
	return definition;
}

/* NULL: the checkpoint has no settings that could be applied. */
static json_t *of_checkpoint(const struct core_layer *layer)
{
	struct core_vm_spec recorded;

	return core_recorded_hardware(layer, &recorded) ? of_config(core_spec(&recorded)) : NULL;
}

bool cd_outside_arrival_passes(const struct core_state *st, const struct core_command *cmd,
			       const char *allow, char *error, size_t cap_bytes)
{
	const struct cd_outside_rules rules = { .allow = allow };
	json_auto_t *definition = cd_outside_of_command(st, cmd), *refusals = NULL;

	if (!cd_outside_allow_valid(allow, error, cap_bytes))
		return false;
	refusals = cd_outside_check(definition, &rules);
	for (uint8_t i = 0; i < cmd->layers.count && !json_array_size(refusals); i++) {
		json_auto_t *recorded = of_checkpoint(&cmd->layers.list[i]);

		if (!recorded)
			continue;
		json_decref(refusals);
		refusals = cd_outside_check(recorded, &rules);
	}
	if (json_array_size(refusals))
		cd_outside_explain(refusals, error, cap_bytes);
	return !json_array_size(refusals);
}

bool cd_outside_operator_passes(const struct core_state *st, const json_t *request, char *error,
				size_t cap_bytes)
{
	const struct core_vm *vm = core_vm_find(st, cd_field_text(request, "name"), NULL);
	const char *checkpoint = cd_field_text(request, "checkpoint");
	json_auto_t *known = NULL, *recorded = NULL, *refusals = NULL;

	if (!json_is_true(json_object_get(request, "with_settings")))
		return true;
	for (uint8_t i = 0; vm && checkpoint[0] && !recorded && i < vm->layers.count; i++)
		if (!strcmp(vm->layers.list[i].name, checkpoint))
			recorded = of_checkpoint(&vm->layers.list[i]);
	if (!recorded || vm->pending.set) { /* applying discards pending changes */
		(void)snprintf(error, cap_bytes, "%s",
			       recorded ? "the VM has pending settings"
					: "the VM has no such checkpoint with settings");
		return false;
	}
	known = cd_outside_of_vm(st, vm);
	refusals = cd_outside_check(
		recorded, &(struct cd_outside_rules){ .known = known, .keep_protection = true });
	(void)snprintf(error, cap_bytes, "the checkpoint has %.200s",
		       cd_field_text(json_array_get(refusals, 0), "text"));
	return !json_array_size(refusals);
}
