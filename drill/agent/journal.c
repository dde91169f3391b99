/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The journal is on the node's own disk, so what the guests were told survives a power cut and
 * does not depend on the array under test.  Its last `alive_ms` is the time of the node's death.
 */
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>

#include "clusterd/drill/drill.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "drill/agent/agent.h"

#define STORE_MS 250

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER, file_lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *journal;
static char path[CD_PATH_MAX];

json_t *journal_lock(void)
{
	pthread_mutex_lock(&lock);
	return journal;
}

void journal_unlock(void)
{
	pthread_mutex_unlock(&lock);
}

void journal_note(const char *key, json_t *value)
{
	json_object_set_new(json_object_get(journal_lock(), "order"), key, value);
	journal_unlock();
}

void journal_store(void)
{
	CL_CLEANUP_FREE char *text = NULL;

	pthread_mutex_lock(&file_lock);
	json_object_set_new(journal_lock(), "alive_ms", json_integer(wall_ms()));
	text = json_dumps(journal, JSON_COMPACT);
	journal_unlock();
	if (text) /* after a failure the worker finds the journal stale */
		(void)cd_file_write(path, 0600, text, strlen(text));
	pthread_mutex_unlock(&file_lock);
}

static void *store_loop(void *unused)
{
	for (;;) {
		journal_store();
		(void)poll(NULL, 0, STORE_MS);
	}
	return NULL;
}

void journal_open(json_int_t task)
{
	char boot[64];
	pthread_t thread;

	cd_path(path, sizeof(path), CD_DIR_STATE, CD_DRILL_JOURNAL);
	(void)cl_attribute_read(boot, sizeof(boot), "/proc/sys/kernel/random/boot_id");
	journal = json_load_file(path, 0, NULL);
	if (ctl_number(journal, "task") != task) {
		json_decref(journal);
		journal = json_pack("{s:I s:{} s:{}}", "task", task, "guests", "order");
	} else if (!ctl_is(journal, "boot", boot)) {
		const json_int_t died_ms = ctl_number(journal, "alive_ms");
		const json_int_t booted_ms = wall_ms() - (json_int_t)cl_clock_ms(CLOCK_BOOTTIME);

		journal_note("died_ms", json_integer(died_ms));
		/* A container has the uptime of its host. */
		journal_note("booted_ms", json_integer(booted_ms > died_ms ? booted_ms : died_ms));
	}
	json_object_set_new(journal, "boot", json_string(boot));
	if (pthread_create(&thread, NULL, store_loop, NULL))
		abort();
}

/* Keeps the file's lock, so that nothing is stored again. */
void journal_close(void)
{
	pthread_mutex_lock(&file_lock);
	(void)unlink(path);
}
