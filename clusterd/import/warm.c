/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See warm.h. An ID stands for an image with all images below it. The record promises:
 *
 *	below `at`	the target equals `pending`
 *	from `at` on	each sector is that of `pending` or of `done`; without `done`, unknown
 *
 * So `pending` is stable before the first write of its pass, the data is stable before `at`
 * advances, and an interrupted pass is completed before the next one begins.
 */
#include "clusterd/import/warm.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/import/pass.h"
#include "common/cl_cleanup.h"

struct record {
	uint64_t shape;		/* of the target's format and size */
	uint64_t done, pending; /* 0: none */
	uint64_t at, check;
};

struct warm {
	struct pass pass; /* first */
	struct warm_request *request;
	struct source *source;
	struct record record;
	int fd;
};

static uint64_t record_check(const struct record *record)
{
	return range_hash(1, record, offsetof(struct record, check));
}

static int record_write(struct warm *w)
{
	w->record.check = record_check(&w->record);
	if (pwrite(w->fd, &w->record, sizeof(w->record), 0) == sizeof(w->record) &&
	    fsync(w->fd) == 0)
		return 0;
	return foreign_fail(w->source->vm, -EIO, "%s: %s", w->request->record, strerror(errno));
}

static int progress_mark(struct pass *pass)
{
	struct warm *w = (struct warm *)pass;

	w->record.at = pass->at;
	return record_write(w);
}

/* An open makes NFS and SMB fetch the attributes again. */
uint64_t warm_files_stamp(const struct foreign_vm *vm, const struct foreign_disk *disk)
{
	uint64_t stamp = 0;

	for (size_t i = 0; i <= vm->trusted.count; i++) {
		const char *path = i ? vm->trusted.items[i - 1] : disk->path;
		CL_CLEANUP_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

		stamp = range_stamp(stamp, fd, path);
	}
	return stamp;
}

/* How many images lie above the one with this ID; -1: there is none such. */
static int depth_of(const struct source *source, uint64_t id)
{
	for (unsigned depth = 0; depth < source_images(source); depth++)
		if (source_id(source, depth) == id)
			return (int)depth;
	return -1;
}

/* Why the target cannot be built on, or NULL. */
static const char *record_read(struct warm *w, uint64_t shape)
{
	struct record *record = &w->record;

	if (pread(w->fd, record, sizeof(*record), 0) != sizeof(*record) ||
	    record->check != record_check(record) || !(record->done | record->pending))
		return "the record of the earlier passes is incomplete or damaged";
	if (record->shape != shape)
		return "the disk's size or format has changed since the previous pass";
	if ((record->done && depth_of(w->source, record->done) < 0) ||
	    (record->pending && depth_of(w->source, record->pending) < 0))
		return "a snapshot of an earlier pass was deleted or reverted, or its files "
		       "changed";
	return NULL;
}

static int target_renew(struct warm *w, uint64_t shape)
{
	struct target *t = w->pass.target;
	int r;

	w->record = (struct record){ .shape = shape };
	r = record_write(w);
	r = r < 0 ? r : target_checked(t, t->file.file.resize(&t->file.file, 0));
	r = r < 0 ? r : target_create(t, w->source->size_bytes);
	return r < 0 ? r : target_checked(t, t->file.file.flush(&t->file.file));
}

static int pending_complete(struct warm *w)
{
	const int first = depth_of(w->source, w->record.pending);
	struct source view;
	int r;

	source_view(w->source, (unsigned)first,
		    w->record.done ? (unsigned)(depth_of(w->source, w->record.done) - first) : 0,
		    &view);
	w->pass.at = w->record.at;
	r = pass_run(&w->pass, &view);
	r = r < 0 ? r : target_commit(w->pass.target);
	if (r < 0)
		return r;
	if (warm_files_stamp(view.vm, view.disk) != w->request->files_stamp)
		return foreign_fail(view.vm, -ESTALE, "the source has changed during the copy: %s",
				    w->request->last ? "its VM still runs"
						     : "a snapshot is being deleted");
	w->record = (struct record){ .shape = w->record.shape, .done = w->record.pending };
	return record_write(w);
}

static bool has_device(const struct source *source)
{
	for (unsigned i = 0; i < source->n_layers; i++)
		if (source->layers[i]->device)
			return true;
	return source->range.whole.device;
}

int warm_copy(struct warm_request *request, struct source *source, struct target *target)
{
	const uint64_t shape =
		range_hash(source->size_bytes, target->format, strlen(target->format));
	CL_CLEANUP_CLOSE int fd = open(request->record, O_RDWR | O_CLOEXEC);
	struct warm w = { { .target = target, .mark = progress_mark }, request, source, { 0 }, fd };
	const bool is_new = !target->file.file.size_bytes;
	int r = 0;

	if (fd < 0)
		return foreign_fail(source->vm, -EIO, "%s: %s", request->record, strerror(errno));
	if (has_device(source))
		return foreign_fail(source->vm, -ENOTSUP,
				    "a block device does not show whether it has changed; a warm "
				    "import needs files");
	request->restart = is_new ? NULL : record_read(&w, shape);
	if (request->restart && request->last)
		return foreign_fail(source->vm, -ESTALE,
				    "%s; repeat --warm, or delete %s to copy the whole disk now",
				    request->restart, target->path);
	if (is_new || request->restart)
		r = target_renew(&w, shape);
	r = r < 0 ? r : target_open(target);
	if (r == 0 && w.record.pending)
		r = pending_complete(&w);
	if (r == 0 && w.record.done != source_id(source, 0)) {
		w.record.pending = source_id(source, 0);
		r = record_write(&w);
		r = r < 0 ? r : pending_complete(&w);
	}
	request->read_bytes = w.pass.read_bytes;
	return r;
}
