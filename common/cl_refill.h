/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The messages between a vmm and the worker of its instant restore (docs/formats/instant.md). */
#ifndef CL_REFILL_H
#define CL_REFILL_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

#define CL_REFILL_BLOCK	     (2u << 20) /* of an incomplete VHDX */
#define CL_REFILL_BLOCKS_MAX 4096u /* in one range, which bounds the vmm's work for a message */
#define CL_REFILL_HEAD	     24u

enum cl_refill_kind {
	/* From the worker. */
	CL_REFILL_DATA = 1, /* one block, whose bytes follow */
	CL_REFILL_ZERO,
	CL_REFILL_DAMAGED, /* the requests that wait for the range fail; the range stays absent */
	CL_REFILL_QUERY,
	/* From the vmm. */
	CL_REFILL_WANT,	  /* the guest waits for this block */
	CL_REFILL_ABSENT, /* answers QUERY: the first absent block, or the end of the range */
};

/* A range consists of whole blocks; only the last block of a disk may be shorter. */
struct cl_refill {
	uint32_t kind;
	uint32_t key; /* of the disk */
	uint64_t offset_bytes, len_bytes;
};

static inline void cl_refill_encode(const struct cl_refill *m, uint8_t head[CL_REFILL_HEAD])
{
	const uint64_t words_le[] = { htole64(m->kind | (uint64_t)m->key << 32),
				      htole64(m->offset_bytes), htole64(m->len_bytes) };

	memcpy(head, words_le, sizeof(words_le));
}

/* The receiver validates the members. */
static inline struct cl_refill cl_refill_decode(const uint8_t head[CL_REFILL_HEAD])
{
	uint64_t words_le[3];

	memcpy(words_le, head, sizeof(words_le));
	return (struct cl_refill){ .kind = (uint32_t)le64toh(words_le[0]),
				   .key = (uint32_t)(le64toh(words_le[0]) >> 32),
				   .offset_bytes = le64toh(words_le[1]),
				   .len_bytes = le64toh(words_le[2]) };
}

/* The parent id of an incomplete VHDX ties the file to one disk of one backup. */
static inline void cl_refill_id_make(uint64_t backup, uint32_t key, uint8_t id[16])
{
	const uint64_t words_le[] = { htole64(backup), htole64(key) };

	memcpy(id, words_le, sizeof(words_le));
}

/* 0: the id names another backup. */
static inline uint32_t cl_refill_id_key(const uint8_t id[16], uint64_t backup)
{
	uint64_t words_le[2];

	memcpy(words_le, id, sizeof(words_le));
	return le64toh(words_le[0]) == backup ? (uint32_t)le64toh(words_le[1]) : 0;
}

#endif
