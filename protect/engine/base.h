/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the parts of protect-worker share. A worker ends if memory runs out. */
#ifndef PROTECT_BASE_H
#define PROTECT_BASE_H

#include <errno.h>
#include <jansson.h>
#include <sys/param.h>

#include "common/cl_cleanup.h"
#include "common/cl_types.h"
#include "common/track/layout.h"
#include "common/track/mutant.h"
#include "common/track/record.h"

#define PR_BLOCK	  4096ul /* roundup() makes a mask of this type */
#define PR_HASH_BYTES	  16u
#define PR_HASHES_BYTES	  4096u /* of the longest range */
#define PR_POSITION_BYTES 56u
#define PR_ID_MASK	  ((1ull << 52) - 1)

_Static_assert(roundup(CL_RECORD_OFFSET_MAX, PR_BLOCK) == CL_RECORD_OFFSET_MAX,
	       "offsets have 64 bits");

/* The message of this thread's last failure. The arguments of pr_fail() may include it. */
extern _Thread_local char pr_error[512];
void pr_error_set(const char *format, ...) __attribute__((format(printf, 1, 2)));
#define pr_fail(rc, ...)                                                                           \
	__extension__({                                                                            \
		const int rc_ = (rc);                                                              \
		pr_error_set(__VA_ARGS__);                                                         \
		rc_ + 0;                                                                           \
	})
void *pr_alloc(size_t bytes);
extern const uint8_t *const pr_zeros; /* CL_RECORD_MAX of them */

#define pr_get json_object_get
const char *pr_text(const json_t *object, const char *key);
uint64_t pr_number(const json_t *object, const char *key);
bool pr_flag(const json_t *object, const char *key);
bool pr_is(const json_t *object, const char *key, const char *text);
void pr_set(json_t *object, const char *key, uint64_t number);
/* Of an object's "disks"; NULL if there is no such one. */
json_t *pr_disk_at(const json_t *object, size_t index);
json_t *pr_disk_keyed(const json_t *object, uint64_t key);
/* A read-only disk. Its key identifies its contents. */
bool pr_disk_is_constant(const json_t *disk);
int pr_manifest_check(const json_t *manifest);

/* Changes since `epoch` are missing from a copy; before the cursor, only those since `next`. */
struct pr_position {
	uint64_t basis;		     /* identifies the change map; 0: nothing is known */
	uint64_t resyncs, constants; /* a digest of the read-only disks that are complete */
	uint64_t epoch, next, cursor_key, cursor;
};

void pr_position_encode(const struct pr_position *p, uint8_t out[PR_POSITION_BYTES]);
struct pr_position pr_position_decode(const struct cl_record *record);
json_t *pr_position_json(const struct pr_position *p);
struct pr_position pr_position_read(const json_t *json);

/* hash_xxhash.c */
uint64_t pr_hash(uint64_t seed, const void *data, size_t len_bytes);
uint64_t pr_json_hash(const json_t *json);
/* The answer to a HASH request for data, with its payload in out. Zeros hash to zeros. */
int pr_hashes(const struct cl_record *request, const uint8_t *data, uint8_t out[PR_HASHES_BYTES],
	      struct cl_record *ret_answer);
/* The sum of the hashes of the blocks that are not zeros, so a write can update a disk's digest. */
uint64_t pr_digest(uint64_t offset, const uint8_t *data, size_t len_bytes);

#endif
