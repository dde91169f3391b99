/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file-create and file-grow requests in progress, by the tag that the caller gave them. */
#ifndef CSV_FILE_WORK_H
#define CSV_FILE_WORK_H

#include <stdbool.h>
#include <stdint.h>

struct csv_file_work {
	struct csv_file_work *next;
	uint64_t tag, size_bytes;
	uint64_t first_bytes, done_bytes; /* the first and the latest report */
	bool cancelled;
};

void csv_file_work_begin(struct csv_file_work *work, uint64_t tag, uint64_t size_bytes);
void csv_file_work_end(struct csv_file_work *work);
/* False: the work was cancelled. */
bool csv_file_work_report(struct csv_file_work *work, uint64_t done_bytes);
/* The progress in percent; 0 if no request has that tag. */
unsigned csv_file_work_poll(uint64_t tag, bool cancel);

#endif
