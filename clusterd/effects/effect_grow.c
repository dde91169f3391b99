/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A volume takes the room that its LUN has gained: the steps of clusterd/core/volume_grow.c. */
#include <errno.h>
#include <stdio.h>

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_paths.h"

#define GROW_MS 120000

/*
 * Every path must answer: one that does not would keep the old size, and I/O beyond it would fail as soon as that path is
 * used again.
 */
static int lun_look(struct cd_effect *fx, uint64_t *ret_bytes, char *error, size_t cap_bytes)
{
	struct cd_paths paths;
	uint64_t bytes = 0;
	int rc = cd_paths_open(fx->lun, false, &paths, error, cap_bytes);

	*ret_bytes = 0;
	for (unsigned i = 0; i < paths.n && rc == 0; i++) {
		rc = cd_path_size(paths.dev[i], paths.lun.path[i], &bytes, error, cap_bytes);
		if (rc == 0 && *ret_bytes && *ret_bytes != bytes) {
			rc = -EAGAIN;
			snprintf(error, cap_bytes, "%.64s: the size differs from the LUN's other paths", paths.lun.path[i]);
		}
		*ret_bytes = bytes;
	}
	cd_paths_close(&paths);
	return rc;
}

void cd_effect_vol_grow(struct cd_effect *fx)
{
	char error[CORE_TEXT_MAX] = "";
	int rc = lun_look(fx, &fx->result.values[0], error, sizeof(error));

	if (rc < 0)
		cd_effect_error(fx, -rc, error);
	else if (fx->effect.flags == CORE_GROW_LOOK)
		cd_effect_done(fx);
	else
		cd_csvd_result(fx, "grow", json_pack("{s:s s:I s:I}", "volume", fx->volume, "term", (json_int_t)fx->effect.term,
						     "size", (json_int_t)fx->effect.generation),
			       GROW_MS, 0);
}
