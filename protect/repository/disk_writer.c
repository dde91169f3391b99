/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See disk.h. Chunks are collected in batches, which threads hash, compress and encrypt. The
 * caller's thread enters the IDs into the map in the order of the writes, so the last write wins.
 * After a failure the writer refuses everything, because a write may be lost.
 */
#include "protect/repository/disk_layout.h"

#define BATCH_CHUNKS 8u /* stay together in a pack, so that one request reads them */
#define BATCHES_MAX  24u

struct batch {
	struct pr_pool_job job;
	struct pr_disk_writer *writer;
	size_t count;
	uint64_t chunks[BATCH_CHUNKS];
	struct pr_id ids[BATCH_CHUNKS];
	bool zeroed[BATCH_CHUNKS]; /* by a later write; only the caller's thread uses this */
	struct pr_buffer data;
	bool done;
};

struct pr_disk_writer {
	struct pr_layout layout;
	struct pr_chunk_map *map;
	/* A ring. The batches from `oldest` on are with the threads, and `filling` is not yet. */
	struct batch batches[BATCHES_MAX];
	uint64_t oldest, filling;

	pthread_mutex_t mutex; /* guards `done` and the failure */
	pthread_cond_t changed;
	struct pr_failure failure;
};

static struct batch *batch_at(struct pr_disk_writer *w, uint64_t number)
{
	return &w->batches[number % BATCHES_MAX];
}

static char *batch_data(const struct batch *b, size_t i)
{
	return (char *)b->data.data + i * PR_CHUNK_BYTES;
}

/* b->count if the batch does not have the chunk. */
static size_t batch_find(const struct batch *b, uint64_t chunk)
{
	size_t i = 0;

	while (i < b->count && (b->chunks[i] != chunk || b->zeroed[i]))
		i++;
	return i;
}

/* Records rc if it is a failure, and returns the writer's first one. */
static int outcome(struct pr_disk_writer *w, int rc)
{
	pthread_mutex_lock(&w->mutex);
	pr_failure_keep(&w->failure, rc);
	rc = pr_failure_raise(&w->failure);
	pthread_mutex_unlock(&w->mutex);
	return rc;
}

static void batch_run(struct pr_pool_job *job)
{
	struct batch *b = (struct batch *)job;
	struct pr_disk_writer *w = b->writer;
	struct pr_repo *repo = w->layout.repo;
	struct pr_buffer sealed = pr_spare_take(&repo->spares);
	struct pr_blob blobs[BATCH_CHUNKS];
	size_t count = 0;
	int rc = 0;

	for (size_t i = 0; rc >= 0 && i < b->count; i++) {
		const size_t len = pr_layout_chunk_bytes(&w->layout, b->chunks[i]);

		pr_sha256(batch_data(b, i), len, &b->ids[i]);
		rc = pr_blob_is_stored(repo, PR_BLOB_DATA, &b->ids[i]);
		if (rc != 0)
			continue;
		blobs[count] = (struct pr_blob){ .id = b->ids[i], .type = PR_BLOB_DATA };
		pr_blob_encode(repo, &blobs[count++], batch_data(b, i), len, &sealed);
	}
	pr_spare_return(&repo->spares, &b->data);
	if (rc >= 0 && count)
		rc = pr_packer_add(repo->packer, blobs, count, sealed.data, 1, false);
	pr_spare_return(&repo->spares, &sealed);

	pthread_mutex_lock(&w->mutex);
	pr_failure_keep(&w->failure, rc);
	b->done = true;
	pthread_cond_signal(&w->changed);
	pthread_mutex_unlock(&w->mutex);
}

static void batch_wait(struct pr_disk_writer *w, const struct batch *b)
{
	pthread_mutex_lock(&w->mutex);
	while (!b->done)
		pthread_cond_wait(&w->changed, &w->mutex);
	pthread_mutex_unlock(&w->mutex);
}

/* Enters the batches before `end` into the map. */
static int batches_retire(struct pr_disk_writer *w, uint64_t end)
{
	int rc = 0;

	for (; w->oldest < end; w->oldest++) {
		struct batch *b = batch_at(w, w->oldest);

		batch_wait(w, b);
		for (size_t i = 0; rc == 0 && i < b->count; i++)
			if (!b->zeroed[i])
				rc = pr_chunk_map_set(w->map, b->chunks[i], 1, &b->ids[i]);
		*b = (struct batch){ 0 };
	}
	return outcome(w, rc);
}

static int batch_submit(struct pr_disk_writer *w)
{
	struct pr_pool *pool = &w->layout.repo->encoders;
	const uint64_t depth = MIN(2 * pool->limit + 2, BATCHES_MAX - 1);
	struct batch *b = batch_at(w, w->filling);

	if (!b->count)
		return 0;
	b->job.run = batch_run;
	b->writer = w;
	w->filling++;
	pr_pool_submit(pool, &b->job);
	return batches_retire(w, w->filling - MIN(w->filling, depth));
}

static int drain(struct pr_disk_writer *w)
{
	const int rc = batch_submit(w);

	return rc < 0 ? rc : batches_retire(w, w->filling);
}

static int zeros_write(struct pr_disk_writer *w, uint64_t chunk, uint64_t count)
{
	for (uint64_t number = w->oldest; number <= w->filling; number++) {
		struct batch *b = batch_at(w, number);

		for (size_t i = 0; i < b->count; i++)
			b->zeroed[i] |= b->chunks[i] >= chunk && b->chunks[i] < chunk + count;
	}
	return pr_chunk_map_set(w->map, chunk, count, &(struct pr_id){ 0 });
}

static int chunk_write(struct pr_disk_writer *w, uint64_t chunk, const char *data)
{
	const size_t len = pr_layout_chunk_bytes(&w->layout, chunk);
	struct batch *b = batch_at(w, w->filling);
	const size_t i = batch_find(b, chunk);

	if (data[0] == 0 && memcmp(data, data + 1, len - 1) == 0)
		return zeros_write(w, chunk, 1);
	if (!b->count) {
		b->data = pr_spare_take(&w->layout.repo->spares);
		pr_buffer_reserve(&b->data, BATCH_CHUNKS * PR_CHUNK_BYTES);
	}
	memcpy(batch_data(b, i), data, len);
	b->chunks[i] = chunk;
	b->count = MAX(b->count, i + 1);
	return b->count == BATCH_CHUNKS ? batch_submit(w) : 0;
}

int pr_disk_writer_write(struct pr_disk_writer *w, uint64_t offset, const void *data,
			 uint64_t len_bytes)
{
	const uint64_t first = offset / PR_CHUNK_BYTES, count = howmany(len_bytes, PR_CHUNK_BYTES);
	int rc = pr_layout_range_check(&w->layout, offset, len_bytes);

	if (rc == 0 && (offset % PR_CHUNK_BYTES ||
			(len_bytes % PR_CHUNK_BYTES && offset + len_bytes != w->layout.size_bytes)))
		rc = pr_fail(-EINVAL, "%lu bytes at offset %lu of %s are not complete chunks",
			     len_bytes, offset, w->layout.name);
	if (rc == 0 && !data)
		rc = zeros_write(w, first, count);
	for (uint64_t i = 0; rc == 0 && data && i < count; i++)
		rc = chunk_write(w, first + i, (const char *)data + i * PR_CHUNK_BYTES);
	return outcome(w, rc);
}

/* The number behind the newest batch that has the chunk; 0: the map is up to date. */
static uint64_t chunk_pending(struct pr_disk_writer *w, uint64_t chunk)
{
	for (uint64_t end = w->filling + 1; end > w->oldest; end--) {
		const struct batch *b = batch_at(w, end - 1);

		if (batch_find(b, chunk) < b->count)
			return end;
	}
	return 0;
}

static int chunk_read(struct pr_disk_writer *w, uint64_t offset, void *data, size_t len_bytes)
{
	const uint64_t chunk = offset / PR_CHUNK_BYTES, pending = chunk_pending(w, chunk);
	const struct batch *b = batch_at(w, w->filling);
	struct pr_id id;
	int rc;

	if (pending > w->filling) {
		memcpy(data, batch_data(b, batch_find(b, chunk)) + offset % PR_CHUNK_BYTES,
		       len_bytes);
		return 0;
	}
	rc = batches_retire(w, pending);
	rc = rc < 0 ? rc : pr_chunk_map_get(w->map, chunk, &id);
	if (rc < 0)
		return rc;
	if (pr_id_equal(&id, &pr_chunk_missing)) {
		pr_error_set("the repository has no usable copy");
		return pr_layout_damaged(&w->layout, chunk, 1);
	}
	rc = pr_layout_chunk_read(&w->layout, &id, offset, data, len_bytes);
	if (rc == -EBADMSG && pr_chunk_map_set(w->map, chunk, 1, &pr_chunk_missing) < 0)
		return outcome(w, -EIO);
	return rc;
}

int pr_disk_writer_read(struct pr_disk_writer *w, uint64_t offset, void *data, size_t len_bytes)
{
	int rc = pr_layout_range_check(&w->layout, offset, len_bytes);

	for (size_t at = 0, len; rc == 0 && at < len_bytes; at += len) {
		len = MIN(len_bytes - at, PR_CHUNK_BYTES - (offset + at) % PR_CHUNK_BYTES);
		rc = chunk_read(w, offset + at, (char *)data + at, len);
	}
	return rc;
}

int pr_disk_writer_is_zero(struct pr_disk_writer *w, uint64_t offset)
{
	int rc = pr_layout_range_check(&w->layout, offset, 1);
	struct pr_id id;

	if (rc < 0 || chunk_pending(w, offset / PR_CHUNK_BYTES))
		return rc;
	rc = pr_chunk_map_get(w->map, offset / PR_CHUNK_BYTES, &id);
	return rc < 0 ? rc : pr_id_is_null(&id);
}

/* A failure counts as "none" here, and then makes pr_disk_writer_finish() fail. */
bool pr_disk_writer_missing(struct pr_disk_writer *w, uint64_t offset, uint64_t *ret_offset,
			    uint64_t *ret_len_bytes)
{
	int64_t first, end;

	if (offset >= w->layout.size_bytes || drain(w) < 0)
		return false;
	first = pr_chunk_map_seek(w->map, offset / PR_CHUNK_BYTES, true);
	end = first < 0 ? first : pr_chunk_map_seek(w->map, (uint64_t)first, false);
	if (outcome(w, (int)MIN(end, 0)) < 0 || first == end)
		return false;
	*ret_offset = (uint64_t)first * PR_CHUNK_BYTES;
	*ret_len_bytes = MIN((uint64_t)end * PR_CHUNK_BYTES, w->layout.size_bytes) - *ret_offset;
	return true;
}

int pr_disk_writer_finish(struct pr_disk_writer *w, struct pr_tree *root)
{
	uint64_t offset, len;
	int rc;

	if (pr_disk_writer_missing(w, 0, &offset, &len))
		return pr_fail(-EBADMSG, "bytes %lu to %lu of %s are missing from the repository",
			       offset, offset + len - 1, w->layout.name);
	rc = drain(w);
	rc = rc < 0 ? rc : pr_chunk_map_save(w->map);
	rc = rc < 0 ? rc : pr_layout_save(&w->layout, root);
	return outcome(w, rc);
}

/* After a resize, the last chunk that both disks have may need another length. */
static int boundary_rewrite(struct pr_disk_writer *w, const struct pr_layout *parent)
{
	const uint64_t chunk = MIN(parent->chunk_count, w->layout.chunk_count) - 1;
	const size_t len = pr_layout_chunk_bytes(parent, chunk);
	CL_CLEANUP_FREE void *data = NULL;
	struct pr_id id;
	int rc;

	if (len == pr_layout_chunk_bytes(&w->layout, chunk))
		return 0;
	rc = pr_chunk_map_get(w->map, chunk, &id);
	if (rc < 0 || pr_id_equal(&id, &pr_chunk_missing))
		return rc;
	data = pr_alloc(PR_CHUNK_BYTES);
	rc = pr_layout_chunk_read(parent, &id, chunk * PR_CHUNK_BYTES, data, len);
	if (rc == -EBADMSG)
		return pr_chunk_map_set(w->map, chunk, 1, &pr_chunk_missing);
	return rc < 0 ? rc : chunk_write(w, chunk, data);
}

static int parent_inherit(struct pr_disk_writer *w, const struct pr_id *root)
{
	struct pr_layout parent = { 0 };
	int rc = pr_layout_load(&parent, w->layout.repo, root, w->layout.name);

	if (rc == -EBADMSG)
		return pr_chunk_map_set(w->map, 0, w->layout.chunk_count, &pr_chunk_missing);
	rc = rc < 0 ? rc : pr_chunk_map_inherit(w->map, &parent);
	rc = rc < 0 ? rc : boundary_rewrite(w, &parent);
	pr_layout_free(&parent);
	return rc;
}

int pr_disk_writer_open(struct pr_repo *repo, const struct pr_id *parent, const char *name,
			uint64_t size_bytes, struct pr_disk_writer **ret_writer)
{
	struct pr_disk_writer *w;
	int rc;

	if (!size_bytes || size_bytes > PR_DISK_BYTES_MAX)
		return pr_fail(-EINVAL, "%s has %lu bytes; allowed: 1 to %lu", name, size_bytes,
			       PR_DISK_BYTES_MAX);
	w = pr_alloc(sizeof(*w));
	pr_layout_init(&w->layout, repo, name, size_bytes);
	w->map = pr_chunk_map_new(&w->layout);
	rc = pr_index_begin(repo, false);
	if (rc == 0 && parent)
		rc = parent_inherit(w, parent);
	if (rc < 0)
		pr_disk_writer_close(w);
	else
		*ret_writer = w;
	return rc;
}

void pr_disk_writer_close(struct pr_disk_writer *w)
{
	if (!w)
		return;
	for (; w->oldest < w->filling; w->oldest++)
		batch_wait(w, batch_at(w, w->oldest));
	pr_spare_return(&w->layout.repo->spares, &batch_at(w, w->filling)->data);
	pr_chunk_map_free(w->map);
	pr_layout_free(&w->layout);
	free(w);
}
