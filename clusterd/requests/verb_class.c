/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See verb_class.h. */
#include "clusterd/requests/verb_class.h"

#include <string.h>

#include "clusterd/core/vm/settings/fields.h"
#include "common/cl_types.h"

/*
 * The class of each CD_REQUEST, by the function that serves it.  A row of verb_table.h whose function is missing here does
 * not compile.  A CD_CHANGE changes something.
 */
#define CLASS(serve, class) CLASS_##serve = class
#define ROUTINE 0x100 /* added to a class: see struct cd_verb */
enum {
	CLASS(cd_cluster_create, CD_CHANGES),
	CLASS(cd_cluster_token, CD_CHANGES),
	CLASS(cd_cluster_join, CD_CHANGES),
	CLASS(cd_request_status, CD_LOOKS),
	CLASS(cd_request_summary, CD_LOOKS),
	CLASS(cd_request_vm_list, CD_LOOKS),
	CLASS(cd_request_vm_show, CD_LOOKS),
	CLASS(do_cluster_set, CD_CHANGES),
	CLASS(cd_request_balance, CD_CHANGES),
	CLASS(cd_request_cluster_rekey, CD_CHANGES),
	CLASS(cd_request_quorum_force, CD_CHANGES),
	CLASS(cd_request_witness_set, CD_CHANGES),
	CLASS(cd_request_notify_list, CD_LOOKS),
	CLASS(cd_request_notify_add, CD_CHANGES),
	CLASS(cd_request_notify_remove, CD_CHANGES),
	CLASS(cd_request_notify_test, CD_CHANGES),
	CLASS(cd_request_token_create, CD_CHANGES),
	CLASS(cd_request_token_list, CD_LOOKS),
	CLASS(cd_request_token_revoke, CD_CHANGES),
	CLASS(cd_request_role_grant, CD_CHANGES),
	CLASS(cd_request_role_revoke, CD_CHANGES),
	CLASS(cd_request_role_list, CD_LOOKS),
	CLASS(cd_request_totp_enroll, CD_CHANGES),
	CLASS(cd_request_totp_confirm, CD_CHANGES),
	CLASS(cd_request_totp_reset, CD_CHANGES),
	CLASS(cd_request_totp_lock, CD_ROOTS),
	CLASS(cd_request_totp_list, CD_LOOKS),
	CLASS(cd_request_session_list, CD_LOOKS),
	CLASS(cd_request_session_end, CD_CHANGES),
	CLASS(cd_request_certificate_set, CD_CHANGES),
	CLASS(cd_request_certificate_show, CD_LOOKS),
	CLASS(cd_request_certificate_remove, CD_CHANGES),
	CLASS(cd_request_source_add, CD_CHANGES),
	CLASS(cd_request_source_remove, CD_CHANGES),
	CLASS(cd_request_source_list, CD_LOOKS),
	CLASS(cd_request_source_show, CD_LOOKS),
	CLASS(cd_request_network_define, CD_CHANGES),
	CLASS(cd_request_network_delete, CD_CHANGES),
	CLASS(cd_request_network_list, CD_LOOKS),
	CLASS(cd_request_audit, CD_LOOKS),
	CLASS(cd_request_volume_files, CD_LOOKS),
	CLASS(cd_request_volume_locks, CD_LOOKS),
	CLASS(cd_request_node_inventory, CD_LOOKS),
	CLASS(cd_request_directory_show, CD_LOOKS),
	CLASS(cd_request_schedule_preview, CD_LOOKS),
	CLASS(cd_request_volume_upload, CD_CHANGES),
	CLASS(cd_request_volume_mkdir, CD_CHANGES),
	CLASS(cd_request_volume_file_delete, CD_CHANGES),
	CLASS(cd_request_config_export, CD_LOOKS),
	CLASS(cd_request_config_import, CD_CHANGES),
	CLASS(cd_request_node_address, CD_CHANGES),
	CLASS(cd_request_node_run, CD_ROOTS),
	CLASS(cd_request_node_fail, CD_LOOKS),
	CLASS(cd_request_fence_device_add, CD_CHANGES),
	CLASS(cd_request_fence_agents, CD_LOOKS),
	CLASS(cd_request_luns, CD_LOOKS),
	CLASS(cd_request_lun_rescan, CD_CHANGES),
	CLASS(cd_request_storage_define, CD_CHANGES),
	CLASS(cd_request_storage_remove, CD_CHANGES),
	CLASS(cd_request_storage_list, CD_LOOKS),
	CLASS(cd_request_support_report, CD_CHANGES), /* the nodes' logs are for administrators */
	CLASS(cd_request_volume_add, CD_CHANGES),
	CLASS(cd_request_vm_create, CD_CHANGES),
	CLASS(cd_request_vm_set, CD_CHANGES),
	CLASS(cd_request_vm_seed, CD_CHANGES),
	CLASS(cd_request_vm_cdrom, CD_CHANGES),
	CLASS(cd_request_vm_settings, CD_LOOKS),
	CLASS(cd_request_vm_agent, CD_CHANGES),
	CLASS(cd_request_vm_nmi, CD_CHANGES),
	CLASS(cd_request_vm_keys, CD_LOOKS),
	CLASS(cd_request_vm_keys_change, CD_CHANGES),
	CLASS(cd_request_vm_firmware_show, CD_LOOKS),
	CLASS(cd_request_vm_firmware_update, CD_CHANGES),
	CLASS(cd_request_vm_guest, CD_LOOKS),
	CLASS(cd_request_vm_clone, CD_CHANGES),
	CLASS(cd_request_vm_check, CD_ROOTS),
	CLASS(cd_request_vm_offer, CD_ROOTS),
	CLASS(cd_request_vm_expect, CD_ROOTS),
	CLASS(cd_request_vm_whole, CD_ROOTS),
	CLASS(cd_request_vm_leave, CD_ROOTS),
	CLASS(cd_request_vm_disk_add, CD_CHANGES),
	CLASS(cd_request_resource_add, CD_CHANGES),
	CLASS(cd_request_resource_set, CD_CHANGES),
	CLASS(cd_request_protect_define, CD_CHANGES),
	CLASS(cd_request_target_define, CD_CHANGES),
	CLASS(cd_request_target_sheet, CD_CHANGES),
	CLASS(cd_request_protect_remove, CD_CHANGES),
	CLASS(cd_request_replica, CD_CHANGES),
	CLASS(cd_request_replica_seed, CD_CHANGES),
	CLASS(cd_request_backup_files, CD_CHANGES),
	CLASS(cd_request_backup_extract, CD_ROOTS),
	CLASS(cd_request_backup_run, CD_CHANGES),
	CLASS(cd_request_backup_verify, CD_CHANGES),
	CLASS(cd_request_backup_copy, CD_CHANGES),
	CLASS(cd_request_backup_exclude, CD_CHANGES),
	CLASS(cd_request_backup_hold, CD_CHANGES),
	CLASS(cd_request_backup_report, CD_LOOKS),
	CLASS(cd_request_backup_screenshot, CD_LOOKS),
	CLASS(cd_request_backup_read, CD_CHANGES),
	CLASS(cd_request_restore_set, CD_CHANGES),
	CLASS(cd_request_backup_repair, CD_CHANGES),
	CLASS(cd_request_backup_prune, CD_CHANGES),
	CLASS(cd_request_protect_list, CD_LOOKS),
	CLASS(cd_request_protect_points, CD_LOOKS),
	CLASS(cd_request_protect_vm, CD_ROOTS | ROUTINE),
	CLASS(cd_request_protect_act, CD_ROOTS | ROUTINE),
	CLASS(cd_request_protect_place, CD_ROOTS),
	CLASS(cd_request_export_start, CD_CHANGES),
	CLASS(cd_request_export_stop, CD_CHANGES),
	CLASS(cd_request_export_list, CD_LOOKS),
	CLASS(cd_request_export_token, CD_ROOTS),
	CLASS(cd_request_task_list, CD_LOOKS),
	CLASS(cd_request_vm_import, CD_CHANGES),
	CLASS(cd_request_vm_export, CD_CHANGES),
	CLASS(cd_request_vm_cloud_init, CD_CHANGES),
	CLASS(cd_request_vm_backup, CD_CHANGES),
	CLASS(cd_request_vm_untrack, CD_CHANGES),
	CLASS(cd_request_task_cancel, CD_CHANGES),
	CLASS(do_import_list, CD_LOOKS),
	CLASS(do_import_run, CD_CHANGES),
	CLASS(cd_request_import_status, CD_LOOKS),
	CLASS(cd_request_import_holders, CD_ROOTS),
	CLASS(cd_request_job, CD_LOOKS),
	CLASS(cd_request_events, CD_LOOKS),
	CLASS(do_why, CD_LOOKS),
	CLASS(cd_request_timing, CD_LOOKS),
	CLASS(cd_request_usage, CD_LOOKS),
	CLASS(cd_request_vm_usage, CD_LOOKS),
	CLASS(cd_request_meters, CD_LOOKS),
	CLASS(cd_request_volume_state, CD_LOOKS),
	CLASS(cd_request_drill_run, CD_CHANGES),
	CLASS(cd_request_drill_show, CD_LOOKS),
	CLASS(cd_request_drill_report, CD_LOOKS),
	CLASS(cd_request_drill_continue, CD_CHANGES),
	CLASS(cd_request_drill_cancel, CD_CHANGES),
	CLASS(cd_request_drill_schedule, CD_CHANGES),
	CLASS(cd_request_drill_state, CD_ROOTS | ROUTINE),
	CLASS(cd_request_drill_act, CD_ROOTS | ROUTINE),
	CLASS(cd_request_drill_journal, CD_ROOTS | ROUTINE),
	CLASS(cd_request_drill_check, CD_ROOTS | ROUTINE),
	CLASS(cd_request_drill_power, CD_ROOTS),
	CLASS(cd_request_validate, CD_PROBES),
};

#define CD_CHANGE(name, kind, members, run, usage) { name, members, CD_CHANGES, false },
#define CD_REQUEST(name, anywhere, members, serve) { name, members, (enum cd_verb_class)(CLASS_##serve & ~ROUTINE), (CLASS_##serve & ROUTINE) != 0 },

static const struct cd_verb verbs[] = {
#include "clusterd/requests/verb_table.h"
};

const struct cd_verb *cd_verb_at(unsigned i)
{
	return i < CL_ARRAY_LEN(verbs) ? &verbs[i] : NULL;
}

const struct cd_verb *cd_verb_find(const char *name)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(verbs); i++)
		if (strcmp(verbs[i].name, name) == 0)
			return &verbs[i];
	return NULL;
}

bool cd_verb_is_routine(const struct cd_verb *verb, const json_t *request)
{
	const char *action = json_string_value(json_object_get(request, "action"));

	/* With "leave" a VM moves to the other site. */
	return verb->routine && !(action && strcmp(action, "leave") == 0);
}

bool cd_verb_is_personal(const struct cd_verb *verb)
{
	return strcmp(verb->name, "totp-enroll") == 0 || strcmp(verb->name, "totp-confirm") == 0;
}

bool cd_verb_changes(const struct cd_verb *verb, const json_t *request)
{
	switch (verb->class) {
	case CD_LOOKS:
		return false;
	case CD_PROBES:
		return json_object_get(request, "scratch") != NULL;
	case CD_CHANGES:
	case CD_ROOTS:
		break;
	}
	return !strstr(verb->members, "plan:b") || !json_is_true(json_object_get(request, "plan"));
}
