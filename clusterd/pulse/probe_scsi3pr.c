/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Carries out the probes of a pulse LUN on all its paths at once (probe_paths.h): one thread begins
 * the probes, one finds the paths, and each path has a thread of its own.  It reports nothing else:
 * clusterd's watch explains a lost path or key.
 */
#include <string.h>

#include "clusterd/pulse/probe_paths.h"
#include "clusterd/pulse/pulsed.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/thread.h"
#include "csv/lun/lun.h"
#include "scsi3pr/array.h"

#define COMMAND_MS 10000u /* a shorter timeout would start the kernel's error recovery */
#define FIND_MS	   10000u

_Static_assert(PULSE_PATHS >= SCSI3PR_LUN_PATHS, "every path has a thread");

/* What a path is opened for. */
struct target {
	uint32_t generation; /* of the probes */
	unsigned listing;    /* changes with the LUN's list of paths */
	char id[CORE_LUN_MAX];
	struct csv_note note;
};

/* Belongs to its thread. */
struct path {
	struct prober *prober;
	struct target target;
	struct scsi3pr_dev *dev;
	struct csv_lun *lun;
};

/* d->lock guards all but the contents of path[]. */
struct prober {
	struct pulsed *d;
	unsigned slot;
	pthread_cond_t woken; /* at each tick, after a due probe has begun */
	bool usable;
	unsigned n_paths; /* that have a thread and a device; at least 1 */
	struct target target;
	struct pulse_paths paths;
	struct path path[PULSE_PATHS];
};

static void path_close(struct path *p)
{
	csv_lun_close(p->lun);
	scsi3pr_close(p->dev);
	p->lun = NULL;
	p->dev = NULL;
}

static bool key_is_registered(struct path *p)
{
	struct scsi3pr_keys keys;

	return scsi3pr_keys_read(p->dev, &keys) == 0 &&
	       scsi3pr_keys_have(&keys, p->target.note.key);
}

/*
 * Without the key nothing is written: the terms may be old, and the LUN no longer a volume.  The
 * read keeps writes off a path that is in standby or not registered.
 */
static void path_open(struct path *p, unsigned index)
{
	char error[CSV_LUN_TEXT_MAX];
	struct scsi3pr_lun found;

	if (scsi3pr_lun_find(p->target.id, &found) == 0 && index < found.n_paths &&
	    scsi3pr_open(found.path[index], COMMAND_MS, &p->dev, NULL) == 0 &&
	    key_is_registered(p) && scsi3pr_path_read(p->dev) == 0)
		(void)csv_lun_open(found.path[index], &p->lun, error);
}

static bool counters_read(struct path *p, struct pulse_probe *probe)
{
	struct csv_note notes[CL_NODES_MAX];

	if (csv_lun_notes_read(p->lun, CSV_NOTE_PULSE, notes) < 0)
		return false;
	for (const struct csv_note *note = notes; note < notes + CL_NODES_MAX; note++)
		if (note->node &&
		    memcmp(note->volume_uuid, p->target.note.volume_uuid, CL_UUID_BYTES) == 0)
			probe->counters[note->node] =
				(struct pulse_counter){ .key = note->key, .count = note->count };
	return true;
}

/* Waits for a probe.  False: the path is to be closed instead. */
static bool path_claim(struct path *p, unsigned index, struct target *ret_target)
{
	struct prober *prober = p->prober;
	bool claimed;

	pthread_mutex_lock(&prober->d->lock);
	while (!(claimed = pulse_paths_claim(&prober->paths, cd_now_ms(), index)) &&
	       !(p->dev && (!prober->usable || index >= prober->n_paths)))
		pthread_cond_wait(&prober->woken, &prober->d->lock);
	*ret_target = prober->target;
	pthread_mutex_unlock(&prober->d->lock);
	return claimed;
}

/* True if the path wrote and found the key. */
static bool path_probe(struct path *p, unsigned index)
{
	struct pulse_paths *paths = &p->prober->paths;
	struct pulsed *d = p->prober->d;
	struct pulse_probe probe;

	pthread_mutex_lock(&d->lock);
	pulse_paths_take(paths, index, &probe);
	pthread_mutex_unlock(&d->lock);
	p->target.note.count = probe.begun_ms;
	probe.written = p->lun && probe.generation == p->target.generation &&
			csv_lun_note_write(p->lun, CSV_NOTE_PULSE, &p->target.note) == 0;
	pthread_mutex_lock(&d->lock);
	pulse_paths_written(paths, index);
	pthread_mutex_unlock(&d->lock);
	probe.registered = probe.written && key_is_registered(p);
	probe.read = probe.registered && probe.reads && counters_read(p, &probe);
	pthread_mutex_lock(&d->lock);
	if (pulse_paths_end(paths, cd_now_ms(), index, &probe)) {
		pulse_probe_end(&d->pulse, cd_now_ms(), &probe);
		pulse_view_write(d->page, &d->pulse.view);
	}
	pthread_mutex_unlock(&d->lock);
	return probe.registered;
}

static void *path_run(void *arg)
{
	struct path *p = arg;
	const unsigned index = (unsigned)(p - p->prober->path);

	for (;;) {
		struct target target;
		bool claimed = path_claim(p, index, &target);

		if (!claimed || target.generation != p->target.generation ||
		    target.listing != p->target.listing)
			path_close(p);
		if (!claimed)
			continue;
		p->target = target;
		if (!p->lun)
			path_open(p, index);
		if (!path_probe(p, index))
			path_close(p);
	}
	return NULL;
}

static int path_start(struct prober *prober, unsigned index)
{
	prober->path[index].prober = prober;
	return cd_thread_start(path_run, &prober->path[index], PULSED_STACK_BYTES);
}

/* A thread of its own, because a disk without VPD pages in sysfs is asked, and may not answer. */
static void *finder_run(void *arg)
{
	struct prober *prober = arg;
	struct scsi3pr_lun known = { 0 }, found;
	uint32_t generation = 0;
	uint64_t found_ms = 0;
	unsigned threads = 1;

	for (;;) {
		struct target target;

		pthread_mutex_lock(&prober->d->lock);
		while (!prober->usable || (found_ms && prober->target.generation == generation &&
					   cd_now_ms() - found_ms < FIND_MS))
			pthread_cond_wait(&prober->woken, &prober->d->lock);
		target = prober->target;
		pthread_mutex_unlock(&prober->d->lock);
		generation = target.generation;
		found_ms = cd_now_ms();
		memset(&found, 0, sizeof(found));
		if (scsi3pr_lun_find(target.id, &found) < 0 || !found.n_paths)
			continue;
		while (threads < found.n_paths && path_start(prober, threads) == 0)
			threads++;
		pthread_mutex_lock(&prober->d->lock);
		prober->n_paths = threads < found.n_paths ? threads : found.n_paths;
		prober->target.listing += memcmp(known.path, found.path, sizeof(found.path)) != 0;
		pthread_mutex_unlock(&prober->d->lock);
		known = found;
	}
	return NULL;
}

static void *prober_run(void *arg)
{
	struct prober *prober = arg;
	struct pulsed *d = prober->d;
	const struct pulse_terms *terms = &d->config.terms;
	struct target *target = &prober->target;
	struct pulse_probe probe;

	pthread_mutex_lock(&d->lock);
	for (;;) {
		pthread_cond_wait(&d->ticked, &d->lock);
		prober->usable = terms->luns_usable & 1u << prober->slot;
		if (pulse_probe_begin(&d->pulse, cd_now_ms(), prober->slot, &probe)) {
			target->generation = probe.generation;
			memcpy(target->id, d->config.luns[prober->slot], sizeof(target->id));
			memcpy(target->note.volume_uuid, terms->volumes[prober->slot],
			       CL_UUID_BYTES);
			target->note.node = terms->self;
			target->note.key = terms->keys[terms->self];
			pulse_paths_begin(&prober->paths, &probe, prober->n_paths);
		}
		pthread_cond_broadcast(&prober->woken);
	}
	return NULL;
}

int pulsed_probes_start(struct pulsed *d)
{
	static struct prober probers[CORE_PULSE_LUNS];
	int rc = 0;

	for (unsigned slot = 0; slot < CORE_PULSE_LUNS && rc == 0; slot++) {
		struct prober *prober = &probers[slot];

		*prober = (struct prober){
			.d = d, .slot = slot, .woken = PTHREAD_COND_INITIALIZER, .n_paths = 1
		};
		rc = path_start(prober, 0);
		if (rc == 0)
			rc = cd_thread_start(finder_run, prober, PULSED_STACK_BYTES);
		if (rc == 0)
			rc = cd_thread_start(prober_run, prober, PULSED_STACK_BYTES);
	}
	return rc;
}
