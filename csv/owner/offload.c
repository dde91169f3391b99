/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * XFS marks blocks as written only when it writes them.  So the array fills reserved blocks first,
 * and then XFS writes zeros there, which the mount's map drops.
 */
#include "csv/owner/offload.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "csv/lun/mountmap.h"
#include "csv/lun/writesame.h"
#include "csv/lun/xcopy.h"

#define WORTH_BYTES (8u << 20) /* less is written faster than the map changes twice */
#define FABRIC_S    10	       /* so long a command may be on its way */
#define RESET_TRIES 6
#define AUDIT_BYTES (1ull << 30) /* zeroed between two complete checks of a WRITE SAME */

struct csv_offload {
	const struct csv_owner_config *config;
	struct csv_xcopy xcopy;
	pthread_mutex_t lock; /* the map's table, and failed */
	struct csv_mountmap map;
	bool failed;
	atomic_bool write_same_faulty;
	_Atomic uint64_t zeroed_bytes, copied_bytes;
	_Atomic uint64_t audit_at_bytes; /* of zeroed_bytes */
};

struct csv_offload *csv_offload_new(const struct csv_owner_config *config, struct csv_lun *lun)
{
	struct csv_offload *o = calloc(1, sizeof(*o));
	int rc;

	if (!o)
		return NULL;
	rc = csv_mountmap_open(config->volume, config->data_device, &o->map);
	if (rc < 0) {
		cl_warning("volume %s: no offload: %s: %s", config->volume, o->map.name,
			   strerror(-rc));
		free(o);
		return NULL;
	}
	o->config = config;
	pthread_mutex_init(&o->lock, NULL);
	if (config->offload)
		csv_xcopy_open(lun, &o->xcopy);
	return o;
}

void csv_offload_free(struct csv_offload *o)
{
	if (!o)
		return;
	csv_mountmap_close(&o->map);
	pthread_mutex_destroy(&o->lock);
	free(o);
}

const char *csv_offload_device(const struct csv_offload *o, const char *data_device)
{
	return o ? o->map.device : data_device;
}

bool csv_offload_copies(const struct csv_offload *o)
{
	return o && o->xcopy.lun;
}

json_t *csv_offload_status(const struct csv_offload *o)
{
	if (!o)
		return NULL;
	return json_pack("{s:b s:I s:I s:b}", "xcopy", csv_offload_copies(o), "zeroed",
			 (json_int_t)o->zeroed_bytes, "copied", (json_int_t)o->copied_bytes,
			 "write_same_faulty", (int)o->write_same_faulty);
}

/* Under the lock.  Some blocks must not be given to another file, so XFS does nothing more. */
static int fail(struct csv_offload *o, const char *trouble)
{
	o->failed = true;
	o->config->changed(o->config->arg, trouble);
	while (csv_map_down(o->map.name) < 0)
		sleep(1);
	return -EIO;
}

int csv_offload_resize(struct csv_offload *o)
{
	int rc;

	if (!o)
		return 0;
	pthread_mutex_lock(&o->lock);
	rc = o->failed ? -EIO : csv_mountmap_load(&o->map, NULL, 0);
	pthread_mutex_unlock(&o->lock);
	return rc;
}

/* The extents that one table of the map drops. */
struct batch {
	struct csv_extent extents[CSV_MOUNTMAP_EXTENTS];
	size_t n;
	uint64_t bytes;
};

/* Moves the start of the range into the batch, until the range is empty or the batch is full. */
static int batch_add(struct batch *b, struct csv_fs_file *file, struct csv_span *range)
{
	while (range->len && b->n < CSV_MOUNTMAP_EXTENTS) {
		struct csv_wire_extent e;
		int rc = csv_fs_extent(file, range->off, range->len, &e);

		if (rc < 0)
			return rc;
		b->extents[b->n++] = (struct csv_extent){ e.file_off, e.dev_off, e.len };
		b->bytes += e.len;
		range->off += e.len;
		range->len -= e.len;
	}
	return 0;
}

static int place_compare(const void *a, const void *b)
{
	const struct csv_extent *x = a, *y = b;

	return (x->dev_off > y->dev_off) - (x->dev_off < y->dev_off);
}

/*
 * The blocks had another file's data, so they must be stable before the journal says that they are
 * written.  They are marked in the batch's order: a crash must leave no hole in a growing disk.
 */
static int batch_mark(struct csv_offload *o, struct csv_fs_file *file, const struct batch *b)
{
	struct batch sorted = *b;
	int rc;

	if (fdatasync(o->map.data_fd) < 0)
		return -errno;
	qsort(sorted.extents, sorted.n, sizeof(sorted.extents[0]), place_compare);
	pthread_mutex_lock(&o->lock);
	rc = o->failed ? -EIO : csv_mountmap_load(&o->map, sorted.extents, sorted.n);
	for (size_t i = 0; i < b->n && !rc; i++)
		rc = csv_fs_zero(file, b->extents[i].file_off, b->extents[i].len);
	if (!o->failed && csv_mountmap_load(&o->map, NULL, 0) < 0)
		rc = fail(o, "the mount's map cannot be restored after an offload");
	pthread_mutex_unlock(&o->lock);
	return rc;
}

int csv_offload_mark(struct csv_offload *o, struct csv_fs_file *file, const struct csv_span *ranges,
		     size_t n)
{
	struct batch b = { 0 };
	int rc = o ? 0 : -EOPNOTSUPP;

	for (size_t i = 0; i < n && !rc; i++) {
		struct csv_span rest = ranges[i];

		if ((rest.off | rest.len) % CSV_FS_BLOCK)
			return -EINVAL;
		rc = batch_add(&b, file, &rest);
		while (!rc && rest.len) {
			rc = batch_mark(o, file, &b);
			b.n = b.bytes = 0;
			rc = rc ? rc : batch_add(&b, file, &rest);
		}
	}
	return rc || !b.n ? rc : batch_mark(o, file, &b);
}

/* Reserved blocks stay the file's until a truncation, which the io lock keeps out. */
static bool target_reserve(struct csv_fs_file *file, uint64_t off, uint64_t len, struct batch *ret)
{
	struct csv_span rest = { off, len - len % CSV_FS_BLOCK };
	uint64_t size;
	int rc;

	if (rest.len < WORTH_BYTES || off % CSV_FS_BLOCK || csv_fs_size(file, &size) || off > size)
		return false;
	rc = batch_add(ret, file, &rest);
	if (rc == -ENXIO && csv_fs_fallocate(file, FALLOC_FL_KEEP_SIZE, rest.off, rest.len) == 0)
		rc = batch_add(ret, file, &rest);
	return !rc && ret->bytes >= WORTH_BYTES;
}

/* The flush ends a command that the target has only deferred, before the blocks get data. */
static int write_same_distrust(struct csv_offload *o)
{
	if (!atomic_exchange(&o->write_same_faulty, true))
		o->config->warn(o->config->arg, "write-same-faulty",
				"the LUN accepted WRITE SAME but did not zero the blocks; the "
				"owner writes zeros instead. Run `clusterctl cluster set "
				"--storage-write-same 0`");
	return fdatasync(o->map.data_fd) < 0 ? -errno : 0;
}

int64_t csv_offload_zero(struct csv_offload *o, struct csv_fs_file *file, uint64_t off,
			 uint64_t len)
{
	return csv_offload_zero_unless(o, file, off, len, NULL);
}

int64_t csv_offload_zero_unless(struct csv_offload *o, struct csv_fs_file *file, uint64_t off,
				uint64_t len, const struct csv_cancel *cancel)
{
	struct batch b = { 0 };
	uint64_t command_bytes;
	bool audit;
	int rc;

	if (!o || o->write_same_faulty || !o->config->write_same ||
	    !o->config->write_same(o->config->arg))
		return 0;
	command_bytes = csv_writesame_command_bytes(o->map.data_fd);
	if (!command_bytes || !target_reserve(file, off, MIN(len, CSV_OFFLOAD_STEP), &b))
		return 0;
	audit = o->zeroed_bytes >= o->audit_at_bytes;
	rc = csv_writesame(o->map.data_fd, b.extents, b.n, command_bytes, audit, cancel);
	if (rc == -EILSEQ || o->write_same_faulty)
		return write_same_distrust(o);
	rc = rc ? rc : batch_mark(o, file, &b);
	if (rc)
		return rc;
	if (audit)
		o->audit_at_bytes = o->zeroed_bytes + AUDIT_BYTES;
	o->zeroed_bytes += b.bytes;
	return (int64_t)b.bytes;
}

/* A copy without an answer could overwrite what is written in its place. */
static int copy_abort(struct csv_offload *o)
{
	int rc;

	cl_warning("volume %s: a copy by the array got no answer; resetting the LUN",
		   o->config->volume);
	for (int i = 0; i < RESET_TRIES; i++) {
		sleep(FABRIC_S);
		if (csv_xcopy_abort(&o->xcopy) == 0)
			return 0;
		/* Waits while the LUN is away, and fails once this node is fenced. */
		if (csv_xcopy_wait(&o->xcopy) < 0)
			break;
	}
	pthread_mutex_lock(&o->lock);
	rc = fail(o, "a copy by the array cannot be aborted");
	pthread_mutex_unlock(&o->lock);
	return rc;
}

int64_t csv_offload_copy(struct csv_offload *o, uint64_t from, struct csv_fs_file *file,
			 uint64_t off, uint64_t len)
{
	struct batch b = { 0 };
	const struct csv_extent *e = b.extents;
	int rc;

	if (!target_reserve(file, off, MIN(len, CSV_XCOPY_BYTES), &b) || e->len < WORTH_BYTES)
		return 0;
	b.n = 1;
	rc = csv_xcopy_run(&o->xcopy, CSV_LUN_DATA_OFF + from, CSV_LUN_DATA_OFF + e->dev_off,
			   e->len);
	if (rc < 0)
		return rc == -ETIMEDOUT ? copy_abort(o) : 0;
	rc = batch_mark(o, file, &b);
	rc = rc ? rc : csv_fs_fsync(file);
	o->copied_bytes += rc ? 0 : e->len;
	return rc ? rc : (int64_t)e->len;
}
