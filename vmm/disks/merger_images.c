/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See merger.h.  images/merge.h does the merge; this file adds what a running guest needs.
 *
 * The lower file is written through an image of our own.  The guest's image of that file lags behind, which is harmless while no
 * place that it names is reused: it is asked only for blocks that the upper layer lacks.  A compaction moves such blocks, and an
 * interrupted merge leaves their old places free.  So each merge reloads the guest's image, and waits for the reads that used the old
 * tables, before it writes any data.
 *
 * Ids change as in `hfimg layer-merge`, unless the upper layer is the topmost: then nothing stands on it, and the lower one keeps its id.
 */
#include "vmm/disks/merger.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "images/merge.h"
#include "vmm/disks/blocks.h"
#include "vmm/disks/disk_csv.h"
#include "vmm/disks/disk_image.h"
#include "vmm/disks/image_file.h"
#include "vmm/error.h"
#include "vmm/machine.h"

#define PASSES	  8u	     /* then the guest's I/O is held, however much is left */
#define FEW_BYTES (16u << 20) /* copied while the guest stands still */
#define FROZEN_US 100000
#define DRAIN_US  2000

struct vmm_merger {
	struct vmm_disk_watch watch; /* first */
	struct vmm *vm;
	unsigned disk;
	const atomic_bool *cancel;
	struct vmm_disk *upper;
	bool topmost;
	bool shrinks; /* the merge compacts the lower file; the active one compacts itself */
	struct vmm_image_file from, to;
	struct img_merge merge;
	struct img_file backing_file; /* the disk below the lower file, as one raw file */
	struct img *backing;
	struct img_facts facts;	  /* of the upper layer */
	struct vmm_blocks blocks; /* dev_lock; always whole blocks of that layer */
};

#define MERGER_OF(pointer, member) ((struct vmm_merger *)((uint8_t *)(pointer) - offsetof(struct vmm_merger, member)))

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

static int failed(const struct vmm_merger *m, int r, char **ret_error)
{
	const char *why = m->to.file.error[0] ? m->to.file.error : m->from.file.error;

	if (r == -ECANCELED)
		return vmm_error(ret_error, ECANCELED, "checkpoint merge interrupted by another operation");
	return vmm_error(ret_error, -r, "a checkpoint cannot be merged: %s", why[0] ? why : strerror(-r));
}

/* If the guest changes the block afterwards, it is marked again. */
static void upper_map(struct img_merge *merge, uint64_t offset_bytes, uint64_t len_bytes, struct img_extent *ret_extent)
{
	struct vmm_merger *m = MERGER_OF(merge, merge);

	pthread_mutex_lock(&m->vm->dev_lock);
	img_map(vmm_disk_image_img(m->upper), offset_bytes, len_bytes, ret_extent);
	m->from.file.size_bytes = vmm_disk_file_bytes(m->upper); /* the guest may have extended it */
	pthread_mutex_unlock(&m->vm->dev_lock);
}

/* Nothing is written while the node's lease is over. */
static int proceed(struct img_merge *merge, uint64_t offset_bytes)
{
	const struct vmm_merger *m = MERGER_OF(merge, merge);

	while (!atomic_load(m->cancel)) {
		bool frozen;

		pthread_mutex_lock(&m->vm->dev_lock);
		frozen = m->vm->devs_frozen;
		pthread_mutex_unlock(&m->vm->dev_lock);
		if (!frozen)
			return 0;
		(void)usleep(FROZEN_US);
	}
	return -ECANCELED;
}

/* The file that holds the disk's first bytes from offset on, and where; NULL: they are zeros.  dev_lock held. */
static struct vmm_disk *chain_map(struct vmm_disk *disk, uint64_t offset, uint64_t len, struct img_extent *e)
{
	e->len_bytes = len;
	for (; disk && offset < disk->size_bytes; disk = disk->parent) {
		len = e->len_bytes < disk->size_bytes - offset ? e->len_bytes : disk->size_bytes - offset;
		*e = (struct img_extent){ .where = IMG_HERE, .file_offset_bytes = offset, .len_bytes = len };
		if (!disk->file)
			return disk;
		img_map(vmm_disk_image_img(disk), offset, len, e);
		if (e->where != IMG_PARENT)
			return e->where == IMG_HERE ? disk->file : NULL;
	}
	return NULL;
}

/* Uses the guest's own files and tables, so the sandbox opens nothing, and no table is in memory twice. */
static int backing_read(struct img_file *file, void *data, size_t len_bytes, uint64_t offset_bytes)
{
	const struct vmm_merger *m = MERGER_OF(file, backing_file);
	struct img_extent e;

	for (size_t done = 0; done < len_bytes; done += e.len_bytes) {
		uint8_t *to = (uint8_t *)data + done;
		struct vmm_image_file source;
		struct vmm_disk *holder;
		int r = 0;

		pthread_mutex_lock(&m->vm->dev_lock);
		holder = chain_map(m->upper->parent->parent, offset_bytes + done, len_bytes - done, &e);
		if (holder)
			vmm_image_file_init(&source, holder, false, &m->vm->dev_lock);
		pthread_mutex_unlock(&m->vm->dev_lock);
		if (holder)
			r = source.file.read(&source.file, to, e.len_bytes, e.file_offset_bytes);
		else
			memset(to, 0, e.len_bytes);
		if (r < 0) {
			memcpy(file->error, source.file.error, sizeof(file->error));
			return r;
		}
	}
	return 0;
}

static int lower_open(struct vmm_merger *m)
{
	struct vmm_disk *lower = m->upper->parent;
	bool unzeroed = false;
	int r;

	pthread_mutex_lock(&m->vm->dev_lock);
	vmm_image_file_init(&m->to, lower->file ? lower->file : lower, false, &m->vm->dev_lock);
	if (lower->file) {
		vmm_image_file_extendable(&m->to);
		m->shrinks = vmm_disk_image_shrinks(lower, &unzeroed) && !m->topmost;
	}
	pthread_mutex_unlock(&m->vm->dev_lock);
	r = img_open(&m->to.file, lower->file ? IMG_VHDX : IMG_RAW, IMG_WRITE | IMG_SAME | (unzeroed ? IMG_UNZEROED : 0), &m->merge.lower);
	if (r < 0 || !lower->parent)
		return r;
	m->backing_file = (struct img_file){ .read = backing_read, .alloc = calloc, .free = free, .size_bytes = lower->parent->size_bytes };
	r = img_open(&m->backing_file, IMG_RAW, 0, &m->backing);
	return r < 0 ? r : img_parent_set(m->merge.lower, m->backing);
}

static bool renews_id(const struct vmm_merger *m)
{
	return !m->topmost && m->upper->parent->file;
}

static int id_announce(struct vmm_merger *m)
{
	struct img *upper = NULL;
	int r = img_open(&m->from.file, IMG_VHDX, IMG_WRITE | IMG_SAME, &upper);

	r = r < 0 ? r : img_merge_announce(upper, img_facts(m->merge.lower));
	img_close(upper);
	return r;
}

int vmm_merger_new(struct vmm *vm, unsigned disk, const char *path, const atomic_bool *cancel, struct vmm_merger **ret_merger,
		   char **ret_error)
{
	struct vmm_merger *m = *ret_merger = calloc(1, sizeof(*m));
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
	vmm_image_file_init(&m->from, m->upper->file, false, &vm->dev_lock);
	m->merge = (struct img_merge){ .map = upper_map, .proceed = proceed, .upper = &m->from.file, .size_bytes = m->facts.size_bytes,
				       .buffer = aligned_alloc(4096, IMG_MERGE_BUFFER_BYTES) };
	r = m->merge.buffer ? vmm_blocks_init(&m->blocks, m->facts.size_bytes) : -ENOMEM;
	r = r < 0 ? r : lower_open(m);
	if (r == 0 && renews_id(m))
		r = id_announce(m);
	if (r < 0)
		return failed(m, r, ret_error);
	pthread_mutex_lock(&vm->dev_lock);
	vmm_blocks_mark(&m->blocks, 0, m->facts.size_bytes);
	vm->disks[disk]->watch = &m->watch;
	pthread_mutex_unlock(&vm->dev_lock);
	return 0;
}

/* As many bytes as are marked now; *ret_left: those that are marked afterwards. */
static int pass(struct vmm_merger *m, uint64_t *ret_left)
{
	uint64_t rest = UINT64_MAX, offset, len;
	int r = 0;

	while (r == 0) {
		bool more;

		pthread_mutex_lock(&m->vm->dev_lock);
		*ret_left = m->blocks.marked * VMM_BLOCK_BYTES;
		rest = rest == UINT64_MAX ? *ret_left : rest;
		more = rest && vmm_blocks_take(&m->blocks, m->facts.block_bytes, &offset, &len);
		pthread_mutex_unlock(&m->vm->dev_lock);
		if (!more)
			break;
		rest -= len < rest ? len : rest;
		r = img_merge_range(&m->merge, offset, len);
	}
	return r;
}

static int guest_reload(struct vmm_merger *m, char **ret_error)
{
	int r = vmm_disk_image_reload(m->upper, m->to.file.size_bytes, ret_error);

	while (r == 0) {
		bool reading;

		pthread_mutex_lock(&m->vm->dev_lock);
		reading = vmm_disk_image_reads_old(m->upper->parent);
		pthread_mutex_unlock(&m->vm->dev_lock);
		if (!reading)
			break;
		(void)usleep(DRAIN_US);
		r = atomic_load(m->cancel) ? failed(m, -ECANCELED, ret_error) : 0;
	}
	return r;
}

int vmm_merger_copy(struct vmm_merger *m, char **ret_error)
{
	uint64_t left = UINT64_MAX;
	int r = img_merge_discards(&m->merge);

	if (r < 0)
		return failed(m, r, ret_error);
	r = m->upper->parent->file ? guest_reload(m, ret_error) : 0;
	if (r < 0)
		return r;
	for (unsigned n = 0; r == 0 && left > FEW_BYTES; n++) {
		pthread_mutex_lock(&m->vm->dev_lock);
		m->watch.hold = n >= PASSES;
		pthread_mutex_unlock(&m->vm->dev_lock);
		r = pass(m, &left);
	}
	/* With a compaction the upper layer is not the active one, so the last pass is empty and reuses no place. */
	if (r == 0)
		r = m->shrinks ? img_merge_compact(&m->merge) : img_merge_commit(&m->merge);
	return r < 0 ? failed(m, r, ret_error) : 0;
}

int vmm_merger_finish(struct vmm_merger *m, char **ret_error)
{
	struct vmm_disk *lower = m->upper->parent;
	uint64_t left, truncation;
	int r = pass(m, &left);

	r = r < 0 ? r : img_merge_finish(&m->merge, renews_id(m) ? m->facts.id : NULL);
	if (r < 0)
		return failed(m, r, ret_error);
	truncation = m->shrinks ? img_merge_truncation(&m->merge) : 0;
	img_close(m->merge.lower);
	m->merge.lower = NULL;
	pthread_mutex_lock(&m->vm->dev_lock);
	m->vm->disks[m->disk]->watch = NULL;
	pthread_mutex_unlock(&m->vm->dev_lock);
	r = vmm_disk_image_pop(m->vm, m->disk, m->upper, ret_error);
	if (r < 0) {
		vmm_stop(m->vm, VMM_EXIT_ERROR); /* the files are sound, and the next vmm reads them anew */
		return r;
	}
	/* The guest's image has the final tables, and no read is in flight. */
	pthread_mutex_lock(&m->vm->dev_lock);
	if (truncation && !m->vm->devs_frozen)
		vmm_disk_image_truncate(lower, truncation);
	pthread_mutex_unlock(&m->vm->dev_lock);
	return 0;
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
	img_close(m->merge.lower);
	img_close(m->backing);
	vmm_blocks_free(&m->blocks);
	free(m->merge.buffer);
	free(m);
}
