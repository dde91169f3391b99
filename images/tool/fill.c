/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `hfimg size` and `hfimg fill`: convert the disk of a stopped VM, for clusterd, which creates the
 * empty target in between. Both may be repeated.
 */
#include <errno.h>
#include <stdio.h>

#include "images/tool/layer_file.h"

static int source_open(struct tool_options *o, struct layer *from, struct layer *to)
{
	const bool any_kind = o->force && !to; /* `size --force` */
	int r = layer_files_open(o, from, IMG_POSIX_READ, to);

	o->force = true; /* also a VHD */
	r = r < 0 ? r : layer_image_open(o, from, 0);
	if (r == 0 && !any_kind && img_facts(from->img)->kind == IMG_DIFFERENCING)
		return tool_fail(o, -EOPNOTSUPP, "%s: a differencing disk; use hfimg convert",
				 from->path);
	return r;
}

/* The sector size of a raw disk is that of its LUN, and is printed as 0. */
int tool_disk_size(struct tool_options *o)
{
	struct layer from = { .file.fd = -1 };
	int r = source_open(o, &from, NULL);

	if (r == 0)
		printf("%llu %u\n", (unsigned long long)img_facts(from.img)->size_bytes,
		       img_facts(from.img)->format == IMG_RAW ? 0
							      : img_facts(from.img)->sector_bytes);
	layer_close(&from);
	return r;
}

int tool_fill(struct tool_options *o)
{
	struct layer from = { .file.fd = -1 }, to = { .file.fd = -1 };
	int r = source_open(o, &from, &to);

	r = r < 0 ? r : layer_image_open(o, &to, IMG_WRITE);
	if (r == 0 && img_facts(from.img)->size_bytes != img_facts(to.img)->size_bytes)
		r = tool_fail(o, -EINVAL, "%s: the disk size differs from the source's", to.path);
	r = r < 0 ? r : tool_copy(o, from.img, to.img);
	r = r < 0 ? r : tool_finish(o, to.img, to.path);
	if (r == -ENOSPC || r == -EDQUOT)
		o->status = TOOL_NO_SPACE;
	layer_close(&from);
	layer_close(&to);
	return r;
}
