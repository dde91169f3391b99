/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts a member: opens its state file, restores the replica from it, connects to corosync. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/host/host_int.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/system/state_pages.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define NO_ROOM_MS 1000u
#define WITNESS_THREADS 64u /* one for the witness; each dead share that was replaced keeps another */

struct cd_host *cd_host_new(const struct cd_host_ops *ops)
{
	struct cd_host *host = calloc(1, sizeof(*host));

	if (host)
		host->ops = ops;
	return host;
}

/* ---- the store's word ----------------------------------------------------------------------- */

static void on_durable(void *arg, uint64_t op)
{
	struct cd *cd = arg;

	replica_durable(cd->host->replica, cd_now_ms(), op);
	cd_host_notify(cd);
}

static void on_trouble(void *arg, const char *text)
{
	struct cd *cd = arg;

	snprintf(cd->host->trouble, sizeof(cd->host->trouble), "%s", text ? text : "");
	if (text && cd->host->space_ms != UINT64_MAX)
		cd->host->space_ms = 0;
	if (text)
		cl_error("the state cannot be written, trying again: %s", text);
	else
		cl_notice("the state can be written again");
}

/* Whatever this node has acknowledged must be found again by the next clusterd, or refused by it. */
static void on_over(void *arg, const char *text)
{
	struct cd *cd = arg;

	cl_error("%s: the state on disk is unknown; clusterd exits, VMs and volumes keep running", text);
	cd->exit_status = CD_EXIT_DISK;
	qb_loop_stop(cd->loop);
}

static const struct cd_store_ops store_ops = { on_durable, on_trouble, on_over };

/* ---- start ---------------------------------------------------------------------------------- */

static int boot_id_read(uint8_t out[CL_UUID_BYTES])
{
	CL_CLEANUP_FREE char *text = NULL;
	int rc = cd_file_read("/proc/sys/kernel/random/boot_id", 64, &text, NULL);

	if (rc < 0)
		return rc;
	text[strcspn(text, "\n")] = '\0';
	return cd_uuid_parse(text, out);
}

int cd_host_start(struct cd *cd, const struct core_command *genesis, char **ret_error)
{
	uint8_t boot_id[CL_UUID_BYTES];
	char path[CD_PATH_MAX];
	uint64_t instance, commit = 0;
	bool empty = true;
	int rc;

	*ret_error = NULL;
	cd_path(path, sizeof(path), CD_DIR_STATE, "state.db");
	rc = cd_level_check(cd, ret_error);
	if (rc == 0)
		rc = boot_id_read(boot_id);
	if (rc < 0)
		return rc;
	cd->host->witness_ask = cd_witness_ask;
	if (!cd->host->witness_pool)
		rc = cd_pool_new(cd->calls, WITNESS_THREADS, &cd->host->witness_pool);
	if (rc < 0)
		return rc;
	rc = cd_store_open(path, cd->self->uuid, cd->self->id, true, &cd->host->store, ret_error);
	if (rc < 0)
		return rc;
	cd->host->events_next = 1;
	cd->host->replica = calloc(1, sizeof(*cd->host->replica));
	if (!cd->host->replica)
		return -ENOMEM;
	cd_state_pages_advise(&cd->host->replica->st);
	cd_pki_random(&instance, sizeof(instance));
	replica_init(cd->host->replica, (uint8_t)cd->self->id, boot_id, instance, cd_host_sink, cd);
	cd->host->replica->wall_ms = (uint64_t)cd_wall_ms();
	rc = cd_store_restore(cd->host->store, cd->host->replica, &commit, &empty, ret_error);
	if (rc == 0)
		rc = cd_store_events_load(cd->host->store, CD_EVENTS_KEPT, cd_events_load, cd);
	if (rc == 0)
		rc = cd_membership_start(cd);
	if (rc == 0)
		rc = cd_store_start(cd->host->store, cd->calls, &store_ops, cd);
	if (rc < 0)
		return rc;
	if (genesis)
		rc = replica_bootstrap(cd->host->replica, genesis);
	if (rc == 0)
		rc = replica_start(cd->host->replica, cd_now_ms(), commit);
	if (rc < 0 && asprintf(ret_error, "%s: damaged state file: the log does not apply", path) < 0)
		*ret_error = NULL;
	if (rc == 0) {
		cd->host->member = true;
		cd->host->ops->started(cd);
		cd_host_notify(cd);
	}
	return rc;
}

/* A disk without room is no fault of the state on it: this node says so, and tries again. */
int cd_host_open(struct cd *cd)
{
	CL_CLEANUP_FREE char *error = NULL;
	int rc = cd_host_start(cd, NULL, &error);

	if (rc == -ENOSPC) {
		if (!cd->host->no_room)
			cl_error("%s; this node takes no part until disk space is freed", error ? error : "");
		cd->host->no_room = true;
		cd->host->no_room_ms = cd_now_ms() + NO_ROOM_MS;
		snprintf(cd->host->trouble, sizeof(cd->host->trouble), "%s", error ? error : strerror(ENOSPC));
		return 0;
	}
	if (rc < 0) {
		cl_error("%s", error ? error : strerror(-rc));
		return rc;
	}
	if (cd->host->no_room)
		cl_notice("the state disk has free space again: this node takes part");
	cd->host->no_room = false;
	cd->host->trouble[0] = '\0';
	cl_notice("node %s (%u) of cluster %s", cd->self->name, cd->self->id, cd->self->cluster);
	return 1;
}

bool cd_host_open_due(const struct cd *cd)
{
	return cd->host->no_room && cd_now_ms() >= cd->host->no_room_ms;
}

void cd_host_timer(struct cd *cd)
{
	if (!cd->host->replica)
		return;
	replica_timer(cd->host->replica, cd_now_ms(), (uint64_t)cd_wall_ms());
	cd_host_notify(cd);
	cd_witness_keep(cd);
	cd_beacon_keep(cd);
	cd_host_commands_expire(cd);
}
