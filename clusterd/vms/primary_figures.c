/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The latest figures of each primary on this node; see primary.h. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/system/clock.h"
#include "clusterd/system/field.h"
#include "clusterd/vms/primary.h"
#include "common/cl_types.h"

#define FIGURE_MAX (1ll << 40)
#define CURRENT_MS 5000 /* a vmm reports every two seconds */

static const struct cause {
	const char *name, *text;
} causes[] = {
	{ "reads", "its checkpoint waits for slow disk reads" },
	{ "standby", "the standby has not acknowledged its checkpoint" },
	{ "writes", "the disks have not stored the writes that the guest flushed" },
	{ "lease", "the VM is frozen" },
	{ "cluster", "the cluster has not discarded the standby, which needs quorum" },
};

static pthread_mutex_t figures_lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *figures_by_vm; /* each with the time of its arrival as "at_ms" */

static json_int_t figure(const json_t *figures, const char *key)
{
	return json_integer_value(json_object_get(figures, key)) & (FIGURE_MAX - 1);
}

static const struct cause *cause_of(const json_t *figures)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(causes); i++)
		if (strcmp(cd_field_text(figures, "held_for"), causes[i].name) == 0)
			return &causes[i];
	return NULL;
}

json_t *cd_primary_figures_copy(const json_t *figures)
{
	static const char *const keys[] = { "checkpoints_per_s", "bandwidth_bps", "latency_us",
					    "pause_us", "slowed_pct" };
	const struct cause *cause = cause_of(figures);
	json_t *copy = figures ? json_object() : NULL;

	for (size_t i = 0; copy && i < CL_ARRAY_LEN(keys); i++)
		json_object_set_new(copy, keys[i], json_integer(figure(figures, keys[i])));
	/* An estimate has no age, nor has the report of a vmm from level 10. */
	if (json_object_get(figures, "held_ms"))
		json_object_set_new(copy, "held_ms", json_integer(figure(figures, "held_ms")));
	if (cause)
		json_object_set_new(copy, "held_for", json_string(cause->name));
	return copy;
}

const char *cd_primary_held_text(const json_t *figures, char out[CD_HELD_TEXT_MAX])
{
	const struct cause *cause = cause_of(figures);
	const json_int_t seconds = figure(figures, "held_ms") / 1000;

	if (!cause)
		return NULL;
	if (seconds)
		snprintf(out, CD_HELD_TEXT_MAX, "output held for %lld s: %s", seconds, cause->text);
	else
		snprintf(out, CD_HELD_TEXT_MAX, "output held: %s", cause->text);
	return out;
}

void cd_primary_figures_set(const char *vm, const json_t *reported)
{
	json_t *figures = cd_primary_figures_copy(reported);

	json_object_set_new(figures, "at_ms", json_integer((json_int_t)cd_now_ms()));
	pthread_mutex_lock(&figures_lock);
	figures_by_vm = figures_by_vm ? figures_by_vm : json_object();
	if (figures)
		json_object_set_new(figures_by_vm, vm, figures);
	else
		json_object_del(figures_by_vm, vm);
	pthread_mutex_unlock(&figures_lock);
}

/* A vmm reports the end of a silence at once, so the held output has aged until then. */
static json_t *figures_now(const json_t *stored)
{
	const json_int_t age_ms = (json_int_t)cd_now_ms() - figure(stored, "at_ms");
	json_t *figures = age_ms <= CURRENT_MS ? cd_primary_figures_copy(stored) : NULL;

	if (cause_of(figures) && figure(figures, "held_ms"))
		json_object_set_new(figures, "held_ms",
				    json_integer(figure(figures, "held_ms") + age_ms));
	return figures;
}

json_t *cd_primary_figures(void)
{
	json_t *all, *stored;
	const char *vm;

	pthread_mutex_lock(&figures_lock);
	all = figures_by_vm ? json_object() : NULL;
	json_object_foreach(figures_by_vm, vm, stored)
		json_object_set_new(all, vm, figures_now(stored));
	pthread_mutex_unlock(&figures_lock);
	return all;
}
