/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See log.h. A checksum covers the record's place, so a record is valid nowhere else. */
#include "protect/engine/log.h"

#include <stdio.h>

#define CHECK_BYTES 4u

const char *pr_log_name(const char *stem, uint64_t number, char out[PR_LOG_NAME])
{
	snprintf(out, PR_LOG_NAME, "%s.%llu", stem, (unsigned long long)number);
	return out;
}

void pr_log_open(struct pr_log *log, struct pr_dir *dir, const char *stem, uint64_t number,
		 uint64_t at)
{
	*log = (struct pr_log){ .dir = dir,
				.number = number,
				.at = at,
				.buffered_at = at,
				.buffer = log->buffer ? log->buffer : malloc(PR_LOG_BUFFER) };
	if (!log->buffer)
		abort();
	pr_log_name(stem, number, log->name);
}

int pr_log_resume(struct pr_log *log, struct pr_dir *dir, const char *stem, uint64_t number,
		  uint64_t at)
{
	pr_log_open(log, dir, stem, number, at);
	return pr_file_truncate(dir, log->name, at);
}

void pr_log_close(struct pr_log *log)
{
	free(log->buffer);
	*log = (struct pr_log){ 0 };
}

static uint32_t check_of(const struct pr_log *log, const uint8_t *record, size_t len_bytes)
{
	return (uint32_t)pr_hash(log->number << 40 ^ log->at, record + CHECK_BYTES,
				 len_bytes - CHECK_BYTES);
}

int pr_log_next(struct pr_log *log, struct cl_record *ret_record)
{
	const uint64_t skip = log->at - log->buffered_at;
	long len = skip < log->buffered_bytes
			   ? cl_record_decode(log->buffer + skip, log->buffered_bytes - skip,
					      ret_record)
			   : 0;

	if (!len) {
		len = pr_file_read(log->dir, log->name, log->at, log->buffer, PR_LOG_BUFFER);
		if (len < 0)
			return (int)len;
		log->buffered_at = log->at;
		log->buffered_bytes = (size_t)len;
		len = cl_record_decode(log->buffer, log->buffered_bytes, ret_record);
	}
	if (len <= 0 ||
	    ret_record->check !=
		    check_of(log, log->buffer + (log->at - log->buffered_at), (size_t)len))
		return 0;
	log->at += (uint64_t)len;
	return 1;
}

int pr_log_expect(struct pr_log *log, struct cl_record *ret_record)
{
	const int rc = pr_log_next(log, ret_record);

	if (rc == 0)
		return pr_fail(-EUCLEAN, "the replica's file %s is damaged at byte %llu", log->name,
			       (unsigned long long)log->at);
	return MIN(rc, 0);
}

static int buffer_write(struct pr_log *log)
{
	const int rc = pr_file_write(log->dir, log->name, log->buffered_at, log->buffer,
				     log->buffered_bytes);

	log->buffered_at = log->at;
	log->buffered_bytes = 0;
	return rc;
}

int pr_log_append(struct pr_log *log, const struct cl_record *record)
{
	const size_t len = CL_RECORD_HEAD + record->payload_bytes;
	uint8_t *out = log->buffer + log->buffered_bytes;
	struct cl_record sealed = *record;

	cl_record_encode(record, out);
	if (record->payload_bytes)
		memcpy(out + CL_RECORD_HEAD, record->payload, record->payload_bytes);
	sealed.check = check_of(log, out, len);
	cl_record_encode(&sealed, out);
	log->buffered_bytes += len;
	log->at += len;
	return log->buffered_bytes >= CL_RECORD_MAX ? buffer_write(log) : 0;
}

int pr_log_sync(struct pr_log *log)
{
	const int rc = buffer_write(log);

	return rc < 0 ? rc : pr_file_sync(log->dir, log->name);
}
