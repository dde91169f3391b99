/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * corosync's list of nodes follows the cluster's: from this node's log or, where that is behind, from a member's.
 *
 * All must have all in their files, or their corosyncs find no membership that suits everybody.  A node that joins has
 * the list of that moment, and its log only when corosync has settled: so it asks the others for later ones (outside.c).
 * The entry that a list was made from says which of two is newer.
 */
#include "clusterd/admission/admission_int.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/corosync/corosync_files_exec.h"
#include "clusterd/corosync/knet_cmap.h"
#include "clusterd/host/host.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_log.h"

/* ---- as JSON, to other nodes ---------------------------------------------------------------- */

static void nodes_fill(const struct core_state *st, struct cd_conf *conf)
{
	unsigned links = core_links_used(st);

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &st->nodes[id];
		struct cd_conf_node *to = &conf->nodes[conf->n_nodes];

		if (!(core_nodes_linked(st) & CORE_NODE_BIT(id)))
			continue;
		to->id = id;
		to->voter = n->voter;
		memcpy(to->name, n->name, sizeof(to->name));
		memcpy(to->address, n->address, sizeof(to->address));
		memcpy(to->links, n->links, (links - 1) * sizeof(to->links[0]));
		conf->n_nodes++;
	}
}

void cd_nodes_tell(const struct core_state *st, json_t *answer)
{
	json_t *nodes = json_array();
	struct cd_conf conf = { 0 };

	nodes_fill(st, &conf);
	for (uint32_t i = 0; i < conf.n_nodes; i++) {
		const struct cd_conf_node *n = &conf.nodes[i];
		json_t *links = json_array();

		for (unsigned k = 0; k < CORE_LINKS_MAX - 1 && n->links[k][0]; k++)
			json_array_append_new(links, json_string(n->links[k]));
		json_array_append_new(nodes, json_pack("{s:i s:s s:s s:b s:o}", "id", (int)n->id, "name", n->name,
						       "address", n->address, "voter", n->voter, "links", links));
	}
	json_object_set_new(answer, "nodes", nodes);
	json_object_set_new(answer, "entry", json_integer((json_int_t)st->applied_seq));
}

int cd_nodes_read(const json_t *answer, struct cd_conf *conf)
{
	const json_t *nodes = json_object_get(answer, "nodes"), *node, *link;
	json_int_t entry = json_integer_value(json_object_get(answer, "entry"));
	size_t i, k;

	if (!json_array_size(nodes) || json_array_size(nodes) > CL_NODES_MAX || entry < 0)
		return -EBADMSG;
	conf->entry = (uint64_t)entry;
	json_array_foreach(nodes, i, node) {
		const char *name = cd_field_text(node, "name"), *address = cd_field_text(node, "address");
		const json_t *links = json_object_get(node, "links");
		json_int_t id = json_integer_value(json_object_get(node, "id"));
		struct cd_conf_node *to = &conf->nodes[i];

		if (id < 1 || id > (json_int_t)CL_NODES_MAX || !cl_name_valid(name) ||
		    !cd_address_valid(address) || json_array_size(links) >= CORE_LINKS_MAX)
			return -EBADMSG;
		to->id = (uint32_t)id;
		to->voter = json_is_true(json_object_get(node, "voter"));
		snprintf(to->name, CL_NAME_MAX, "%s", name);
		snprintf(to->address, CD_ADDRESS_MAX, "%s", address);
		json_array_foreach(links, k, link) {
			const char *text = json_string_value(link);

			if (!text || !cd_address_valid(text))
				return -EBADMSG;
			snprintf(to->links[k], CD_ADDRESS_MAX, "%s", text);
		}
		conf->n_nodes++;
	}
	return 0;
}

/* ---- into corosync's file ------------------------------------------------------------------- */

#define RELOAD_MS 30000u

struct conf_job {
	struct cd_job job;
	struct cd *cd;
	struct cd_conf conf;
	bool told;    /* by a member; not from this node's log */
	bool old;     /* the file is newer, and stays */
	bool listed;  /* corosync knows all its nodes */
	bool deferred; /* by a key change */
	bool renamed; /* or readdressed */
	struct cd_node_file self; /* what node.json says then */
	uint64_t digest;
	int rc;
	char error[1024];
};

/*
 * A reload makes every member read authkey, too, so it must end before any member replaces that file in step ONLY.  This node's
 * effect of step SHOW runs after its reloads, and holds ONLY back; so does an absent node.  Once that effect is issued, nothing does.
 */
static bool reload_is_unsafe(const struct core_state *st, uint8_t self)
{
	core_nodes awaited = core_keys_awaited(st);

	if (st->keys.step != CORE_KEYS_SHOW)
		return core_keys_differ(st);
	if (awaited & (core_nodes)~st->members)
		return false;
	for (uint16_t i = 0; i < st->effect_count; i++)
		if (st->effects[i].kind == CORE_FX_KEYS && st->effects[i].node == self)
			return true;
	return !(awaited & CORE_NODE_BIT(self));
}

/* Asked before each reload: a job can wait behind others, and tries for RELOAD_MS.  A node that is told has no current state. */
static bool is_deferred(struct conf_job *job)
{
	job->deferred = !job->told && job->cd->admission->reload_unsafe;
	return job->deferred;
}

/*
 * corosync takes links away and gets new ones while it runs, but does not change the address of one: a link with another
 * address is taken away first.  The others go on.
 */
static void links_free(const struct cd_conf *conf)
{
	struct cd_conf without = *conf;
	char error[256];

	without.links_off = 0;
	for (uint32_t i = 0; i < conf->n_nodes; i++)
		for (unsigned k = 0; k < CORE_LINKS_MAX; k++) {
			const char *address = k ? conf->nodes[i].links[k - 1] : conf->nodes[i].address;
			char runs[CD_ADDRESS_MAX];

			cd_knet_address(conf->nodes[i].id, k, runs);
			if (address[0] && runs[0] && strcmp(address, runs) != 0)
				without.links_off |= 1u << k;
		}
	if (without.links_off && cd_corosync_write(&without, NULL, 0) == 0)
		(void)cd_corosync_reload(error, sizeof(error));
}

/* How many of the nodes the running corosync knows; 0: it does not run. */
static uint32_t nodes_known(const struct cd_conf *conf)
{
	uint32_t known = 0;

	for (uint32_t i = 0; i < conf->n_nodes; i++) {
		char runs[CD_ADDRESS_MAX];

		cd_knet_address(conf->nodes[i].id, 0, runs);
		known += runs[0] != '\0';
	}
	return known;
}

/* corosync refuses a reload while a membership forms.  Another node's reload makes it read the file, too. */
static int reload(struct conf_job *job)
{
	for (uint64_t end_ms = cd_now_ms() + RELOAD_MS;; sleep(1)) {
		uint32_t known;
		int rc;

		if (is_deferred(job))
			return 0;
		rc = cd_corosync_reload(job->error, sizeof(job->error));
		known = rc < 0 ? nodes_known(&job->conf) : job->conf.n_nodes;
		job->listed = known == job->conf.n_nodes;
		if (job->listed || !known || cd_now_ms() >= end_ms)
			return rc;
	}
}

static void conf_run(struct cd_job *base)
{
	struct conf_job *job = (struct conf_job *)base;
	char path[CD_PATH_MAX];

	/* What a restarted clusterd has read of its log may be older than the file; so may be what a member knows. */
	job->old = cd_corosync_entry() >= job->conf.entry + !job->told;
	if (job->old || is_deferred(job))
		return;
	cd_path(path, sizeof(path), CD_DIR_STATE, "node.json");
	job->rc = job->renamed ? cd_node_file_write(path, &job->self) : 0;
	if (job->rc < 0) {
		snprintf(job->error, sizeof(job->error), "%s: %s", path, strerror(-job->rc));
		return;
	}
	links_free(&job->conf);
	job->rc = cd_corosync_write(&job->conf, NULL, 0);
	if (job->rc < 0)
		snprintf(job->error, sizeof(job->error), "%s: %s", cd_path_dir(CD_DIR_COROSYNC),
			 strerror(-job->rc));
	else
		job->rc = reload(job);
}

static void conf_done(struct cd_job *base)
{
	struct conf_job *job = (struct conf_job *)base;

	if (job->rc < 0)
		cl_warning("corosync does not know the new nodes yet: %s", job->error);
	if ((job->rc < 0 || job->old || job->deferred) && job->cd->admission->conf_digest == job->digest)
		job->cd->admission->conf_digest = 0; /* again at the next change */
	if (job->listed)
		job->cd->admission->listed = job->conf.entry;
	if (job->deferred) {
		cd_nodes_follow(job->cd);
	} else if (job->rc == 0 && !job->old) {
		cl_notice("corosync's node list was updated: %u nodes", job->conf.n_nodes);
		job->cd->admission->renamed &= !job->renamed;
	}
	free(job);
}

static struct conf_job *conf_job_new(struct cd *cd)
{
	struct conf_job *job = calloc(1, sizeof(*job));

	if (!job)
		abort();
	job->job = (struct cd_job){ .run = conf_run, .done = conf_done, .key = cd_pool_key("corosync", "") };
	job->cd = cd;
	return job;
}

static void conf_own(const struct cd *cd, struct cd_conf *conf)
{
	snprintf(conf->cluster, CL_NAME_MAX, "%s", cd->self->cluster);
	conf->token_ms = cd->self->token_ms;
}

void cd_nodes_take(struct cd *cd, const struct cd_conf *conf)
{
	struct conf_job *job = conf_job_new(cd);

	job->conf = *conf;
	conf_own(cd, &job->conf);
	job->told = true;
	cd_pool_submit(cd->work, &job->job);
}

void cd_nodes_follow(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	struct conf_job *job = conf_job_new(cd);

	conf_own(cd, &job->conf);
	nodes_fill(st, &job->conf);
	job->digest = cl_hash64(1, &job->conf, sizeof(job->conf));
	cd->admission->reload_unsafe = reload_is_unsafe(st, cd->self->id); /* a later change of the state catches up */
	if (!job->conf.n_nodes || job->digest == cd->admission->conf_digest || cd->admission->reload_unsafe) {
		free(job);
		return;
	}
	cd->admission->conf_digest = job->digest;
	job->conf.entry = st->applied_seq;
	job->renamed = cd->admission->renamed;
	job->self = *cd->self;
	cd_pool_submit(cd->work, &job->job);
}
