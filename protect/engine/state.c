/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A store's state file and disks. See store.h. */
#include "protect/engine/store.h"

#define STATE_FILE	"state.json"
#define STATE_BYTES_MAX (8 * CL_RECORD_MAX)

int pr_store_state_read(struct pr_dir *dir, json_t **ret_state)
{
	CL_CLEANUP_FREE char *text = malloc(STATE_BYTES_MAX);
	const long len = text ? pr_file_read(dir, STATE_FILE, 0, text, STATE_BYTES_MAX) : -ENOMEM;
	json_auto_t *file = len > 0 ? json_loadb(text, (size_t)len, 0, NULL) : NULL;
	json_t *state = pr_get(file, "state");

	*ret_state = NULL;
	if (len <= 0)
		return (int)len;
	if (!state || pr_number(file, "version") != 1 ||
	    pr_number(file, "check") != pr_json_hash(state))
		return pr_fail(-EUCLEAN, "the replica's file " STATE_FILE
					 " is damaged; disable and enable replication");
	*ret_state = json_incref(state);
	return 0;
}

int pr_store_save(struct pr_store *s)
{
	json_auto_t *file = json_pack("{s:i s:I s:O}", "version", 1, "check",
				      (json_int_t)pr_json_hash(s->state), "state", s->state);
	CL_CLEANUP_FREE char *text = json_dumps(file, JSON_COMPACT);

	if (!text || strlen(text) > STATE_BYTES_MAX)
		return pr_fail(-EFBIG, "the replica's state is too large");
	return pr_file_replace(s->dir, STATE_FILE, text);
}

bool pr_state_is_disposable(const json_t *state)
{
	for (size_t i = 0; pr_disk_at(state, i); i++)
		if (!pr_flag(pr_disk_at(state, i), "own"))
			return false;
	return pr_disk_at(state, 0) && !pr_number(state, "time_ms") &&
	       !pr_number(state, "last_point");
}

static size_t index_of(const struct pr_store *s, uint64_t key)
{
	size_t i = 0;

	while (pr_disk_at(s->state, i) && pr_number(pr_disk_at(s->state, i), "key") != key)
		i++;
	return i;
}

int pr_store_image(struct pr_store *s, uint32_t key, struct pr_image **ret_image)
{
	const size_t i = index_of(s, key);
	const json_t *disk = pr_disk_at(s->state, i);
	int rc = 0;

	if (!disk)
		return pr_fail(-EUCLEAN, "the replica has no disk %u", key);
	if (!s->images[i]) /* other VMs may use a standby VM's read-only disk */
		rc = pr_image_open(
			disk, !s->frozen && (pr_flag(disk, "own") || !pr_disk_is_constant(disk)),
			&s->images[i]);
	*ret_image = s->images[i];
	return rc;
}

int pr_store_write(struct pr_store *s, const struct cl_record *write)
{
	struct pr_image *image;
	const int rc = pr_store_image(s, write->disk, &image);

	return rc < 0 ? rc : pr_image_write(image, write->offset, write->payload, write->len);
}

int pr_store_flush(struct pr_store *s)
{
	int rc = 0;

	for (unsigned i = 0; i < PR_STORE_DISKS && rc == 0; i++)
		rc = s->images[i] ? pr_image_flush(s->images[i]) : 0;
	return rc;
}

int pr_store_images_close(struct pr_store *s)
{
	int rc = 0;

	for (unsigned i = 0; i < PR_STORE_DISKS; i++) {
		const int closed = pr_image_close(cl_steal_ptr(s->images[i]));

		rc = MIN(rc, closed);
	}
	return rc;
}

/* A disk never shrinks: older points need its end. */
int pr_store_resize(struct pr_store *s, const json_t *manifest)
{
	const json_t *want;
	int rc = 0;

	for (size_t i = 0; rc == 0 && (want = pr_disk_at(manifest, i)); i++) {
		const uint64_t key = pr_number(want, "key"), size = pr_number(want, "size");
		json_t *disk = pr_disk_keyed(s->state, key);
		struct pr_image *image;

		json_object_del(disk, "gone");
		if (size <= pr_number(disk, "size"))
			continue;
		rc = pr_store_image(s, (uint32_t)key, &image);
		rc = rc < 0 ? rc : pr_image_grow(&s->images[index_of(s, key)], size);
		if (rc == 0)
			json_object_update_new(
				disk, json_pack("{s:I s:b}", "size", (json_int_t)size, "grown", 1));
	}
	return rc;
}

void pr_store_cut_note(struct pr_store *s, const struct cl_record *commit)
{
	const struct pr_position position = pr_position_decode(commit);

	json_object_del(s->state, "own_changes");
	json_object_update_new(s->state,
			       json_pack("{s:o s:I s:b}", "position", pr_position_json(&position),
					 "time_ms", (json_int_t)commit->len, "application",
					 commit->flags != 0));
}
