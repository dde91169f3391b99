/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A source as a stack of snapshots, for a warm import. See source.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/import/file_name.h"
#include "clusterd/import/source.h"

unsigned source_images(const struct source *source)
{
	return source->n_layers ? source->n_layers : source->chain.n ? source->chain.n : 1;
}

/* An image has the same stamp whether it is the disk itself or a backing file. */
static uint64_t image_stamp(const struct source *s, unsigned depth)
{
	const struct img_link *link = s->chain.n ? s->chain.links[depth] : NULL;
	const struct img *img = link ? link->img : s->img;
	uint64_t stamp;

	if (s->n_layers)
		return s->layers[depth]->stamp + s->layers[depth]->cid;
	stamp = link ? range_stamp(0, link->file.fd, link->path)
		     : range_stamp(0, s->range.whole.fd, s->disk->path);
	return img ? range_hash(stamp, img_facts(img)->id, IMG_GUID_BYTES) : stamp;
}

uint64_t source_id(const struct source *source, unsigned depth)
{
	uint64_t id = 0;

	for (unsigned i = source_images(source); i-- > depth;)
		id = range_hash(id, &(uint64_t){ image_stamp(source, i) }, sizeof(uint64_t));
	return id | 1;
}

void source_view(const struct source *source, unsigned depth, unsigned count, struct source *ret)
{
	*ret = *source;
	ret->upper_images = count < source_images(source) - depth ? count : 0;
	if (source->chain.n)
		ret->img = source->chain.links[depth]->img;
	if (source->n_layers)
		ret->n_layers = ret->upper_images ? count : source->n_layers - depth;
	for (unsigned i = 0; i < ret->n_layers; i++)
		ret->layers[i] = source->layers[depth + i];
}

/* Reads only the image itself, which a VM may be writing. */
static int parent_read(struct layer *top, struct foreign_vm *vm)
{
	const bool vhdx = !strcmp(top->format, "vhdx");
	RANGE_AUTO range = { .live = true };
	struct img *img = NULL;
	int r = range_open(&range, top->path, 0, 0, vm);

	if (r < 0 || (!vhdx && strcmp(top->format, "vpc") != 0))
		return r < 0 ? r : layer_header_read(top, &range, vm);
	r = img_open(&range.file, vhdx ? IMG_VHDX : IMG_VHD, IMG_LAZY, &img);
	if (r < 0)
		return foreign_fail(vm, r, "%s; try again", range.file.error);
	FOREIGN_COPY(top->parent, img_facts(img)->parent_name[0] ? img_facts(img)->parent_name
								 : img_facts(img)->parent_path);
	FOREIGN_COPY(top->parent_format, top->format);
	img_close(img);
	return 0;
}

int source_step_down(struct foreign_disk *disk, const char *option, struct foreign_vm *vm)
{
	struct source source = { .vm = vm, .disk = disk };
	struct layer top = { .descriptor_fd = -1 };
	const char *format = option ? option : disk->format;
	int r;

	if (disk->packed || disk->length_bytes)
		return foreign_fail(vm, -EINVAL, "--warm needs a VM's own files, not an archive");
	FOREIGN_COPY(top.path, disk->path);
	FOREIGN_COPY(top.format, format[0] ? format : file_name_format(disk->name));
	r = parent_read(&top, vm);
	if (r == 0 && !top.parent[0])
		return foreign_fail(vm, -EINVAL,
				    "--warm copies what lies below a snapshot or checkpoint, and "
				    "this disk has none; take one, without memory");
	r = r < 0 ? r : source_parent_find(&source, &top, disk->path, &format);
	if (r < 0)
		return r;
	FOREIGN_COPY(disk->format, format);
	FOREIGN_COPY(disk->name, file_name_base(disk->path));
	foreign_list_clear(&disk->files);
	return 0;
}
