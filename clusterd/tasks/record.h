/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * RUN/tasks/ID, through which clusterd and a worker communicate: a struct cd_task_record, then the
 * request as JSON.  The worker holds an flock on the file while it lives, so a restarted clusterd
 * finds its workers and their results.  Deleting the file cancels the worker.
 */
#ifndef CD_TASK_RECORD_H
#define CD_TASK_RECORD_H

#include <stddef.h>
#include <unistd.h>

#include "clusterd/core/core.h"

#define CD_TASK_FD 3 /* the worker's descriptor of the file */

struct cd_task_record {
	uint8_t launched, cancel; /* written by clusterd; the rest by the worker */
	uint8_t progress;
	uint8_t done;
	char text[CORE_TEXT_MAX];
};

#define CD_TASK_AT(member) ((off_t)offsetof(struct cd_task_record, member))

static inline bool cd_task_record_set(int fd, off_t at, uint8_t value)
{
	return pwrite(fd, &value, 1, at) == 1;
}

static inline bool cd_task_record_read(int fd, struct cd_task_record *ret)
{
	bool whole = pread(fd, ret, sizeof(*ret), 0) == (ssize_t)sizeof(*ret);

	ret->text[sizeof(ret->text) - 1] = '\0';
	return whole;
}

#endif
