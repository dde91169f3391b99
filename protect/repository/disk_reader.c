/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See disk.h. A segment's tree is loaded when a read first needs it. */
#include "common/cl_time.h"
#include "protect/repository/chunk_cache.h"

#define SEGMENTS	 64u
#define DAMAGE_RETRY_MS	 10000u
#define STREAMS		 8u
#define STREAM_SLACK	 16u /* chunks by which a sequential reader may skip or fall behind */
#define AHEAD_CHUNKS_MAX (PR_CACHE_CHUNKS * 5 / 8)
#define EXTENT_CHUNKS	 128u /* are examined at a time */

struct segment {
	pthread_mutex_t mutex; /* is held while the tree is loaded */
	uint64_t number;
	uint64_t valid_until_ms;
	struct pr_id *ids;
	struct pr_failure damage;
};

/* A series of reads that follow each other. */
struct stream {
	uint64_t next, ahead; /* the chunks that are to be read, and to be fetched, next */
	uint64_t bytes, used;
};

struct pr_disk_reader {
	struct pr_layout layout;
	struct pr_chunk_cache *cache;
	struct segment segments[SEGMENTS];
	pthread_mutex_t mutex; /* guards all below */
	struct stream streams[STREAMS];
	uint64_t clock;
};

int pr_disk_reader_open(struct pr_repo *repo, const struct pr_id *root, const char *name,
			struct pr_disk_reader **ret_reader)
{
	CL_CLEANUP_FREE struct pr_disk_reader *r = pr_alloc(sizeof(*r));
	int rc;

	repo->index_stale = true;
	rc = pr_layout_load(&r->layout, repo, root, name);
	if (rc < 0)
		return rc;
	r->cache = pr_chunk_cache_new(&r->layout);
	*ret_reader = cl_steal_ptr(r);
	return 0;
}

void pr_disk_reader_close(struct pr_disk_reader *r)
{
	if (!r)
		return;
	pr_chunk_cache_free(r->cache);
	for (size_t i = 0; i < SEGMENTS; i++)
		free(r->segments[i].ids);
	pr_layout_free(&r->layout);
	free(r);
}

uint64_t pr_disk_reader_size(const struct pr_disk_reader *r)
{
	return r->layout.size_bytes;
}

static int segment_load(const struct pr_layout *layout, struct segment *s, uint64_t number)
{
	int rc;

	if (!s->ids)
		s->ids = pr_alloc_raw(PR_SEGMENT_CHUNKS * sizeof(*s->ids));
	rc = pr_layout_segment_load(layout, number, s->ids);
	s->number = number;
	s->damage.rc = 0;
	s->valid_until_ms = rc == 0 ? UINT64_MAX : 0;
	if (rc == -EBADMSG) {
		pr_failure_keep(&s->damage, pr_layout_damaged(layout, number * PR_SEGMENT_CHUNKS,
							      PR_SEGMENT_CHUNKS));
		s->valid_until_ms = cl_now_ms() + DAMAGE_RETRY_MS;
	}
	return rc;
}

/* Of chunks in one segment. */
static int ids_get(struct pr_disk_reader *r, uint64_t chunk, size_t count, struct pr_id *out)
{
	const uint64_t number = chunk / PR_SEGMENT_CHUNKS;
	struct segment *s = &r->segments[number % SEGMENTS];
	int rc;

	pthread_mutex_lock(&s->mutex);
	if (s->number == number && cl_now_ms() < s->valid_until_ms)
		rc = pr_failure_raise(&s->damage);
	else
		rc = segment_load(&r->layout, s, number);
	if (rc == 0)
		memcpy(out, &s->ids[chunk % PR_SEGMENT_CHUNKS], count * sizeof(*out));
	pthread_mutex_unlock(&s->mutex);
	return rc;
}

/* The number of chunks from `chunk` to the next multiple of `unit`, or to `end`. */
static size_t span(uint64_t chunk, uint64_t end, size_t unit)
{
	return MIN(end - chunk, unit - chunk % unit);
}

static struct stream *stream_find(struct pr_disk_reader *r, uint64_t chunk)
{
	struct stream *oldest = r->streams;

	for (struct stream *s = r->streams; s < r->streams + STREAMS; s++) {
		if (s->used && chunk + STREAM_SLACK >= s->next && chunk <= s->ahead + STREAM_SLACK)
			return s;
		if (s->used < oldest->used)
			oldest = s;
	}
	*oldest = (struct stream){ 0 };
	return oldest;
}

/* The window grows with what the stream has read, so random reads fetch nothing in vain. */
static void read_ahead(struct pr_disk_reader *r, uint64_t offset, size_t len_bytes)
{
	const uint64_t limit =
		MIN(2 * r->layout.repo->fetchers.limit * PR_FETCH_CHUNKS, AHEAD_CHUNKS_MAX);
	const uint64_t first = offset / PR_CHUNK_BYTES;
	uint64_t chunk, end;
	struct stream *s;

	pthread_mutex_lock(&r->mutex);
	s = stream_find(r, first);
	s->used = ++r->clock;
	s->next = howmany(offset + len_bytes, PR_CHUNK_BYTES);
	chunk = MAX(s->ahead, s->next);
	end = s->next + MIN(s->bytes / PR_CHUNK_BYTES * 4, limit);
	end = MIN(end - end % PR_FETCH_CHUNKS, r->layout.chunk_count);
	s->ahead = MAX(chunk, end);
	s->bytes += len_bytes;
	pthread_mutex_unlock(&r->mutex);

	for (size_t count; chunk < end; chunk += count) {
		struct pr_id ids[PR_FETCH_CHUNKS];

		count = span(chunk, end, PR_FETCH_CHUNKS);
		if (ids_get(r, chunk, count, ids) < 0)
			return;
		(void)pr_chunk_cache_fetch(r->cache, chunk, ids, count, true);
	}
}

/* A part of one chunk. The request goes on to the chunk before `end`. */
static int chunk_read(struct pr_disk_reader *r, uint64_t offset, void *data, size_t len_bytes,
		      uint64_t end)
{
	const uint64_t chunk = offset / PR_CHUNK_BYTES;
	const size_t count = span(chunk, end, PR_FETCH_CHUNKS);
	struct pr_id ids[PR_FETCH_CHUNKS];
	int rc;

	if (pr_chunk_cache_read(r->cache, offset, data, len_bytes))
		return 0;
	rc = ids_get(r, chunk, count, ids);
	rc = rc < 0 ? rc : pr_chunk_cache_fetch(r->cache, chunk, ids, count, false);
	if (rc < 0 || pr_chunk_cache_read(r->cache, offset, data, len_bytes))
		return rc;
	return pr_layout_chunk_read(&r->layout, &ids[0], offset, data, len_bytes);
}

int pr_disk_reader_read(struct pr_disk_reader *r, uint64_t offset, void *data, size_t len_bytes)
{
	const uint64_t end = howmany(offset + len_bytes, PR_CHUNK_BYTES);
	int rc = pr_layout_range_check(&r->layout, offset, len_bytes);
	struct pr_failure damage = { 0 };

	for (size_t at = 0, len; rc == 0 && at < len_bytes; at += len) {
		len = MIN(len_bytes - at, PR_CHUNK_BYTES - (offset + at) % PR_CHUNK_BYTES);
		read_ahead(r, offset + at, len);
		rc = chunk_read(r, offset + at, (char *)data + at, len, end);
		if (rc == -EBADMSG) {
			pr_failure_keep(&damage, rc);
			memset((char *)data + at, 0, len);
			rc = 0;
		}
	}
	return rc < 0 ? rc : pr_failure_raise(&damage);
}

/*
 * Compares some chunks from `chunk` on with those of `other`, or with zeros if that is NULL.
 * Returns how many have the same result as the first. What is damaged counts as different.
 */
static int64_t chunks_compare(struct pr_disk_reader *r, struct pr_disk_reader *other,
			      uint64_t chunk, uint64_t end, bool *ret_equal)
{
	const uint64_t segment = chunk / PR_SEGMENT_CHUNKS;
	const struct pr_id *tree = &r->layout.segments[segment];
	struct pr_id ours[EXTENT_CHUNKS], theirs[EXTENT_CHUNKS] = { 0 };
	const size_t count = span(chunk, end, EXTENT_CHUNKS);
	size_t same = 1;
	int rc;

	*ret_equal =
		other ? pr_id_equal(tree, &other->layout.segments[segment]) : pr_id_is_null(tree);
	if (*ret_equal)
		return (int64_t)span(chunk, end, PR_SEGMENT_CHUNKS);
	rc = ids_get(r, chunk, count, ours);
	if (rc == 0 && other)
		rc = ids_get(other, chunk, count, theirs);
	if (rc < 0)
		return rc == -EBADMSG ? (int64_t)span(chunk, end, PR_SEGMENT_CHUNKS) : rc;
	*ret_equal = pr_id_equal(&ours[0], &theirs[0]);
	while (same < count && pr_id_equal(&ours[same], &theirs[same]) == *ret_equal)
		same++;
	return (int64_t)same;
}

static int64_t extent_find(struct pr_disk_reader *r, struct pr_disk_reader *other, uint64_t offset,
			   uint64_t end, bool *ret_equal)
{
	const uint64_t first = offset / PR_CHUNK_BYTES;
	uint64_t chunk = first;

	*ret_equal = false;
	end = MIN(end, r->layout.size_bytes);
	if (offset >= end)
		return pr_fail(-EINVAL, "%s has no extent at offset %lu", r->layout.name, offset);
	if (other && offset >= other->layout.size_bytes)
		return (int64_t)(end - offset);
	if (other)
		end = MIN(end, other->layout.size_bytes);
	/* Data ends with its segment, so that one call does not load all trees of a full disk. */
	do {
		bool equal;
		const int64_t count =
			chunks_compare(r, other, chunk, howmany(end, PR_CHUNK_BYTES), &equal);

		if (count < 0)
			return count;
		if (chunk != first && equal != *ret_equal)
			break;
		*ret_equal = equal;
		chunk += (uint64_t)count;
	} while (chunk * PR_CHUNK_BYTES < end && (*ret_equal || chunk % PR_SEGMENT_CHUNKS));
	return (int64_t)(MIN(chunk * PR_CHUNK_BYTES, end) - offset);
}

int64_t pr_disk_reader_extent(struct pr_disk_reader *r, uint64_t offset, uint64_t end,
			      bool *ret_zero)
{
	return extent_find(r, NULL, offset, end, ret_zero);
}

int64_t pr_disk_reader_changes(struct pr_disk_reader *r, struct pr_disk_reader *older,
			       uint64_t offset, uint64_t end, bool *ret_changed)
{
	bool equal;
	const int64_t len = extent_find(r, older, offset, end, &equal);

	*ret_changed = !equal;
	return len;
}
