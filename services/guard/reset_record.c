/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See reset_record.h. */
#include "services/guard/reset_record.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_cleanup.h"

#define STACK_BYTES (256u << 10) /* locked in memory, like all of the guard */

static void *record_write(void *arg)
{
	const struct reset_record *record = arg;
	CL_CLEANUP_CLOSE int boot_fd =
		open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	CL_CLEANUP_CLOSE int fd =
		open(record->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	char boot_id[64];
	ssize_t len = boot_fd < 0 ? -1 : read(boot_fd, boot_id, sizeof(boot_id));

	if (fd >= 0 && len > 0 && write(fd, boot_id, (size_t)len) == len)
		(void)fsync(fd);
	return NULL;
}

void reset_record_begin(struct reset_record *record, const char *dir)
{
	pthread_attr_t attr;
	struct stat st;

	if (record->begun)
		return;
	record->begun = true;
	snprintf(record->path, sizeof(record->path), "%s/reset-record", dir);
	if (lstat(record->path, &st) < 0 || pthread_attr_init(&attr))
		return;
	(void)pthread_attr_setstacksize(&attr, STACK_BYTES);
	record->joinable = pthread_create(&record->writer, &attr, record_write, record) == 0;
	pthread_attr_destroy(&attr);
}

void reset_record_clear(struct reset_record *record)
{
	CL_CLEANUP_CLOSE int fd = -1;

	if (!record->joinable)
		return;
	record->joinable = false;
	pthread_join(record->writer, NULL);
	fd = open(record->path, O_WRONLY | O_TRUNC | O_CLOEXEC);
	if (fd >= 0)
		(void)fsync(fd);
}
