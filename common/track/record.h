/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The records of a vmm's feed, the link between sites, and a replica's logs
 * (docs/formats/replica.md). */
#ifndef CL_TRACK_RECORD_H
#define CL_TRACK_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define CL_RECORD_HEAD 32u
#ifndef CL_RECORD_MAX		 /* smaller buffers make the fuzzer faster */
#define CL_RECORD_MAX (1u << 20) /* of the payload, and of a range that is read or written */
#endif
#define CL_RECORD_OFFSET_MAX (1ull << 47)

enum cl_record_kind {
	CL_RECORD_WRITE = 1, /* without a payload: zeros */
	CL_RECORD_READ,
	CL_RECORD_CHANGES,
	CL_RECORD_CUT,
	CL_RECORD_DISCARD,
	CL_RECORD_LOST,
	CL_RECORD_HASH,
	CL_RECORD_MESSAGE,
	CL_RECORD_MANIFEST,
	CL_RECORD_POSITION,
	CL_RECORD_COMMIT,
	CL_RECORD_ACK,
	CL_RECORD_MEMORY,
	CL_RECORD_NEXT,
	CL_RECORD_KINDS,
};

/* The flags of a CUT request. All but KEEP begin a new stream of writes. */
enum cl_cut_mode { CL_CUT_KEEP, CL_CUT_QUIET, CL_CUT_FOLLOW, CL_CUT_THROTTLE };

struct cl_record {
	uint16_t kind, flags;
	uint32_t disk; /* its key */
	uint64_t offset, len;
	uint32_t payload_bytes;
	uint32_t check;	     /* only in files */
	const void *payload; /* borrowed */
};

void cl_record_encode(const struct cl_record *record, uint8_t head[CL_RECORD_HEAD]);
/* The length of the first record in data; 0 if it is incomplete; -EBADMSG. */
long cl_record_decode(const void *data, size_t len_bytes, struct cl_record *ret);

static inline bool cl_is_zero(const void *data, size_t len_bytes)
{
	const uint8_t *bytes = data;

	return !len_bytes || (!bytes[0] && !memcmp(bytes, bytes + 1, len_bytes - 1));
}

#endif
