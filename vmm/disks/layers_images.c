/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a merge changes in the chain of a running disk. See disk_image.h. */
#include <stdio.h>

#include "vmm/disks/disk_csv.h"
#include "vmm/disks/disk_image.h"
#include "vmm/disks/requests_images.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"

int vmm_disk_image_reload(struct vmm_disk *upper, uint64_t file_bytes, char **ret_error)
{
	struct image_disk *d = (struct image_disk *)upper->parent;
	struct img *img = NULL, *old = d->img;
	int r;

	pthread_mutex_lock(&d->vm->dev_lock);
	d->below.file.size_bytes = file_bytes;
	pthread_mutex_unlock(&d->vm->dev_lock);
	r = img_open(&d->below.file, d->format, 0, &img);
	if (r < 0)
		return vmm_image_failed(d, r, "", ret_error);
	pthread_mutex_lock(&d->vm->dev_lock);
	img_parent_replace(img, img_parent(old));
	img_parent_replace(((struct image_disk *)upper)->img, img);
	d->img = img;
	vmm_image_parts_outdate(d);
	pthread_mutex_unlock(&d->vm->dev_lock);
	img_close(old);
	return 0;
}

bool vmm_disk_image_reads_old(const struct vmm_disk *disk)
{
	return ((const struct image_disk *)disk)->outdated_parts != 0;
}

void vmm_disk_image_truncate(struct vmm_disk *disk, uint64_t size_bytes)
{
	struct image_disk *d = (struct image_disk *)disk;

	disk->file->ops->shrink(disk->file, size_bytes);
	if (disk->file->size_bytes != size_bytes)
		return; /* csvd is busy or away; the next merge tries again */
	d->below.file.size_bytes = size_bytes;
	d->compaction.unconfirmed = true;
}

bool vmm_disk_image_shrinks(const struct vmm_disk *disk, bool *ret_unzeroed)
{
	const struct image_disk *d = (const struct image_disk *)disk;

	*ret_unzeroed = d->compaction.unconfirmed && !disk->file->truncated_bytes;
	return vmm_compaction_possible(d);
}

/* The topmost layer is emptied on the disk first: whoever starts with it finds what the guest
 * writes below. */
static int top_pop(struct vmm *vm, unsigned number, char **ret_error)
{
	struct vmm_disk *top = vm->disks[number], *below = top->parent,
			*file = below->file ? below->file : below;
	struct vmm_config_disk *config = (struct vmm_config_disk *)&vm->config->disks[number];
	struct image_disk *d = (struct image_disk *)top;
	int r;

	img_forget(d->img);
	img_finish(d->img);
	r = img_run(d->img);
	if (r < 0)
		return vmm_image_failed(d, r, "cannot empty the overlay: ", ret_error);
	below->readonly = file->readonly = false;
	below->may_discard = top->may_discard;
	if (below->file)
		((struct image_disk *)below)->keeps_id = true;
	r = vmm_image_open(below, top->generation, 0, ret_error);
	if (r < 0)
		return r;
	pthread_mutex_lock(&vm->dev_lock);
	below->meters = top->meters;
	below->gate = top->gate;
	below->sectors_512 = vm->config->disks[number].sectors_512;
	vm->disks[number] = vm->machine->blks[number]->disk = below;
	(void)snprintf(config->path, sizeof(config->path), "%s", vmm_disk_csv_path(file));
	if (below->file) /* the merge may have freed blocks, and the guest may be idle */
		vmm_compaction_request((struct image_disk *)below);
	pthread_mutex_unlock(&vm->dev_lock);
	return 0;
}

/* Unlinks an overlay below the active one, and reads the tables of its two neighbours again. */
static int middle_pop(struct vmm *vm, struct vmm_disk *top, struct vmm_disk *upper,
		      char **ret_error)
{
	struct image_disk *grandchild = NULL;
	struct vmm_disk *child = top;
	int r;

	for (; child->parent != upper; child = child->parent)
		grandchild = (struct image_disk *)child;
	pthread_mutex_lock(&vm->dev_lock);
	child->parent = upper->parent;
	pthread_mutex_unlock(&vm->dev_lock);
	r = vmm_image_open(child, top->generation, 1, ret_error);
	if (r < 0 || !grandchild)
		return r;
	r = img_parent_set(grandchild->img, ((struct image_disk *)child)->img);
	/* A merge that failed at its last step may have changed ids further up. */
	return r < 0 ? top->ops->open(top, top->generation, ret_error) : 0;
}

int vmm_disk_image_pop(struct vmm *vm, unsigned number, struct vmm_disk *upper, char **ret_error)
{
	struct vmm_disk *top = vm->disks[number], *file = upper->file;
	int r = upper == top ? top_pop(vm, number, ret_error)
			     : middle_pop(vm, top, upper, ret_error);

	if (r < 0)
		return r;
	pthread_mutex_lock(&vm->dev_lock);
	upper->parent = upper->file = NULL;
	upper->ops->free(upper);
	pthread_mutex_unlock(&vm->dev_lock);
	vmm_disk_csv_close(file);
	return 0;
}
