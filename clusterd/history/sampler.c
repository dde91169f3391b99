/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides which counters can be compared: those of one process on one node.  Everything else is
 * NAN, never zero.  The answers come from other nodes and from vmms, so any value may be wrong.
 */
#include "clusterd/history/sampler.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/system/field.h"

struct cd_reading {
	int64_t id, node_id;
	uint64_t generation;
	double at_us; /* the reporting node's monotonic clock; 0: no reading */
	double counter[CD_METRIC_COUNT];
};

struct round {
	const struct cd_sampler *previous;
	const struct cd_roster *roster;
	struct cd_reading *readings; /* in the roster's order: VMs, then nodes */
	struct cd_sample *samples;
	size_t sample_count;
};

static double counter_read(const json_t *object, const char *key)
{
	const json_t *value = json_object_get(object, key);

	return json_is_integer(value) && json_integer_value(value) >= 0 ? json_number_value(value)
									: NAN;
}

static double devices_sum(const json_t *vm, const char *kind, const char *key)
{
	const json_t *devices = json_object_get(vm, kind);
	double sum = json_is_array(devices) ? 0 : NAN;

	for (size_t i = 0; i < json_array_size(devices); i++)
		sum += counter_read(json_array_get(devices, i), key);
	return sum;
}

static int reading_compare(const void *a, const void *b)
{
	const struct cd_reading *left = a, *right = b;

	return (left->id > right->id) - (left->id < right->id);
}

/* NULL if the previous poll has no comparable reading. */
static struct cd_sample *sample_add(struct round *round, const struct cd_reading *now)
{
	const struct cd_reading *before;
	struct cd_sample *sample;
	double span_ms;

	if (!round->previous->count)
		return NULL;
	before = bsearch(now, round->previous->readings, round->previous->count, sizeof(*now),
			 reading_compare);
	if (!before || before->node_id != now->node_id || before->generation != now->generation ||
	    now->counter[CD_METRIC_CPU] < before->counter[CD_METRIC_CPU])
		return NULL;
	span_ms = (now->at_us - before->at_us) / 1000;
	if (span_ms < 1 || span_ms > CD_SAMPLE_SPAN_MAX_MS)
		return NULL;
	sample = &round->samples[round->sample_count++];
	sample->id = now->id;
	sample->span_ms = (int64_t)(span_ms + 0.5);
	for (unsigned m = 0; m < CD_METRIC_COUNT; m++) {
		double increase = now->counter[m] - before->counter[m];

		sample->value[m] = increase >= 0 ? increase * 1000 / (double)sample->span_ms : NAN;
	}
	sample->value[CD_METRIC_MEMORY] = now->counter[CD_METRIC_MEMORY];
	return sample;
}

static const struct cd_sample *vm_take(struct round *round, const struct cd_subject *node,
				       double at_us, const json_t *json)
{
	const struct cd_roster *roster = round->roster;
	const struct cd_subject *vm =
		cd_subject_find(roster->vms, roster->vm_count, cd_field_text(json, "name"));
	json_int_t generation = json_integer_value(json_object_get(json, "generation"));
	struct cd_reading *reading;

	/* Both nodes of a migration report the VM.  Only the node that runs the guest counts. */
	if (!vm || strcmp(vm->node, node->name) != 0 || vm->generation != (uint64_t)generation)
		return NULL;
	reading = &round->readings[vm - roster->vms];
	if (reading->at_us > 0)
		return NULL;
	*reading = (struct cd_reading){ vm->id, node->id, vm->generation, at_us, { 0 } };
	reading->counter[CD_METRIC_CPU] = counter_read(json, "cpu_us") / 1e6;
	reading->counter[CD_METRIC_MEMORY] = counter_read(json, "resident");
	reading->counter[CD_METRIC_DISK_READ] = devices_sum(json, "disks", "read_bytes");
	reading->counter[CD_METRIC_DISK_WRITE] = devices_sum(json, "disks", "write_bytes");
	reading->counter[CD_METRIC_NET_IN] = devices_sum(json, "nets", "in_bytes");
	reading->counter[CD_METRIC_NET_OUT] = devices_sum(json, "nets", "out_bytes");
	return sample_add(round, reading);
}

/* A node's disk and network traffic is the sum over those of its VMs that were measured. */
static void traffic_add(struct cd_sample *node, const struct cd_sample *vm)
{
	for (unsigned m = CD_METRIC_DISK_READ; m < CD_METRIC_COUNT; m++) {
		if (isnan(node->value[m]))
			node->value[m] = vm->value[m];
		else if (!isnan(vm->value[m]))
			node->value[m] += vm->value[m];
	}
}

static void node_take(struct round *round, const json_t *json)
{
	const struct cd_roster *roster = round->roster;
	const struct cd_subject *node =
		cd_subject_find(roster->nodes, roster->node_count, cd_field_text(json, "node"));
	const json_t *vms = json_object_get(json, "vms");
	double at_us = counter_read(json, "at_us");
	struct cd_reading *reading;
	struct cd_sample *sample;

	if (!node || isnan(at_us) || at_us == 0 || !json_is_array(vms))
		return;
	reading = &round->readings[roster->vm_count + (size_t)(node - roster->nodes)];
	if (reading->at_us > 0)
		return;
	*reading = (struct cd_reading){ node->id, node->id, node->generation, at_us, { 0 } };
	reading->counter[CD_METRIC_CPU] = counter_read(json, "busy_us") / 1e6;
	reading->counter[CD_METRIC_MEMORY] = counter_read(json, "memory_used");
	sample = sample_add(round, reading);
	for (unsigned m = CD_METRIC_DISK_READ; sample && m < CD_METRIC_COUNT; m++)
		sample->value[m] = json_array_size(vms) ? NAN : 0;
	for (size_t i = 0; i < json_array_size(vms); i++) {
		const struct cd_sample *vm = vm_take(round, node, at_us, json_array_get(vms, i));

		if (sample && vm)
			traffic_add(sample, vm);
	}
}

struct cd_sample *cd_sampler_take(struct cd_sampler *sampler, const struct cd_roster *roster,
				  const json_t *answers, size_t *ret_count)
{
	size_t capacity = roster->vm_count + CL_NODES_MAX;
	struct round round = {
		.previous = sampler,
		.roster = roster,
		.readings = calloc(capacity, sizeof(struct cd_reading)),
		.samples = calloc(capacity, sizeof(struct cd_sample)),
	};

	if (!round.readings || !round.samples)
		abort();
	for (size_t i = 0; i < json_array_size(answers); i++)
		node_take(&round, json_array_get(answers, i));
	qsort(round.readings, capacity, sizeof(*round.readings), reading_compare);
	free(sampler->readings);
	*sampler = (struct cd_sampler){ round.readings, capacity };
	*ret_count = round.sample_count;
	return round.samples;
}
