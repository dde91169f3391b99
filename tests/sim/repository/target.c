/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The model of backend.h. A listing shows only what exists throughout the call. */
#include "tests/sim/repository/simulator.h"

#define HEADROOM_BYTES 1500u

struct target targets[2];

struct model {
	struct pr_backend backend;
	struct target *target;
};

static struct target *target_of(struct pr_backend *backend)
{
	return ((struct model *)backend)->target;
}

void object_drop(struct object *object)
{
	free(cl_steal_ptr(object->data));
}

void targets_reset(void)
{
	for (struct target *t = targets; t < targets + CL_ARRAY_LEN(targets); t++) {
		for (size_t i = 0; i < t->count; i++)
			object_drop(&t->objects[i]);
		memset(t, 0, sizeof(*t));
	}
}

struct object *object_find(struct target *t, enum pr_object_type type, const char *name)
{
	for (struct object *o = t->objects; o < t->objects + t->count; o++)
		if (o->data && o->type == type && !strcmp(o->about.name, name))
			return o;
	return NULL;
}

struct object *object_at(enum pr_object_type type, unsigned n)
{
	for (struct object *o = targets->objects; o < targets->objects + targets->count; o++)
		if (o->data && o->type == type && !n--)
			return o;
	return NULL;
}

unsigned object_count(enum pr_object_type type)
{
	unsigned count = 0;

	while (object_at(type, count))
		count++;
	return count;
}

uint64_t pack_bytes(const struct target *t)
{
	uint64_t sum = 0;

	for (const struct object *o = t->objects; o < t->objects + t->count; o++)
		sum += o->data && o->type == PR_OBJECT_PACK ? o->about.size_bytes : 0;
	return sum;
}

/* change: the name of a request that writes, or NULL. */
static int request(struct pr_backend *backend, const char *change, enum pr_object_type type,
		   const char *name, struct object **ret_object)
{
	const int rc = request_begin(type, change);

	if (rc < 0)
		return rc;
	if (change && target_of(backend)->read_only)
		return pr_fail(-EROFS, "the target is read-only");
	if (change && getenv("TRACE"))
		printf("%lu %p %s %s/%.8s\n", now_ms, (void *)current, change,
		       pr_object_directory(type), name);
	*ret_object = object_find(target_of(backend), type, name);
	return *ret_object ? 0 : pr_fail(-ENOENT, "%.8s does not exist", name);
}

static int model_put(struct pr_backend *backend, enum pr_object_type type, const char *name,
		     const void *data, size_t len_bytes)
{
	struct target *t = target_of(backend);
	struct object *o;
	const int rc = request(backend, "put", type, name, &o);

	if (rc != -ENOENT)
		return rc;
	if (type == PR_OBJECT_PACK && t->pack_space_bytes &&
	    pack_bytes(t) + len_bytes >
		    t->pack_space_bytes + backend->use_headroom * HEADROOM_BYTES)
		return pr_fail(-ENOSPC, "the target is full");
	for (o = t->objects; o->data; o++)
		if (o == t->objects + OBJECTS_MAX - 1)
			abort();
	t->count += o == t->objects + t->count;
	*o = (struct object){ .about = { .size_bytes = len_bytes, .time_ms = now_ms },
			      .type = type,
			      .data = memcpy(pr_alloc(len_bytes), data, len_bytes) };
	snprintf(o->about.name, sizeof(o->about.name), "%s", name);
	if (type != PR_OBJECT_LOCK && type != PR_OBJECT_NOTE)
		o->until_ms = now_ms + backend->retain_ms;
	return 0;
}

static int model_replace(struct pr_backend *backend, enum pr_object_type type, const char *name,
			 const void *data, size_t len_bytes)
{
	struct object *o;
	const int rc = request(backend, "replace", type, name, &o);

	if (rc == 0)
		memcpy(o->data, data, len_bytes);
	return rc;
}

static int model_get(struct pr_backend *backend, enum pr_object_type type, const char *name,
		     uint64_t offset, void *data, size_t len_bytes)
{
	struct object *o;
	const int rc = request(backend, NULL, type, name, &o);

	if (rc < 0)
		return rc;
	if (offset + len_bytes > o->about.size_bytes)
		return pr_fail(-ERANGE, "%.8s is too short", name);
	o->reads += len_bytes == o->about.size_bytes;
	memcpy(data, o->data + offset, len_bytes);
	return 0;
}

static int model_stat(struct pr_backend *backend, enum pr_object_type type, const char *name,
		      struct pr_object *ret_object)
{
	struct object *o;
	const int rc = request(backend, NULL, type, name, &o);

	if (rc == 0)
		*ret_object = o->about;
	return rc;
}

static int model_list(struct pr_backend *backend, enum pr_object_type type, pr_object_fn *each,
		      void *arg)
{
	struct target *t = target_of(backend);
	const uint64_t start_ms = now_ms;
	int rc = request_begin(type, false);

	t->pack_listings += type == PR_OBJECT_PACK;
	for (const struct object *o = t->objects; rc == 0 && o < t->objects + t->count; o++)
		if (o->data && o->type == type && o->about.time_ms <= start_ms) {
			const struct pr_object about = o->about;

			rc = each(arg, &about);
		}
	return rc;
}

static int model_remove(struct pr_backend *backend, enum pr_object_type type, const char *name)
{
	struct object *o;
	const int rc = request(backend, "remove", type, name, &o);

	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	if (o->until_ms > now_ms)
		return pr_fail(-EBUSY, "%.8s is retained", name);
	object_drop(o);
	return 0;
}

static int model_retain(struct pr_backend *backend, enum pr_object_type type, const char *name,
			uint64_t until_ms)
{
	struct object *o;
	const int rc = request(backend, "retain", type, name, &o);

	target_of(backend)->retains++;
	if (rc == 0)
		o->until_ms = MAX(o->until_ms, until_ms);
	return rc;
}

static uint64_t model_now_ms(struct pr_backend *backend)
{
	return now_ms + (backend->object_lock ? 0 : current->skew_ms);
}

struct pr_repo *repo_open(unsigned target)
{
	static const struct pr_backend_ops ops = {
		.put = model_put,
		.replace = model_replace,
		.get = model_get,
		.stat = model_stat,
		.list = model_list,
		.remove = model_remove,
		.retain = model_retain,
		.now_ms = model_now_ms,
	};
	struct model *m = pr_alloc(sizeof(*m));
	const struct pr_repo_config config = { .backend = &m->backend,
					       .password = target ? "second" : "first",
					       .random_password = true,
					       .synchronous = true,
					       .pack_bytes = 700,
					       .index_blobs = 6 };
	struct pr_repo *repo = NULL;

	m->target = &targets[target];
	m->backend.ops = &ops;
	m->backend.location = "model";
	m->backend.parallel = 1;
	m->backend.object_lock = m->target->lock_ms;
	m->backend.retain_ms = m->target->lock_ms;
	if ((m->target->count || pr_repo_create(&config) == 0) && pr_repo_open(&config, &repo) == 0)
		return repo;
	free(m);
	return NULL;
}

void repo_close(struct pr_repo *repo)
{
	struct pr_backend *backend = repo ? pr_repo_backend(repo) : NULL;

	pr_repo_close(repo);
	free(backend);
}
