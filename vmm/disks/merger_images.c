/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See merger.h.  The lower file is written through an image of our own.  The guest's image of it knows nothing of that, and need
 * not: it is asked only for blocks that the upper layer lacks, and those stay as they are.
 *
 * Ids change as in `hfimg layer-merge`, unless the upper layer is the topmost: then nothing stands on it, and the lower one keeps its id.
 */
#include "vmm/disks/merger.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "vmm/disks/blocks.h"
#include "vmm/disks/disk_csv.h"
#include "vmm/disks/disk_image.h"
#include "vmm/disks/image_file.h"
#include "vmm/error.h"
#include "vmm/machine.h"

#define PASSES	  8u	     /* then the guest's I/O is held, however much is left */
#define FEW_BYTES (16u << 20) /* copied while the guest stands still */
#define FROZEN_US 100000

struct vmm_merger {
	struct vmm_disk_watch watch; /* first */
	struct vmm *vm;
	unsigned disk;
	const atomic_bool *cancel;
	struct vmm_disk *upper;
	bool topmost;
	struct vmm_image_file from, to;
	struct img *lower;
	struct img_facts facts;	  /* of the upper layer */
	struct vmm_blocks blocks; /* dev_lock; always whole blocks of that layer */
	uint8_t *data;
};

struct vmm_disk *vmm_layer_find(const struct vmm *vm, unsigned disk, const char *path)
{
	for (struct vmm_disk *d = vm->disks[disk]; d->parent; d = d->parent)
		if (vmm_disk_csv_is(d->file, path))
			return d;
	return NULL;
}

static void changed(struct vmm_disk_watch *watch, uint64_t offset_bytes, uint64_t len_bytes)
{
	struct vmm_merger *m = (struct vmm_merger *)watch;
	uint64_t block = m->facts.block_bytes, first = offset_bytes / block * block;

	if (m->topmost && len_bytes)
		vmm_blocks_mark(&m->blocks, first, (offset_bytes + len_bytes + block - 1) / block * block - first);
}

static int failed(const struct vmm_image_file *f, int r, char **ret_error)
{
	return vmm_error(ret_error, -r, "a checkpoint cannot be merged: %s", f->file.error[0] ? f->file.error : strerror(-r));
}

static int lower_open(struct vmm_merger *m)
{
	img_close(m->lower);
	m->lower = NULL;
	return img_open(&m->to.file, m->upper->parent->file ? IMG_VHDX : IMG_RAW, IMG_WRITE | IMG_SAME, &m->lower);
}

/* The upper layer accepts its own id as that of the lower one, which is about to get it. */
static int id_announce(struct vmm_merger *m)
{
	const struct img_make make = { .kind = IMG_DIFFERENCING, .parent = img_facts(m->lower), .parent_id_next = m->facts.id,
				       .parent_name = m->facts.parent_name, .parent_path = m->facts.parent_path };
	struct img *upper = NULL;
	int r = img_open(&m->from.file, IMG_VHDX, IMG_WRITE | IMG_SAME, &upper);

	r = r < 0 ? r : img_parent_note(upper, &make);
	img_close(upper);
	return r;
}

int vmm_merger_new(struct vmm *vm, unsigned disk, const char *path, const atomic_bool *cancel, struct vmm_merger **ret_merger,
		   char **ret_error)
{
	struct vmm_merger *m = *ret_merger = calloc(1, sizeof(*m));
	struct vmm_disk *lower;
	int r;

	if (!m)
		return vmm_error(ret_error, ENOMEM, "out of memory");
	*m = (struct vmm_merger){ .watch.changed = changed, .vm = vm, .disk = disk, .cancel = cancel };
	pthread_mutex_lock(&vm->dev_lock);
	m->upper = vmm_layer_find(vm, disk, path);
	if (m->upper)
		m->facts = *img_facts(vmm_disk_image_img(m->upper));
	pthread_mutex_unlock(&vm->dev_lock);
	if (!m->upper || m->facts.format != IMG_VHDX || m->upper->parent->size_bytes < m->facts.size_bytes)
		return vmm_error(ret_error, EINVAL, "%s is not an overlay of this disk, or is larger than the backing file", path);
	m->topmost = m->upper == vm->disks[disk];
	lower = m->upper->parent;
	vmm_image_file_init(&m->from, m->upper->file, false, &vm->dev_lock);
	vmm_image_file_init(&m->to, lower->file ? lower->file : lower, false, &vm->dev_lock);
	if (lower->file)
		vmm_image_file_extendable(&m->to);
	m->data = malloc(m->facts.block_bytes);
	r = m->data ? vmm_blocks_init(&m->blocks, m->facts.size_bytes) : -ENOMEM;
	r = r < 0 ? r : lower_open(m);
	if (r < 0)
		return failed(&m->to, r, ret_error);
	r = !m->topmost && lower->file ? id_announce(m) : 0;
	if (r < 0)
		return failed(&m->from, r, ret_error);
	pthread_mutex_lock(&vm->dev_lock);
	vmm_blocks_mark(&m->blocks, 0, m->facts.size_bytes);
	vm->disks[disk]->watch = &m->watch;
	pthread_mutex_unlock(&vm->dev_lock);
	return 0;
}

/* If the guest changes the block meanwhile, it is marked again. */
static int block_copy(struct vmm_merger *m, uint64_t offset, uint64_t len, char **ret_error)
{
	struct img_extent e, below;
	int r = 0;

	for (; len && r == 0; offset += e.len_bytes, len -= e.len_bytes) {
		pthread_mutex_lock(&m->vm->dev_lock);
		img_map(vmm_disk_image_img(m->upper), offset, len, &e);
		pthread_mutex_unlock(&m->vm->dev_lock);
		img_map(m->lower, offset, e.len_bytes, &below);
		if (e.where == IMG_PARENT || (e.where == IMG_ZERO && below.where == IMG_ZERO && below.len_bytes == e.len_bytes))
			continue;
		if (e.where == IMG_ZERO)
			memset(m->data, 0, e.len_bytes);
		else if ((r = m->from.file.read(&m->from.file, m->data, e.len_bytes, e.file_offset_bytes)) < 0)
			return failed(&m->from, r, ret_error);
		r = img_write(m->lower, m->data, e.len_bytes, offset);
	}
	return r < 0 ? failed(&m->to, r, ret_error) : 0;
}

/* As many bytes as are marked now; *ret_left: those that are marked afterwards.  Nothing is written while the node's lease is over. */
static int pass(struct vmm_merger *m, uint64_t *ret_left, char **ret_error)
{
	uint64_t rest = UINT64_MAX, offset, len;
	int r = 0;

	while (r == 0) {
		bool frozen, more;

		pthread_mutex_lock(&m->vm->dev_lock);
		*ret_left = m->blocks.marked * VMM_BLOCK_BYTES;
		rest = rest == UINT64_MAX ? *ret_left : rest;
		frozen = m->vm->devs_frozen;
		more = rest && !frozen && vmm_blocks_take(&m->blocks, m->facts.block_bytes, &offset, &len);
		pthread_mutex_unlock(&m->vm->dev_lock);
		if (atomic_load(m->cancel))
			return vmm_error(ret_error, ECANCELED, "checkpoint merge interrupted by another operation");
		if (frozen) {
			(void)usleep(FROZEN_US);
			continue;
		}
		if (!more)
			break;
		rest -= len < rest ? len : rest;
		r = block_copy(m, offset, len, ret_error);
	}
	return r;
}

int vmm_merger_copy(struct vmm_merger *m, char **ret_error)
{
	uint64_t left = UINT64_MAX;
	int r = 0;

	for (unsigned n = 0; r == 0 && left > FEW_BYTES; n++) {
		pthread_mutex_lock(&m->vm->dev_lock);
		m->watch.hold = n >= PASSES;
		pthread_mutex_unlock(&m->vm->dev_lock);
		r = pass(m, &left, ret_error);
	}
	if (r < 0)
		return r;
	img_commit(m->lower);
	r = img_run(m->lower);
	return r < 0 ? failed(&m->to, r, ret_error) : 0;
}

static int lower_finish(struct vmm_merger *m)
{
	int r;

	img_finish(m->lower);
	r = img_run(m->lower);
	if (r == 0 && !m->topmost && m->upper->parent->file) {
		r = lower_open(m);
		r = r < 0 ? r : img_id_renew(m->lower, m->facts.id);
	}
	img_close(m->lower);
	m->lower = NULL;
	return r;
}

int vmm_merger_finish(struct vmm_merger *m, char **ret_error)
{
	uint64_t left;
	int r = pass(m, &left, ret_error);

	if (r < 0)
		return r;
	r = lower_finish(m);
	if (r < 0)
		return failed(&m->to, r, ret_error);
	pthread_mutex_lock(&m->vm->dev_lock);
	m->vm->disks[m->disk]->watch = NULL;
	pthread_mutex_unlock(&m->vm->dev_lock);
	r = vmm_disk_image_pop(m->vm, m->disk, m->upper, ret_error);
	if (r < 0)
		vmm_stop(m->vm, VMM_EXIT_ERROR); /* the files are sound, and the next vmm reads them anew */
	return r;
}

void vmm_merger_free(struct vmm_merger *m)
{
	if (!m)
		return;
	pthread_mutex_lock(&m->vm->dev_lock);
	m->vm->disks[m->disk]->watch = NULL;
	if (m->watch.hold)
		vmm_blk_kick(m->vm->machine->blks[m->disk]);
	pthread_mutex_unlock(&m->vm->dev_lock);
	img_close(m->lower);
	vmm_blocks_free(&m->blocks);
	free(m->data);
	free(m);
}
