/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The requests of the local service (docs/formats/ipc.md).  Each is checked here, whatever clusterctl has checked; a
 * change is then proposed to the log, a question is answered from the replicated state.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "clusterd/core/explain/reason_code.h"
#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/core/vm/settings/fields.h"
#include "clusterd/access/audit_log.h"
#include "clusterd/access/tokens.h"
#include "clusterd/admission/admission.h"
#include "clusterd/config/durations.h"
#include "clusterd/config/field_json.h"
#include "clusterd/config/settings_json.h"
#include "clusterd/core/vm/checkpoint_description.h"
#include "clusterd/files/files.h"
#include "clusterd/requests/access/access_requests.h"
#include "clusterd/requests/each_node.h"
#include "clusterd/requests/protect/nbd_export.h"
#include "clusterd/requests/protect/backup_files.h"
#include "clusterd/requests/protect/protect.h"
#include "clusterd/requests/request_listing.h"
#include "clusterd/requests/request.h"
#include "clusterd/requests/request_connections.h"
#include "clusterd/requests/request_drill.h"
#include "clusterd/requests/request_network.h"
#include "clusterd/requests/verb_class.h"
#include "clusterd/requests/view.h"
#include "clusterd/requests/vm_condition.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/vms/monitor_vmm.h"
#include "clusterd/volumes/csvd.h"

static void copy(char *to, size_t cap_bytes, const char *from)
{
	snprintf(to, cap_bytes, "%s", from);
}

/* ---- changes --------------------------------------------------------------------------------- */

/* Of a disk; the core refuses what is too much. */
static uint32_t limit_get(const json_t *request, const char *key)
{
	const json_t *value = json_object_get(request, key);
	json_int_t n = json_integer_value(value);

	return !value ? CORE_LIMIT_SAME : n < 0 || n >= CORE_LIMIT_SAME ? CORE_LIMIT_SAME - 1 : (uint32_t)n;
}

/* False: the error was sent. */
static bool merge_limit_check(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	if (cd_state(cd)->level < CORE_LEVEL_R4)
		cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW, "a rate limit for a merge needs functional level %u: clusterctl cluster level --raise", CORE_LEVEL_R4);
	else if (limit_get(request, "mbps") > CORE_MBPS_MAX)
		cd_ipc_reply_error(call, EINVAL, "rate limit of %lld MB/s: allowed are 1 to %u, or 0 for no limit",
				   json_integer_value(json_object_get(request, "mbps")), CORE_MBPS_MAX);
	else
		return true;
	return false;
}

/* As in a VM's description, CR LF becomes LF.  False: the error was sent. */
static bool description_read(struct cd *cd, struct cd_ipc_call *call, const json_t *request, struct core_command *cmd)
{
	const char *text = cd_field_text(request, "description");
	const bool sets = cmd->kind == CORE_CMD_CHECKPOINT_SET;

	if ((text[0] || sets) && !cd_request_level(cd, call, CORE_LEVEL_R5, "a checkpoint's description needs"))
		return false;
	if (sets && !cd_request_name(call, request, "checkpoint"))
		return false;
	if (sets && !json_object_get(request, "description"))
		cd_ipc_reply_error(call, EINVAL, "description: missing; an empty text deletes the description");
	else if (!cd_prose_copy(text, cmd->description, sizeof(cmd->description)))
		cd_ipc_reply_error(call, EINVAL, "description: %zu bytes; allowed: up to %u", strlen(text), CORE_DESCRIPTION_MAX - 1);
	else if (!core_description_valid(cmd->description))
		cd_ipc_reply_error(call, EINVAL, "description: has a control character; allowed: printable UTF-8 text, newlines and tabs");
	else
		return true;
	return false;
}

/* An older release cannot decode an entry with one of these flags. False: the error was sent. */
static bool node_flags_check(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	static const char *const flags[] = { "shutdown", "keep_out", "unfence" };

	for (unsigned i = 0; i < CL_ARRAY_LEN(flags); i++)
		if (json_is_true(json_object_get(request, flags[i])) && cd_state(cd)->level < CORE_LEVEL_R3) {
			cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW, "%s: the cluster's functional level is %u, %u is needed; nothing was changed",
					   flags[i], cd_state(cd)->level, CORE_LEVEL_R3);
			return false;
		}
	if (json_is_true(json_object_get(request, "unfence")) && json_is_true(json_object_get(request, "failback"))) {
		cd_ipc_reply_error(call, EINVAL, "unfence and failback exclude each other");
		return false;
	}
	return true;
}

/*
 * The caller has looked at a VM, and means that one. From here on core_command_mean() carries the UUID.
 * False: the error was sent.
 */
static bool uuid_check(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_field_text(request, "name");
	const struct core_vm *vm = core_vm_find(cd_state(cd), name, NULL);
	uint8_t uuid[CL_UUID_BYTES];

	if (!vm || !json_object_get(request, "uuid"))
		return true;
	if (cd_uuid_parse(cd_field_text(request, "uuid"), uuid) < 0)
		cd_ipc_reply_error(call, EINVAL, "uuid: expected 36 characters");
	else if (memcmp(uuid, vm->config.uuid, sizeof(uuid)) != 0)
		cd_ipc_reply_error(call, ESTALE, "the name %s belongs to another VM than %s; nothing was changed", name,
				   cd_field_text(request, "uuid"));
	else
		return true;
	return false;
}

/*
 * A verb whose row has a kind: the request's members become the command's fields.  That only those of the row are
 * there was checked before.
 */
static void change(struct cd *cd, struct cd_ipc_call *call, const json_t *request,
		   enum core_command_kind kind, bool named)
{
	const char *name = named ? cd_request_name(call, request, "name") : "";
	const char *target = cd_field_text(request, "to"), *method = cd_field_text(request, "method");
	const json_t *timeout = json_object_get(request, "timeout_s");
	const bool limits_merge = kind == CORE_CMD_CHECKPOINT_DELETE && json_object_get(request, "mbps");
	struct core_command *cmd;

	/* For a VM the cluster can choose the node; a volume's new owner must be named. */
	if (!name || ((target[0] || kind == CORE_CMD_VOLUME_MOVE || kind == CORE_CMD_SERVICE_MOVE) &&
		       !cd_request_name(call, request, "to")))
		return;
	if (json_is_true(json_object_get(request, "keep_disks")) &&
	    cd_state(cd)->level < CORE_LEVEL_R2) {
		cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW,
				   "keep_disks: the cluster's functional level is %u, %u is "
				   "needed; nothing was changed",
				   cd_state(cd)->level, CORE_LEVEL_R2);
		return;
	}
	if (json_is_true(json_object_get(request, "with_memory")) && cd_state(cd)->level < CORE_LEVEL_R2) {
		cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW, "with_memory: the cluster's functional level is %u, %u is needed; nothing was changed",
				   cd_state(cd)->level, CORE_LEVEL_R2);
		return;
	}
	if (kind == CORE_CMD_VM_STOP && timeout) {
		if (json_integer_value(timeout) < 1 || json_integer_value(timeout) > UINT32_MAX) {
			cd_ipc_reply_error(call, EINVAL, "timeout_s: expected 1 to %u seconds", UINT32_MAX);
			return;
		}
		kind = CORE_CMD_VM_STOP_TIMED;
	}
	if ((kind == CORE_CMD_VM_POWER || kind > CORE_CMD_SECOND_RANGE || json_is_true(json_object_get(request, "with_settings"))) &&
	    cd_state(cd)->level < CORE_LEVEL_R3) {
		cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW, "%s: the cluster's functional level is %u, %u is needed; nothing was changed",
				   cd_field_text(request, "do"), cd_state(cd)->level, CORE_LEVEL_R3);
		return;
	}
	if (limits_merge && !merge_limit_check(cd, call, request))
		return;
	if (!node_flags_check(cd, call, request) || !uuid_check(cd, call, request))
		return;
	cmd = cd_request_command(kind);
	if (!description_read(cd, call, request, cmd)) {
		free(cmd);
		return;
	}
	copy(cmd->name, sizeof(cmd->name), kind == CORE_CMD_NODE_LEAVE ? cd->self->name : name);
	copy(cmd->target, sizeof(cmd->target), target);
	copy(cmd->text, sizeof(cmd->text), cd_field_text(request, kind == CORE_CMD_VOLUME_MODE ? "mode" : "who"));
	copy(cmd->disk, sizeof(cmd->disk), cd_field_text(request, "disk"));
	copy(cmd->volume_names[0], CL_NAME_MAX, cd_field_text(request, "volume"));
	copy(cmd->vm.disks[0].path, CORE_PATH_MAX, cd_field_text(request, "path"));
	if (json_object_get(request, "checkpoint"))
		copy(cmd->target, sizeof(cmd->target), cd_field_text(request, "checkpoint"));
	cmd->size_bytes = (uint64_t)json_integer_value(json_object_get(request, "size"));
	cmd->iops = limit_get(request, "iops");
	cmd->mbps = limit_get(request, "mbps");
	cmd->force = json_is_true(json_object_get(request, "force"));
	cmd->drain = json_is_true(json_object_get(request, "drain"));
	cmd->failback = json_is_true(json_object_get(request, "failback"));
	cmd->shutdown = json_is_true(json_object_get(request, "shutdown"));
	cmd->keep_out = json_is_true(json_object_get(request, "keep_out"));
	cmd->unfence = json_is_true(json_object_get(request, "unfence"));
	cmd->keep = json_is_true(json_object_get(request, "keep_disks")) || json_is_true(json_object_get(request, "with_memory")) ||
		    json_is_true(json_object_get(request, "with_settings")) || limits_merge;
	cmd->timeout_s = (uint32_t)json_integer_value(timeout);
	cmd->vm_action = core_vm_action_find(cd_field_text(request, "do"));
	cmd->method = strcmp(method, "live") == 0    ? CORE_METHOD_LIVE
		      : strcmp(method, "quick") == 0 ? CORE_METHOD_QUICK
						     : CORE_METHOD_AUTO;
	/* Only the nodes can say what size a LUN has by now: they are asked. */
	cmd->look = kind == CORE_CMD_VOLUME_GROW && json_is_true(json_object_get(request, "plan"));
	core_command_mean(cd_state(cd), cmd);
	if (json_is_true(json_object_get(request, "plan")) && !cmd->look)
		cd_request_plan(cd, call, cmd);
	else
		cd_request_propose(cd, call, cmd);
	free(cmd);
}

static void do_cluster_set(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct core_command *cmd = cd_request_command(CORE_CMD_CLUSTER_SET);
	const char *key;
	char error[1024] = "sets: expected an object of settings";

	if (!json_is_object(json_object_get(request, "sets")) ||
	    cd_settings_read(json_object_get(request, "sets"), cmd, &key, error, sizeof(error)) < 0)
		cd_ipc_reply_error(call, EINVAL, "%s", error);
	else if (!cmd->set_count)
		cd_ipc_reply_error(call, EINVAL, "no setting is named");
	else
		cd_request_propose_unchanged(cd, call, request, cmd);
	free(cmd);
}

/* ---- questions ------------------------------------------------------------------------------ */

/* What only this node knows of a VM or of itself, or NULL. */
static const char *here_text(struct cd *cd, enum core_object kind, const char *name, char text[CD_CONDITION_TEXT_MAX])
{
	const struct core_vm *vm = kind == CORE_OBJECT_VM ? core_vm_find(cd_state(cd), name, NULL) : NULL;
	struct core_cause cause;
	const char *frozen;

	if (kind == CORE_OBJECT_NODE && strcmp(name, cd->self->name) == 0 && cd_outside_text(cd, NULL)[0])
		return cd_outside_text(cd, NULL);
	if (kind == CORE_OBJECT_NODE && strcmp(name, cd->self->name) == 0 && cd_host_status(cd).frozen) {
		snprintf(text, CD_CONDITION_TEXT_MAX, "the VMs are frozen: %s", cd_host_status(cd).frozen_why);
		return text;
	}
	if (!vm)
		return NULL;
	/* A standby, or the target of a migration, can be frozen too. */
	frozen = cd_vm_condition(cd, vm, text) ? text : cd_monitor_frozen(cd, name);
	if (!frozen && core_boot_cause(vm, cd_vm_unlogged_boot(cd, vm), &cause)) {
		core_cause_render(cd_state(cd), &cause, text, CD_CONDITION_TEXT_MAX);
		return text;
	}
	return frozen ? frozen : cd_monitor_stalled(cd, name);
}

/* Which path this node's I/O uses; NULL: there is only one. */
static const char *path_text(struct cd *cd, const char *volume, char *out, size_t cap_bytes)
{
	const json_t *paths = cd_csvd_paths(cd, volume);
	const char *device = cd_field_text(paths, "device"), *before = cd_field_text(paths, "before");
	long long s = json_integer_value(json_object_get(paths, "since_ms")) / 1000;

	if (!json_is_object(paths))
		return NULL;
	if (json_is_true(json_object_get(paths, "held")) ||
	    json_is_true(json_object_get(paths, "failed")))
		snprintf(out, cap_bytes, "I/O waits: path %s does not answer", device);
	else if (before[0])
		snprintf(out, cap_bytes, "I/O uses path %s; path %s failed %lld %s ago", device,
			 before, s < 120 ? s : s / 60, s < 120 ? "s" : "min");
	else
		snprintf(out, cap_bytes, "I/O uses path %s", device);
	return out;
}

static void do_import_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	cd_import_batch(cd, call, request, NULL);
}

static void do_import_run(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	cd_import_batch(cd, call, request, cd_request);
}

static void do_why(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *object = cd_field_text(request, "object"), *name = cd_request_name(call, request, "name");
	enum core_object kind = strcmp(object, "node") == 0   ? CORE_OBJECT_NODE :
				strcmp(object, "volume") == 0 ? CORE_OBJECT_VOLUME :
				strcmp(object, "vm") == 0     ? CORE_OBJECT_VM :
				strcmp(object, "resource") == 0 ? CORE_OBJECT_SERVICE :
								  0;
	const struct core_vm *vm = name && kind == CORE_OBJECT_VM ? core_vm_find(cd_state(cd), name, NULL) : NULL;
	char *text, path[CD_CONDITION_TEXT_MAX], missing[1024] = "";

	if (!name)
		return;
	if (!kind) {
		cd_ipc_reply_error(call, EINVAL, "why '%.40s': allowed are vm, volume, node, resource", object);
		return;
	}
	text = calloc(1, 32768);
	if (!text)
		abort();
	/* Nothing has been decided since: what there is to tell is from before. */
	if (!cd_host_status(cd).votes.quorate)
		cd_request_quorum_text(cd, "", missing, sizeof(missing));
	if (core_why(cd_state(cd), kind, name, text, 32768) < 0)
		cd_ipc_reply_error(call, ENOENT, "there is no %s %s", object, name);
	else
		cd_ipc_reply(call, json_pack("{s:b s:s s:s s:s* s:s s:s s:s s:o*}", "ok", 1, "object", object,
					     "name", name, "here",
					     kind == CORE_OBJECT_VOLUME ?
						     path_text(cd, name, path, sizeof(path)) :
						     here_text(cd, kind, name, path),
					     "text", text, "missing", missing, "reason_code", core_why_code(cd_state(cd), kind, name),
					     "protected", vm && vm->policy.tolerance ? json_boolean(core_vm_is_protected(vm)) : NULL));
	free(text);
}

/* ---- dispatch ------------------------------------------------------------------------------- */

#define CD_CHANGE(name, kind, members, run, usage) { name, NULL, kind, false, members },
#define CD_REQUEST(name, anywhere, members, serve) { name, serve, 0, anywhere, members },

static const struct {
	const char *name;
	void (*serve)(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
	enum core_command_kind kind; /* where there is no function */
	bool anywhere;
	const char *members;
} verbs[] = {
#include "clusterd/requests/verb_table.h"
};

void cd_request(void *arg, struct cd_ipc_call *call, const json_t *request)
{
	struct cd *cd = arg;
	const char *verb = cd_field_text(request, "do");
	struct cd_host_status status = cd_host_status(cd);
	json_auto_t *converted = NULL;
	char error[512];

	for (unsigned i = 0; i < CL_ARRAY_LEN(verbs); i++) {
		if (strcmp(verbs[i].name, verb) != 0)
			continue;
		if (!cd_verb_is_routine(cd_verb_find(verb), request))
			cd_audit(call, request);
		converted = cd_durations_convert(request, verbs[i].members, error, sizeof(error));
		/* Before the conversion hides which numbers had a unit. */
		cd_ipc_call_add(call, "unit_warnings", cd_durations_warnings(request));
		request = converted;
		if (!request || !cd_members_check(request, verbs[i].members, error, sizeof(error)))
			cd_ipc_reply_error(call, EINVAL, "%s", error);
		else if (!verbs[i].anywhere && status.no_room)
			cd_ipc_reply_error(call, ENOSPC, "this node takes no part until disk space is freed: %s",
					   status.trouble);
		else if (!verbs[i].anywhere && !status.member)
			cd_ipc_reply_error(
				call, CL_REASON_NO_CLUSTER,
				"this node is not in a cluster: `clusterctl cluster create` or"
				" `clusterctl cluster join` first");
		else if (verbs[i].serve)
			verbs[i].serve(cd, call, request);
		else
			change(cd, call, request, verbs[i].kind,
			       strncmp(verbs[i].members, "name:", 5) == 0);
		return;
	}
	cd_ipc_reply_error(call, ENOSYS, "verb '%.40s' is not known to this clusterd", verb);
}
