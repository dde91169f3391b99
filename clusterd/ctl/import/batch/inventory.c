/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which VMs a source has, what each is called here, and how far its import has come. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "clusterd/ctl/import/batch/batch.h"
#include "clusterd/ctl/bulk/bulk.h"
#include "clusterd/ctl/import/import.h"
#include "clusterd/ctl/import/source.h"
#include "clusterd/import/records.h"
#include "clusterd/worker/outside.h"
#include "clusterd/system/share_table.h"
#include "common/cl_cleanup.h"
#include "common/cl_time.h"

#define RECORD_KEEP_MS (30ll * 24 * 3600 * 1000) /* for a VM that no longer exists */

static json_t *index_by(const json_t *list, const char *key)
{
	json_t *index = json_object();

	for (size_t i = 0; i < json_array_size(list); i++)
		json_object_set(index, ctl_text(json_array_get(list, i), key),
				json_array_get(list, i));
	return index;
}

/* A key that several VMs have gets null. */
static void unique_put(json_t *index, const char *key, json_t *vm)
{
	const json_t *holder = json_object_get(index, key);

	json_object_set(index, key, holder && holder != vm ? json_null() : vm);
}

/* found: a VM of vm-describe or of `import-source-show`. */
static json_t *vm_add(struct ctl_batch *b, const json_t *found)
{
	const json_t *nics = json_object_get(found, "nics");
	json_t *networks = json_array();
	json_t *vm = json_pack("{s:s s:s s:I s:I s:o s:[] s:[]}", "state", "new", "power",
			       ctl_text(found, "power"), "cpus", ctl_number(found, "cpus"),
			       "memory_mib", ctl_number(found, "memory_mib"), "networks", networks,
			       "problems", "risks");

	for (size_t i = 0; i < json_array_size(nics); i++)
		json_array_append_new(networks,
				      json_string(import_nic_network(json_array_get(nics, i))));
	json_object_set_new(vm, "ran", json_boolean(batch_is(vm, "power", "on")));
	json_object_set(vm, "import_snapshots", json_object_get(found, "import_snapshots"));
	json_array_append_new(b->vms, vm);
	return vm;
}

static int directory_list(struct ctl_batch *b, const char *source)
{
	const char *const argv[] = { "vm-describe", "--list", "--", b->directory, NULL };
	json_auto_t *answer = NULL;
	const json_t *found;
	struct stat st;
	size_t i;
	int rc;

	if (cd_share_is_absent(source))
		return ctl_error(b->ctl, CTL_FAILED, "ENOTCONN", "%.300s " CD_SHARE_ABSENT, source);
	if (!realpath(source, b->directory) || stat(b->directory, &st) < 0)
		return ctl_error(b->ctl, CTL_FAILED, "ENOENT", "%.300s: %s", source,
				 strerror(errno));
	if (!S_ISDIR(st.st_mode))
		return ctl_error(b->ctl, CTL_FAILED, "EINVAL",
				 "%.300s is not a directory; `vm import` takes a single file",
				 source);
	rc = import_helper_run(b->ctl, argv, NULL, "listing", &answer);
	json_array_foreach(json_object_get(answer, "vms"), i, found)
	{
		const char *path = ctl_text(found, "path"),
			   *id = path + strnlen(path, strlen(b->directory) + 1);
		json_t *vm = vm_add(b, found);

		json_object_update_new(
			vm, json_pack("{s:s s:s s:s s:s s:o}", "id", id[0] ? id : ".", "source",
				      path, "title", ctl_text(found, "title"), "name",
				      ctl_text(found, "name"), "identity", import_identity(found)));
		/* The helper has parsed outside data, and must not choose what the next one reads.
		 */
		if (!cd_outside_is_within(path, b->directory) || strstr(path, "/.."))
			import_line_add(vm, "problems", "%s is outside the source", path);
		if (ctl_text(found, "problem")[0])
			import_line_add(vm, "problems", "%s", ctl_text(found, "problem"));
	}
	return rc;
}

static int remote_list(struct ctl_batch *b)
{
	json_auto_t *answer = NULL;
	const int rc = ctl_import_source_vms(b->ctl, b->from, NULL, &answer);
	const json_t *found;
	size_t i;

	json_array_foreach(json_object_get(answer, "vms"), i, found)
	{
		json_object_update_new(
			vm_add(b, found),
			json_pack("{s:s s:s+ s:s s:s s:s}", "id", ctl_text(found, "id"), "source",
				  "id:", ctl_text(found, "id"), "title", ctl_text(found, "name"),
				  "name", ctl_text(found, "suggested_name"), "identity",
				  ctl_text(found, "uuid")));
	}
	return rc;
}

/* A name depends on the whole source and not on the selection, so it is the same in each run. */
static void names_settle(const struct ctl_batch *b)
{
	json_auto_t *names = json_object(), *titles = json_object();
	json_t *vm;
	size_t i;

	json_array_foreach(b->vms, i, vm)
	{
		unique_put(names, ctl_text(vm, "name"), vm);
		unique_put(titles, ctl_text(vm, "title"), vm);
	}
	json_array_foreach(b->vms, i, vm)
	{
		const char *name = ctl_text(vm, "name"), *id = ctl_text(vm, "id");
		const bool valid = cl_name_valid(name);

		if (valid &&
		    (json_object_get(names, name) == vm || json_object_get(titles, name) == vm))
			continue;
		if (valid)
			import_line_add(vm, "risks",
					"another VM of the source would also be named %s", name);
		json_object_set_new(vm, "name",
				    json_sprintf("%.56s-%06x", valid ? name : "vm",
						 cl_crc32c(0, id, strlen(id)) & 0xffffff));
	}
}

/* The cluster's VM that an import has created, or NULL. */
static const json_t *result_of(const struct ctl_batch *b, const json_t *by_uuid,
			       const json_t *record)
{
	const json_t *vm = json_object_get(b->existing, ctl_text(record, "name"));
	const json_t *disk = json_array_get(json_object_get(vm, "disks"), 0);
	json_auto_t *file = json_sprintf("%s/%s", ctl_text(disk, "volume"), ctl_text(disk, "path"));

	if (batch_is(record, "state", "imported"))
		return json_object_get(by_uuid, ctl_text(record, "uuid"));
	return import_flag(record, "copied") &&
			       json_equal(file, json_array_get(json_object_get(record, "disks"), 0))
		       ? vm
		       : NULL;
}

static void record_expire(const json_t *record)
{
	char path[CD_PATH_MAX];

	cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/" CD_IMPORTED "/%s.json",
		ctl_text(record, "volume"), ctl_text(record, "uuid"));
	if (ctl_number(record, "updated_ms") <
	    (json_int_t)cl_clock_ms(CLOCK_REALTIME) - RECORD_KEEP_MS)
		(void)unlink(path);
}

/* A path or an ID can be reused, so "imported" also needs the same identity. */
static void record_apply(const struct ctl_batch *b, json_t *vm, const json_t *record,
			 const json_t *result)
{
	if (batch_is(vm, "state", "imported") ||
	    (result && !batch_is(vm, "identity", ctl_text(record, "identity"))))
		return;
	if (result && !(batch_is(vm, "source", ctl_text(record, "source")) &&
			batch_is(record, "from", b->from)))
		json_object_set(b->elsewhere, ctl_text(vm, "id"), json_object_get(record, "from"));
	ctl_request_set(vm, "state", result ? "imported" : ctl_text(record, "state"));
	ctl_request_set(vm, "name", ctl_text(result ? result : record, "name"));
	ctl_request_set(vm, "volume", ctl_text(record, "volume"));
	if (import_flag(record, "ran"))
		json_object_set_new(vm, "ran", json_true());
	json_object_set(vm, "passes", json_object_get(record, "passes"));
	json_object_set(vm, "bytes_per_s", json_object_get(record, "bytes_per_s"));
}

/* vCenter and the host know one VM by different IDs, but by the same BIOS UUID. */
static json_t *vm_of(const struct ctl_batch *b, const json_t *by_source, const json_t *by_identity,
		     const json_t *record)
{
	const char *identity = ctl_text(record, "identity");
	const bool remote = b->from[0] && ctl_text(record, "from")[0] && identity[0];
	json_t *vm = json_object_get(by_source, ctl_text(record, "source"));

	if (vm && batch_is(record, "from", b->from) &&
	    (!remote || batch_is(vm, "identity", identity)))
		return vm;
	vm = json_object_get(by_identity, identity);
	if (!remote || !json_is_object(vm))
		return NULL;
	return vm;
}

static void records_apply(const struct ctl_batch *b, const json_t *status)
{
	json_auto_t *by_uuid = index_by(json_object_get(status, "vms"), "uuid");
	json_auto_t *by_source = index_by(b->vms, "source"), *by_identity = json_object();
	const json_t *record;
	size_t i;

	for (i = 0; i < json_array_size(b->vms); i++)
		unique_put(by_identity, ctl_text(json_array_get(b->vms, i), "identity"),
			   json_array_get(b->vms, i));
	json_array_foreach(b->records, i, record)
	{
		json_t *vm = vm_of(b, by_source, by_identity, record);
		const json_t *result = result_of(b, by_uuid, record);
		const bool deleted = !result && batch_is(record, "state", "imported");

		if (deleted && b->options && !b->ctl->plan)
			record_expire(record);
		else if (!deleted && vm)
			record_apply(b, vm, record, result);
	}
}

static void cluster_read(struct ctl_batch *b, const json_t *status)
{
	json_t *item;
	size_t i;

	b->existing = index_by(json_object_get(status, "vms"), "name");
	json_array_foreach(json_object_get(status, "jobs"), i, item)
	{
		if (batch_is(item, "command", "vm-import"))
			json_object_set(b->busy, ctl_text(item, "name"), item);
	}
	json_array_foreach(json_object_get(status, "volumes"), i, item)
	{
		const char *volume = ctl_text(item, "name");
		int begun = -ENOTCONN, ended = 0;

		if (batch_is(item, "state", "active") && !import_flag(item, "outage")) {
			begun = cd_import_records_read(volume, CD_IMPORTING, b->records);
			ended = cd_import_records_read(volume, CD_IMPORTED, b->records);
		}
		if (begun < 0 || ended < 0)
			import_line_add(b->summary, "warnings",
					"earlier imports to volume %s could not be checked: %s",
					volume, strerror(begun < 0 ? -begun : -ended));
	}
}

int batch_inventory(struct ctl_batch *b, const char *source)
{
	json_t *status = NULL;
	int rc;

	b->from = cl_name_valid(source) ? source : "";
	rc = b->from[0] ? remote_list(b) : directory_list(b, source);
	rc = rc != CTL_OK ? rc : ctl_bulk_status(b->ctl, &status);
	if (rc != CTL_OK)
		return rc;
	if (ctl_number(status, "level") < CORE_LEVEL_R4) {
		rc = ctl_refuse(b->ctl, CTL_FAILED, CL_REASON_LEVEL_TOO_LOW,
				"this command needs functional level 10");
	} else if (!import_flag(status, "quorate")) {
		rc = ctl_error(b->ctl, CTL_NO_QUORUM, "ENOLINK", "no quorum; nothing was imported");
	} else {
		cluster_read(b, status);
		names_settle(b);
		records_apply(b, status);
	}
	json_decref(status);
	return rc;
}

/* The VM, or null, for each word that can select one. "id:ID" or a whole path is always exact. */
static json_t *words_index(const json_t *vms)
{
	static const char *const keys[] = { "id", "title", "name" };
	json_t *index = json_object();

	for (size_t k = 0; k < CL_ARRAY_LEN(keys); k++)
		for (size_t i = 0; i < json_array_size(vms); i++)
			unique_put(index, ctl_text(json_array_get(vms, i), keys[k]),
				   json_array_get(vms, i));
	json_object_update_new(index, index_by(vms, "source"));
	return index;
}

static int word_select(const struct ctl *ctl, const json_t *index, const char *word,
		       json_t *selected)
{
	const char *sign = json_object_get(index, word) ? NULL : strrchr(word, '=');
	json_t *vm = json_object_getn(index, word, sign ? (size_t)(sign - word) : strlen(word));

	if (!vm)
		return ctl_error(ctl, CTL_FAILED, "ENOENT",
				 "the source has no VM '%s'; see `import list`", word);
	if (json_is_null(vm))
		return ctl_error(ctl, CTL_FAILED, "EINVAL",
				 "the source has several VMs '%s'; see `import list`, and name one "
				 "as id:ID, "
				 "or on a mounted source by its whole path",
				 word);
	if (sign && !cl_name_valid(sign + 1))
		return ctl_error(ctl, CTL_USAGE, "EINVAL",
				 "new name '%s': allowed are 1 to 63 of A-Z a-z 0-9 . _ - after a "
				 "letter or digit",
				 sign + 1);
	if (sign && batch_is(vm, "state", "new"))
		ctl_request_set(vm, "name", sign + 1);
	else if (sign && !batch_is(vm, "name", sign + 1) && !batch_is(vm, "state", "imported"))
		import_line_add(vm, "problems",
				"the import has begun under the name %s; rename the VM afterwards",
				ctl_text(vm, "name"));
	json_object_set(selected, ctl_text(vm, "id"), vm);
	return CTL_OK;
}

int batch_select(struct ctl_batch *b, const json_t *words)
{
	json_auto_t *index = words_index(b->vms), *selected = json_object();
	const char *id;
	json_t *vm;

	for (size_t i = 0; i < json_array_size(words); i++) {
		const char *word = json_string_value(json_array_get(words, i));
		const int rc =
			word ? word_select(b->ctl, index, word, selected)
			     : ctl_error(b->ctl, CTL_USAGE, "EINVAL",
					 "VM %zu of the selection: expected UTF-8 text", i + 1);

		if (rc != CTL_OK)
			return rc;
	}
	json_object_update(b->named, selected);
	if (b->ctl->all)
		json_object_update_missing_new(selected, index_by(b->vms, "id"));
	json_array_clear(b->vms);
	json_object_foreach(selected, id, vm)
	{
		json_array_append(b->vms, vm);
	}
	if (json_array_size(b->vms))
		return CTL_OK;
	return ctl_error(b->ctl, CTL_FAILED, "ENOENT", "no VM was found in %s",
			 b->from[0] ? b->from : b->directory);
}
