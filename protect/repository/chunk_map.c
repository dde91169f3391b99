/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See disk_layout.h. The IDs of 64 TiB take 8 GiB, so only a few segments are in memory, and the
 * others in a sparse file. A segment that is all zeros or all missing takes no space.
 */
#include <sys/mman.h>

#include "protect/repository/disk_layout.h"

#define SLOTS	       16u
#define IDS_BYTES      (PR_SEGMENT_CHUNKS * sizeof(struct pr_id))
#define GROUP_SEGMENTS 128u /* are looked up in one pass over the index */

struct segment {
	bool listed;	  /* in a slot or in the file; otherwise all its chunks are alike */
	uint16_t missing; /* chunks */
	uint64_t checksum;
};

struct pr_chunk_map {
	struct pr_layout *layout; /* has the trees of the segments that are unchanged */
	struct segment *segments;
	int fd;
	struct slot {
		struct pr_id *ids;
		uint64_t segment;
		bool used, dirty;
	} slots[SLOTS];
};

struct inheritance {
	struct pr_chunk_map *map;
	const struct pr_layout *parent;
	size_t count;
	uint64_t segments[GROUP_SEGMENTS];
	pthread_mutex_t mutex; /* guards the map and the queries */
	struct pr_buffer queries;
};

/* No data with this hash is known, just as for the null ID. */
const struct pr_id pr_chunk_missing = { { 1 } };

static bool is_missing(const struct pr_id *id)
{
	return pr_id_equal(id, &pr_chunk_missing);
}

struct pr_chunk_map *pr_chunk_map_new(struct pr_layout *layout)
{
	struct pr_chunk_map *map = pr_alloc(sizeof(*map));

	map->layout = layout;
	map->segments = pr_alloc(layout->segment_count * sizeof(*map->segments));
	map->fd = -1;
	return map;
}

void pr_chunk_map_free(struct pr_chunk_map *map)
{
	for (size_t i = 0; i < SLOTS; i++)
		free(map->slots[i].ids);
	cl_cleanup_close_fd(&map->fd);
	free(map->segments);
	free(map);
}

static int file_create(struct pr_repo *repo)
{
	char name[PR_CACHE_NAME];
	int fd = pr_cache_temporary(repo, name);

	if (fd >= 0)
		(void)unlinkat(repo->cache_fd, name, 0);
	else
		fd = memfd_create("chunks", MFD_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

static int slot_evict(struct pr_chunk_map *map, struct slot *slot)
{
	if (slot->used && slot->dirty) {
		int rc;

		if (map->fd < 0)
			map->fd = file_create(map->layout->repo);
		rc = map->fd < 0 ? map->fd
				 : pr_cache_write(map->fd, slot->ids, IDS_BYTES,
						  slot->segment * IDS_BYTES);
		if (rc < 0)
			return pr_fail(-EIO,
				       "cannot write the list of chunks to this node's cache: %s",
				       strerror(-rc));
		map->segments[slot->segment].checksum = pr_hash(0, slot->ids, IDS_BYTES);
	}
	slot->used = slot->dirty = false;
	return 0;
}

/* The IDs are valid until the next call. NULL stands for -EIO. */
static struct pr_id *ids_get(struct pr_chunk_map *map, uint64_t number, bool change)
{
	struct segment *segment = &map->segments[number];
	struct slot *slot = &map->slots[number % SLOTS];
	const bool present = slot->used && slot->segment == number;

	if (!present && slot_evict(map, slot) < 0)
		return NULL;
	if (!slot->ids)
		slot->ids = pr_alloc_raw(IDS_BYTES);
	if (!segment->listed) {
		memset(slot->ids, 0, IDS_BYTES);
		for (size_t i = 0; i < segment->missing; i++)
			slot->ids[i] = pr_chunk_missing;
		segment->listed = slot->dirty = true;
	} else if (!present && (!pr_cache_read(map->fd, slot->ids, IDS_BYTES, number * IDS_BYTES) ||
				segment->checksum != pr_hash(0, slot->ids, IDS_BYTES))) {
		pr_error_set("the list of chunks in this node's cache is unreadable");
		return NULL;
	}
	slot->used = true;
	slot->segment = number;
	slot->dirty |= change;
	return slot->ids;
}

int pr_chunk_map_get(struct pr_chunk_map *map, uint64_t chunk, struct pr_id *ret_id)
{
	const struct segment *segment = &map->segments[chunk / PR_SEGMENT_CHUNKS];
	const struct pr_id *ids;

	if (!segment->listed) {
		*ret_id = segment->missing ? pr_chunk_missing : (struct pr_id){ 0 };
		return 0;
	}
	ids = ids_get(map, chunk / PR_SEGMENT_CHUNKS, false);
	if (!ids)
		return -EIO;
	*ret_id = ids[chunk % PR_SEGMENT_CHUNKS];
	return 0;
}

static int segment_set(struct pr_chunk_map *map, uint64_t number, size_t first, size_t count,
		       const struct pr_id *id)
{
	struct segment *segment = &map->segments[number];
	struct pr_id *ids;

	map->layout->segments[number] = (struct pr_id){ 0 };
	if (!segment->listed && !segment->missing && pr_id_is_null(id))
		return 0;
	if (count == pr_layout_segment_chunks(map->layout, number) &&
	    (pr_id_is_null(id) || is_missing(id))) {
		*segment = (struct segment){ .missing = is_missing(id) ? (uint16_t)count : 0 };
		return 0;
	}
	ids = ids_get(map, number, true);
	if (!ids)
		return -EIO;
	for (size_t i = first; i < first + count; i++) {
		segment->missing += is_missing(id) - is_missing(&ids[i]);
		ids[i] = *id;
	}
	return 0;
}

int pr_chunk_map_set(struct pr_chunk_map *map, uint64_t chunk, uint64_t count,
		     const struct pr_id *id)
{
	int rc = 0;

	while (rc == 0 && count) {
		const size_t first = chunk % PR_SEGMENT_CHUNKS;
		const size_t part = MIN(count, PR_SEGMENT_CHUNKS - first);

		rc = segment_set(map, chunk / PR_SEGMENT_CHUNKS, first, part, id);
		chunk += part;
		count -= part;
	}
	return rc;
}

int64_t pr_chunk_map_seek(struct pr_chunk_map *map, uint64_t chunk, bool missing)
{
	while (chunk < map->layout->chunk_count) {
		const uint64_t number = chunk / PR_SEGMENT_CHUNKS;
		struct pr_id id;

		if (map->segments[number].missing == (missing ? 0 : PR_SEGMENT_CHUNKS)) {
			chunk = (number + 1) * PR_SEGMENT_CHUNKS;
			continue;
		}
		if (pr_chunk_map_get(map, chunk, &id) < 0)
			return -EIO;
		if (is_missing(&id) == missing)
			return (int64_t)chunk;
		chunk++;
	}
	return (int64_t)map->layout->chunk_count;
}

int pr_chunk_map_save(struct pr_chunk_map *map)
{
	int rc = 0;

	for (uint64_t i = 0; rc == 0 && i < map->layout->segment_count; i++) {
		const struct pr_id *ids;

		if (!map->segments[i].listed)
			continue;
		ids = ids_get(map, i, false);
		rc = ids ? pr_layout_segment_save(map->layout, i, ids) : -EIO;
	}
	return rc;
}

static int segment_adopt(struct inheritance *h, uint64_t number, const struct pr_id *from,
			 size_t count)
{
	struct pr_layout *layout = h->map->layout;
	struct pr_id *ids = ids_get(h->map, number, true);
	const uint64_t end = (number + 1) * PR_SEGMENT_BYTES;

	if (!ids)
		return -EIO;
	for (size_t i = 0; i < count; i++) {
		const struct pr_query query = { from[i],
						(uint32_t)(number * PR_SEGMENT_CHUNKS + i) };

		ids[i] = from[i];
		h->map->segments[number].missing += is_missing(&from[i]);
		if (!pr_id_is_null(&from[i]))
			pr_buffer_add(&h->queries, &query, sizeof(query));
	}
	if (MIN(end, layout->size_bytes) == MIN(end, h->parent->size_bytes))
		layout->segments[number] = h->parent->segments[number];
	return 0;
}

static int segment_inherit(void *arg, size_t i)
{
	struct inheritance *h = arg;
	const uint64_t number = h->segments[i];
	const size_t count = MIN(pr_layout_segment_chunks(h->parent, number),
				 pr_layout_segment_chunks(h->map->layout, number));
	CL_CLEANUP_FREE struct pr_id *ids = pr_alloc_raw(IDS_BYTES);
	int rc = pr_layout_segment_load(h->parent, number, ids);

	pthread_mutex_lock(&h->mutex);
	if (rc == 0)
		rc = segment_adopt(h, number, ids, count);
	else if (rc == -EBADMSG)
		rc = segment_set(h->map, number, 0, count, &pr_chunk_missing);
	pthread_mutex_unlock(&h->mutex);
	return rc;
}

static int tag_compare(const void *a, const void *b)
{
	const struct pr_query *x = a, *y = b;

	return (x->tag > y->tag) - (x->tag < y->tag);
}

static int group_inherit(struct inheritance *h)
{
	struct pr_repo *repo = h->parent->repo;
	int rc = pr_threads_each(repo->fetchers.limit, h->count, segment_inherit, h);
	struct pr_query *lost;
	size_t count;

	rc = rc < 0 ? rc : pr_index_subtract(repo, PR_BLOB_DATA, true, &h->queries);
	lost = h->queries.data;
	count = pr_buffer_count(&h->queries, *lost);
	if (rc == 0 && count)
		qsort(lost, count, sizeof(*lost), tag_compare);
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = pr_chunk_map_set(h->map, lost[i].tag, 1, &pr_chunk_missing);
	h->queries.len = h->count = 0;
	return rc;
}

int pr_chunk_map_inherit(struct pr_chunk_map *map, const struct pr_layout *parent)
{
	const uint64_t count = MIN(parent->segment_count, map->layout->segment_count);
	struct inheritance h = { .map = map, .parent = parent };
	int rc = 0;

	for (uint64_t i = 0; rc == 0 && i < count; i++) {
		if (!pr_id_is_null(&parent->segments[i]))
			h.segments[h.count++] = i;
		if (h.count == GROUP_SEGMENTS || i + 1 == count)
			rc = group_inherit(&h);
	}
	pr_buffer_free(&h.queries);
	return rc;
}
