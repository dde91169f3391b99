/* SPDX-License-Identifier: GPL-2.0-or-later */
/* "track" in the configuration, and the same members in the verbs `track` and `feed`. */
#include <jansson.h>
#include <stdio.h>

#include "vmm/vm_config.h"

bool vmm_config_track_read(const json_t *object, struct vmm_config_track *t)
{
	const char *volume = "", *path = "";
	json_t *keys = NULL;
	json_int_t seq = 0;

	if (json_unpack((json_t *)object, "{s?s s?s s?I s?o}", "volume", &volume, "path", &path,
			"seq", &seq, "keys", &keys) < 0 ||
	    seq < 0 || json_array_size(keys) > VMM_DISKS_MAX ||
	    (volume[0] && (!cl_name_valid(volume) || !path[0])))
		return false;
	t->seq = (uint64_t)seq;
	for (size_t i = 0; i < json_array_size(keys); i++)
		t->keys[i] = (uint32_t)json_integer_value(json_array_get(keys, i));
	snprintf(t->file.volume, sizeof(t->file.volume), "%s", volume);
	return snprintf(t->file.path, sizeof(t->file.path), "%s", path) < PATH_MAX;
}
