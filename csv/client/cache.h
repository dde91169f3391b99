/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The attributes and directory entries that a client holds under leases (csv/owner/leases.h), for
 * one connection to an owner. Replies and recalls may arrive in any order.
 *
 * No I/O: the caller brings the lock and the time. Without memory, less is cached.
 */
#ifndef CSV_CLIENT_CACHE_H
#define CSV_CLIENT_CACHE_H

#include "csv/rpc/proto.h"

#define CSV_CACHE_BYTES_MAX (16u << 20) /* a full cache is emptied */

struct csv_cache;

/* An operation that the owner has answered. */
struct csv_answered {
	enum csv_rpc_op op;
	const struct csv_rpc_msg *request, *reply;
	int status;
	uint64_t sent_ms;
};

enum csv_cached {
	CSV_CACHED_UNKNOWN,
	CSV_CACHED_UNLISTED, /* unknown, and a listing of the directory is worth its cost */
	CSV_CACHED_ABSENT,
	CSV_CACHED_FOUND,
};

/* All other functions take NULL for an empty cache. */
struct csv_cache *csv_cache_new(void);
void csv_cache_free(struct csv_cache *c);
size_t csv_cache_bytes(const struct csv_cache *c);
/* Frees what is stale, and everything if the leases have been expired for a minute. */
void csv_cache_age(struct csv_cache *c, uint64_t now_ms);

void csv_cache_learn(struct csv_cache *c, const struct csv_answered *a);
void csv_cache_recall(struct csv_cache *c, struct csv_fh fh, uint64_t version);
/* name NULL: the attributes of fh itself. */
enum csv_cached csv_cache_find(struct csv_cache *c, struct csv_fh fh, const char *name,
			       uint64_t now_ms, struct csv_attr *ret_attr);

#endif
