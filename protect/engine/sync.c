/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See sync.h. */
#include "protect/engine/sync.h"

#define HASH_WINDOW_BYTES 32768u /* answers fit the sockets' buffers, so both sides may block */
#define READ_WINDOW_BYTES (4u << 20)
#define READS_MAX	  32u
#define AUDIT_CUTS	  5u /* a write that was in flight explains a difference until then */

static int bad(const char *who)
{
	return pr_fail(-EBADMSG, "%s has sent an unexpected record", who);
}

static const struct pr_sync_disk *disk_of(const struct pr_sync *s, uint64_t key)
{
	for (unsigned i = 0; i < s->n_disks; i++)
		if (s->disks[i].key == key)
			return &s->disks[i];
	return NULL;
}

static void chunks_add(const struct pr_sync *s, struct pr_ranges *ranges, uint32_t key,
		       uint64_t offset, uint64_t len)
{
	const uint64_t grain = s->grain && len && !CL_MUTANT(790) ? s->grain : 1,
		       start = offset - offset % grain;

	pr_ranges_add(ranges, key, start, roundup(offset + len, grain) - start);
}

static void todo_add(struct pr_sync *s, uint32_t key, uint64_t offset, uint64_t len)
{
	chunks_add(s, &s->todo, key, offset, len);
}

void pr_sync_init(struct pr_sync *s, const json_t *manifest, uint64_t basis, uint64_t resyncs,
		  struct pr_position have)
{
	for (const json_t *disk; (disk = pr_disk_at(manifest, s->n_disks)); s->n_disks++) {
		s->disks[s->n_disks] =
			(struct pr_sync_disk){ (uint32_t)pr_number(disk, "key"),
					       pr_number(disk, "size"), pr_disk_is_constant(disk) };
		s->constants += pr_disk_is_constant(disk) ? pr_number(disk, "key") : 0;
		s->defers_cds &= !pr_is(disk, "role", "readonly") || CL_MUTANT(682);
	}
	s->position = (struct pr_position){ .basis = basis, .resyncs = resyncs };
	if ((have.basis == basis || CL_MUTANT(649)) && have.resyncs == resyncs &&
	    (have.epoch | have.next) <= UINT32_MAX)
		s->position = have;
}

void pr_sync_free(struct pr_sync *s)
{
	pr_ranges_clear(&s->todo);
	pr_ranges_clear(&s->discarded);
}

void pr_sync_include(struct pr_sync *s, const json_t *ranges)
{
	for (size_t i = 0; i < json_array_size(ranges); i++) {
		json_int_t key = 0, offset = 0, len = 0;
		const struct pr_sync_disk *d;

		(void)json_unpack(json_array_get(ranges, i), "[III]", &key, &offset, &len);
		d = disk_of(s, (uint64_t)key);
		if (d && (uint64_t)offset < d->size)
			todo_add(s, d->key, (uint64_t)offset,
				 MIN((uint64_t)len, d->size - (uint64_t)offset));
	}
}

bool pr_cd_is_incomplete(const json_t *disk, struct pr_position position)
{
	return pr_is(disk, "role", "cdrom") && !position.constants;
}

/* A first copy has no cuts to hold up. */
static bool cds_wait(const struct pr_sync *s)
{
	return s->defers_cds && s->position.epoch && s->position.constants != s->constants &&
	       !CL_MUTANT(683);
}

static int query_next(struct pr_sync *s)
{
	const struct pr_position *p = &s->position;

	while (s->query_disk < s->n_disks) {
		const struct pr_sync_disk *d = &s->disks[s->query_disk];
		const uint64_t cursor = d->key < p->cursor_key	  ? d->size
					: d->key == p->cursor_key ? MIN(p->cursor, d->size)
								  : 0;
		const uint64_t since = s->query_at < cursor ? p->next : p->epoch;

		s->query_end = s->query_at < cursor ? cursor : d->size;
		if (s->query_at == d->size) {
			s->query_disk++;
			s->query_at = 0;
			continue;
		}
		if (since && !d->constant)
			return s->to_feed(s, &(struct cl_record){ .kind = CL_RECORD_CHANGES,
								  .disk = d->key,
								  .offset = s->query_at,
								  .len = since });
		if (!d->constant || (p->constants != s->constants && !cds_wait(s)))
			todo_add(s, d->key, s->query_at, s->query_end - s->query_at);
		s->query_at = s->query_end;
	}
	s->phase = PR_SYNC_COPY;
	return 0;
}

static int changes_take(struct pr_sync *s, const struct cl_record *record)
{
	struct cl_reader r;

	if (s->phase != PR_SYNC_QUERY || record->disk != s->disks[s->query_disk].key ||
	    record->offset <= s->query_at)
		return bad("the vmm");
	for (cl_reader_init(&r, record->payload, record->payload_bytes); cl_reader_left(&r);) {
		const uint64_t offset = cl_read_u64(&r), len = cl_read_u64(&r);

		if (offset < s->query_end)
			todo_add(s, record->disk, offset, MIN(len, s->query_end - offset));
	}
	s->query_at = MIN(record->offset, s->query_end);
	return query_next(s);
}

static int position_send(struct pr_sync *s, struct cl_record record)
{
	uint8_t payload[PR_POSITION_BYTES];

	pr_position_encode(&s->position, payload);
	record.payload = payload;
	record.payload_bytes = sizeof(payload);
	return s->to_copy(s, &record);
}

int pr_sync_save(struct pr_sync *s)
{
	return position_send(s, (struct cl_record){ .kind = CL_RECORD_POSITION });
}

static bool is_drained(const struct pr_sync *s)
{
	return !s->todo.blocks && s->done == s->asked;
}

static int cut_take(struct pr_sync *s, const struct cl_record *record)
{
	if (!s->cutting || !record->offset)
		return bad("the vmm");
	s->cutting = false;
	if (s->phase == PR_SYNC_BEGIN) {
		/* The copy has seen more than the map: the volume was restored from a snapshot. */
		if (MAX(s->position.epoch, s->position.next) > record->offset)
			s->position = (struct pr_position){ .basis = s->position.basis,
							    .resyncs = s->position.resyncs };
		s->streams = record->flags >= CL_CUT_FOLLOW;
		s->pass_epoch = record->offset;
		s->query_at = s->query_disk = 0;
		s->phase = PR_SYNC_QUERY;
		return query_next(s);
	}
	if (!s->streams)
		return 0;
	if (s->defers_discards && CL_MUTANT(747))
		pr_ranges_clear(&s->discarded);
	if (is_drained(s) && !(s->defers_discards && s->discarded.blocks && !CL_MUTANT(748))) {
		s->position.epoch = s->discarded.blocks ? s->pass_epoch : record->offset;
		s->position.constants = s->constants;
		s->pass_epoch = record->offset;
		pr_ranges_move(&s->todo, &s->discarded);
	}
	if (s->audit_cuts && !--s->audit_cuts)
		s->repairs += s->audit.len != 0;
	return position_send(s, (struct cl_record){ .kind = CL_RECORD_COMMIT,
						    .offset = ++s->commits,
						    .len = record->len });
}

static bool same_range(const struct cl_record *a, const struct cl_record *b)
{
	return a->disk == b->disk && a->offset == b->offset && a->len == b->len;
}

static bool is_audited(const struct pr_sync *s, const struct cl_record *r)
{
	return s->audit.len && r->disk == s->audit.disk &&
	       r->offset < s->audit.offset + s->audit.len && s->audit.offset < r->offset + r->len;
}

static size_t hashes_bytes(const struct cl_record *range)
{
	return howmany(range->len, 1u << range->flags) * PR_HASH_BYTES;
}

int pr_sync_hashes(struct pr_sync *s, const struct cl_record *answer)
{
	struct pr_sync_chunk *c = &s->window[s->hashed % PR_SYNC_WINDOW];

	if (s->hashed == s->asked || !same_range(answer, &c->range) ||
	    answer->payload_bytes != hashes_bytes(&c->range))
		return bad("the receiver");
	memcpy(c->hashes, answer->payload, answer->payload_bytes);
	s->blank = cl_is_zero(answer->payload, answer->payload_bytes);
	if (!answer->flags) /* some hashes are unknown */
		s->audit.len = 0;
	s->hashed++;
	return 0;
}

static int write_send(struct pr_sync *s, struct cl_record write)
{
	write.kind = CL_RECORD_WRITE;
	write.flags = 0;
	if (write.payload && cl_is_zero(write.payload, write.len))
		write.payload = NULL;
	write.payload_bytes = write.payload ? (uint32_t)write.len : 0;
	s->written_bytes += write.payload_bytes;
	return s->to_copy(s, &write);
}

static int differences_send(struct pr_sync *s, const struct pr_sync_chunk *c, const uint8_t *data)
{
	const size_t count = hashes_bytes(&c->range) / PR_HASH_BYTES;
	uint8_t own[PR_HASHES_BYTES];
	struct cl_record write;
	int rc = pr_hashes(&c->range, data, own, &write);

	for (size_t i = 0; i < count && rc == 0; i++) {
		const size_t first = i;

		while (i < count && memcmp(own + i * PR_HASH_BYTES, c->hashes + i * PR_HASH_BYTES,
					   PR_HASH_BYTES) != 0)
			i++;
		if (i == first)
			continue;
		write.offset = c->range.offset + (first << c->range.flags);
		write.len = MIN(i << c->range.flags, c->range.len) - (first << c->range.flags);
		write.payload = data + (first << c->range.flags);
		if (is_audited(s, &write))
			s->audit_cuts = AUDIT_CUTS;
		rc = write_send(s, write);
	}
	return rc;
}

static int read_take(struct pr_sync *s, const struct cl_record *record)
{
	const struct pr_sync_chunk *c = &s->window[s->done % PR_SYNC_WINDOW];
	const uint64_t end = record->offset + record->len;
	struct pr_position *p = &s->position;
	int rc;

	if (s->done == s->reading || !same_range(record, &c->range))
		return bad("the vmm");
	rc = s->grain ? s->to_copy(s, record)
		      : differences_send(s, c, record->payload ? record->payload : pr_zeros);
	s->sparse = !record->payload;
	s->done++;
	s->hash_bytes -= hashes_bytes(&c->range);
	s->reading_bytes -= record->len;
	s->read_bytes += record->len;
	if (rc == 0 && s->phase == PR_SYNC_COPY &&
	    (record->disk == p->cursor_key ? end >= p->cursor : record->disk > p->cursor_key)) {
		p->next = s->pass_epoch;
		p->cursor_key = record->disk;
		p->cursor = end;
	}
	return rc;
}

int pr_sync_from_feed(struct pr_sync *s, const struct cl_record *record)
{
	const struct pr_sync_disk *d = disk_of(s, record->disk);

	if (record->kind == CL_RECORD_CUT)
		return cut_take(s, record);
	if (record->kind == CL_RECORD_CHANGES)
		return changes_take(s, record);
	if (record->kind == CL_RECORD_READ)
		return read_take(s, record);
	if (record->kind == CL_RECORD_LOST || is_audited(s, record))
		s->audit.len = 0;
	if (record->kind == CL_RECORD_LOST) {
		s->streams = false;
		return 0;
	}
	if (!d || d->constant || record->offset + record->len > d->size)
		return bad("the vmm");
	if (record->kind != CL_RECORD_DISCARD)
		return record->kind == CL_RECORD_WRITE ? write_send(s, *record) : bad("the vmm");
	chunks_add(s, &s->discarded, d->key, record->offset, record->len);
	return 0;
}

/*
 * A catch-up compares single blocks. Where the copy is empty, as in a new or grown disk, that would
 * save nothing and allow only 8 MiB for each round trip.
 */
static uint16_t hash_shift(const struct pr_sync *s, const struct cl_record *range)
{
	if (!s->position.epoch || s->phase != PR_SYNC_COPY)
		return 16;
	return s->blank && range->len == CL_RECORD_MAX && !CL_MUTANT(678) ? 18 : 12;
}

static int window_fill(struct pr_sync *s)
{
	struct cl_record range;
	int rc = 0;

	while (rc == 0 && s->asked - s->done < PR_SYNC_WINDOW &&
	       s->hash_bytes < HASH_WINDOW_BYTES && pr_ranges_take(&s->todo, &range)) {
		const struct pr_sync_disk *d = disk_of(s, range.disk);

		range.kind = CL_RECORD_HASH;
		range.len = MIN(range.len, d ? d->size - range.offset : 0);
		range.flags = hash_shift(s, &range);
		range.payload = &s->seed;
		range.payload_bytes = sizeof(s->seed);
		s->window[s->asked++ % PR_SYNC_WINDOW].range = range;
		s->hash_bytes += hashes_bytes(&range);
		if (s->grain)
			s->hashed++;
		else
			rc = s->to_copy(s, &range);
	}
	/* Holes take no space in the feed, which bounds its own answers. */
	while (rc == 0 && s->reading < s->hashed && s->reading - s->done < READS_MAX &&
	       (s->reading_bytes < READ_WINDOW_BYTES || (s->grain && s->sparse))) {
		range = s->window[s->reading++ % PR_SYNC_WINDOW].range;
		s->reading_bytes += range.len;
		rc = s->to_feed(s, &(struct cl_record){ .kind = CL_RECORD_READ,
							.disk = range.disk,
							.offset = range.offset,
							.len = range.len });
	}
	return rc;
}

/* A whole copy takes long enough for the guest to write the same blocks many times. */
static int pass_begin(struct pr_sync *s)
{
	const bool throttle = s->throttle_after && s->passes + 1 >= s->throttle_after;

	pr_ranges_clear(&s->discarded);
	s->phase = PR_SYNC_BEGIN;
	s->cutting = true;
	s->passes++;
	return s->to_feed(s, &(struct cl_record){ .kind = CL_RECORD_CUT,
						  .flags = !s->position.epoch ? CL_CUT_QUIET
							   : throttle	      ? CL_CUT_THROTTLE
									      : CL_CUT_FOLLOW });
}

static void stream_begin(struct pr_sync *s)
{
	const bool waiting = cds_wait(s);

	for (unsigned i = 0; waiting && i < s->n_disks; i++)
		if (s->disks[i].constant)
			todo_add(s, s->disks[i].key, 0, s->disks[i].size);
	s->position =
		(struct pr_position){ .basis = s->position.basis,
				      .resyncs = s->position.resyncs,
				      .constants = waiting && !CL_MUTANT(684) ? 0 : s->constants,
				      .epoch = s->pass_epoch };
	s->phase = PR_SYNC_STREAM;
}

int pr_sync_run(struct pr_sync *s)
{
	if (s->phase == PR_SYNC_COPY && is_drained(s))
		stream_begin(s);
	if (s->phase == PR_SYNC_STREAM && !s->streams) {
		pr_ranges_clear(&s->todo);
		s->phase = is_drained(s) && !s->cutting ? PR_SYNC_IDLE : s->phase;
	}
	if (s->phase == PR_SYNC_IDLE)
		return pass_begin(s);
	return s->phase >= PR_SYNC_COPY ? window_fill(s) : 0;
}

bool pr_sync_may_cut(const struct pr_sync *s)
{
	return s->phase == PR_SYNC_STREAM && s->streams && !s->cutting;
}

bool pr_sync_only_streams(const struct pr_sync *s)
{
	return s->phase == PR_SYNC_STREAM && s->streams && is_drained(s);
}

int pr_sync_cut(struct pr_sync *s)
{
	s->cutting = true;
	return s->to_feed(s, &(struct cl_record){ .kind = CL_RECORD_CUT });
}

uint64_t pr_sync_size(const struct pr_sync *s)
{
	uint64_t size = 0;

	for (unsigned i = 0; i < s->n_disks; i++)
		size += s->disks[i].size;
	return size;
}

void pr_sync_audit(struct pr_sync *s, uint64_t at, uint64_t len)
{
	const struct pr_sync_disk *d = s->disks;
	const uint64_t size = pr_sync_size(s);

	if (s->phase != PR_SYNC_STREAM || !s->streams || !is_drained(s) || s->discarded.blocks ||
	    s->audit_cuts || !size)
		return;
	for (at %= size; at >= d->size; d++)
		at -= d->size;
	at -= at % PR_BLOCK;
	s->audit = (struct cl_record){ .disk = d->key,
				       .offset = at,
				       .len = MIN(roundup(len, PR_BLOCK), d->size - at) };
	todo_add(s, d->key, at, s->audit.len);
}
