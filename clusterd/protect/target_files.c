/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes this node's files match the cluster's repositories, access records and storage definitions:
 * fetches missing secrets from the other members, and deletes the secrets and caches that nothing
 * uses.
 *
 * A secret is written before its log entry. So an unused secret goes only if this process has seen
 * it in use, or after an hour; and none goes while one is missing, since it may have the same key.
 */
#include <dirent.h>
#include <ftw.h>
#include <stdio.h>

#include "clusterd/admission/secrets.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/shared_secrets.h"
#include "clusterd/system/field.h"
#include "common/cl_cleanup.h"
#include "common/cl_time.h"

#define CHECK_MS 250u
#define RETRY_MS 3000u
#define ORPHAN_S 3600l

/* While a round runs, only its thread uses the members below `running`. */
static struct {
	struct cd_job job;
	bool running;
	json_t *targets, *former; /* {id, location} by name: now, and after the last whole round */
	char addresses[CL_NODES_MAX + 1][CORE_ADDRESS_MAX];
	uint64_t started_ms, check_ms, due_ms;
} files;

static uint64_t id_at(void *iterator)
{
	return (uint64_t)json_integer_value(
		json_object_get(json_object_iter_value(iterator), "id"));
}

static bool has_id(json_t *targets, uint64_t id)
{
	for (void *at = json_object_iter(targets); at; at = json_object_iter_next(targets, at))
		if (id_at(at) == id)
			return true;
	return false;
}

static bool secrets_fetch(void)
{
	struct core_device_config file;
	char error[FENCING_LINE_MAX];
	bool complete = true;

	for (void *at = json_object_iter(files.targets); at;
	     at = json_object_iter_next(files.targets, at)) {
		const char *location = cd_field_text(json_object_iter_value(at), "location");

		cd_shared_secrets_name(id_at(at), &file);
		if (!cd_secrets_ensure(&file, (const char(*)[CORE_ADDRESS_MAX])files.addresses,
				       error))
			complete = false;
		else if (location[0])
			cd_shared_secrets_remove(cd_target_secrets_new_id(location));
	}
	return complete;
}

static void secret_sweep(const char *path, const char *name)
{
	const size_t len = strlen(CD_SHARED_SECRETS_PREFIX);
	const uint64_t id =
		strncmp(name, CD_SHARED_SECRETS_PREFIX, len) ? 0 : strtoull(name + len, NULL, 16);
	struct stat st;

	if (!id || id & CD_TARGET_SECRETS_NEW || has_id(files.targets, id))
		return;
	if (has_id(files.former, id) ||
	    (cl_now_ms() - files.started_ms >= ORPHAN_S * 1000 && stat(path, &st) == 0 &&
	     time(NULL) - st.st_mtime >= ORPHAN_S))
		cd_shared_secrets_remove(id);
}

static int entry_remove(const char *path, const struct stat *st, int type, struct FTW *walk)
{
	(void)remove(path);
	return 0;
}

static void cache_sweep(const char *path, const char *name)
{
	if (!json_object_get(files.targets, name))
		(void)nftw(path, entry_remove, 4, FTW_DEPTH | FTW_PHYS);
}

static void directory_sweep(const char *name, void (*sweep)(const char *path, const char *name))
{
	char path[CD_PATH_MAX];
	DIR *directory;

	cd_path(path, sizeof(path), CD_DIR_STATE, "%s", name);
	directory = opendir(path);
	if (!directory)
		return;
	for (const struct dirent *entry; (entry = readdir(directory));) {
		cd_path(path, sizeof(path), CD_DIR_STATE, "%s/%s", name, entry->d_name);
		if (entry->d_name[0] != '.')
			sweep(path, entry->d_name);
	}
	closedir(directory);
}

static void round_run(struct cd_job *job)
{
	const bool complete = secrets_fetch();

	files.due_ms = cl_now_ms() + (complete ? ORPHAN_S * 1000 : RETRY_MS);
	if (!complete)
		return;
	directory_sweep("fence", secret_sweep);
	directory_sweep(CD_TARGET_CACHES, cache_sweep);
	json_decref(files.former);
	files.former = json_incref(files.targets);
}

static void round_done(struct cd_job *job)
{
	files.running = false;
}

static json_t *targets_of(const struct core_state *st)
{
	json_t *targets = json_object();

	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count; p++)
		if (p->kind == CORE_PROTECT_TARGET && p->secrets_id)
			json_object_set_new(targets, p->name,
					    json_pack("{s:I s:s}", "id", (json_int_t)p->secrets_id,
						      "location", p->place));
	for (unsigned i = 0; i < st->access_count; i++) {
		char key[16]; /* no target has such a name */

		snprintf(key, sizeof(key), "/%u", i);
		if (st->accesses[i].secrets_id)
			json_object_set_new(
				targets, key,
				json_pack("{s:I}", "id", (json_int_t)st->accesses[i].secrets_id));
	}
	for (const struct core_netdef *d = st->netdefs; d < st->netdefs + st->networks.count; d++) {
		char key[CL_NAME_MAX + 2];

		if (!d->secrets_id)
			continue;
		snprintf(key, sizeof(key), "//%.63s", d->name);
		json_object_set_new(targets, key,
				    json_pack("{s:I}", "id", (json_int_t)d->secrets_id));
	}
	return targets;
}

void cd_target_files_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	const uint64_t now_ms = cl_now_ms();
	json_auto_t *targets = NULL;

	if (files.running || now_ms < files.check_ms)
		return;
	files.check_ms = now_ms + CHECK_MS;
	targets = targets_of(st);
	if (now_ms < files.due_ms && json_equal(targets, files.targets))
		return;
	if (!files.targets)
		files.started_ms = now_ms;
	json_decref(files.targets);
	files.targets = cl_steal_ptr(targets);
	memset(files.addresses, 0, sizeof(files.addresses));
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (id != cd->self->id && st->members & CORE_NODE_BIT(id))
			memcpy(files.addresses[id], st->nodes[id].address, CORE_ADDRESS_MAX);
	files.job = (struct cd_job){ .run = round_run, .done = round_done };
	files.running = true;
	cd_pool_submit(cd->work, &files.job);
}
