/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A file of records with checksums: a segment of the journal, or a recovery point's undo log. */
#ifndef PROTECT_LOG_H
#define PROTECT_LOG_H

#include "protect/engine/storage.h"

#define PR_LOG_BUFFER (4 * CL_RECORD_MAX)
#define PR_LOG_NAME   40u
#define PR_LOG_AUTO   __attribute__((cleanup(pr_log_close))) struct pr_log

/* Either reads or appends. Zeroed, it is closed. */
struct pr_log {
	struct pr_dir *dir;
	char name[PR_LOG_NAME];
	uint64_t number, at; /* at: the offset of the next record */
	uint64_t buffered_at;
	size_t buffered_bytes;
	uint8_t *buffer;
};

const char *pr_log_name(const char *stem, uint64_t number, char out[PR_LOG_NAME]);
void pr_log_open(struct pr_log *log, struct pr_dir *dir, const char *stem, uint64_t number,
		 uint64_t at);
/* For appending: cuts the file off at `at`. */
int pr_log_resume(struct pr_log *log, struct pr_dir *dir, const char *stem, uint64_t number,
		  uint64_t at);
void pr_log_close(struct pr_log *log);
/* 1: a record, valid until the next call; 0: the end, or damage; -errno. */
int pr_log_next(struct pr_log *log, struct cl_record *ret_record);
/* The same where a record must follow: 0, or -EUCLEAN for damage. */
int pr_log_expect(struct pr_log *log, struct cl_record *ret_record);
int pr_log_append(struct pr_log *log, const struct cl_record *record);
int pr_log_sync(struct pr_log *log);

#endif
