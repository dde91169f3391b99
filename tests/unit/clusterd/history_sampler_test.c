/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which counters become samples of the usage history. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/history/sampler.h"
#include "tests/unit/unit.h"

enum { N1 = 1, N2, WEB, IDS };

static struct cd_sampler sampler;
static struct cd_roster *roster;
static struct cd_sample taken[IDS]; /* span_ms 0: no sample */

/* A node whose VM has run for age_s at constant rates. */
static json_t *answer(const char *node, int at_s, int age_s)
{
	json_t *vm = json_pack("{s:s s:i s:i s:i s:[{s:i s:i}] s:[{s:i s:i}]}", "name",
			       roster->vms[0].name, "generation", (int)roster->vms[0].generation,
			       "cpu_us", age_s * 500000, "resident", 4096, "disks", "read_bytes",
			       age_s * 10, "write_bytes", age_s * 20, "nets", "in_bytes",
			       age_s * 30, "out_bytes", age_s * 40);

	return json_pack("{s:s s:i s:i s:i s:[o]}", "node", node, "at_us", at_s * 1000000,
			 "busy_us", at_s * 2000000, "memory_used", 8192, "vms", vm);
}

static size_t take(json_t *first, json_t *second)
{
	json_t *answers = json_pack("[o* o*]", first, second);
	size_t count;
	struct cd_sample *samples = cd_sampler_take(&sampler, roster, answers, &count);

	memset(taken, 0, sizeof(taken));
	for (size_t i = 0; i < count; i++)
		taken[samples[i].id] = samples[i];
	free(samples);
	json_decref(answers);
	return count;
}

static void begin(void)
{
	free(sampler.readings);
	free(roster);
	sampler = (struct cd_sampler){ 0 };
	roster = malloc(sizeof(*roster) + sizeof(roster->vms[0]));
	if (!roster)
		abort();
	roster->node_count = 2;
	roster->vm_count = 1;
	roster->nodes[0] = (struct cd_subject){ "n2", "", N2, 1 };
	roster->nodes[1] = (struct cd_subject){ "n1", "", N1, 1 };
	roster->vms[0] = (struct cd_subject){ "web", "n1", WEB, 1 };
	cd_roster_sort(roster);
	CU_ASSERT_EQUAL(take(answer("n1", 100, 10), NULL), 0);
}

static void test_rates(void)
{
	const double vm[] = { 0.5, 4096, 10, 20, 30, 40 }, node[] = { 2, 8192, 10, 20, 30, 40 };

	begin();
	CU_ASSERT_EQUAL(take(answer("n1", 130, 40), answer("n1", 131, 90)), 2);
	CU_ASSERT_EQUAL(taken[WEB].span_ms, 30000);
	for (unsigned m = 0; m < CD_METRIC_COUNT; m++) {
		CU_ASSERT_EQUAL(taken[WEB].value[m], vm[m]);
		CU_ASSERT_EQUAL(taken[N1].value[m], node[m]);
	}
}

static void test_migration(void)
{
	begin();
	take(answer("n2", 130, 1), answer("n1", 130, 40));
	CU_ASSERT_EQUAL(taken[WEB].value[CD_METRIC_CPU], 0.5);
	roster->vms[0] = (struct cd_subject){ "web", "n2", WEB, 2 };
	take(answer("n1", 160, 70), answer("n2", 160, 50));
	CU_ASSERT_EQUAL(taken[WEB].span_ms, 0);
	take(answer("n2", 190, 80), NULL);
	CU_ASSERT_EQUAL(taken[WEB].value[CD_METRIC_CPU], 0.5);
}

static void test_gaps(void)
{
	begin();
	take(answer("n1", 130, 5), NULL); /* a new process counts from zero */
	CU_ASSERT_EQUAL(taken[WEB].span_ms, 0);
	CU_ASSERT(isnan(taken[N1].value[CD_METRIC_DISK_READ]));
	CU_ASSERT_EQUAL(take(answer("n1", 300, 175), NULL), 0); /* too late */
	CU_ASSERT_EQUAL(take(answer("n1", 300, 175), NULL), 0); /* no time has passed */
	CU_ASSERT_EQUAL(take(json_string("nonsense"), answer("n9", 330, 205)), 0);
}

static void test_older_release(void)
{
	json_t *old;

	begin();
	old = answer("n1", 130, 40);
	json_object_del(old, "memory_used");
	json_object_set_new(json_array_get(json_object_get(old, "vms"), 0), "disks", json_null());
	take(old, NULL);
	CU_ASSERT(isnan(taken[N1].value[CD_METRIC_MEMORY]));
	CU_ASSERT(isnan(taken[WEB].value[CD_METRIC_DISK_READ]));
	CU_ASSERT_EQUAL(taken[WEB].value[CD_METRIC_NET_IN], 30);
}

UNIT_MAIN("history sampler", { "rates", test_rates }, { "migration", test_migration },
	  { "gaps", test_gaps }, { "older release", test_older_release })
