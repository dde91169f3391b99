/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Carries out the probes of one pulse LUN, one at a time, on one path. It reports nothing else:
 * clusterd's watch explains a lost path or key.
 */
#include <poll.h>
#include <string.h>

#include "clusterd/pulse/pulsed.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/thread.h"
#include "csv/lun/lun.h"
#include "scsi3pr/scsi3pr.h"

#define COMMAND_MS 10000u /* a shorter timeout would start the kernel's error recovery */

struct prober {
	struct pulsed *d;
	unsigned slot, next_path, failures;
	uint32_t generation; /* of the open path */
	char id[CORE_LUN_MAX];
	struct csv_note note;
	struct scsi3pr_dev *dev;
	struct csv_lun *lun;
};

static void path_close(struct prober *p)
{
	csv_lun_close(p->lun);
	scsi3pr_close(p->dev);
	p->lun = NULL;
	p->dev = NULL;
}

static bool key_is_registered(struct prober *p)
{
	struct scsi3pr_keys keys;

	return scsi3pr_keys_read(p->dev, &keys) == 0 && scsi3pr_keys_have(&keys, p->note.key);
}

/* Without the key nothing is written: the terms may be old, and the LUN no longer a volume. */
static bool path_open(struct prober *p)
{
	char error[CSV_LUN_TEXT_MAX];
	struct scsi3pr_lun found;
	const char *path;

	if (scsi3pr_lun_find(p->id, &found) < 0 || !found.n_paths)
		return false;
	path = found.path[p->next_path++ % found.n_paths];
	return scsi3pr_open(path, COMMAND_MS, &p->dev, NULL) == 0 && key_is_registered(p) &&
	       csv_lun_open(path, &p->lun, error) == 0;
}

static bool counters_read(struct prober *p, struct pulse_probe *probe)
{
	struct csv_note notes[CL_NODES_MAX];

	if (csv_lun_notes_read(p->lun, CSV_NOTE_PULSE, notes) < 0)
		return false;
	for (const struct csv_note *note = notes; note < notes + CL_NODES_MAX; note++)
		if (note->node &&
		    memcmp(note->volume_uuid, p->note.volume_uuid, CL_UUID_BYTES) == 0)
			probe->counters[note->node] =
				(struct pulse_counter){ .key = note->key, .count = note->count };
	return true;
}

static void probe_run(struct prober *p, struct pulse_probe *probe)
{
	if (p->generation != probe->generation)
		path_close(p);
	p->generation = probe->generation;
	p->note.count = probe->begun_ms;
	probe->written = (p->lun || path_open(p)) &&
			 csv_lun_note_write(p->lun, CSV_NOTE_PULSE, &p->note) == 0;
	probe->registered = probe->written && key_is_registered(p);
	probe->read = probe->registered && probe->reads && counters_read(p, probe);
	p->failures = probe->registered ? 0 : p->failures + 1;
}

/* Waits for the next tick. False: no probe is due. */
static bool probe_take(struct prober *p, struct pulse_probe *ret_probe, bool *ret_usable)
{
	const struct pulse_terms *terms = &p->d->config.terms;
	bool due;

	pthread_mutex_lock(&p->d->lock);
	pthread_cond_wait(&p->d->ticked, &p->d->lock);
	due = pulse_probe_begin(&p->d->pulse, cd_now_ms(), p->slot, ret_probe);
	*ret_usable = terms->luns_usable & 1u << p->slot;
	memcpy(p->id, p->d->config.luns[p->slot], sizeof(p->id));
	memcpy(p->note.volume_uuid, terms->volumes[p->slot], CL_UUID_BYTES);
	p->note.node = terms->self;
	p->note.key = terms->keys[terms->self];
	pthread_mutex_unlock(&p->d->lock);
	return due;
}

static void *prober_run(void *arg)
{
	struct prober *p = arg;
	struct pulse_probe probe;
	bool usable;

	for (;;) {
		if (probe_take(p, &probe, &usable)) {
			probe_run(p, &probe);
			pthread_mutex_lock(&p->d->lock);
			pulse_probe_end(&p->d->pulse, cd_now_ms(), &probe);
			pulse_view_write(p->d->page, &p->d->pulse.view);
			pthread_mutex_unlock(&p->d->lock);
		}
		if (!usable || p->failures)
			path_close(p);
		/* Every path was tried. Finding them reads all of sysfs, at real-time priority. */
		if (p->failures > SCSI3PR_LUN_PATHS)
			poll(NULL, 0, PULSE_IDLE_MS);
	}
	return NULL;
}

int pulsed_probes_start(struct pulsed *d)
{
	static struct prober probers[CORE_PULSE_LUNS];
	int rc = 0;

	for (unsigned slot = 0; slot < CORE_PULSE_LUNS && rc == 0; slot++) {
		probers[slot] = (struct prober){ .d = d, .slot = slot };
		rc = cd_thread_start(prober_run, &probers[slot], PULSED_STACK_BYTES);
	}
	return rc;
}
