/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes reproduce any status exactly, and their size depends only on what has changed. */
#include "common/cl_delta.h"

#include <string.h>

#include "common/cl_types.h"
#include "tests/unit/unit.h"

static json_t *parse(const char *text)
{
	char copy[400];
	json_t *json;

	snprintf(copy, sizeof(copy), "%s", text);
	for (char *quote = copy; (quote = strchr(quote, '\''));)
		*quote = '"';
	json = json_loads(copy, 0, NULL);
	CU_ASSERT_PTR_NOT_NULL_FATAL(json);
	return json;
}

/* Applies the changes to *copy, as a receiver does.  Returns their size. */
static size_t step(struct cl_delta *delta, json_t **copy, json_t *status, uint64_t now_ms)
{
	json_auto_t *changes = cl_delta_next(delta, status, false, now_ms), *before = *copy;

	*copy = cl_delta_apply(before, changes);
	CU_ASSERT_TRUE_FATAL(json_equal(*copy, delta->sent));
	return json_dumpb(changes, NULL, 0, JSON_COMPACT);
}

static void expect(const char *old, const char *new, const char *wanted)
{
	json_auto_t *from = parse(old), *to = parse(new), *good = parse(wanted), *changes = NULL;
	struct cl_delta delta = { 0 };

	cl_delta_reset(&delta, from, 0);
	changes = cl_delta_next(&delta, to, false, 1);
	CU_ASSERT_TRUE(json_equal(changes, good));
	cl_delta_reset(&delta, NULL, 0);
}

static void test_format(void)
{
	expect("{'a':1,'b':2}", "{'a':1,'b':2}", "{}");
	expect("{'a':1,'b':2}", "{'a':3,'c':[]}", "{'set':{'a':3,'c':[]},'unset':['b']}");
	expect("{'l':['a','b','c','d']}", "{'l':['b','x','c']}",
	       "{'splice':{'l':[[0,1,[]],[1,0,['x']],[3,1,[]]]}}");
	expect("{'l':['a','b','c','d']}", "{'l':['d','b','c']}",
	       "{'splice':{'l':[[0,1,['d']],[3,1,[]]]}}");
	expect("{'n':{'latency_us':1}}", "{'n':{'latency_us':2}}", "{}");
	expect("{'n':{'free':null}}", "{'n':{'free':2}}", "{'set':{'n':{'free':2}}}");
	expect("{'n':{'used':true}}", "{'n':{'used':false}}", "{'set':{'n':{'used':false}}}");
	expect("{'backups':[{'point_ms':1}]}", "{'backups':[{'point_ms':2}]}",
	       "{'splice':{'backups':[[0,1,[{'point_ms':2}]]]}}");
}

static unsigned draw(unsigned below)
{
	static uint64_t count;

	count++;
	return (unsigned)(cl_hash64(0, &count, sizeof(count)) >> 16) % below;
}

static void test_any_list(void)
{
	json_auto_t *copy = json_object();
	struct cl_delta delta = { 0 };

	cl_delta_reset(&delta, copy, 0);
	for (unsigned round = 0; round < 5000; round++) {
		json_auto_t *status = json_pack("{s:[]}", draw(20) ? "vms" : "other");

		for (unsigned n = draw(9); n > 0; n--)
			json_array_append_new(json_object_get(status, "vms"),
					      json_pack("{s:i s:i}", "id", draw(8), "x", draw(2)));
		step(&delta, &copy, status, round);
		CU_ASSERT_TRUE_FATAL(json_equal(copy, status));
	}
	cl_delta_reset(&delta, NULL, 0);
}

/* Every tenth VM is fault-tolerant, and each has a backup and a replica. */
static json_t *cluster(int vms, int tick)
{
	json_t *status = json_pack("{s:[] s:[] s:[] s:[] s:{s:i}}", "vms", "backups", "replicas",
				   "unprotected", "log", "commit", tick);

	for (int id = 1000; id < 1000 + vms; id++) {
		json_array_append_new(json_object_get(status, "vms"),
				      json_pack("{s:i s:{s:{s:i}}}", "id", id, "tolerance",
						"figures", "pause_us", id % 10 ? 0 : tick));
		json_array_append_new(json_object_get(status, "backups"),
				      json_pack("{s:i s:i}", "id", id, "lag_ms", tick));
		json_array_append_new(json_object_get(status, "replicas"),
				      json_pack("{s:i s:i}", "id", id, "reported_ms", tick));
		json_array_append_new(json_object_get(status, "unprotected"),
				      json_sprintf("vm%d", id));
	}
	return status;
}

static size_t idle_bytes(int vms)
{
	json_auto_t *copy = cluster(vms, 100), *last = cluster(vms, 999);
	struct cl_delta delta = { 0 };
	uint64_t now_ms = 0;
	size_t bytes = 0;

	cl_delta_reset(&delta, copy, now_ms);
	for (int tick = 101; tick <= 160; tick++) {
		json_auto_t *status = cluster(vms, tick);

		bytes += step(&delta, &copy, status, now_ms += 1000);
	}
	/* No row is left out of the rotation. */
	for (int turn = 0; turn < vms + 30; turn++)
		step(&delta, &copy, last, now_ms += 1000);
	CU_ASSERT_TRUE(json_equal(copy, last));
	cl_delta_reset(&delta, NULL, 0);
	return bytes;
}

static void test_idle(void)
{
	const size_t small = idle_bytes(10), large = idle_bytes(200);

	CU_ASSERT_TRUE(small > 0 && large * 10 <= small * 11);
}

static void test_exact(void)
{
	json_auto_t *old = cluster(50, 1), *new = cluster(50, 2), *changes = NULL, *copy = NULL;
	struct cl_delta delta = { 0 };

	cl_delta_reset(&delta, old, 0);
	changes = cl_delta_next(&delta, new, true, 1);
	copy = cl_delta_apply(old, changes);
	CU_ASSERT_TRUE(json_equal(copy, new));
	CU_ASSERT_TRUE(json_is_true(json_object_get(changes, "figures")));
	cl_delta_reset(&delta, NULL, 0);
}

static void test_malformed(void)
{
	static const char *const bad[] = {
		"[]",
		"{'set':1}",
		"{'unset':[1]}",
		"{'unset':['none']}",
		"{'splice':{'n':[]}}",
		"{'splice':{'l':[[3,0,[]]]}}",
		"{'splice':{'l':[[1,2,[]]]}}",
		"{'splice':{'l':[[0,-1,[]]]}}",
		"{'splice':{'l':[[0,0,1]]}}",
		"{'splice':{'l':[[1,0,[]],[0,0,[]]]}}",
	};
	json_auto_t *status = parse("{'l':[1,2],'n':1}");

	for (unsigned i = 0; i < CL_ARRAY_LEN(bad); i++) {
		json_auto_t *changes = parse(bad[i]);

		CU_ASSERT_PTR_NULL(cl_delta_apply(status, changes));
	}
}

UNIT_MAIN("delta", { "format", test_format }, { "any list", test_any_list },
	  { "idle cluster", test_idle }, { "all figures", test_exact },
	  { "malformed changes", test_malformed })
