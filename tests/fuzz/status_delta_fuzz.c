/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The input generates two JSON objects.  The second is applied to the first as changes, which may
 * be refused.  The changes computed from the first to the second must reproduce the second.
 *
 * fuzz-sources: common/cl_delta.c common/cl_types.c
 * fuzz-flags: -ljansson
 */
#include <stdlib.h>

#include "common/cl_delta.h"
#include "common/cl_types.h"

#define DEPTH_MAX 6u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
	const uint8_t *at, *end;
};

static const char *const words[] = { "set", "unset", "splice", "vms",	   "replicas",
				     "id",  "name",  "lag_ms", "point_ms", "log" };

static unsigned draw(struct input *in, unsigned below)
{
	return in->at < in->end ? *in->at++ % below : 0;
}

static json_t *value_draw(struct input *in, unsigned depth);

static json_t *object_draw(struct input *in, unsigned depth)
{
	json_t *object = json_object();

	for (unsigned n = draw(in, 4); n > 0; n--) {
		const char *key = words[draw(in, CL_ARRAY_LEN(words))];

		json_object_set_new(object, key, value_draw(in, depth + 1));
	}
	return object;
}

static json_t *value_draw(struct input *in, unsigned depth)
{
	json_t *list;

	switch (draw(in, depth < DEPTH_MAX ? 5 : 3)) {
	case 0:
		return json_null();
	case 1:
		return json_integer((json_int_t)draw(in, 8) - 1);
	case 2:
		return json_string(words[draw(in, CL_ARRAY_LEN(words))]);
	case 3:
		return object_draw(in, depth);
	default:
		list = json_array();
		for (unsigned n = draw(in, 6); n > 0; n--)
			json_array_append_new(list, value_draw(in, depth + 1));
		return list;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct input in = { data, data + size };
	json_auto_t *old = object_draw(&in, 0), *new = object_draw(&in, 0);
	struct cl_delta delta = { 0 };

	json_decref(cl_delta_apply(old, new));
	cl_delta_reset(&delta, old, 0);
	for (int exact = (int)draw(&in, 2); exact <= 1; exact++) {
		json_auto_t *before = json_incref(delta.sent);
		json_auto_t *changes = cl_delta_next(&delta, new, exact, CL_DELTA_FIGURES_MS / 2);
		json_auto_t *copy = cl_delta_apply(before, changes);

		if (!json_equal(copy, delta.sent) || (exact && !json_equal(copy, new)))
			abort();
	}
	cl_delta_reset(&delta, NULL, 0);
	return 0;
}
