/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Collects blobs in packs, uploads those, and writes index files for them:
 *
 *   open -> uploading -> uploaded -> indexed, and forgotten here
 *                \-> failed
 *
 * An index file names only packs whose upload has succeeded. A failure stays until pr_repo_begin(),
 * because other blobs may have been deduplicated against the lost ones.
 */
#include "common/cl_time.h"
#include "protect/repository/internal.h"

#define PACK_BYTES	(16u << 20)
#define PACK_BLOBS	8192u
#define INDEX_BLOBS	32768u
#define INDEX_PERIOD_MS 120000u /* the most that a killed backup uploads in vain */
#define UPLOADS_MAX	8u
#define BUCKETS		8192u
#define LANES		(1 + PR_TREE_COPIES) /* the open packs: data, and each copy of the trees */

struct pack {
	struct pr_pool_job job;
	struct pr_packer *packer;
	struct pack *next;
	struct pr_buffer bytes; /* empty once uploaded */
	struct pr_buffer blobs; /* struct pr_blob */
	struct pr_id id;
};

struct pending {
	struct pending *next;
	struct pack *pack;
	struct pr_blob blob;
};

struct pr_packer {
	struct pr_repo *repo;
	uint32_t pack_bytes, index_blobs;
	struct pr_pool uploaders;
	struct pr_spares spares;

	pthread_mutex_t mutex; /* guards all below */
	pthread_cond_t changed;
	struct pack *open[LANES], *uploaded;
	unsigned uploading;
	size_t uploaded_blobs;
	uint64_t index_due_ms;
	struct pr_failure failure;
	pr_pack_fn *watch;
	void *watch_arg;
	struct pending *buckets[BUCKETS];
};

static struct pr_pack pack_describe(const struct pack *pack)
{
	return (struct pr_pack){ pack->id, pack->blobs.data,
				 pr_buffer_count(&pack->blobs, struct pr_blob) };
}

static struct pending **bucket_of(struct pr_packer *p, const struct pr_id *id)
{
	return &p->buckets[pr_hash(p->repo->seed, id, sizeof(*id)) % BUCKETS];
}

static const struct pending *pending_find(struct pr_packer *p, enum pr_blob_type type,
					  const struct pr_id *id)
{
	const struct pending *entry = *bucket_of(p, id);

	while (entry && (entry->blob.type != type || !pr_id_equal(&entry->blob.id, id)))
		entry = entry->next;
	return entry;
}

/* A list of packs, with their pending blobs. */
static void packs_forget(struct pr_packer *p, struct pack *pack)
{
	for (struct pack *next; pack; pack = next) {
		const struct pr_pack contents = pack_describe(pack);

		for (size_t i = 0; i < contents.count; i++) {
			struct pending **link = bucket_of(p, &contents.blobs[i].id), *entry;

			while ((*link)->pack != pack)
				link = &(*link)->next;
			entry = *link;
			*link = entry->next;
			free(entry);
		}
		next = pack->next;
		pr_spare_return(&p->spares, &pack->bytes);
		pr_buffer_free(&pack->blobs);
		free(pack);
	}
}

/* Releases the mutex meanwhile. */
static void index_write(struct pr_packer *p)
{
	struct pack *list = cl_steal_ptr(p->uploaded);
	PR_BUFFER_AUTO packs = { 0 };
	int rc;

	if (!list)
		return;
	p->uploaded_blobs = 0;
	for (const struct pack *pack = list; pack; pack = pack->next) {
		const struct pr_pack contents = pack_describe(pack);

		pr_buffer_add(&packs, &contents, sizeof(contents));
	}
	pthread_mutex_unlock(&p->mutex);
	rc = pr_index_add(p->repo, packs.data, pr_buffer_count(&packs, struct pr_pack));
	pthread_mutex_lock(&p->mutex);
	pr_failure_keep(&p->failure, rc);
	packs_forget(p, list);
}

static void upload_note(struct pr_packer *p, struct pack *pack)
{
	const struct pr_pack contents = pack_describe(pack);

	p->repo->counters.stored_bytes += pack->bytes.len;
	pr_spare_return(&p->spares, &pack->bytes);
	if (!p->uploaded)
		p->index_due_ms = cl_now_ms() + INDEX_PERIOD_MS;
	pack->next = p->uploaded;
	p->uploaded = pack;
	p->uploaded_blobs += contents.count;
	if (p->watch)
		pr_failure_keep(&p->failure, p->watch(p->watch_arg, &contents));
	if (p->uploaded_blobs >= p->index_blobs || cl_now_ms() >= p->index_due_ms)
		index_write(p);
}

static void upload_run(struct pr_pool_job *job)
{
	struct pack *pack = (struct pack *)job;
	struct pr_packer *p = pack->packer;
	struct pr_id id;
	int rc;

	pr_sha256(pack->bytes.data, pack->bytes.len, &id);
	rc = pr_backend_put(p->repo->backend, PR_OBJECT_PACK, pr_id_text(&id), pack->bytes.data,
			    pack->bytes.len);
	pthread_mutex_lock(&p->mutex);
	pack->id = id;
	pr_failure_keep(&p->failure, rc);
	if (rc < 0)
		packs_forget(p, pack);
	else
		upload_note(p, pack);
	p->uploading--;
	pthread_cond_broadcast(&p->changed);
	pthread_mutex_unlock(&p->mutex);
}

/* Releases the mutex meanwhile. */
static void lane_close(struct pr_packer *p, size_t lane)
{
	struct pack *pack = cl_steal_ptr(p->open[lane]);
	struct pr_pack contents;

	if (!pack || p->failure.rc) {
		packs_forget(p, pack);
		return;
	}
	contents = pack_describe(pack);
	pr_pack_header_append(p->repo, &contents, &pack->bytes);
	p->uploading++;
	pthread_mutex_unlock(&p->mutex);
	pr_pool_submit(&p->uploaders, &pack->job);
	pthread_mutex_lock(&p->mutex);
}

static void lane_add(struct pr_packer *p, size_t lane, const struct pr_blob *blob,
		     const void *sealed)
{
	struct pending *entry = pr_alloc(sizeof(*entry)), **bucket = bucket_of(p, &blob->id);
	struct pack *pack = p->open[lane];

	if (!pack) {
		pack = p->open[lane] = pr_alloc(sizeof(*pack));
		pack->job.run = upload_run;
		pack->packer = p;
		pack->bytes = pr_spare_take(&p->spares);
		pr_buffer_reserve(&pack->bytes, p->pack_bytes + p->pack_bytes / 16);
	}
	*entry = (struct pending){ *bucket, pack, *blob };
	entry->blob.offset = (uint32_t)pack->bytes.len;
	*bucket = entry;
	pr_buffer_add(&pack->blobs, &entry->blob, sizeof(*blob));
	pr_buffer_add(&pack->bytes, (const char *)sealed + blob->offset, blob->length);
	if (pack->bytes.len >= p->pack_bytes || pr_buffer_count(&pack->blobs, *blob) >= PACK_BLOBS)
		lane_close(p, lane);
}

int pr_packer_add(struct pr_packer *p, const struct pr_blob *blobs, size_t count,
		  const void *sealed, unsigned copies, bool force)
{
	int rc;

	pthread_mutex_lock(&p->mutex);
	while (p->uploading >= MAX(p->uploaders.limit, 1))
		pthread_cond_wait(&p->changed, &p->mutex);
	for (size_t i = 0; i < count && !p->failure.rc; i++) {
		const struct pr_blob *blob = &blobs[i];

		if (!force && pending_find(p, blob->type, &blob->id))
			continue;
		p->repo->counters.new_blobs++;
		p->repo->counters.new_bytes += pr_blob_size(blob);
		if (blob->type == PR_BLOB_DATA)
			lane_add(p, 0, blob, sealed);
		else
			for (size_t lane = 1; lane <= MIN(copies, PR_TREE_COPIES); lane++)
				lane_add(p, lane, blob, sealed);
	}
	rc = pr_failure_raise(&p->failure);
	pthread_mutex_unlock(&p->mutex);
	return rc;
}

int pr_packer_find(struct pr_packer *p, enum pr_blob_type type, const struct pr_id *id,
		   struct pr_copy *ret_copy, struct pr_buffer *sealed)
{
	const struct pending *entry;
	int rc = 1;

	pthread_mutex_lock(&p->mutex);
	entry = pending_find(p, type, id);
	if (entry) {
		const char *bytes = entry->pack->bytes.data;

		*ret_copy = (struct pr_copy){ entry->blob, entry->pack->id, .usable = true };
		if (sealed && bytes)
			pr_buffer_add(sealed, bytes + entry->blob.offset, entry->blob.length);
	} else {
		rc = pr_failure_raise(&p->failure);
	}
	pthread_mutex_unlock(&p->mutex);
	return rc;
}

static void drain(struct pr_packer *p)
{
	for (size_t lane = 0; lane < LANES; lane++)
		lane_close(p, lane);
	while (p->uploading)
		pthread_cond_wait(&p->changed, &p->mutex);
	/* Counts as an upload, so that a flush in another thread waits for this index file. */
	p->uploading++;
	index_write(p);
	p->uploading--;
	pthread_cond_broadcast(&p->changed);
}

int pr_repo_flush(struct pr_repo *repo)
{
	struct pr_packer *p = repo->packer;
	int rc;

	pthread_mutex_lock(&p->mutex);
	drain(p);
	rc = pr_failure_raise(&p->failure);
	pthread_mutex_unlock(&p->mutex);
	return rc;
}

int pr_repo_begin(struct pr_repo *repo)
{
	struct pr_packer *p = repo->packer;

	pthread_mutex_lock(&p->mutex);
	if (p->failure.rc) {
		drain(p);
		p->failure.rc = 0;
		repo->blobs_uncertain = true;
	}
	pthread_mutex_unlock(&p->mutex);
	return pr_index_begin(repo, true);
}

void pr_repo_packs_watch(struct pr_repo *repo, pr_pack_fn *each, void *arg)
{
	pthread_mutex_lock(&repo->packer->mutex);
	repo->packer->watch = each;
	repo->packer->watch_arg = arg;
	pthread_mutex_unlock(&repo->packer->mutex);
}

struct pr_packer *pr_packer_new(struct pr_repo *repo, const struct pr_repo_config *config)
{
	struct pr_packer *p = pr_alloc(sizeof(*p));

	p->repo = repo;
	p->pack_bytes = config->pack_bytes ? config->pack_bytes : PACK_BYTES;
	p->index_blobs = config->index_blobs ? config->index_blobs : INDEX_BLOBS;
	p->uploaders.limit = MIN(repo->fetchers.limit, UPLOADS_MAX);
	return p;
}

void pr_packer_free(struct pr_packer *p)
{
	pr_pool_stop(&p->uploaders);
	for (size_t lane = 0; lane < LANES; lane++)
		packs_forget(p, p->open[lane]);
	packs_forget(p, p->uploaded);
	pr_spares_free(&p->spares);
	free(p);
}
