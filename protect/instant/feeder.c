/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See feeder.h. The blocks that the guest waits for go first. In the background:
 *
 *   pass     reads the backup once, in order, and sends all of it; the vmm drops what it has. This
 *            also verifies the backups that have only one checksum for each disk.
 *   sweeps   ask the vmm for absent blocks, until there is none: damaged blocks, and those that a
 *            crash or a migration has lost. The position of the pass is therefore only a hint.
 *
 * A guest may have taken over the vmm, so its messages are validated.
 */
#include "protect/instant/feeder.h"

#include <sys/socket.h>

#include "common/cl_refill.h"

#define EXTENT_BYTES	(1ull << 30) /* of one lookup, for which the guest may have to wait */
#define QUERY_BYTES	((uint64_t)CL_REFILL_BLOCKS_MAX * CL_REFILL_BLOCK)
#define ERROR_RETRY_MS	10000u
#define DAMAGE_RETRY_MS 300000u /* a later backup may store the damaged chunks again */
#define SWEEPS_MAX	4u
#define BURST_US	100000u
#define ACCEPT_ADVICE	"restore another backup, or run `vm restore-set --salvage`"

struct disk {
	size_t index; /* in the point */
	uint32_t key;
	uint64_t first_bytes, size_bytes; /* in the sequence of all disks */
};

struct feeder {
	struct pr_feeder_plan *plan;
	struct pr_feeder_status *status;
	struct disk disks[CL_TRACK_DISKS];
	size_t n_disks;
	uint64_t total_bytes;
	uint64_t data_end_bytes; /* up to this position the pass needs no lookup */

	struct cl_refill query; /* kind 0: none is unanswered */
	uint64_t swept_bytes;
	unsigned sweeps;
	bool found_absent, found_damage; /* in this sweep */

	uint64_t status_due_ms, step_due_us;
	uint64_t end_ms; /* the background has a problem, and rests until the next feeder; or 0 */
};

static _Alignas(4096) uint8_t block[CL_REFILL_BLOCK];

bool pr_feeder_takes(const json_t *disk, uint64_t only_key)
{
	return pr_is(disk, "role", "disk") && (!only_key || pr_number(disk, "key") == only_key);
}

uint64_t pr_feeder_backup_id(const json_t *record)
{
	const char *text =
		pr_format("%s %s", pr_text(record, "origin_uuid"), pr_text(record, "point"));

	return (pr_hash(pr_number(record, "point_ms"), text, strlen(text)) & PR_ID_MASK) | 1;
}

/* Also the sign of life. A parent that waits for clusterd misses some packets. */
static void status_send(struct feeder *f)
{
	if (pr_is_due(&f->status_due_ms, PR_FEEDER_STATUS_MS))
		(void)send(f->plan->parent_fd, f->status, sizeof(*f->status), MSG_DONTWAIT);
}

static void problem_note(struct feeder *f)
{
	snprintf(f->status->problem, sizeof(f->status->problem), "%s", pr_error_line());
}

/* The vmm of a paused VM takes nothing, for any length of time. */
static int bytes_send(struct feeder *f, const uint8_t *data, size_t len_bytes)
{
	struct pollfd writable = { .fd = f->plan->vmm_fd, .events = POLLOUT };

	while (len_bytes) {
		const ssize_t count = send(writable.fd, data, len_bytes, MSG_DONTWAIT);

		if (count < 0 && errno != EAGAIN)
			return -ESHUTDOWN;
		if (count < 0) {
			status_send(f);
			poll(&writable, 1, PR_FEEDER_STATUS_MS);
			continue;
		}
		data += count;
		len_bytes -= (size_t)count;
	}
	return 0;
}

static int message_send(struct feeder *f, struct cl_refill m)
{
	uint8_t head[CL_REFILL_HEAD];
	int rc;

	if (m.kind == CL_REFILL_DATA && cl_is_zero(block, m.len_bytes))
		m.kind = CL_REFILL_ZERO;
	cl_refill_encode(&m, head);
	rc = bytes_send(f, head, sizeof(head));
	return rc < 0 || m.kind != CL_REFILL_DATA ? rc : bytes_send(f, block, m.len_bytes);
}

static struct cl_refill block_at(const struct disk *d, uint64_t offset)
{
	return (struct cl_refill){ CL_REFILL_DATA, d->key, offset,
				   MIN(CL_REFILL_BLOCK, d->size_bytes - offset) };
}

static int block_read(struct feeder *f, const struct disk *d, const struct cl_refill *m)
{
	const int rc =
		pr_reader_read(f->plan->reader, d->index, m->offset_bytes, block, m->len_bytes);

	f->status->read_bytes += rc == 0 ? m->len_bytes : 0;
	return rc;
}

/* Only the damaged chunks of the block become zeros. */
static int block_salvage(struct feeder *f, const struct disk *d, const struct cl_refill *m)
{
	for (uint64_t at = 0; at < m->len_bytes; at += PR_READER_GRAIN) {
		const size_t len = MIN(PR_READER_GRAIN, m->len_bytes - at);
		const int rc = pr_reader_read(f->plan->reader, d->index, m->offset_bytes + at,
					      block + at, len);

		if (rc == 0)
			continue;
		if (rc != -EUCLEAN)
			return rc;
		memset(block + at, 0, len);
		f->status->zeroed_bytes += len;
	}
	return 0;
}

/* Sends a block that the vmm is known to lack. */
static int block_supply(struct feeder *f, const struct disk *d, uint64_t offset)
{
	struct cl_refill m = block_at(d, offset);
	int rc = block_read(f, d, &m);

	if (rc == -EUCLEAN && f->plan->order.accepts_damage)
		rc = block_salvage(f, d, &m);
	if (rc != -EUCLEAN)
		return rc < 0 ? rc : message_send(f, m);
	if (!f->found_damage) {
		pr_error_set("disk %zu of the backup is damaged at %lu MiB, where the guest gets "
			     "I/O errors; " ACCEPT_ADVICE,
			     d->index + 1, offset >> 20);
		problem_note(f);
	}
	f->found_damage = true;
	m.kind = CL_REFILL_DAMAGED;
	return message_send(f, m);
}

/* ---- the background ---- */

static const struct disk *disk_at(const struct feeder *f, uint64_t position)
{
	const struct disk *d = f->disks;

	while (position >= d->first_bytes + d->size_bytes)
		d++;
	return d;
}

static void rate_charge(struct feeder *f, uint64_t bytes)
{
	const uint64_t now_us = cl_now_ms() * 1000, rate = f->plan->order.bytes_per_s;

	if (rate)
		f->step_due_us = MAX(f->step_due_us, now_us - BURST_US) + bytes * 1000000 / rate;
}

/* The length of the whole blocks of zeros at the offset, or -errno. */
static int64_t zeros_measure(struct feeder *f, const struct disk *d, uint64_t offset)
{
	const uint64_t end = MIN(offset + EXTENT_BYTES, d->size_bytes);
	bool data = true;
	int64_t len;

	if (d->first_bytes + offset < f->data_end_bytes)
		return 0;
	len = pr_reader_extent(f->plan->reader, d->index, offset, end, &data);
	if (len < 0)
		return len == -EUCLEAN ? 0 : len;
	if (!data)
		return len - len % CL_REFILL_BLOCK;
	f->data_end_bytes = d->first_bytes + offset + (uint64_t)len;
	return 0;
}

/* Damage is left to the sweeps, because the guest may have discarded the block. */
static int pass_step(struct feeder *f)
{
	const struct disk *d = disk_at(f, f->status->position_bytes);
	const bool sums = !pr_reader_verifies(f->plan->reader);
	struct cl_refill m = block_at(d, f->status->position_bytes - d->first_bytes);
	const int64_t zeros = zeros_measure(f, d, m.offset_bytes);
	uint64_t digest = f->status->digest;
	int rc = (int)MIN(zeros, 0);

	if (zeros > 0) {
		m.kind = CL_REFILL_ZERO;
		m.len_bytes = (uint64_t)zeros;
	} else if (zeros == 0) {
		rc = block_read(f, d, &m);
		digest += rc == 0 && sums ? pr_digest(m.offset_bytes, block, m.len_bytes) : 0;
		rate_charge(f, m.len_bytes);
	}
	rc = rc < 0 ? rc : message_send(f, m);
	if (rc < 0 && rc != -EUCLEAN)
		return rc;
	if (sums && m.offset_bytes + m.len_bytes == d->size_bytes)
		digest -= pr_number(pr_disk_at(f->plan->point, d->index), "digest");
	f->status->digest = digest & PR_ID_MASK;
	f->status->position_bytes += m.len_bytes;
	return 0;
}

static int sweep_end(struct feeder *f)
{
	const bool absent = f->found_absent, damage = f->found_damage;

	f->swept_bytes = 0;
	f->found_absent = f->found_damage = false;
	if (absent && damage)
		return pr_fail(-EUCLEAN, "%s", f->status->problem);
	if (absent && ++f->sweeps >= SWEEPS_MAX)
		return pr_fail(-EIO, "the vmm cannot store some blocks; see the vmm's log");
	if (absent)
		return 0;
	if (f->status->digest && !f->plan->order.accepts_damage)
		return pr_fail(-EUCLEAN, "the backup does not match its checksum, so the guest has "
					 "wrong data in an unknown place; " ACCEPT_ADVICE);
	f->status->problem[0] = 0;
	f->status->phase = PR_FEEDER_COMPLETE;
	f->status_due_ms = 0;
	return 0;
}

static int sweep_step(struct feeder *f)
{
	const struct disk *d = disk_at(f, f->swept_bytes);
	const uint64_t offset = f->swept_bytes - d->first_bytes;

	f->query = (struct cl_refill){ CL_REFILL_QUERY, d->key, offset,
				       MIN(QUERY_BYTES, d->size_bytes - offset) };
	return message_send(f, f->query);
}

/* The guest is still served after a failure in the background. */
static int background_checked(struct feeder *f, int rc)
{
	if (rc == 0 || rc == -ESHUTDOWN)
		return rc;
	problem_note(f);
	f->end_ms = cl_now_ms() + (rc == -EUCLEAN ? DAMAGE_RETRY_MS : ERROR_RETRY_MS);
	return 0;
}

static int background_step(struct feeder *f)
{
	if (f->status->position_bytes < f->total_bytes)
		return pass_step(f);
	return f->swept_bytes < f->total_bytes ? sweep_step(f) : sweep_end(f);
}

static int background_delay_ms(const struct feeder *f)
{
	const uint64_t now_us = cl_now_ms() * 1000;

	if (!f->plan->order.copies || f->query.kind || f->end_ms ||
	    f->status->phase == PR_FEEDER_COMPLETE)
		return PR_FEEDER_STATUS_MS;
	return (int)MIN((MAX(f->step_due_us, now_us) - now_us) / 1000, PR_FEEDER_STATUS_MS);
}

/* ---- input ---- */

static int answer_take(struct feeder *f, const struct disk *d, uint64_t offset)
{
	const uint64_t end = f->query.offset_bytes + f->query.len_bytes;

	f->query.kind = 0;
	f->swept_bytes = d->first_bytes + MIN(offset + CL_REFILL_BLOCK, end);
	if (offset == end)
		return 0;
	f->found_absent = true;
	rate_charge(f, CL_REFILL_BLOCK);
	return background_checked(f, block_supply(f, d, offset));
}

static int vmm_hear(struct feeder *f)
{
	uint8_t head[CL_REFILL_HEAD];
	struct cl_refill m;

	if (recv(f->plan->vmm_fd, head, sizeof(head), MSG_WAITALL) != sizeof(head))
		return -ESHUTDOWN;
	m = cl_refill_decode(head);
	for (const struct disk *d = f->disks; d < f->disks + f->n_disks; d++) {
		if (d->key != m.key ||
		    (m.offset_bytes % CL_REFILL_BLOCK && m.offset_bytes != d->size_bytes))
			continue;
		if (m.kind == CL_REFILL_WANT && m.offset_bytes < d->size_bytes)
			return block_supply(f, d, m.offset_bytes);
		if (m.kind == CL_REFILL_ABSENT && f->query.kind && m.key == f->query.key &&
		    m.offset_bytes - f->query.offset_bytes <= f->query.len_bytes)
			return answer_take(f, d, m.offset_bytes);
	}
	return pr_fail(-EBADMSG, "invalid message from the vmm: kind %u, disk key %u, offset %lu",
		       m.kind, m.key, m.offset_bytes);
}

static int parent_hear(struct feeder *f)
{
	struct pr_feeder_order order;

	if (recv(f->plan->parent_fd, &order, sizeof(order), 0) != sizeof(order))
		return -ESHUTDOWN;
	if (order.bytes_per_s != f->plan->order.bytes_per_s)
		f->step_due_us = 0;
	if (order.accepts_damage && !f->plan->order.accepts_damage) {
		f->end_ms = 0;
		f->found_damage = false;
		f->status->problem[0] = 0;
	}
	f->plan->order = order;
	return 0;
}

static int turn(struct feeder *f)
{
	struct pollfd fds[] = { { .fd = f->plan->parent_fd, .events = POLLIN },
				{ .fd = f->plan->vmm_fd, .events = POLLIN } };

	poll(fds, CL_ARRAY_LEN(fds), background_delay_ms(f));
	if (fds[0].revents)
		return parent_hear(f);
	if (fds[1].revents)
		return vmm_hear(f);
	if (f->end_ms && cl_now_ms() >= f->end_ms)
		return pr_fail(-EAGAIN, "%s", f->status->problem);
	if (f->status->phase == PR_FEEDER_STARTING &&
	    (!f->plan->order.copies || f->status->position_bytes < f->total_bytes))
		f->status->phase = PR_FEEDER_SERVING;
	return background_delay_ms(f) ? 0 : background_checked(f, background_step(f));
}

int pr_feeder_run(struct pr_feeder_plan *plan)
{
	struct feeder f = { .plan = plan, .status = &plan->status };
	const json_t *disk;
	int rc;

	for (size_t i = 0; i < CL_TRACK_DISKS && (disk = pr_disk_at(plan->point, i)); i++) {
		if (!pr_feeder_takes(disk, plan->only_key))
			continue;
		f.disks[f.n_disks++] = (struct disk){ i, (uint32_t)pr_number(disk, "key"),
						      f.total_bytes, pr_number(disk, "size") };
		f.total_bytes += pr_number(disk, "size");
		/* Opens the disk before a migrating guest arrives. A read repeats any failure. */
		(void)pr_reader_extent(plan->reader, i, 0, 512, &(bool){ 0 });
	}
	while ((rc = turn(&f)) == 0)
		status_send(&f);
	return rc;
}
