/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `hfimg shrink`: makes the disk of a stopped VM smaller, for clusterd. May be repeated. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "images/partitions.h"
#include "images/tool/layer_file.h"

static int partitions_keep(struct tool_options *o, struct layer *l, uint64_t size_bytes)
{
	const struct img_facts *facts = img_facts(l->img);
	unsigned sector = facts->format == IMG_RAW && o->sector_bytes ? (unsigned)o->sector_bytes
								      : facts->sector_bytes;
	uint64_t end_bytes;
	int r = img_partitions_end(l->img, sector, &end_bytes);

	if (r == -ENOENT)
		return o->force ? 0
				: tool_fail(o, -EINVAL,
					    "no partition table shows which part is unused; "
					    "--force discards the end of the disk");
	if (r == 0 && end_bytes > size_bytes)
		return tool_fail(o, -EINVAL,
				 "the partitions need %llu MiB; shrink them in the guest first",
				 (unsigned long long)(end_bytes + (1u << 20) - 1) >> 20);
	return r < 0 ? r : img_partitions_fit(l->img, sector, size_bytes);
}

static int shrink(struct tool_options *o, struct layer *l, uint64_t size_bytes)
{
	uint64_t old_bytes = img_facts(l->img)->size_bytes, file_bytes = size_bytes;
	int r;

	if (size_bytes > old_bytes)
		return tool_fail(o, -EINVAL, "the disk has only %llu bytes",
				 (unsigned long long)old_bytes);
	r = size_bytes < old_bytes ? partitions_keep(o, l, size_bytes) : 0;
	if (r == 0 && img_facts(l->img)->format != IMG_RAW) {
		r = img_resize(l->img, size_bytes);
		r = r < 0 ? r : layer_grow(o, l, size_bytes, IMG_WRITE);
		file_bytes = r < 0 ? 0 : img_facts(l->img)->used_bytes;
	}
	if (r == 0 && file_bytes < l->file.file.size_bytes &&
	    (ftruncate(l->file.fd, (off_t)file_bytes) || fdatasync(l->file.fd)))
		return tool_fail(o, -EIO, "%s: %s", l->path, strerror(errno));
	return r < 0 && !o->status ? tool_fail(o, r, "%s: %s", l->path, l->file.file.error) : r;
}

int tool_shrink(struct tool_options *o)
{
	struct layer l = { .file.fd = -1 };
	uint64_t size_bytes;
	int r;

	if (tool_size_get(o->args[1], &size_bytes) < 0 || !size_bytes || size_bytes % 4096)
		return tool_fail(o, -EINVAL, "%s: invalid size", o->args[1]);
	r = layer_files_open(o, &l, IMG_POSIX_WRITE, NULL);
	r = r < 0 ? r : layer_image_open(o, &l, IMG_WRITE);
	r = r < 0 ? r : shrink(o, &l, size_bytes);
	if (r == -EINVAL && l.img) /* a refusal leaves the image closed cleanly */
		(void)tool_finish(o, l.img, l.path);
	layer_close(&l);
	return r;
}
