/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See notes.h. A note that retires packs is never rewritten, so a listing cannot miss it. Releases
 * are merged, because missing one only extends an object lock.
 */
#include "protect/upkeep/notes.h"

#define NOTE_OBJECTS_MAX 10000u

static const char *const fate_keys[] = { "retired", "damaged", "released" }; /* by bit */

void pr_notes_clear(struct pr_notes *notes)
{
	pr_id_map_clear(&notes->fates);
	pr_ids_clear(&notes->fate_files);
	pr_ids_clear(&notes->release_files);
	pr_ids_clear(&notes->unreadable);
	json_decref(cl_steal_ptr(notes->records));
}

unsigned pr_fate_of(const struct pr_notes *notes, const struct pr_id *id)
{
	return pr_id_map_get(&notes->fates, id);
}

bool pr_notes_allow_pack(void *notes, const struct pr_id *pack)
{
	return !pr_fate_of(notes, pack);
}

void pr_notes_take(struct pr_notes *notes, const struct pr_id *file, json_t *note)
{
	if (pr_get(note, "subject")) {
		if (!notes->records)
			notes->records = json_object();
		json_object_set(notes->records, pr_id_text(file), note);
		return;
	}
	pr_ids_add(&notes->fate_files, file);
	if (pr_get(note, "released"))
		pr_ids_add(&notes->release_files, file);
	for (unsigned bit = 0; bit < CL_ARRAY_LEN(fate_keys); bit++) {
		const json_t *names = pr_get(note, fate_keys[bit]), *name;
		struct pr_id id;

		for (size_t i = 0; (name = json_array_get(names, i)); i++)
			if (json_is_string(name) && pr_id_parse(json_string_value(name), &id))
				pr_id_map_set(&notes->fates, &id,
					      pr_fate_of(notes, &id) | 1u << bit);
	}
}

static int note_read(struct pr_repo *repo, const struct pr_id *file, struct pr_notes *notes)
{
	json_auto_t *note = NULL;
	const int rc = pr_repo_json_load(repo, PR_OBJECT_NOTE, file, &note);

	if (rc >= 0)
		pr_notes_take(notes, file, note);
	else if (!pr_is_damage(rc))
		return rc;
	else if (rc != -ENOENT)
		pr_ids_add(&notes->unreadable, file);
	return 0;
}

int pr_notes_read(struct pr_repo *repo, struct pr_notes *notes)
{
	PR_IDS_AUTO files = { 0 };
	int rc = pr_ids_list(repo, PR_OBJECT_NOTE, &files);

	pr_notes_clear(notes);
	for (size_t i = 0; rc == 0 && i < files.count; i++)
		rc = note_read(repo, &files.ids[i], notes);
	return rc;
}

int pr_fate_record(struct pr_repo *repo, enum pr_fate fate, const struct pr_ids *objects)
{
	int rc = 0;

	for (size_t at = 0; rc == 0 && at < objects->count;) {
		json_t *names = json_array();
		json_auto_t *note = json_pack("{s:o}", fate_keys[__builtin_ctz(fate)], names);
		struct pr_id file;

		for (; at < objects->count && json_array_size(names) < NOTE_OBJECTS_MAX; at++)
			json_array_append_new(names, json_string(pr_id_text(&objects->ids[at])));
		rc = pr_repo_json_save(repo, PR_OBJECT_NOTE, note, &file);
	}
	return rc;
}

struct remains {
	const struct pr_notes *notes;
	struct pr_id_map objects;	     /* that have a fate, and still exist */
	struct pr_ids small_files, released; /* the notes to merge, and their objects */
};

static int remains_add(void *arg, const struct pr_object *object)
{
	struct remains *r = arg;
	struct pr_id id;

	if (pr_id_parse(object->name, &id) && pr_fate_of(r->notes, &id) && !CL_MUTANT(770))
		pr_id_map_set(&r->objects, &id, 1);
	return 0;
}

static int note_expire(struct pr_repo *repo, const struct pr_id *file, struct remains *r)
{
	PR_NOTES_AUTO one = { 0 };
	PR_IDS_AUTO left = { 0 };
	const int rc = note_read(repo, file, &one);
	unsigned fates = 0;

	if (rc < 0 || !one.fate_files.count)
		return rc;
	for (size_t i = 0; i < one.fates.capacity; i++) {
		const struct pr_id_entry *entry = &one.fates.slots[i];

		fates |= entry->value;
		if (entry->value && pr_id_map_get(&r->objects, &entry->id))
			pr_ids_add(&left, &entry->id);
	}
	if (!left.count)
		return pr_backend_remove(pr_repo_backend(repo), PR_OBJECT_NOTE, pr_id_text(file));
	if (fates == PR_RELEASED && left.count < NOTE_OBJECTS_MAX / 2) {
		pr_ids_add(&r->small_files, file);
		for (size_t i = 0; i < left.count; i++)
			pr_ids_add(&r->released, &left.ids[i]);
	}
	return 0;
}

static int files_remove(struct pr_repo *repo, const struct pr_ids *files)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < files->count; i++)
		rc = pr_backend_remove(pr_repo_backend(repo), PR_OBJECT_NOTE,
				       pr_id_text(&files->ids[i]));
	return rc;
}

int pr_notes_tidy(struct pr_repo *repo, const struct pr_notes *notes)
{
	static const enum pr_object_type types[] = { PR_OBJECT_SNAPSHOT, PR_OBJECT_INDEX,
						     PR_OBJECT_PACK };
	struct pr_backend *backend = pr_repo_backend(repo);
	struct remains r = { .notes = notes };
	int rc = 0;

	for (size_t i = 0; rc == 0 && notes->fates.count && i < CL_ARRAY_LEN(types); i++)
		rc = pr_backend_list(backend, types[i], remains_add, &r);
	for (size_t i = 0; rc == 0 && i < notes->fate_files.count; i++)
		rc = note_expire(repo, &notes->fate_files.ids[i], &r);
	if (rc == 0 && r.small_files.count > 1) {
		rc = pr_fate_record(repo, PR_RELEASED, &r.released);
		rc = rc < 0 ? rc : files_remove(repo, &r.small_files);
	}
	rc = rc < 0 ? rc : files_remove(repo, &notes->unreadable);
	pr_ids_clear(&r.small_files);
	pr_ids_clear(&r.released);
	pr_id_map_clear(&r.objects);
	return rc;
}

json_t *pr_notes_record(const struct pr_notes *notes, const char *subject)
{
	json_t *newest = NULL;

	for (void *at = json_object_iter(notes->records); at;
	     at = json_object_iter_next(notes->records, at)) {
		json_t *record = json_object_iter_value(at);

		if (pr_is(record, "subject", subject) &&
		    pr_number(record, "serial") >= pr_number(newest, "serial"))
			newest = record;
	}
	return newest;
}

int pr_notes_replace(struct pr_repo *repo, struct pr_notes *notes, const char *subject,
		     json_t *record)
{
	json_auto_t *before = json_copy(notes->records);
	int rc = 0;

	if (record) {
		struct pr_id file;

		pr_set(record, "serial", pr_number(pr_notes_record(notes, subject), "serial") + 1);
		json_object_set_new(record, "subject", json_string(subject));
		rc = pr_repo_json_save(repo, PR_OBJECT_NOTE, record, &file);
		if (rc == 0)
			pr_notes_take(notes, &file, record);
	}
	for (void *at = json_object_iter(before); rc == 0 && at;
	     at = json_object_iter_next(before, at)) {
		const char *name = json_object_iter_key(at);

		if (!pr_is(json_object_iter_value(at), "subject", subject))
			continue;
		rc = pr_backend_remove(pr_repo_backend(repo), PR_OBJECT_NOTE, name);
		json_object_del(notes->records, name);
	}
	return rc;
}
