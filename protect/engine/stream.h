/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Cuts a byte stream into records. */
#ifndef PROTECT_STREAM_H
#define PROTECT_STREAM_H

#include "protect/engine/base.h"

struct pr_stream {
	long (*fill)(void *arg, void *data, size_t cap_bytes); /* 0: nothing now */
	void *arg;
	size_t at, len;
	uint8_t data[CL_RECORD_MAX + CL_RECORD_HEAD];
};

/* 1: a record, valid until the next call; 0: none yet; -errno. */
int pr_stream_next(struct pr_stream *s, struct cl_record *ret_record);

#endif
