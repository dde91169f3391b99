/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See locate.h. */
#include "clusterd/import/package/locate.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "clusterd/import/file_name.h"
#include "clusterd/import/package/manifest.h"
#include "clusterd/worker/outside.h"
#include "common/cl_cleanup.h"

#define CHUNK_NAME "%.4000s.%09zu" /* DSP0243 7.1 */

/* The files that hold one disk: one file, or its chunks. */
struct pieces {
	const struct package_file **files;
	struct stream_part *parts;
	size_t count;
	uint64_t size_bytes;
	bool packed;
	char name[PATH_MAX];
};

static void piece_add(struct pieces *p, const struct package_file *file)
{
	p->files = reallocarray(p->files, p->count + 1, sizeof(void *));
	p->parts = reallocarray(p->parts, p->count + 1, sizeof(*p->parts));
	if (!p->files || !p->parts)
		abort();
	p->files[p->count] = file;
	p->parts[p->count++] = package_part(file);
	p->size_bytes += file->size_bytes;
	p->packed |= file->packed;
}

/*
 * Verifies the parts against each entry of the manifest for that file.  A chunked file needs no
 * entry, because a manifest may list either the chunks or the whole.
 */
static int verify(const struct locator *l, const char *name, const struct stream_part *parts,
		  size_t n_parts, bool chunked)
{
	const char *text = l->manifest && l->options->scratch ? l->manifest : "";
	bool missing = l->manifest && l->options->scratch && !chunked;
	struct manifest_entry entry;
	char decoded[PATH_MAX];
	int r;

	while ((r = manifest_next(&text, &entry, l->package->vm)) > 0) {
		FOREIGN_COPY(decoded, entry.name);
		foreign_unescape(decoded, '%');
		if (strcasecmp(file_name_base(entry.name), file_name_base(name)) != 0 &&
		    strcasecmp(file_name_base(decoded), file_name_base(name)) != 0)
			continue;
		missing = false;
		r = manifest_verify(&entry, parts, n_parts, l->package->vm);
		if (r < 0)
			break;
	}
	if (r == 0 && missing)
		foreign_note(l->package->vm,
			     "the manifest has no checksum of %s; that file is not verified", name);
	return r;
}

int locate_manifest(struct locator *locator, const struct package_file *description)
{
	struct stream_part part = package_part(description);
	struct package *package = locator->package;
	const struct package_file *file;
	char stem[PATH_MAX], name[PATH_MAX];
	int r;

	file_name_stem(description->name, stem);
	(void)snprintf(name, sizeof(name), "%.4000s.mf", stem);
	file = package_find(package, locator->directory, name);
	for (size_t i = 0; !file && locator->from_archive && i < package->n_files; i++)
		if (file_name_kind(package->files[i]->name) == FILE_MANIFEST)
			file = package->files[i];
	if (!file)
		return 0;
	if (locator->options->skip_manifest) {
		foreign_note(package->vm,
			     "the checksums of the manifest %s are not verified (--force)",
			     file->name);
		return 0;
	}
	package->vm->unverified = !locator->options->scratch || description->packed;
	r = package_text(package, file, &locator->manifest);
	return r < 0 || description->packed ? r
					    : verify(locator, description->name, &part, 1, false);
}

/* An OVF names a file by a URL, which not every tool encodes. */
static bool url_find(struct locator *l, const struct foreign_disk *disk, struct pieces *p)
{
	for (int decode = 0; decode < 2 && !p->count; decode++) {
		const struct package_file *file;
		char chunk[PATH_MAX];

		FOREIGN_COPY(p->name, disk->reference);
		if (decode)
			foreign_unescape(p->name, '%');
		do {
			(void)snprintf(chunk, sizeof(chunk), CHUNK_NAME, p->name, p->count);
			file = disk->chunk_bytes ? package_find(l->package, l->directory, chunk)
						 : NULL;
			if (file)
				piece_add(p, file);
		} while (file);
		file = p->count ? NULL : package_find(l->package, l->directory, p->name);
		if (file)
			piece_add(p, file);
	}
	return p->count;
}

/* A volume of block storage gets an extension when it is copied to a file. */
static const struct package_file *copy_find(struct locator *l, const char *name,
					    struct foreign_disk *disk)
{
	static const char *const extensions[] = { ".raw", ".img", ".qcow2", ".vmdk" };
	const struct package_file *file = package_find(l->package, l->directory, name);
	char extended[PATH_MAX];

	for (size_t i = 0;
	     !file && file_name_kind(name) == FILE_UNKNOWN && i < CL_ARRAY_LEN(extensions); i++) {
		(void)snprintf(extended, sizeof(extended), "%.4000s%s", name, extensions[i]);
		file = package_find(l->package, l->directory, extended);
		if (file && file_name_format(extended)[0])
			FOREIGN_COPY(disk->format, file_name_format(extended));
	}
	return file;
}

/* Files of one name from several storages are in directories named after the storages. */
static const struct package_file *storage_find(struct locator *l, struct foreign_disk *disk)
{
	const struct package_file *file = NULL;
	char name[PATH_MAX];

	for (const char *tail = disk->reference; disk->storage[0] && *tail && !file;) {
		if (file_name_join(disk->storage, tail, name))
			file = copy_find(l, name, disk);
		tail += strcspn(tail, "/");
		tail += *tail != '\0';
	}
	return file;
}

/* Another mounted datastore: a directory of --allow that is named after the disk's storage. */
static const struct package_file *mounted_find(struct locator *l, const struct foreign_disk *disk)
{
	const char *allow = l->from_archive || !disk->storage[0] ? NULL : l->options->allow;
	const struct package_file *file = NULL;
	char directory[PATH_MAX], path[PATH_MAX];
	const char *tail = disk->reference;

	(void)snprintf(path, sizeof(path), "/vmfs/volumes/%s/", disk->storage);
	if (!strncmp(tail, path, strlen(path)))
		tail += strlen(path);
	while (!file && cd_outside_path_next(&allow, directory))
		if (!strcmp(file_name_base(directory), disk->storage) &&
		    file_name_join(directory, tail, path))
			file = package_find_path(l->package, path, path);
	return file;
}

/* A path of the old host: as it is, or else its longest tail that exists beside the description. */
static bool path_find(struct locator *l, struct foreign_disk *disk, struct pieces *p)
{
	const struct package_file *file = NULL;
	const char *tail = disk->reference;

	if (l->host_paths && tail[0] == '/')
		file = package_find_path(l->package, tail, tail);
	file = file ? file : mounted_find(l, disk);
	file = file ? file : storage_find(l, disk);
	while (!file && *tail) {
		file = copy_find(l, tail, disk);
		disk->guessed = file && tail != disk->reference;
		if (disk->guessed)
			foreign_note(l->package->vm, "%s is %s; using %s beside the description",
				     disk->reference,
				     l->host_paths ? "not on this node"
						   : "outside the VM's directory",
				     file->name);
		tail += strcspn(tail, "/\\");
		tail += *tail != '\0';
	}
	if (!file)
		return false;
	piece_add(p, file);
	FOREIGN_COPY(p->name, file->name);
	return true;
}

static int pieces_check(struct locator *l, const struct foreign_disk *disk, const struct pieces *p)
{
	bool chunked = strcmp(file_name_base(p->files[0]->name), file_name_base(p->name)) != 0 &&
		       disk->chunk_bytes;
	bool raw = !strcmp(disk->format[0] ? disk->format : file_name_format(p->name), "raw") ||
		   file_name_ends(p->name, ".img");
	struct foreign_vm *vm = l->package->vm;
	char chunk[PATH_MAX];
	int r = 0;

	(void)snprintf(chunk, sizeof(chunk), CHUNK_NAME, p->name, p->count + 1);
	if (chunked && package_find(l->package, l->directory, chunk))
		return foreign_fail(vm, -ENOENT, "the chunk " CHUNK_NAME " is missing", p->name,
				    p->count);
	for (size_t i = 0; i + 1 < p->count; i++)
		if (p->files[i]->size_bytes != disk->chunk_bytes)
			return foreign_fail(
				vm, -EBADMSG,
				"the chunk %s is truncated or damaged: %llu bytes, expected %llu",
				p->files[i]->name, (unsigned long long)p->files[i]->size_bytes,
				(unsigned long long)disk->chunk_bytes);
	/* Containers have checks of their own, and ovf:size is often stale. */
	if ((chunked || raw) && p->size_bytes < disk->file_bytes)
		return foreign_fail(vm, -EBADMSG, "%s is truncated%s: %llu bytes, expected %llu",
				    p->name, chunked ? ", or a chunk is missing" : "",
				    (unsigned long long)p->size_bytes,
				    (unsigned long long)disk->file_bytes);
	for (size_t i = 0; r == 0 && chunked && !p->packed && i < p->count; i++)
		r = verify(l, p->files[i]->name, &p->parts[i], 1, true);
	return r < 0 || p->packed ? r : verify(l, p->name, p->parts, p->count, chunked);
}

/* Joins and decompresses the pieces into the scratch directory. */
static int unpack(struct locator *l, struct foreign_disk *disk, const struct pieces *p)
{
	struct foreign_vm *vm = l->package->vm;
	CL_CLEANUP_CLOSE int fd = -1;
	struct stream *stream = NULL;
	uint64_t size_bytes = 0;
	const void *data;
	ssize_t n;
	int r = 0;

	(void)snprintf(disk->path, sizeof(disk->path), "%.4000s/.disk%td", l->options->scratch,
		       disk - vm->disks);
	fd = open(disk->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return foreign_fail(vm, -errno, "%s: %s", disk->path, strerror(errno));
	n = stream_open(p->parts, p->count, disk->compressed, p->name, vm, &stream);
	while (stream && r == 0 && (n = stream_read(stream, &data)) > 0) {
		r = sparse_write(fd, data, (size_t)n, size_bytes);
		size_bytes += (uint64_t)n;
	}
	stream_free(stream);
	if (n < 0)
		return (int)n;
	if (r == 0 && ftruncate(fd, (off_t)size_bytes) < 0)
		r = -errno;
	return r < 0 ? foreign_fail(vm, r, "unpacking to %s: %s", disk->path, strerror(-r)) : 0;
}

/* The pieces, and the backing files that the description lists. */
static int pieces_permit(const struct locator *l, const struct pieces *p)
{
	struct foreign_vm *vm = l->package->vm;
	const struct cd_outside_rules rules = { .allow = l->options->allow, .directory = vm->root };
	json_t *files = json_array();
	json_auto_t *definition = json_pack("{s:o}", "files", files), *refusals = NULL;
	char why[sizeof(vm->error)];

	for (size_t i = 0; i < p->count; i++)
		if (!p->files[i]->member && !p->files[i]->named)
			json_array_append_new(files, json_string_nocheck(p->files[i]->path));
	for (size_t i = 0; i < vm->trusted.count; i++)
		if (access(vm->trusted.items[i], F_OK) == 0)
			json_array_append_new(files, json_string_nocheck(vm->trusted.items[i]));
	refusals = cd_outside_check(definition, &rules);
	if (!json_array_size(refusals))
		return 0;
	cd_outside_explain(refusals, why, sizeof(why));
	return foreign_fail(vm, -EACCES, "%s", why);
}

static int pieces_use(struct locator *l, struct foreign_disk *disk, const struct pieces *p)
{
	const struct package_file *first = p->files[0];
	int r = pieces_permit(l, p);

	r = r < 0 ? r : pieces_check(l, disk, p);
	if (r < 0)
		return r;
	disk->compressed |= file_name_decompressed(p->name, disk->name);
	if (!p->packed && (disk->compressed || p->count > 1) && l->options->scratch)
		return unpack(l, disk, p);
	disk->packed = p->packed || disk->compressed || p->count > 1;
	FOREIGN_COPY(disk->path, first->path);
	disk->offset = first->offset;
	disk->length_bytes = first->member ? first->size_bytes : 0;
	return 0;
}

int locate_disk(struct locator *locator, struct foreign_disk *disk)
{
	struct package *package = locator->package;
	struct pieces p = { 0 };
	int r;

	if (package->vm->url_references ? url_find(locator, disk, &p)
					: path_find(locator, disk, &p))
		r = pieces_use(locator, disk, &p);
	else if (package->archive)
		r = foreign_fail(package->vm, -ENOENT, "disk %s is not in the archive %s",
				 disk->reference, package->path);
	else
		r = foreign_fail(
			package->vm, -ENOENT,
			"disk %s: No such file or directory; copy the disk beside the description",
			disk->reference);
	free(p.files);
	free(p.parts);
	return r;
}

/* Memory fits only the disks that it was saved with, so no checksum is optional. */
static int checksum_require(const struct locator *l, const char *name)
{
	const char *text = l->manifest ? l->manifest : "";
	struct manifest_entry entry;
	int r;

	while ((r = manifest_next(&text, &entry, l->package->vm)) > 0)
		if (!strcasecmp(file_name_base(entry.name), file_name_base(name)))
			return 0;
	return r < 0 ? r
		     : foreign_fail(l->package->vm, -EBADMSG,
				    "the saved state needs the checksum of %s from the manifest "
				    "(.mf), which %s; --without-memory imports only the disks",
				    name,
				    l->options->skip_manifest ? "--force ignores"
				    : l->manifest	      ? "lacks that file"
							      : "is missing");
}

static int part_locate(struct locator *l, struct foreign_saved_part *part)
{
	const struct package_file *file = package_find(l->package, l->directory, part->reference);
	struct stream_part range;
	int r;

	if (!file)
		return foreign_fail(l->package->vm, -ENOENT,
				    "the file %s of the saved state is missing; --without-memory "
				    "imports only the disks",
				    part->reference);
	range = package_part(file);
	FOREIGN_COPY(part->path, file->path);
	part->offset = file->offset;
	part->size_bytes = file->size_bytes;
	part->packed = file->packed;
	r = pieces_permit(l, &(struct pieces){ .files = &file, .count = 1 });
	r = r < 0 ? r : checksum_require(l, part->reference);
	return r < 0 || file->packed ? r : verify(l, part->reference, &range, 1, false);
}

int locate_saved(struct locator *locator, const struct package_file *description)
{
	struct foreign_vm *vm = locator->package->vm;
	int r = checksum_require(locator, description->name);

	for (unsigned i = 0; r == 0 && i < vm->n_disks; i++)
		r = checksum_require(locator, vm->disks[i].reference);
	for (unsigned i = 0; r == 0 && i < vm->saved->n_parts; i++)
		if (!vm->saved->parts[i].disk)
			r = part_locate(locator, &vm->saved->parts[i]);
	return r;
}
