/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One small JSON file per active disk, in $RUN/csvd/.  It tells the next csvd what the devices are
 * for that a killed one left, and which VMs run on a redirected disk, without a device.  A reboot
 * of the node ends it (/run).
 */
#ifndef CSV_DISKJOURNAL_H
#define CSV_DISKJOURNAL_H

#include "csv/disk/disk.h"

#include <jansson.h>

struct csv_diskjournal {
	char name[CSV_MAP_NAME_MAX]; /* of the entry */
	char map[CSV_MAP_NAME_MAX];  /* "": it had no device */
	char volume[CL_NAME_MAX];
	char path[CSV_RPC_TEXT_MAX];
	char vm[CL_NAME_MAX];
	char secret[CSV_SECRET_MAX];
	struct csv_fh fh;
	uint64_t generation;
	uint64_t size;
	bool shared;
	pid_t pid; /* 0: not known */
	uint64_t pid_start;
};

/*
 * Writes the entry that disk->journal names.  -errno: the disk must not be used, since the next
 * csvd would not know of it.
 */
int csv_diskjournal_write(const struct csvd_disk *disk);
void csv_diskjournal_remove_name(struct csvd *d, const char *name);
/*
 * Calls fn for every entry; fn may remove it.  0: fn has seen them all and returned 0 each time;
 * else the first error, and the rest is not known.  A file that can be read but does not parse is
 * skipped with a warning.
 */
int csv_diskjournal_each(struct csvd *d, int (*fn)(void *arg, const struct csv_diskjournal *j),
			 void *arg);

/* False: there is no such text, or it is too long for ret. */
bool csv_diskjournal_text(const json_t *j, const char *key, char *ret, size_t cap);
/* When the process began (clock ticks since boot); 0: not known. */
uint64_t csv_proc_start(pid_t pid);
/*
 * 1: the process lives, and *ret_pidfd (may be NULL) is its pidfd; 0: it is gone; -errno: not
 * known.
 */
int csv_proc_look(pid_t pid, uint64_t start, int *ret_pidfd);

#endif
