/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stand-ins for what requests read of a daemon that is not there: no events, no csvd, no monitors.  For one file of a
 * program that links the shipped requests.
 */
#ifndef TESTS_CLUSTERD_NO_DAEMON_H
#define TESTS_CLUSTERD_NO_DAEMON_H

#include "clusterd/admission/admission.h"
#include "clusterd/balance/progress.h"
#include "clusterd/corosync/totem_cmap.h"
#include "clusterd/failover/keeper.h"
#include "clusterd/host/host.h"
#include "clusterd/system/clock.h"
#include "clusterd/vms/monitor_vmm.h"
#include "clusterd/volumes/csvd.h"

static struct core_state now;

bool cd_ipc_call_alive(const struct cd_ipc_call *call)
{
	return true;
}

const struct core_state *cd_state(const struct cd *d)
{
	return &now;
}

void cd_pki_random(void *data, size_t len_bytes)
{
	memset(data, 0x5a, len_bytes);
}

void cd_pool_submit(struct cd_pool *pool, struct cd_job *job)
{
	job->run(job);
	job->done(job);
}

uint64_t cd_host_events_first(const struct cd *d)
{
	return 1;
}

uint64_t cd_host_events_next(const struct cd *d)
{
	return 1;
}

json_t *cd_host_event_get(const struct cd *d, uint64_t id)
{
	return NULL;
}

uint64_t cd_host_node_age_ms(const struct cd *d, uint8_t id)
{
	return 0;
}

uint64_t cd_host_volume_age_ms(const struct cd *d, uint16_t index)
{
	return 0;
}

uint64_t cd_host_vm_age_ms(const struct cd *d, uint16_t index)
{
	return 0;
}

json_t *cd_csvd_volume(const struct cd *d, const char *name)
{
	return NULL;
}

const json_t *cd_csvd_space(const struct cd *d, const char *name)
{
	return NULL;
}

const json_t *cd_csvd_paths(const struct cd *d, const char *name)
{
	return NULL;
}

void cd_cluster_choices(const struct cd *d, json_t *summary)
{
}

const char *cd_outside_text(const struct cd *d, bool *ret_sure)
{
	if (ret_sure)
		*ret_sure = false;
	return "";
}

struct core_totem cd_totem_read(void)
{
	return (struct core_totem){ 0 };
}

const char *cd_monitor_frozen(struct cd *d, const char *vm)
{
	return NULL;
}

const char *cd_monitor_stalled(struct cd *d, const char *vm)
{
	return NULL;
}

bool cd_progress_look(struct cd *d)
{
	return false;
}

json_t *cd_progress_tolerance(const struct cd *d, uint16_t vm)
{
	return NULL;
}

json_t *cd_progress_json(const struct cd *d, uint16_t vm)
{
	return json_null();
}

uint64_t cd_now_ms(void)
{
	return 1000;
}

int64_t cd_wall_ms(void)
{
	return 1000;
}

const struct pulse_view *cd_failover_view(void)
{
	static const struct pulse_view view;

	return &view;
}

#endif
