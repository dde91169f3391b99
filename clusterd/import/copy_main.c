/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vm-disk-copy raw|vhdx|thin-512|thin-4096|file-N TARGET SIZE < DISK
 *
 * DISK is one disk of vm-describe's JSON.  Copies it to TARGET, an existing empty file, as a disk
 * of SIZE bytes, and syncs the file.  "vhdx" is a fixed VHDX with 4096-byte sectors, and "thin" a
 * dynamic one.  "file-N" is the Nth file of a chain from the top, unchanged.  Prints progress
 * lines, then {} or {"error": LINE}.
 */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "clusterd/import/thin.h"

static const char *text_of(const json_t *json, const char *key)
{
	const char *text = json_string_value(json_object_get(json, key));

	return text ? text : "";
}

static uint64_t number_of(const json_t *json, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(json, key));
}

static struct foreign_disk *disk_read(const json_t *json, struct foreign_vm *vm)
{
	struct foreign_disk *disk = foreign_disk_add(vm, "");
	const json_t *file;
	size_t i;

	FOREIGN_COPY(disk->path, text_of(json, "path"));
	FOREIGN_COPY(disk->format, text_of(json, "format"));
	disk->offset = number_of(json, "offset");
	disk->length_bytes = number_of(json, "bytes");
	disk->size_bytes = number_of(json, "size");
	json_array_foreach(json_object_get(json, "other_files"), i, file) if (json_is_string(file))
		foreign_list_add(&vm->trusted, json_string_value(file));
	return disk;
}

/* The blocks of a new fixed VHDX are consecutive, so the disk is one range of the file. */
static int vhdx_create(struct img_file *file, uint64_t size_bytes, uint64_t *ret_offset)
{
	struct img_make make = { .format = IMG_VHDX,
				 .kind = IMG_FIXED,
				 .size_bytes = size_bytes,
				 .sector_bytes = 4096,
				 .time_s = (uint32_t)time(NULL) };
	struct img *img = NULL;
	int r = img_create(file, &make);

	r = r < 0 ? r : img_open(file, IMG_VHDX, 0, &img);
	for (uint64_t at = 0; r == 0 && at < size_bytes;) {
		struct img_extent extent;

		img_map(img, at, size_bytes - at, &extent);
		if (!at)
			*ret_offset = extent.file_offset_bytes;
		if (extent.where != IMG_HERE || extent.file_offset_bytes != *ret_offset + at) {
			FOREIGN_COPY(file->error, "the blocks of the new VHDX are not consecutive");
			r = -EIO;
		}
		at += extent.len_bytes;
	}
	img_close(img);
	return r;
}

/* Rewrites a range with its own content: a file with holes gets no direct I/O on a volume. */
static int holes_fill(struct img_file *file, uint64_t from, uint64_t to)
{
	static _Alignas(4096) uint8_t block[1 << 20];
	int r = 0;

	for (uint64_t at = from; r == 0 && at < to; at += sizeof(block)) {
		size_t len = to - at < sizeof(block) ? (size_t)(to - at) : sizeof(block);

		r = file->read(file, block, len, at);
		r = r < 0 ? r : file->write(file, block, len, at);
	}
	return r;
}

static int preallocated_write(struct source *source, struct img_posix *target, const char *path,
			      uint64_t size_bytes, bool vhdx)
{
	uint64_t offset = 0;
	int r = vhdx ? vhdx_create(&target->file, size_bytes, &offset)
		     : target->file.resize(&target->file, size_bytes);

	/* Concurrent imports would interleave their extents.  If this fails, a write will say why.
	 */
	if (r == 0)
		(void)fallocate(target->fd, 0, 0, (off_t)target->file.size_bytes);
	r = r < 0 ? r : holes_fill(&target->file, 0, offset);
	r = r < 0 ? r
		  : holes_fill(&target->file, offset + source->size_bytes, target->file.size_bytes);
	if (r < 0)
		return foreign_fail(source->vm, r, "%s: %s", path, target->file.error);
	return source_copy(source, target->fd, offset, source->size_bytes);
}

/* Writes zeros too, because a file with holes gets no direct I/O on a volume. */
static int file_write(struct foreign_vm *vm, const char *path, struct img_posix *target)
{
	static _Alignas(4096) uint8_t block[4 << 20];
	struct img_posix from;
	int r = img_posix_open(&from, path, IMG_POSIX_READ);
	const uint64_t size = r < 0 ? 0 : from.file.size_bytes;

	if (size)
		(void)fallocate(target->fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)size);
	for (uint64_t at = 0; r == 0 && at < size; at += sizeof(block)) {
		size_t len = size - at < sizeof(block) ? (size_t)(size - at) : sizeof(block);

		r = from.file.read(&from.file, block, len, at);
		r = r < 0 ? r : target->file.write(&target->file, block, len, at);
		printf("(%.2f/100%%)\r", 100.0 * (double)at / (double)size);
		(void)fflush(stdout);
	}
	if (r < 0)
		foreign_fail(vm, r, "copy of %s: %s%s", path, from.file.error, target->file.error);
	img_posix_close(&from);
	return r;
}

static int chain_file_write(struct source *source, unsigned long depth, struct img_posix *target)
{
	if (depth && depth >= source->chain.n)
		return foreign_fail(source->vm, -ESTALE,
				    "the image has changed since it was inspected");
	return file_write(source->vm, depth ? source->chain.links[depth]->path : source->disk->path,
			  target);
}

static int target_write(struct source *source, const char *format, const char *path,
			uint64_t size_bytes)
{
	struct img_posix target;
	int r = img_posix_open(&target, path, IMG_POSIX_WRITE);

	if (r == 0 && (target.device || target.file.size_bytes)) {
		FOREIGN_COPY(target.file.error, "not an empty file");
		r = -EEXIST;
	}
	if (r < 0)
		foreign_fail(source->vm, r, "%s: %s", path, target.file.error);
	else if (!strncmp(format, "file-", strlen("file-")))
		r = chain_file_write(source, strtoul(format + strlen("file-"), NULL, 10), &target);
	else if (!strncmp(format, "thin-", strlen("thin-")))
		r = thin_write(source, &target, size_bytes,
			       !strcmp(format, "thin-4096") ? 4096 : 512);
	else
		r = preallocated_write(source, &target, path, size_bytes, !strcmp(format, "vhdx"));
	if (r == 0 && fsync(target.fd) < 0)
		r = foreign_fail(source->vm, -errno, "%s: sync: %s", path, strerror(errno));
	img_posix_close(&target);
	return r;
}

int main(int argc, char **argv)
{
	static struct foreign_vm vm;
	struct source *source = NULL;
	struct foreign_disk *disk;
	uint64_t size_bytes;
	json_t *json;
	int r;

	if (argc != 4 || cl_size_parse(argv[3], 1, &size_bytes) < 0) {
		(void)fputs("usage: vm-disk-copy raw|vhdx|thin-512|thin-4096|file-N TARGET SIZE < "
			    "DISK\n",
			    stderr);
		return 2;
	}
	json = json_loadf(stdin, 0, NULL);
	disk = disk_read(json, &vm);
	json_decref(json);
	r = source_open(disk, &vm, &source);
	if (r == 0 && (source->size_bytes != disk->size_bytes || size_bytes < disk->size_bytes))
		r = foreign_fail(&vm, -ESTALE, "the image has changed since it was inspected");
	r = r < 0 ? r : target_write(source, argv[1], argv[2], size_bytes);
	json = r < 0 ? json_pack("{s:s}", "error", vm.error) : json_object();
	(void)json_dumpf(json, stdout, JSON_COMPACT);
	json_decref(json);
	source_free(source);
	foreign_vm_clear(&vm);
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
