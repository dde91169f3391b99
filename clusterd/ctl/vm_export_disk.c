/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts one disk of a stopped VM, with all of its checkpoint layers, to a VMDK. */
#include "clusterd/ctl/vm_export.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "clusterd/core/vm/checkpoint.h"

int ctl_export_disk(const struct ctl *ctl, const char *from, const json_t *chain, const char *to,
		    char *why, size_t cap_bytes)
{
	const char *argv[CORE_LAYERS_MAX + 6] = { "hfimg", "layer-export", "--", to };
	char *paths = calloc(CORE_LAYERS_MAX, PATH_MAX);
	unsigned argc = 4;
	int rc;

	if (!paths || json_array_size(chain) > CORE_LAYERS_MAX)
		abort();
	for (size_t i = json_array_size(chain); i > 1; i--) {
		char *path = paths + (i - 1) * PATH_MAX;
		const json_int_t file = json_integer_value(json_array_get(chain, i - 1));

		(void)core_layer_path(from, (uint32_t)file, path, PATH_MAX);
		argv[argc++] = path;
	}
	argv[argc] = from;
	(void)snprintf(why, cap_bytes, "hfimg failed");
	rc = ctl_convert(ctl, argv, why, cap_bytes);
	free(paths);
	return rc;
}
