/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/balance/progress.c and vms/moves.c: figures of the node that sends now, of now, or none.  The other nodes are here. */
#include "tests/unit/clusterd/core_flow.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/balance/others.h"
#include "clusterd/balance/progress.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/node_file.h"
#include "clusterd/vms/primary.h"
#include "common/cl_meters.h"
#include "common/cl_time.h"
#include "tests/unit/unit.h"

static struct cd_node_file self = { .id = 1, .name = "n1" };
static struct cd cd = { .self = &self };
static struct cd_job *job; /* that waits for a worker */
static uint64_t now_ms = 100000;
static core_nodes asked;
static unsigned looks;

/* ---- stand-ins ------------------------------------------------------------------------------ */

uint64_t cd_now_ms(void)
{
	return now_ms;
}

const struct core_state *cd_state(const struct cd *c)
{
	return &st;
}

void cd_pool_submit(struct cd_pool *pool, struct cd_job *j)
{
	job = j;
	looks++;
}

struct cd_others *cd_others_new(const struct cd *c, core_nodes which, const char *question)
{
	CU_ASSERT_STRING_EQUAL(question, "moves");
	asked = which;
	return NULL;
}

/* n2 always has one, of whatever it did last. */
void cd_others_read(struct cd_others *others, unsigned timeout_ms, json_t *answers, json_t *silent)
{
	json_array_append_new(answers, json_pack("{s:s s:[{s:s s:i s:i s:i s:i}]}", "node", "n2", "vms", "name", "web", "pass", 1, "sent", 22,
						 "left", 2, "rate", 1));
}

void cd_others_free(struct cd_others *others)
{
}

/* ---- */

static void work(void)
{
	struct cd_job *j = job;

	CU_ASSERT_PTR_NOT_NULL_FATAL(j);
	job = NULL;
	j->run(j);
	j->done(j);
}

/* "PASS SENT LEFT RATE", or "": null. */
static const char *shown(void)
{
	static char text[64];
	json_t *json = cd_progress_json(&cd, 0);

	text[0] = '\0';
	if (json_is_object(json))
		snprintf(text, sizeof(text), "%lld %lld %lld %lld", json_integer_value(json_object_get(json, "pass")),
			 json_integer_value(json_object_get(json, "sent")), json_integer_value(json_object_get(json, "left")),
			 json_integer_value(json_object_get(json, "rate")));
	json_decref(json);
	return text;
}

static const char *const parts[] = { "", "/vm", "/vm/web", ("/vm/web/" CL_METERS_FILE) };

static struct cl_meters *page_new(const char *folder)
{
	char path[128];
	FILE *f;

	setenv("HOLDFAST_RUN_DIR", folder, 1);
	for (unsigned i = 1; i < 3; i++) {
		snprintf(path, sizeof(path), "%s%s", folder, parts[i]);
		CU_ASSERT_EQUAL_FATAL(mkdir(path, 0700), 0);
	}
	snprintf(path, sizeof(path), "%s%s", folder, parts[3]);
	f = fopen(path, "w+");
	CU_ASSERT_PTR_NOT_NULL_FATAL(f);
	return cl_meters_new(fileno(f));
}

static void a_move(void)
{
	char folder[] = "/tmp/progress_test.XXXXXX";
	struct cl_meters *page = page_new(mkdtemp(folder));
	struct core_vm *web;

	flow_cluster();
	web = &st.vms[0];
	CU_ASSERT_STRING_EQUAL_FATAL(web->config.name, "web");
	CU_ASSERT_FALSE(cd_progress_look(&cd));
	CU_ASSERT_EQUAL(looks, 0);

	web->migration = (struct core_migration){ .phase = CORE_MIG_COPY, .source = 1, .target = 2 };
	CU_ASSERT_TRUE(cd_progress_look(&cd));
	CU_ASSERT_TRUE(cd_progress_look(&cd)); /* the same look is for all */
	CU_ASSERT_EQUAL(looks, 1);
	CU_ASSERT_EQUAL(asked, CORE_NODE_BIT(1));
	CU_ASSERT_STRING_EQUAL(shown(), "");
	work();
	CU_ASSERT_FALSE(cd_progress_look(&cd));
	CU_ASSERT_STRING_EQUAL(shown(), ""); /* its vmm sends nothing yet, and n2's figure is not of this */

	page->move = (struct cl_meter_move){ .pass = 2, .sent_bytes = 70, .left_bytes = 30, .rate_bps = 10, .at_ns = cl_now_ns() };
	now_ms += 1000;
	CU_ASSERT_TRUE(cd_progress_look(&cd));
	work();
	CU_ASSERT_STRING_EQUAL(shown(), "2 70 30 10");
	now_ms += 5000;
	CU_ASSERT_STRING_EQUAL(shown(), ""); /* too old to be right */

	page->move.at_ns = cl_now_ns() - 60000000000ull;
	CU_ASSERT_TRUE(cd_progress_look(&cd));
	work();
	CU_ASSERT_STRING_EQUAL(shown(), "2 70 30 0"); /* it is stuck */

	/* Quick, and over there: what this node had is of the step before. */
	web->migration = (struct core_migration){ .phase = CORE_MIG_RESTORE, .quick = true, .source = 1, .target = 2 };
	CU_ASSERT_STRING_EQUAL(shown(), "1 22 2 1");
	web->migration.phase = CORE_MIG_SAVED;
	CU_ASSERT_STRING_EQUAL(shown(), "");

	/* All workers are busy: nobody waits for long. */
	web->migration.phase = CORE_MIG_RESTORE;
	now_ms += 1000;
	CU_ASSERT_TRUE(cd_progress_look(&cd));
	CU_ASSERT_EQUAL(asked, CORE_NODE_BIT(2));
	now_ms += CD_PROGRESS_MS;
	CU_ASSERT_FALSE(cd_progress_look(&cd));
	work();
	cl_meters_free(page);
	for (unsigned i = 4; i-- > 0;) {
		char path[128];

		snprintf(path, sizeof(path), "%s%s", folder, parts[i]);
		CU_ASSERT_EQUAL(remove(path), 0);
	}
}

static void held_output(void)
{
	json_auto_t *silent = json_pack("{s:i s:s}", "held_ms", 1000, "held_for", "reads");
	json_auto_t *nonsense = json_pack("{s:i s:s}", "held_ms", 1000, "held_for", "\033[2J");
	json_auto_t *aged = NULL, *expired = NULL, *copy = cd_primary_figures_copy(nonsense);
	char text[CD_HELD_TEXT_MAX] = "";

	cd_primary_figures_set("web", silent);
	now_ms += 2000;
	aged = cd_primary_figures();
	cd_primary_held_text(json_object_get(aged, "web"), text);
	CU_ASSERT(strstr(text, " 3 s") && strstr(text, "reads"));
	now_ms += 4000;
	expired = cd_primary_figures();
	CU_ASSERT(expired && !json_object_get(expired, "web"));
	CU_ASSERT(json_object_get(copy, "held_ms") && !json_object_get(copy, "held_for"));
}

UNIT_MAIN("progress", { "a move", a_move }, { "held output", held_output })
