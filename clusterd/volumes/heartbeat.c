/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One thread a LUN, beside the watch over its registration: a write that hangs must not keep that from seeing a fence.
 *
 *   each second    write the own block, read the others', read the own mail
 *   a mail for us  the core is told, and ends this node's VMs; then the own block says so
 *   asked for      whoever is about to fence a node whose block still changes writes it a mail and waits
 *
 * The LUN stays open: closing a disk that was open for writing makes udev look at it again.
 */
#include "clusterd/volumes/heartbeat.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "clusterd/core/timing.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/thread.h"
#include "clusterd/volumes/share.h"
#include "common/cl_log.h"
#include "csv/lun/lun.h"
#include "scsi3pr/scsi3pr.h"

#define ASKED_MS 200u /* how often the LUN is looked at while somebody waits for a node's word, ... */
#define WORD_MS	 50   /* ... and how often who waits looks whether it is there */

struct seen {
	uint64_t key, count;
	uint64_t moved_ms; /* when the count was seen to change; 0: never */
	bool ended;
	uint32_t flags;
	uint64_t asked; /* key of the node that is to end its VMs; 0: nobody waits for that */
};

struct cd_heartbeat {
	struct cd_heartbeat_at at;
	struct cd *cd;
	int wake_fd;
	atomic_bool stop;
	struct cd_heartbeat *next;
	struct seen seen[CL_NODES_MAX + 1]; /* guarded by lock */
	/* the thread's */
	struct csv_lun *lun;
	unsigned path;
	bool silent;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards all, each one's seen[] and ended_key */
static struct cd_heartbeat *all;
static uint64_t ended_key;
static atomic_uint own_flags; /* CSV_BEAT_SERVES and CSV_BEAT_RESTARTS */

static void wake(struct cd_heartbeat *h)
{
	uint64_t one = 1;

	if (write(h->wake_fd, &one, sizeof(one)) < 0 && errno != EAGAIN)
		abort();
}

/* ---- the thread ----------------------------------------------------------------------------- */

struct mail {
	struct cd *cd;
	uint64_t key;
};

static void mail_run(void *arg)
{
	struct mail *mail = arg;

	cd_host_end_asked(mail->cd, mail->key);
	free(mail);
}

static void mail_read(struct cd_heartbeat *h)
{
	struct csv_note note;
	struct mail *mail;
	bool ended;

	if (csv_lun_note_read(h->lun, CSV_NOTE_MAIL, h->at.node, &note) < 0 || note.key != h->at.key ||
	    memcmp(note.volume_uuid, h->at.uuid, CL_UUID_BYTES) != 0)
		return;
	pthread_mutex_lock(&lock);
	ended = ended_key == h->at.key;
	pthread_mutex_unlock(&lock);
	if (ended)
		return;
	mail = calloc(1, sizeof(*mail));
	if (!mail)
		abort();
	*mail = (struct mail){ h->cd, note.key };
	cd_loop_calls_add(h->cd->calls, mail_run, mail);
}

static void others_read(struct cd_heartbeat *h)
{
	struct csv_note notes[CL_NODES_MAX];
	uint64_t now_ms = cd_now_ms();

	if (csv_lun_notes_read(h->lun, CSV_NOTE_BEAT, notes) < 0)
		return;
	pthread_mutex_lock(&lock);
	for (unsigned id = 1; id <= CL_NODES_MAX; id++) {
		const struct csv_note *note = &notes[id - 1];
		struct seen *s = &h->seen[id];

		if (note->node != id || memcmp(note->volume_uuid, h->at.uuid, CL_UUID_BYTES) != 0)
			continue;
		/* After this node's own outage, a step or two are the other's last beats before it. */
		if (s->key == note->key && note->count - s->count > (h->silent ? 2 : 0))
			s->moved_ms = now_ms;
		else if (s->key != note->key)
			s->moved_ms = 0;
		s->key = note->key;
		s->count = note->count;
		s->ended = note->flags & CSV_BEAT_ENDED;
		s->flags = note->flags;
	}
	pthread_mutex_unlock(&lock);
}

/* True if somebody waits for an answer. */
static bool mails_write(struct cd_heartbeat *h)
{
	struct csv_note note = { 0 };
	bool waits = false;

	memcpy(note.volume_uuid, h->at.uuid, CL_UUID_BYTES);
	for (note.node = 1; note.node <= CL_NODES_MAX; note.node++) {
		pthread_mutex_lock(&lock);
		note.key = h->seen[note.node].asked;
		pthread_mutex_unlock(&lock);
		if (!note.key)
			continue;
		waits = true;
		(void)csv_lun_note_write(h->lun, CSV_NOTE_MAIL, &note); /* again the next time, if it failed */
	}
	return waits;
}

static int beat_write(struct cd_heartbeat *h, uint64_t count)
{
	struct csv_note note = { .node = h->at.node, .key = h->at.key, .count = count };

	memcpy(note.volume_uuid, h->at.uuid, CL_UUID_BYTES);
	pthread_mutex_lock(&lock);
	if (ended_key == h->at.key)
		note.flags |= CSV_BEAT_ENDED;
	pthread_mutex_unlock(&lock);
	note.flags |= atomic_load(&own_flags);
	return csv_lun_note_write(h->lun, CSV_NOTE_BEAT, &note);
}

/* By the next path, once one has failed. */
static int lun_open(struct cd_heartbeat *h, char *error)
{
	struct scsi3pr_lun lun;
	int rc = cd_volume_paths(h->at.lun, &lun);

	if (rc < 0 || !lun.n_paths) {
		snprintf(error, CSV_LUN_TEXT_MAX, "LUN not found: %s", strerror(rc < 0 ? -rc : ENODEV));
		return rc < 0 ? rc : -ENODEV;
	}
	return csv_lun_open(lun.path[h->path++ % lun.n_paths], &h->lun, error);
}

/* True if it is to look again soon. */
static bool beat(struct cd_heartbeat *h, uint64_t count)
{
	char error[CSV_LUN_TEXT_MAX] = "";
	bool soon = false;
	int rc = h->lun ? 0 : lun_open(h, error);

	if (rc == 0)
		rc = beat_write(h, count);
	if (rc == 0) {
		mail_read(h);
		others_read(h);
		soon = mails_write(h);
	}
	/* An open descriptor would keep an evicted node from releasing a share. */
	if (rc < 0 || core_is_share(h->at.lun)) {
		csv_lun_close(h->lun);
		h->lun = NULL;
	}
	/* Without its key the watch tells more. */
	if (rc < 0 && rc != -EBADE && !h->silent)
		cl_warning("volume %s: this node's heartbeat cannot be written: %s", h->at.volume,
			   error[0] ? error : strerror(-rc));
	h->silent = rc < 0;
	return soon;
}

static void *heartbeat_thread(void *arg)
{
	struct cd_heartbeat *h = arg;
	uint64_t count = cd_wall_ms(); /* another one than that of the process before */

	while (!atomic_load(&h->stop)) {
		struct pollfd pfd = { .fd = h->wake_fd, .events = POLLIN };
		bool soon = beat(h, ++count);
		uint64_t woken;

		if (poll(&pfd, 1, soon ? ASKED_MS : CD_HEARTBEAT_MS) > 0 && read(h->wake_fd, &woken, sizeof(woken)) < 0)
			continue;
	}
	/* Whoever stopped it has done with it. */
	pthread_mutex_lock(&lock);
	pthread_mutex_unlock(&lock);
	csv_lun_close(h->lun);
	close(h->wake_fd);
	free(h);
	return NULL;
}

/* ---- for the others ------------------------------------------------------------------------- */

struct cd_heartbeat *cd_heartbeat_start(struct cd *cd, const struct cd_heartbeat_at *at)
{
	struct cd_heartbeat *h = calloc(1, sizeof(*h));

	if (!h)
		return NULL;
	h->at = *at;
	h->cd = cd;
	h->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (h->wake_fd < 0 || cd_thread_start(heartbeat_thread, h, 0) != 0) {
		cl_error("volume %s: cannot create the disk heartbeat thread", at->volume);
		if (h->wake_fd >= 0)
			close(h->wake_fd);
		free(h);
		return NULL;
	}
	pthread_mutex_lock(&lock);
	h->next = all;
	all = h;
	pthread_mutex_unlock(&lock);
	return h;
}

void cd_heartbeat_stop(struct cd_heartbeat *heartbeat)
{
	if (!heartbeat)
		return;
	pthread_mutex_lock(&lock);
	for (struct cd_heartbeat **p = &all; *p; p = &(*p)->next)
		if (*p == heartbeat) {
			*p = heartbeat->next;
			break;
		}
	atomic_store(&heartbeat->stop, true);
	wake(heartbeat);
	pthread_mutex_unlock(&lock);
}

void cd_heartbeat_ended(uint64_t key)
{
	pthread_mutex_lock(&lock);
	ended_key = key;
	for (struct cd_heartbeat *h = all; h; h = h->next)
		wake(h);
	pthread_mutex_unlock(&lock);
}

static bool moves(const struct seen *s)
{
	return s->moved_ms && cd_now_ms() - s->moved_ms < CORE_HEARTBEAT_ALIVE_MS;
}

void cd_heartbeats_announce(uint32_t flags)
{
	atomic_store(&own_flags, flags);
}

void cd_heartbeats_stopped(uint16_t nodes)
{
	pthread_mutex_lock(&lock);
	for (struct cd_heartbeat *h = all; h && nodes; h = h->next)
		for (unsigned id = 1; id <= CL_NODES_MAX; id++)
			if (nodes & CORE_NODE_BIT(id))
				h->seen[id].moved_ms = 0;
	pthread_mutex_unlock(&lock);
}

uint16_t cd_heartbeats_alive(uint32_t flags)
{
	uint16_t set = 0;

	pthread_mutex_lock(&lock);
	for (struct cd_heartbeat *h = all; h; h = h->next)
		for (unsigned id = 1; id <= CL_NODES_MAX; id++)
			if (moves(&h->seen[id]) && (h->seen[id].flags & flags) == flags && !(flags && h->seen[id].ended))
				set |= (uint16_t)(1u << (id - 1));
	pthread_mutex_unlock(&lock);
	return set;
}

enum word { WORD_NONE, WORD_AWAITED, WORD_GIVEN };

/* How it is, and whether a mail is to be there. */
static enum word word_of(const char *volume, uint8_t node, uint64_t key, bool ask)
{
	enum word word = WORD_NONE;

	pthread_mutex_lock(&lock);
	for (struct cd_heartbeat *h = all; h; h = h->next) {
		struct seen *s = &h->seen[node];
		bool asked = s->asked != 0;

		if (strcmp(h->at.volume, volume) != 0)
			continue;
		if (s->key == key && s->ended)
			word = WORD_GIVEN;
		else if (s->key == key && moves(s))
			word = WORD_AWAITED;
		s->asked = ask && word == WORD_AWAITED ? key : 0;
		if (s->asked && !asked)
			wake(h);
	}
	pthread_mutex_unlock(&lock);
	return word;
}

bool cd_heartbeat_ask(const char *volume, uint8_t node, uint64_t key, uint32_t wait_ms, const atomic_bool *cancelled)
{
	uint64_t until_ms = cd_now_ms() + wait_ms;

	if (!wait_ms)
		return false;
	while (word_of(volume, node, key, true) == WORD_AWAITED && cd_now_ms() < until_ms && !atomic_load(cancelled))
		poll(NULL, 0, WORD_MS);
	return word_of(volume, node, key, false) == WORD_GIVEN;
}
