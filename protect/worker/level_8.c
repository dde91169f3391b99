/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A vmm of functional level 8 as a source. That vmm has no feed, and repeats the passes itself
 * (docs/formats/vm-transfer.md). Its records become the engine's writes, and its end the cut.
 * The copy gets no position, so the next backup reads everything again.
 */
#include <sys/socket.h>

#include "common/cl_backup.h"
#include "common/cl_tcp.h"
#include "protect/worker/source.h"

#define RECORD_MS 60000

/* In the order of the vmm's reply. */
static uint64_t sizes[CL_TRACK_DISKS];
static uint32_t keys[CL_TRACK_DISKS];
static unsigned disk_count;

static uint8_t payload[CL_BACKUP_DATA_MAX];

static int invalid(void)
{
	return pr_fail(-EBADMSG, "invalid data from the vmm");
}

/* If the vmm has gone, the stream says why. */
static int finish_ask(struct pr_sync *sync, const struct cl_record *cut)
{
	(void)cl_socket_send(((struct pr_source *)sync)->feed, &(char){ CL_BACKUP_FINISH }, 1);
	return 0;
}

static bool disk_match(json_t *disk, const json_t *reply)
{
	const json_t *sent;

	for (size_t i = 0; i < CL_TRACK_DISKS && (sent = pr_disk_at(reply, i)); i++) {
		if (pr_number(sent, "disk") != pr_number(disk, "number"))
			continue;
		keys[i] = (uint32_t)pr_number(disk, "key");
		sizes[i] = pr_number(sent, "size");
		pr_set(disk, "size", sizes[i]);
		if (sizes[i] % PR_BLOCK)
			pr_set(disk, "sector", 512);
		disk_count++;
		return true;
	}
	return false;
}

int pr_level_8_open(struct pr_source *s)
{
	json_auto_t *reply = NULL;
	json_t *disk;

	s->basis = pr_random();
	s->feed = pr_vmm_stream(s->name, "backup",
				json_pack("{s:I}", "backup", (json_int_t)s->basis), &reply);
	if (s->feed < 0)
		return s->feed;
	cl_socket_timeout_set(s->feed, RECORD_MS);
	s->level_8 = true;
	s->sync.to_feed = finish_ask;
	disk_count = 0;
	for (size_t i = 0; (disk = pr_disk_at(s->vm, i)); i++)
		if (!pr_flag(disk, "omitted") && !disk_match(disk, reply))
			return invalid();
	return pr_disk_at(reply, disk_count) ? invalid() : 0;
}

static int bytes_take(const struct pr_source *s, void *data, size_t len_bytes)
{
	if (len_bytes && recv(s->feed, data, len_bytes, MSG_WAITALL) != (ssize_t)len_bytes)
		return pr_fail(-EAGAIN, "the vmm has ended the backup");
	return 0;
}

static int write_pass(struct pr_source *s, const struct cl_backup_record *r)
{
	const bool data = r->kind == CL_BACKUP_DATA;
	const struct cl_record write = { .kind = CL_RECORD_WRITE,
					 .disk = keys[r->disk],
					 .offset = r->offset_bytes,
					 .len = r->len_bytes,
					 .payload = data ? payload : NULL,
					 .payload_bytes = data ? r->len_bytes : 0 };

	s->level_8_left_bytes = MIN(r->left_bytes, pr_sync_size(&s->sync));
	s->sync.read_bytes += write.len;
	s->sync.written_bytes += write.payload_bytes;
	if (!s->sync.streams) /* later, the guest waits */
		pr_rate_wait(write.payload_bytes);
	return s->sync.to_copy(&s->sync, &write);
}

static int record_pass(struct pr_source *s, const struct cl_backup_record *r)
{
	switch (r->kind) {
	case CL_BACKUP_READY:
		s->sync.phase = PR_SYNC_STREAM;
		s->sync.streams = true;
		return 0;
	case CL_BACKUP_END:
		if (!s->sync.cutting)
			return invalid();
		return s->sync.to_copy(&s->sync, &(struct cl_record){ .kind = CL_RECORD_COMMIT });
	case CL_BACKUP_ERROR:
		return pr_fail(-ECANCELED, "%.*s", (int)r->len_bytes, (const char *)payload);
	default:
		return write_pass(s, r);
	}
}

int pr_level_8_step(struct pr_source *s)
{
	uint8_t head[CL_BACKUP_HEAD_BYTES];
	struct cl_backup_record record;
	int rc;

	if (poll(&(struct pollfd){ s->feed, POLLIN, 0 }, 1, 0) <= 0)
		return 0;
	rc = bytes_take(s, head, sizeof(head));
	if (rc < 0)
		return rc;
	if (cl_backup_decode(head, sizes, disk_count, &record) < 0)
		return invalid();
	rc = bytes_take(s, payload, record.kind == CL_BACKUP_ZEROS ? 0 : record.len_bytes);
	rc = rc < 0 ? rc : record_pass(s, &record);
	return rc < 0 ? rc : 1;
}
