/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two JSON objects.  The second is applied to the first as changes, which may be refused.  The
 * changes computed from the first to the second must reproduce the second.
 *
 * fuzz-sources: common/cl_delta.c common/cl_types.c
 * fuzz-flags: -ljansson
 */
#include <stdlib.h>

#include "common/cl_delta.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_error_t end;
	json_auto_t *old = json_loadb((const char *)data, size, JSON_DISABLE_EOF_CHECK, &end);
	json_auto_t *new = NULL, *changes = NULL, *copy = NULL;
	struct cl_delta delta = { 0 };

	if (json_is_object(old))
		new = json_loadb((const char *)data + end.position, size - (size_t)end.position, 0,
				 NULL);
	if (!json_is_object(new))
		return 0;
	json_decref(cl_delta_apply(old, new));
	cl_delta_reset(&delta, old, 0);
	changes = cl_delta_next(&delta, new, true, 0);
	copy = cl_delta_apply(old, changes);
	if (!json_equal(copy, new) || !json_equal(delta.sent, new))
		abort();
	cl_delta_reset(&delta, NULL, 0);
	return 0;
}
