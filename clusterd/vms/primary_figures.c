/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The latest figures of each primary on this node; see primary.h. */
#include <pthread.h>

#include "clusterd/vms/primary.h"
#include "common/cl_types.h"

#define FIGURE_MAX (1ll << 40)

static pthread_mutex_t figures_lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *figures_by_vm;

json_t *cd_primary_figures_copy(const json_t *figures)
{
	static const char *const keys[] = { "checkpoints_per_s", "bandwidth_bps", "latency_us",
					    "pause_us", "slowed_pct" };
	json_t *copy = figures ? json_object() : NULL;

	for (size_t i = 0; copy && i < CL_ARRAY_LEN(keys); i++)
		json_object_set_new(
			copy, keys[i],
			json_integer(json_integer_value(json_object_get(figures, keys[i])) &
				     (FIGURE_MAX - 1)));
	return copy;
}

void cd_primary_figures_set(const char *vm, const json_t *reported)
{
	json_t *figures = cd_primary_figures_copy(reported);

	pthread_mutex_lock(&figures_lock);
	figures_by_vm = figures_by_vm ? figures_by_vm : json_object();
	if (figures)
		json_object_set_new(figures_by_vm, vm, figures);
	else
		json_object_del(figures_by_vm, vm);
	pthread_mutex_unlock(&figures_lock);
}

json_t *cd_primary_figures(void)
{
	json_t *copy;

	pthread_mutex_lock(&figures_lock);
	copy = json_deep_copy(figures_by_vm);
	pthread_mutex_unlock(&figures_lock);
	return copy;
}
