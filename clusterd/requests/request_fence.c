/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `fence device add`: the device is checked by its agent's own words, its secrets are written to this node's disk, and
 * then it is proposed, without them.  The other nodes fetch them when they first ask the device.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/access/access.h"
#include "clusterd/requests/request.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/system/power.h"
#include "common/cl_cleanup.h"

#define TIMEOUT_MS 60000

struct fence {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct core_command *cmd;
	struct cd_power *power; /* all devices, the new one last */
	json_t *secrets, *agents;
	char agent[CL_NAME_MAX];
	int rc;
	char error[FENCING_LINE_MAX + 64];
};

static struct fence *fence_new(struct cd *cd, struct cd_ipc_call *call, void (*run)(struct cd_job *job),
			       void (*done)(struct cd_job *job))
{
	struct fence *fence = calloc(1, sizeof(*fence));

	if (!fence)
		abort();
	fence->job = (struct cd_job){ .run = run, .done = done, .key = cd_pool_key("fence device", "") };
	fence->cd = cd;
	fence->call = call;
	fence->power = cd_power_copy(cd_state(cd), (uint8_t)cd->self->id, (core_nodes)~0u);
	return fence;
}

static void fence_free(struct fence *fence)
{
	cd_power_free(fence->power);
	json_decref(fence->secrets);
	free(fence->cmd);
	free(fence);
}

/* ---- what was asked ------------------------------------------------------------------------- */

/* An object NAME: VALUE as parameters, borrowed from it; their number, or -EINVAL with the error. */
static int parameters_read(const json_t *object, struct fencing_parameter list[FENCING_PARAMETERS_MAX],
			   char error[FENCING_LINE_MAX])
{
	const char *name;
	json_t *value;
	int n = 0;

	json_object_foreach((json_t *)object, name, value) {
		if (n == (int)FENCING_PARAMETERS_MAX || !json_is_string(value)) {
			snprintf(error, FENCING_LINE_MAX, "parameter '%.60s': up to %u strings are allowed", name,
				 FENCING_PARAMETERS_MAX);
			return -EINVAL;
		}
		list[n] = (struct fencing_parameter){ name, json_string_value(value) };
		if (fencing_parameter_valid(&list[n++], error) < 0)
			return -EINVAL;
	}
	return n;
}

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct fencing_parameter *)a)->name, ((const struct fencing_parameter *)b)->name);
}

static int lines_make(const json_t *object, char out[CORE_PARAMETERS_MAX], char error[FENCING_LINE_MAX])
{
	struct fencing_parameter list[FENCING_PARAMETERS_MAX];
	int n = parameters_read(object, list, error);
	size_t len = 0;

	if (n < 0)
		return n;
	qsort(list, (size_t)n, sizeof(list[0]), by_name);
	for (int i = 0; i < n && len < CORE_PARAMETERS_MAX; i++)
		len += (size_t)snprintf(out + len, CORE_PARAMETERS_MAX - len, "%s=%s\n", list[i].name,
					list[i].value);
	if (len < CORE_PARAMETERS_MAX)
		return 0;
	snprintf(error, FENCING_LINE_MAX, "the parameters exceed %u bytes", CORE_PARAMETERS_MAX - 1);
	return -EINVAL;
}

static int nodes_read(const struct core_state *st, const json_t *nodes, struct core_device_config *d,
		      char error[FENCING_LINE_MAX])
{
	const json_t *item;
	size_t i;

	json_array_foreach(nodes, i, item) {
		const char *name = cd_field_text(item, "node"), *plug = cd_field_text(item, "plug");
		const struct core_node *n = core_node_find(st, name);

		if (!n || (d->nodes & CORE_NODE_BIT(n->id)) || strlen(plug) >= CORE_PLUG_MAX) {
			snprintf(error, FENCING_LINE_MAX, "node '%.60s': %s", name,
				 !n			     ? "there is no such node" :
				 strlen(plug) >= CORE_PLUG_MAX ? "the plug exceeds 63 bytes" :
								 "the node is named twice");
			return -EINVAL;
		}
		d->nodes |= CORE_NODE_BIT(n->id);
		snprintf(d->plugs[n->id - 1], CORE_PLUG_MAX, "%s", plug);
	}
	return 0;
}

static uint32_t number(const json_t *request, const char *key, uint32_t otherwise)
{
	const json_t *value = json_object_get(request, key);
	json_int_t n = json_integer_value(value);

	return !value ? otherwise : n < 0 || n > UINT32_MAX ? UINT32_MAX : (uint32_t)n;
}

static int device_read(const struct core_state *st, const json_t *request, struct core_device_config *d,
		       char error[FENCING_LINE_MAX])
{
	uint32_t level = number(request, "level", 1);

	snprintf(d->agent, sizeof(d->agent), "%s", cd_field_text(request, "agent"));
	d->level = level > UINT8_MAX ? UINT8_MAX : (uint8_t)level;
	d->timeout_ms = number(request, "off_ms", TIMEOUT_MS);
	d->delay_ms = number(request, "delay_ms", 0);
	if (json_object_size(json_object_get(request, "secrets")))
		cd_pki_random(&d->secrets, sizeof(d->secrets));
	if (nodes_read(st, json_object_get(request, "nodes"), d, error) < 0)
		return -EINVAL;
	return lines_make(json_object_get(request, "parameters"), d->parameters, error);
}

/* ---- add ------------------------------------------------------------------------------------ */

static void add_run(struct cd_job *job)
{
	struct fence *f = (struct fence *)job;
	struct fencing_parameter list[FENCING_PARAMETERS_MAX];
	struct fencing_result result;
	int n = parameters_read(f->secrets, list, f->error);

	f->rc = n < 0 ? n : fencing_devices_valid(f->power->devices, f->power->n, f->error);
	if (f->rc == 0 && n)
		f->rc = cd_power_secrets_write(&f->cmd->device, list, (unsigned)n, f->error);
	if (f->rc < 0)
		return;
	fencing_check(&f->power->way, &f->power->devices[f->power->n - 1], &result);
	if (result.outcome == CL_DONE)
		return;
	f->rc = result.outcome == CL_FAILED ? -EINVAL : -EIO;
	snprintf(f->error, sizeof(f->error), "fence device %s: %.180s", f->cmd->device.name, result.evidence);
	cd_power_secrets_remove(f->cmd->device.name);
}

static void add_done(struct cd_job *job)
{
	struct fence *f = (struct fence *)job;

	if (f->rc < 0)
		cd_ipc_reply_error(f->call, -f->rc, "%s", f->error);
	else
		cd_request_propose(f->cd, f->call, f->cmd);
	fence_free(f);
}

void cd_request_fence_device_add(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_request_name(call, request, "name");
	char error[FENCING_LINE_MAX];
	struct fence *f;

	if (!name)
		return;
	if (core_device_find(cd_state(cd), name)) {
		cd_ipc_reply_error(call, EEXIST, "fence device %s already exists", name);
		return;
	}
	f = fence_new(cd, call, add_run, add_done);
	f->cmd = cd_request_command(CORE_CMD_DEVICE_ADD);
	snprintf(f->cmd->device.name, sizeof(f->cmd->device.name), "%s", name);
	if (device_read(cd_state(cd), request, &f->cmd->device, error) < 0) {
		cd_ipc_reply_error(call, EINVAL, "fence device %s: %s", name, error);
		fence_free(f);
		return;
	}
	f->secrets = json_deep_copy(json_object_get(request, "secrets"));
	cd_power_add(f->power, &f->cmd->device, 0);
	cd_pool_submit(cd->work, &f->job);
}

/* ---- agents --------------------------------------------------------------------------------- */

static void agents_run(struct cd_job *job)
{
	struct fence *f = (struct fence *)job;
	CL_CLEANUP_FREE char *text = NULL;

	f->rc = fencing_describe(&f->power->way, f->agent[0] ? f->agent : NULL, &text, f->error);
	if (f->rc == 0)
		f->agents = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
}

static void agents_done(struct cd_job *job)
{
	struct fence *f = (struct fence *)job;

	if (f->rc < 0 || !f->agents) {
		json_decref(f->agents);
		cd_ipc_reply_error(f->call, f->rc < 0 ? -f->rc : EBADMSG, "%s",
				   f->rc < 0 ? f->error : "invalid reply from the agent");
	} else {
		json_object_set_new(f->agents, "ok", json_true());
		cd_ipc_reply(f->call, f->agents);
	}
	fence_free(f);
}

static bool agent_configured(const struct core_state *st, const char *agent)
{
	for (unsigned i = 0; st && i < st->device_count; i++)
		if (st->devices[i].config.name[0] && strcmp(st->devices[i].config.agent, agent) == 0)
			return true;
	return false;
}

void cd_request_fence_agents(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *agent = cd_field_text(request, "agent");
	struct fence *f;

	if (agent[0] && !cl_name_valid(agent)) {
		cd_ipc_reply_error(call, EINVAL, "'%.60s' is not a valid fence agent name", agent);
		return;
	}
	if (agent[0] && cd_access_restricted() && !agent_configured(cd_state(cd), agent)) {
		cd_ipc_reply_error(call, EACCES,
				   "describing %s runs that program; a viewer may describe only the agents of configured fence devices",
				   agent);
		return;
	}
	f = fence_new(cd, call, agents_run, agents_done);
	snprintf(f->agent, sizeof(f->agent), "%s", agent);
	cd_pool_submit(cd->work, &f->job);
}
