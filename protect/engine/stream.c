/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See stream.h. */
#include "protect/engine/stream.h"

int pr_stream_next(struct pr_stream *s, struct cl_record *ret_record)
{
	long count;

	while ((count = cl_record_decode(s->data + s->at, s->len - s->at, ret_record)) == 0) {
		s->len -= s->at;
		if (s->at)
			memmove(s->data, s->data + s->at, s->len);
		s->at = 0;
		count = s->fill(s->arg, s->data + s->len, sizeof(s->data) - s->len);
		if (count <= 0)
			return (int)count;
		s->len += (size_t)count;
	}
	if (count < 0)
		return pr_fail(-EBADMSG,
			       "the stream has a damaged record: kind %u, offset %lu, length %lu, "
			       "payload of %u bytes",
			       ret_record->kind, ret_record->offset, ret_record->len,
			       ret_record->payload_bytes);
	s->at += (size_t)count;
	return 1;
}
