/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows the serial logs of the guests on this node.  Each stamp holds the hash of the one before,
 * so the newest acknowledgement of each generation vouches for all earlier ones.
 */
#include <dirent.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "clusterd/drill/drill.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/rundir.h"
#include "common/cl_cleanup.h"
#include "drill/agent/agent.h"
#include "drill/stamps/disk.h"

#define POLL_MS	   20
#define SCAN_POLLS 5u
#define RUNNING_MS 5000 /* a guest that is silent for longer has left the node */

struct log {
	struct log *next;
	char guest[CL_NAME_MAX], line[256];
	int fd;
	ino_t inode;
	size_t len;
	bool listed;
	json_t *record; /* of its newest generation; the journal owns it */
	uint64_t heard_ms;
};

static struct log *logs;

static json_t *object_at(json_t *parent, const char *key)
{
	if (!json_object_get(parent, key))
		json_object_set_new(parent, key, json_object());
	return json_object_get(parent, key);
}

static void ack_note(struct log *log, json_t *journal, const struct check_ack *ack,
		     uint64_t generation)
{
	const uint64_t now_ms = cl_now_ms();
	const json_int_t write_ms = (json_int_t)(now_ms - log->heard_ms) - CD_DRILL_INTERVAL_MS;
	char key[24];
	json_t *record;

	(void)snprintf(key, sizeof(key), "%llu", (unsigned long long)generation);
	record = object_at(object_at(json_object_get(journal, "guests"), log->guest), key);
	if ((json_int_t)ack->seq <= ctl_number(record, "seq"))
		return; /* an earlier agent has heard it */
	if (!ctl_number(record, "first_ms"))
		json_object_set_new(record, "first_ms", json_integer(wall_ms()));
	if (record == log->record && write_ms > ctl_number(record, "longest_ms"))
		json_object_set_new(record, "longest_ms", json_integer(write_ms));
	json_object_set_new(record, "last_ms", json_integer(wall_ms()));
	json_object_set_new(record, "seq", json_integer((json_int_t)ack->seq));
	json_object_set_new(record, "hash", json_sprintf("%llx", (unsigned long long)ack->hash));
	log->record = record;
	log->heard_ms = now_ms;
}

static void line_take(struct log *log)
{
	json_t *journal = journal_lock();
	struct check_ack ack;
	uint64_t generation;

	if (stamp_ack_parse(log->line, &ack, &generation)) {
		ack_note(log, journal, &ack, generation);
	} else if (log->record && !strncmp(log->line, "peers ", 6)) {
		json_object_set_new(log->record, "peers",
				    json_integer(strtoll(log->line + 6, NULL, 10)));
	}
	journal_unlock();
}

static void log_read(struct log *log)
{
	char bytes[4096];
	struct stat st;
	ssize_t count;

	if (fstat(log->fd, &st) == 0 && st.st_size < lseek(log->fd, 0, SEEK_CUR)) {
		(void)lseek(log->fd, 0, SEEK_END); /* clusterd has cut the log */
		log->len = 0;
	}
	while ((count = read(log->fd, bytes, sizeof(bytes))) > 0)
		for (ssize_t i = 0; i < count; i++) {
			if (log->len < sizeof(log->line) - 1)
				log->line[log->len++] = bytes[i];
			if (bytes[i] != '\n')
				continue;
			log->line[log->len] = 0;
			log->len = 0;
			line_take(log);
		}
}

static void log_ensure(const char *directory, const char *guest)
{
	CL_CLEANUP_FREE char *path = NULL;
	CL_CLEANUP_CLOSE int fd = -1;
	struct stat st;
	struct log *log;

	if (asprintf(&path, "%s/%s/serial.log", directory, guest) < 0)
		abort();
	fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
		return;
	for (log = logs; log && log->inode != st.st_ino; log = log->next)
		continue;
	if (!log) {
		log = malloc(sizeof(*log));
		if (!log)
			abort();
		*log = (struct log){ .next = logs, .fd = cl_steal_fd(&fd), .inode = st.st_ino };
		(void)snprintf(log->guest, sizeof(log->guest), "%.63s", guest);
		logs = log;
	}
	log->listed = true;
}

/* A log that is gone is read to its end first. */
static void logs_scan(void)
{
	char path[CD_PATH_MAX];
	DIR *directory;

	cd_path(path, sizeof(path), CD_DIR_RUN, CD_RUNDIR_NOW);
	directory = opendir(path);
	if (!directory)
		return;
	for (const struct dirent *entry; (entry = readdir(directory));)
		if (!strncmp(entry->d_name, CORE_DRILL_GUEST, strlen(CORE_DRILL_GUEST)))
			log_ensure(path, entry->d_name);
	closedir(directory);
	for (struct log **at = &logs, *log; (log = *at);) {
		if (log->listed) {
			log->listed = false;
			at = &log->next;
			continue;
		}
		log_read(log);
		*at = log->next;
		close(log->fd);
		free(log);
	}
}

static void *listen_loop(void *unused)
{
	for (unsigned turn = 0;; turn++) {
		if (turn % SCAN_POLLS == 0)
			logs_scan();
		for (struct log *log = logs; log; log = log->next)
			log_read(log);
		(void)poll(NULL, 0, POLL_MS);
	}
	return NULL;
}

void listener_start(void)
{
	pthread_t thread;

	if (pthread_create(&thread, NULL, listen_loop, NULL))
		abort();
}

json_t *listener_mark(void)
{
	json_t *running = json_object(), *records, *record;
	json_t *guests = json_object_get(journal_lock(), "guests");
	const char *guest, *generation;

	json_object_foreach(guests, guest, records) json_object_foreach(records, generation, record)
	{
		json_object_del(record, "longest_ms");
		if (ctl_number(record, "last_ms") > wall_ms() - RUNNING_MS &&
		    cd_rundir_held(CD_RUNDIR_NOW, guest) > 0)
			json_object_set_new(running, guest, json_string(generation));
	}
	journal_unlock();
	return running;
}

void listener_settle(json_int_t results)
{
	json_t *journal = journal_lock(), *records, *record;
	const char *guest, *generation;

	if (results > ctl_number(journal, "results")) {
		json_object_set_new(journal, "results", json_integer(results));
		json_object_foreach(json_object_get(journal, "guests"), guest, records)
		{
			json_object_foreach(records, generation, record)
			{
				json_object_set_new(record, "settled_seq",
						    json_integer(ctl_number(record, "seq")));
			}
		}
	}
	journal_unlock();
}

bool listener_all_wrote(const json_t *guests, json_int_t since_ms)
{
	const json_t *all = json_object_get(journal_lock(), "guests"), *generation;
	const char *guest;
	bool wrote = true;

	json_object_foreach((json_t *)guests, guest, generation) wrote &=
		ctl_number(
			json_object_get(json_object_get(all, guest), json_string_value(generation)),
			"last_ms") > since_ms;
	journal_unlock();
	return wrote;
}
