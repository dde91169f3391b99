/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill's VMs, named drill-TASK-NUMBER-ROLE.  A resident's role is the ID of its node. */
#include <libgen.h>
#include <stdlib.h>
#include <unistd.h>

#include "clusterd/core/network/syntax.h"
#include "clusterd/ctl/drill/worker.h"
#include "clusterd/system/paths.h"

#define DISK_BYTES   (32 << 20)
#define RESERVED_MIB 16u /* the guest's own memory, below its noise */
#define EXTRA	     "extra"

const json_t *drill_guest(const struct drill *d, const char *name)
{
	return ctl_find(json_object_get(d->view, "guests"), "name", name);
}

static const char *role_of(const json_t *guest)
{
	const char *dash = strrchr(ctl_text(guest, "name"), '-');

	return dash ? dash + 1 : "";
}

bool drill_guest_is_extra(const json_t *guest)
{
	return !strtol(role_of(guest), NULL, 10);
}

const json_t *drill_guest_record(const struct drill *d, const json_t *guest)
{
	return json_object_get(json_object_get(drill_journal(d, ctl_text(guest, "node"), "guests"),
					       ctl_text(guest, "name")),
			       ctl_text(guest, "generation"));
}

const char *drill_network(const struct drill *d, char out[CL_NAME_MAX])
{
	const char *list = ctl_text(json_object_get(d->view, "options"), "network");
	char word[CORE_WORD_MAX];

	if (!core_word_next(&list, ", ", word))
		return NULL;
	(void)snprintf(out, CL_NAME_MAX, "%.63s", word);
	return out;
}

static const char *first_volume(const struct drill *d)
{
	const json_t *volume;

	EACH (volume, d->view, "volumes")
		if (!ctl_flag(volume, "raw"))
			return ctl_text(volume, "name");
	return NULL;
}

bool drill_guest_claim(struct drill *d, const char *role, char ret_name[CL_NAME_MAX])
{
	char error[DRILL_ERROR_MAX];

	(void)snprintf(ret_name, CL_NAME_MAX, CORE_DRILL_GUEST "%lld-%u-%.8s", d->task,
		       (unsigned)ctl_number(d->view, "created") + 1, role);
	return drill_act(d, "claim", json_pack("{s:s}", "name", ret_name), error) ||
	       drill_find(d, CORE_FOUND_NOT_READY, "%s", error);
}

/* Guests on one network are one group, in which each answers with the ID of its first node. */
static json_t *append_text(const struct drill *d, const struct drill_guest_spec *spec)
{
	const uint64_t group =
		spec->network ? (core_name_hash(spec->network) + d->task) % 1000000000 + 1 : 0;

	return json_sprintf(
		"hf.interval_ms=%d hf.tell_every=1 hf.bursts=1 hf.noise_mib=%u hf.group=%llu "
		"hf.member=%lld",
		CD_DRILL_INTERVAL_MS, spec->memory_mib ? spec->memory_mib - RESERVED_MIB : 0,
		(unsigned long long)group,
		spec->memory_mib ? 0 : ctl_number(drill_node(d, spec->node), "id"));
}

static json_t *create_request(const struct drill *d, const struct drill_guest_spec *spec,
			      const char *name)
{
	char kernel[CD_PATH_MAX];

	cd_path_program(kernel, sizeof(kernel), "drill-guest");
	return json_pack("{s:s s:s s:i s:i s:s s:o s:[{s:s s:o s:i}] s:o s:{s:s s:i s:s s:[s]}}",
			 "do", "vm-create", "name", name, "memory_mib",
			 spec->memory_mib ? spec->memory_mib : CD_DRILL_GUEST_MIB, "cpus", 1,
			 "kernel", kernel, "append", append_text(d, spec), "disks", "volume",
			 spec->volume ? spec->volume : first_volume(d), "path",
			 json_sprintf("%s.img", name), "size", DISK_BYTES, "nets",
			 spec->network ? json_pack("[{s:s}]", "switch", spec->network)
				       : json_array(),
			 "policy", "priority", "low", "failover_limit", 100, "description",
			 "A guest of the drill, which deletes it", "tags", "drill");
}

static bool start_on(struct drill *d, const char *name, const char *node)
{
	char error[DRILL_ERROR_MAX];

	return drill_change(d,
			    json_pack("{s:s s:s s:s}", "do", "vm-start", "name", name, "to", node),
			    error) ||
	       drill_find(d, CORE_FOUND_NOT_READY, "no guest starts on node %s: %s", node, error);
}

/* The texts of `spec` must not be the view's, which changes meanwhile. */
bool drill_guest_start(struct drill *d, const struct drill_guest_spec *spec,
		       char ret_name[CL_NAME_MAX])
{
	char role[24] = EXTRA, error[DRILL_ERROR_MAX];

	if (!first_volume(d))
		return drill_find(d, CORE_FOUND_NOT_READY, "the cluster has no volume");
	if (spec->is_resident)
		(void)snprintf(role, sizeof(role), "%lld",
			       ctl_number(drill_node(d, spec->node), "id"));
	if (!drill_guest_claim(d, role, ret_name))
		return false;
	if (!drill_change(d, create_request(d, spec, ret_name), error))
		return drill_find(d, CORE_FOUND_NOT_READY, "%s", error);
	return start_on(d, ret_name, spec->node);
}

static void guests_remove(struct drill *d, const json_t *guests)
{
	static const char *const verbs[] = { "vm-stop", "vm-delete" };
	char error[DRILL_ERROR_MAX], path[CD_PATH_MAX];
	const json_t *guest;

	/* All guests take each verb at once.  What fails here is left to clusterd. */
	for (unsigned v = 0; v < CL_ARRAY_LEN(verbs); v++) {
		json_auto_t *replies = json_array();
		json_t *reply;

		for (size_t i = 0; (guest = json_array_get(guests, i)); i++) {
			json_t *request = json_pack("{s:s s:s}", "do", verbs[v], "name",
						    ctl_text(guest, "name"));

			ctl_request_flag(request, "force", v == 0);
			(void)ctl_ask(d->ctl, request, DRILL_START_MS, &reply);
			(void)json_array_append_new(replies, reply);
		}
		for (size_t i = 0; (reply = json_array_get(replies, i)); i++)
			(void)ctl_job_quiet(d->ctl, ctl_number(reply, "job"), error, sizeof(error));
	}
	for (size_t i = 0; (guest = json_array_get(guests, i)); i++) {
		drill_disk_path(guest, path, sizeof(path));
		if (strchr(ctl_text(guest, "path"), '/')) /* a restore has created a directory */
			(void)rmdir(dirname(path));
	}
	drill_look(d);
}

void drill_guest_delete(struct drill *d, const char *name)
{
	json_auto_t *guests = json_array();

	(void)json_array_append(guests, (json_t *)drill_guest(d, name));
	guests_remove(d, guests);
}

void drill_guests_delete(struct drill *d, bool only_extras)
{
	json_auto_t *guests = json_array();
	json_t *guest;

	EACH (guest, d->view, "guests")
		if (!only_extras || drill_guest_is_extra(guest))
			json_array_append(guests, guest);
	guests_remove(d, guests);
}

/* Appends the reply to `returns` if the guest has begun to migrate home. */
static bool resident_ensure(struct drill *d, const json_t *view, const json_t *node,
			    const json_t *volume, json_t *returns)
{
	char name[CL_NAME_MAX], network[CL_NAME_MAX];
	json_auto_t *reply = NULL;
	const char *home = ctl_text(node, "name");
	struct drill_guest_spec spec = { .node = home,
					 .volume = ctl_text(volume, "name"),
					 .is_resident = true };
	const json_t *guest;

	EACH (guest, view, "guests")
		if (strtol(role_of(guest), NULL, 10) == ctl_number(node, "id") &&
		    ctl_is(guest, "volume", spec.volume))
			break;
	if (guest && json_object_get(d->spoiled, ctl_text(guest, "name"))) {
		drill_guest_delete(d, ctl_text(guest, "name"));
		guest = NULL;
	}
	if (!guest) {
		spec.network =
			!strcmp(spec.volume, first_volume(d)) ? drill_network(d, network) : NULL;
		return drill_guest_start(d, &spec, name);
	}
	if (ctl_is(guest, "state", "stopped") || ctl_is(guest, "state", "failed"))
		return start_on(d, ctl_text(guest, "name"), home);
	if (ctl_is(guest, "node", home))
		return true;
	(void)ctl_ask(d->ctl,
		      json_pack("{s:s s:s s:s}", "do", "vm-migrate", "name",
				ctl_text(guest, "name"), "to", home),
		      DRILL_START_MS, &reply);
	(void)json_array_append(returns, reply);
	return ctl_flag(reply, "ok") ||
	       drill_find(d, CORE_FOUND_NOT_READY, "a guest cannot return to node %s: %s", home,
			  ctl_text(reply, "error"));
}

/* The guests that have failed over return all at once. */
bool drill_residents_ensure(struct drill *d)
{
	json_auto_t *view = json_incref(d->view), *returns = json_array();
	char error[DRILL_ERROR_MAX] = "";
	const json_t *node, *volume, *reply;

	EACH (node, view, "nodes")
		EACH (volume, view, "volumes")
			if (ctl_is(node, "state", "up") && !ctl_flag(volume, "raw") &&
			    !resident_ensure(d, view, node, volume, returns))
				return false;
	for (size_t i = 0; !error[0] && (reply = json_array_get(returns, i)); i++)
		(void)ctl_job_quiet(d->ctl, ctl_number(reply, "job"), error, sizeof(error));
	drill_look(d);
	return !error[0] ||
	       drill_find(d, CORE_FOUND_NOT_READY, "a guest cannot return to its node: %s", error);
}

/* A guest that has not written since the last look, or NULL.  Notes this look in `seen`. */
static const json_t *idle_guest(const struct drill *d, json_t *seen)
{
	const json_t *guest, *idle = NULL;

	EACH (guest, d->view, "guests") {
		const json_int_t seq = ctl_number(drill_guest_record(d, guest), "seq");
		const json_t *before = json_object_get(seen, ctl_text(guest, "name"));

		if (ctl_is(guest, "state", "stopped") && drill_guest_is_extra(guest))
			continue;
		if (!ctl_is(guest, "state", "running") || !before ||
		    seq <= json_integer_value(before))
			idle = guest;
		if (seq)
			json_object_set_new(seen, ctl_text(guest, "name"), json_integer(seq));
	}
	return idle;
}

bool drill_guests_await(struct drill *d, long end_ms, char error[DRILL_ERROR_MAX])
{
	json_auto_t *seen = json_object();

	do {
		const json_t *idle;

		if (!drill_journals_read(d, error))
			continue;
		idle = idle_guest(d, seen);
		if (!idle)
			return true;
		(void)snprintf(
			error, DRILL_ERROR_MAX,
			"the guest on node %s and volume %s does not write; it is %s: %.200s",
			ctl_text(idle, "node"), ctl_text(idle, "volume"), ctl_text(idle, "state"),
			ctl_text(idle, "reason"));
	} while (drill_wait(d, end_ms));
	return false;
}
