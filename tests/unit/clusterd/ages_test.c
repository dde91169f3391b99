/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host/ages.c: an idle cluster's clock stands still, and ages go on. */
#include "clusterd/host/host_int.h"

#include <stdlib.h>

#include "clusterd/system/clock.h"
#include "clusterd/system/node_file.h"
#include "tests/unit/clusterd/core_flow.h"
#include "tests/unit/unit.h"

#define HOUR_MS 3600000u

static struct cd cd;
static struct cd made[8]; /* a host lives as long as its process: here all do */
static uint64_t began_ms;

static void host_new(void)
{
	static unsigned count;

	cd.self = calloc(1, sizeof(*cd.self));
	cd.host = calloc(1, sizeof(*cd.host));
	cd.host->replica = calloc(1, sizeof(*cd.host->replica));
	CU_ASSERT_TRUE_FATAL(cd.self && cd.host && cd.host->replica);
	cd.host->events_next = 1;
	made[count++ % CL_ARRAY_LEN(made)] = cd;
}

/* After entries were applied. */
static void take(void)
{
	core_state_copy(&cd.host->replica->st, &st);
	cd_events_take(&cd);
}

static uint64_t vm_age_ms(const char *name)
{
	uint16_t index = 0;

	CU_ASSERT_PTR_NOT_NULL(core_vm_find(&st, name, &index));
	return cd_host_vm_age_ms(&cd, index);
}

/* All of it was made two hours ago. */
static void world(void)
{
	host_new();
	began_ms = (uint64_t)cd_wall_ms();
	flow_wall_ms = began_ms - 2 * HOUR_MS;
	flow_cluster();
	take();
}

static void idle(void)
{
	world();
	CU_ASSERT_TRUE(st.now_ms - flow_web()->since_ms < HOUR_MS); /* the core's clock stood still */
	CU_ASSERT_TRUE(vm_age_ms("web") >= 2 * HOUR_MS);
	CU_ASSERT_TRUE(cd_host_node_age_ms(&cd, 2) >= 2 * HOUR_MS);
	CU_ASSERT_TRUE(cd_host_volume_age_ms(&cd, 0) >= 2 * HOUR_MS);
	/* Something else happens: that makes nobody younger. */
	flow_wall_ms = began_ms - HOUR_MS;
	CU_ASSERT_EQUAL(flow_apply(flow_vm_cmd("new", 512)), 0);
	flow_settle(0);
	take();
	CU_ASSERT_TRUE(vm_age_ms("web") >= 2 * HOUR_MS);
	CU_ASSERT_TRUE(vm_age_ms("new") >= HOUR_MS);
	CU_ASSERT_TRUE(vm_age_ms("new") < 2 * HOUR_MS);
	flow_wall_ms = began_ms;
	flow_apply(flow_cmd(CORE_CMD_VM_STOP, "web"));
	flow_settle(0);
	take();
	CU_ASSERT_TRUE(vm_age_ms("web") < HOUR_MS);
}

/* clusterd starts again, and has its events from the store. */
static void restart(void)
{
	static struct core_state lagging;
	struct cd_host *before;

	world();
	core_state_copy(&lagging, &st);
	flow_wall_ms = began_ms - HOUR_MS;
	flow_setting("silent-ms", 30000);
	take();
	before = cd.host;
	host_new();
	for (uint64_t id = 1; id < before->events_next; id++) {
		char *text = json_dumps(before->events[id].json, JSON_COMPACT);

		cd_events_load(&cd, &(struct cd_event){ .id = id, .seq = before->events[id].number, .json = text });
		free(text);
	}
	/* The last entry is applied only when the node hears that it was committed. */
	core_state_copy(&cd.host->replica->st, &lagging);
	cd_events_take(&cd);
	take();
	CU_ASSERT_EQUAL(cd.host->events_next, before->events_next);
	CU_ASSERT_TRUE(vm_age_ms("web") >= 2 * HOUR_MS);
}

/* Its last record is not kept any more: at least since the last entry. */
static void not_known(void)
{
	world();
	flow_wall_ms = began_ms - HOUR_MS;
	flow_setting("silent-ms", 30000);
	host_new();
	cd.host->traced = st.trace_total;
	take();
	CU_ASSERT_TRUE(vm_age_ms("web") >= HOUR_MS);
	CU_ASSERT_TRUE(vm_age_ms("web") < 2 * HOUR_MS);
}

UNIT_MAIN("ages", { "an idle cluster", idle }, { "a restart", restart }, { "not known", not_known })
