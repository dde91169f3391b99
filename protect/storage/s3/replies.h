/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Readers of what an S3 server sends. No I/O. Each returns false for anything but a valid reply. */
#ifndef PROTECT_S3_REPLIES_H
#define PROTECT_S3_REPLIES_H

#include "protect/storage/s3/endpoint.h"

#define S3_KEY_ESCAPED	   4096u /* a key has at most 1024 bytes */
#define S3_VERSION_ESCAPED 256u

/* Once, before threads use the readers. */
void s3_replies_init(void);

struct s3_error {
	char code[64], message[120], region[S3_REGION_BYTES];
};

/* An object, a version of one, or a delete marker. */
struct s3_entry {
	struct pr_object object;
	char version[S3_VERSION_ESCAPED], etag[80];
	bool is_marker, is_latest;
	size_t position; /* in the reply */
};

/* Of ListObjectsV2 or ListObjectVersions. The caller sets the first three, and frees `entries`. */
struct s3_page {
	const char *prefix; /* of the repository */
	enum pr_object_type type;
	bool versions;
	struct s3_entry *entries; /* sorted by name; an object's versions from new to old */
	size_t count;
	bool has_other_keys, truncated;
	/* Escaped: the continuation token or key marker, and the version marker. */
	char next[S3_KEY_ESCAPED], next_version[S3_VERSION_ESCAPED];
};

struct s3_retention {
	uint64_t until_ms; /* 0: none */
	bool compliance;
};

/* The enabled lifecycle rules that can match objects below `prefix`, which the caller sets. */
struct s3_lifecycle {
	const char *prefix;
	bool expires, archives, expires_noncurrent;
};

typedef bool s3_reader_fn(const char *text, size_t len_bytes, void *result);
s3_reader_fn s3_error_read, s3_page_read, s3_retention_read, s3_lifecycle_read;
/* The result is a bool: enabled. */
s3_reader_fn s3_object_lock_read, s3_legal_hold_read;

struct s3_range {
	uint64_t first, last, total;
};

bool s3_content_range_read(const char *text, struct s3_range *ret_range);

#endif
