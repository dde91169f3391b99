/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See feed.h. */
#include "vmm/track/feed.h"

#include <stdlib.h>
#include <sys/param.h>

#include "common/track/mutant.h"

#define ANSWER_BYTES (6u << 20)

struct vmm_feed_entry {
	struct vmm_disk_req read; /* first */
	struct vmm_disk *reading;
	struct vmm_feed *feed;
	struct vmm_feed_entry *next;
	struct vmm_feed_data *data;
	struct iovec payload;
	size_t *account;
	uint8_t head[CL_RECORD_HEAD];
};

struct vmm_feed_data *vmm_feed_data_new(size_t len_bytes)
{
	struct vmm_feed_data *data = vmm_track_alloc(sizeof(*data));

	data->refs = 1;
	data->bytes = vmm_track_buffer(len_bytes);
	return data;
}

void vmm_feed_data_put(struct vmm_feed_data *data)
{
	if (!data || --data->refs)
		return;
	free(data->bytes);
	free(data);
}

/* Alignment can cost a page. */
static size_t cost(const struct vmm_feed_entry *e)
{
	return sizeof(*e) + (e->data ? e->payload.iov_len + CL_TRACK_PAGE : 0);
}

/* Takes over a reference to data. */
static struct vmm_feed_entry *append(struct vmm_feed *f, const struct cl_record *record,
				     struct vmm_feed_data *data, size_t *account)
{
	struct vmm_feed_entry *e = vmm_track_alloc(sizeof(*e));

	e->feed = f;
	e->data = data;
	e->payload = (struct iovec){ (void *)record->payload, record->payload_bytes };
	e->account = account;
	*account += cost(e);
	cl_record_encode(record, e->head);
	*(f->first ? &f->last->next : &f->first) = e;
	return f->last = e;
}

static void first_drop(struct vmm_feed *f)
{
	struct vmm_feed_entry *e = f->first;

	f->first = e->next;
	*e->account -= cost(e);
	vmm_feed_data_put(e->data);
	free(e);
}

void vmm_feed_open(struct vmm_feed *f, struct vmm_map *map, const uint32_t *keys)
{
	*f = (struct vmm_feed){ .map = map,
				.map_id = map->header.id,
				.limit_bytes = VMM_FEED_BYTES };
	for (unsigned i = 0; i < CL_TRACK_DISKS; i++) {
		f->keys[i] = keys[i];
		f->sizes[i] = keys[i] ? map->disks[i]->size_bytes : 0;
	}
}

bool vmm_feed_close(struct vmm_feed *f)
{
	f->broken = true;
	f->streams = false;
	f->mode = CL_CUT_QUIET;
	if (f->reads)
		return false;
	while (f->first)
		first_drop(f);
	f->map = NULL;
	return true;
}

static void on_read(struct vmm_disk_req *req, int res)
{
	struct vmm_feed_entry *e = (struct vmm_feed_entry *)req;

	e->reading->background--;
	e->reading = NULL;
	e->feed->reads--;
	e->feed->broken |= res < 0;
}

static void read_begin(struct vmm_feed *f, struct vmm_disk *disk, struct cl_record answer)
{
	struct vmm_feed_data *data;
	struct vmm_feed_entry *e;
	int rc;

	if (disk->ops->is_hole && disk->ops->is_hole(disk, answer.offset, answer.len)) {
		append(f, &answer, NULL, &f->answer_bytes);
		return;
	}
	data = vmm_feed_data_new(answer.len);
	answer.payload = data->bytes;
	answer.payload_bytes = (uint32_t)answer.len;
	e = append(f, &answer, data, &f->answer_bytes);
	e->read = (struct vmm_disk_req){ .op = VMM_DISK_READ,
					 .offset_bytes = answer.offset,
					 .len_bytes = answer.len,
					 .iov = &e->payload,
					 .n_iov = 1,
					 .done = on_read };
	e->reading = disk;
	disk->background++;
	f->reads++;
	rc = disk->ops->submit(disk, &e->read);
	if (rc < 0)
		on_read(&e->read, rc);
}

static void changes_answer(struct vmm_feed *f, unsigned disk, struct cl_record answer)
{
	struct vmm_feed_data *data = vmm_feed_data_new(CL_TRACK_CHANGES_BYTES);
	struct cl_writer w;

	cl_writer_init(&w, data->bytes, CL_TRACK_CHANGES_BYTES);
	answer.offset = vmm_map_changes(f->map, disk, answer.len, answer.offset, &w);
	answer.payload = data->bytes;
	answer.payload_bytes = (uint32_t)w.pos;
	append(f, &answer, data, &f->answer_bytes);
}

static bool cut(struct vmm_feed *f, enum cl_cut_mode mode, bool copied, uint64_t now_ms)
{
	uint32_t epoch;

	if (mode != CL_CUT_KEEP)
		f->mode = mode;
	if ((f->reads && !CL_MUTANT(645)) || (mode >= CL_CUT_FOLLOW && !copied))
		return false;
	epoch = vmm_map_cut(f->map);
	if (!epoch)
		return false;
	if (mode != CL_CUT_KEEP)
		f->streams = mode >= CL_CUT_FOLLOW;
	append(f,
	       &(struct cl_record){ .kind = CL_RECORD_CUT,
				    .flags = (uint16_t)mode,
				    .offset = epoch,
				    .len = now_ms },
	       NULL, &f->answer_bytes);
	return true;
}

bool vmm_feed_request(struct vmm_feed *f, const struct cl_record *request, bool may_read,
		      bool copied, uint64_t now_ms)
{
	unsigned disk = CL_TRACK_DISKS;

	f->broken |= f->map_id != f->map->header.id;
	for (unsigned i = 0; i < CL_TRACK_DISKS; i++) {
		f->broken |= f->keys[i] && f->sizes[i] != f->map->disks[i]->size_bytes;
		disk = f->keys[i] && f->keys[i] == request->disk ? i : disk;
	}
	if (f->broken || f->answer_bytes >= ANSWER_BYTES)
		return false;
	if (request->kind == CL_RECORD_CUT && request->flags <= CL_CUT_THROTTLE)
		return cut(f, request->flags, copied, now_ms);
	if (disk < CL_TRACK_DISKS && request->kind == CL_RECORD_CHANGES) {
		changes_answer(f, disk, *request);
		return true;
	}
	f->broken = disk == CL_TRACK_DISKS || request->kind != CL_RECORD_READ ||
		    request->offset + request->len > f->sizes[disk];
	if (f->broken || !may_read)
		return false;
	read_begin(f, f->map->disks[disk], *request);
	return true;
}

void vmm_feed_written(struct vmm_feed *f, unsigned disk, const struct vmm_disk_req *req,
		      struct vmm_feed_data *data, int res)
{
	const bool discard = req->op == VMM_DISK_DISCARD;
	/* A throttled guest has writes in flight when the queue reaches its limit. */
	const size_t limit = f->limit_bytes * (f->mode == CL_CUT_THROTTLE ? 3 : 1);
	struct cl_record record = { .kind = discard ? CL_RECORD_DISCARD : CL_RECORD_WRITE,
				    .disk = f->keys[disk] };

	f->broken |= req->offset_bytes + req->len_bytes > f->sizes[disk];
	if (!f->streams || f->broken)
		return;
	if (res < 0 || (req->op == VMM_DISK_WRITE && !data) ||
	    f->write_bytes + (data ? req->len_bytes : 0) > limit) {
		if (CL_MUTANT(646))
			return;
		f->streams = false;
		f->mode = CL_CUT_QUIET;
		append(f, &(struct cl_record){ .kind = CL_RECORD_LOST }, NULL, &f->answer_bytes);
		return;
	}
	for (uint64_t at = 0; at < req->len_bytes; at += record.len) {
		record.offset = req->offset_bytes + at;
		record.len = discard ? req->len_bytes : MIN(req->len_bytes - at, CL_RECORD_MAX);
		if (data) {
			record.payload = data->bytes + at;
			record.payload_bytes = (uint32_t)record.len;
			data->refs++;
		}
		append(f, &record, data, &f->write_bytes);
	}
}

unsigned vmm_feed_output(const struct vmm_feed *f, struct iovec *iov, unsigned cap)
{
	size_t skip = f->sent_bytes;
	unsigned n = 0;

	for (struct vmm_feed_entry *e = f->first; e && !e->reading && !f->broken && n + 2 <= cap;
	     e = e->next) {
		const struct iovec parts[] = { { e->head, CL_RECORD_HEAD }, e->payload };

		for (unsigned i = 0; i < 2; i++) {
			const size_t skipped = MIN(skip, parts[i].iov_len);

			skip -= skipped;
			if (skipped < parts[i].iov_len)
				iov[n++] = (struct iovec){ (uint8_t *)parts[i].iov_base + skipped,
							   parts[i].iov_len - skipped };
		}
	}
	return n;
}

void vmm_feed_sent(struct vmm_feed *f, size_t len_bytes, uint64_t now_ms)
{
	f->progress_ms = now_ms;
	f->sent_bytes += len_bytes;
	while (f->first && f->sent_bytes >= CL_RECORD_HEAD + f->first->payload.iov_len) {
		f->sent_bytes -= CL_RECORD_HEAD + f->first->payload.iov_len;
		first_drop(f);
	}
}
