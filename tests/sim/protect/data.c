/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * From the guest's writes to the recovery points, over a link that is slow or cut, or delivers what
 * a dead sender has sent. Every point must equal the disks at its cut, and no acknowledged cut is
 * lost.
 */
#include "protect/engine/stream.h"
#include "protect/engine/sync.h"
#include "tests/sim/protect/primary.h"
#include "tests/sim/protect/simulator.h"

#define STEPS		12000u
#define CUTS_MAX	2000u
#define LINK_BYTES	30000u
#define SMALL_CUT_BYTES 30000u	  /* one step of the store */
#define SKEW_MS		86400000u /* of the receiver's clock */

static struct pipe {
	struct pr_stream stream;
	size_t at, len;
	uint8_t bytes[8u << 20];
} requests, feed, forth, back;

static struct cut {
	uint64_t ms;
	struct picture picture;
} cuts[CUTS_MAX];

static struct pr_sync sender;
static struct pr_store store;
static struct world {
	bool sending, receiving, calm;
	uint64_t now_ms, acknowledged_ms;
	uint64_t previous_end, previous_ms; /* of the cut before the newest one */
	unsigned n_cuts, slowness;
	struct cl_record request;
} w;

static long pipe_fill(void *arg, void *data, size_t cap_bytes)
{
	struct pipe *p = arg;
	const size_t piece = 1 + pick(20000), count = MIN(MIN(cap_bytes, p->len - p->at), piece);

	memcpy(data, p->bytes + p->at, count);
	p->at += count;
	if (p->at == p->len)
		p->at = p->len = 0;
	return (long)count;
}

static void pipe_reset(struct pipe *p)
{
	p->at = p->len = p->stream.at = p->stream.len = 0;
	p->stream.fill = pipe_fill;
	p->stream.arg = p;
}

static void pipe_add(struct pipe *p, const void *data, size_t len)
{
	if (len)
		memcpy(p->bytes + p->len, data, len);
	p->len += len;
}

static int pipe_send(struct pipe *p, const struct cl_record *record)
{
	cl_record_encode(record, p->bytes + p->len);
	p->len += CL_RECORD_HEAD;
	pipe_add(p, record->payload, record->payload_bytes);
	return 0;
}

static int to_feed(struct pr_sync *s, const struct cl_record *record)
{
	return pipe_send(&requests, record);
}

static int to_copy(struct pr_sync *s, const struct cl_record *record)
{
	return pipe_send(&forth, record);
}

static int picture_write(void *arg, const struct cl_record *record)
{
	for (size_t at = 0; at < record->len; at += SECTOR)
		memcpy(&((struct picture *)arg)
				->at[record->disk - 1][(record->offset + at) / SECTOR],
		       (record->payload ? (const uint8_t *)record->payload : pr_zeros) + at,
		       sizeof(uint32_t));
	return 0;
}

static bool is_cut(const struct picture *have, uint64_t ms)
{
	const struct cut *cut = cuts;

	while (cut < cuts + w.n_cuts && cut->ms + SKEW_MS != ms)
		cut++;
	for (unsigned d = 0; d < DISKS; d++)
		for (unsigned i = 0; i < SECTORS; i++)
			if (cut->picture.at[d][i] != ANY && cut->picture.at[d][i] != have->at[d][i])
				return false;
	points_checked++;
	return cut < cuts + w.n_cuts;
}

/* What a failover would find. */
static void replica_check(void)
{
	static uint8_t bytes[SECTORS * SECTOR];
	static struct picture newest, older;
	struct pr_image *image;

	store.frozen = false;
	expect(pr_store_open(&store, NULL) == 0 && pr_store_drain(&store) == 0,
	       "the replica does not open");
	expect(store.time_ms || !w.acknowledged_ms, "the only point is lost");
	for (uint32_t key = 1;
	     key <= DISKS && store.time_ms && pr_store_image(&store, key, &image) == 0; key++) {
		pr_image_read(image, 0, bytes, sizeof(bytes));
		picture_write(
			&newest,
			&(struct cl_record){ .disk = key, .len = sizeof(bytes), .payload = bytes });
	}
	expect(!store.time_ms || is_cut(&newest, store.time_ms),
	       "the replica is not the disks at its cut");
	expect(store.time_ms >= w.acknowledged_ms || is_cut(&newest, w.acknowledged_ms),
	       "an acknowledged cut is lost");
	for (size_t i = 0; i < json_array_size(store.points); i++) {
		older = newest;
		expect(pr_point_rewind(&store, i, picture_write, &older) == 0 &&
			       is_cut(&older,
				      pr_number(json_array_get(store.points, i), "time_ms")),
		       "a point is not the disks at its cut");
	}
	pr_store_close(&store);
}

static void sender_end(void)
{
	primary_feed_close();
	pr_sync_free(&sender);
	w.sending = false;
}

static void link_end(int rc)
{
	const uint64_t applied = pr_number(store.state, "applied");
	char name[PR_LOG_NAME];

	expect(rc == 0 || !strcmp(pr_error, "injected"), pr_error);
	sender_end();
	w.receiving = false;
	if (rc == -ENOSPC && store.state)
		pr_store_shed(&store);
	volume_fails_in = 0;
	pr_store_close(&store);
	if (rc == -EIO)
		volume_power_cut();
	if (rc == -EIO && !pick(4)) {
		volume_damage(pr_log_name("journal", applied >> PR_SEGMENT_SHIFT, name),
			      PR_SEGMENT_OFFSET(applied) + pick(5000));
		w.acknowledged_ms = 0;
	}
	if (w.calm || pick(2))
		replica_check();
}

static void link_begin(void)
{
	json_auto_t *manifest = json_pack("{s:{} s:[]}", "machine", "disks");
	CL_CLEANUP_FREE char *text = NULL;

	expect(pr_store_open(&store, NULL) == 0, pr_error);
	store.frozen = !w.calm && store.time_ms && w.now_ms % 8 == 0; /* a test failover */
	primary_feed_open(!pick(4));
	for (unsigned i = 0; i < DISKS; i++)
		json_array_append_new(pr_get(manifest, "disks"),
				      json_pack("{s:i s:I s:i s:s}", "key", i + 1, "size",
						(json_int_t)disks[i]->size_bytes, "sector", 512,
						"role", "disk"));
	pipe_reset(&requests);
	pipe_reset(&feed);
	pipe_reset(&forth);
	pipe_reset(&back);
	sender = (struct pr_sync){ .to_feed = to_feed, .to_copy = to_copy };
	pr_sync_init(&sender, manifest, capture.map.header.id, 0, store.position);
	text = json_dumps(manifest, 0);
	pipe_send(&forth, &(struct cl_record){ .kind = CL_RECORD_MANIFEST,
					       .payload = text,
					       .payload_bytes = (uint32_t)strlen(text) });
	w.sending = w.receiving = true;
	w.previous_end = 0;
	w.request.kind = 0;
}

static void vmm_step(void)
{
	struct iovec iov[2];

	if (!w.request.kind && pr_stream_next(&requests.stream, &w.request) <= 0)
		w.request.kind = 0;
	if (w.request.kind &&
	    vmm_feed_request(capture.feeds, &w.request, true, !capture.uncopied, w.now_ms)) {
		if (w.request.kind == CL_RECORD_CUT && w.n_cuts < CUTS_MAX - 1) {
			cuts[w.n_cuts].ms = w.now_ms;
			primary_picture(&cuts[w.n_cuts++].picture, false);
		}
		w.request.kind = 0;
	}
	while (feed.len - feed.at < LINK_BYTES && vmm_feed_output(capture.feeds, iov, 2)) {
		pipe_add(&feed, iov->iov_base, iov->iov_len);
		vmm_feed_sent(capture.feeds, iov->iov_len, w.now_ms);
	}
	if (capture.feeds->broken)
		sender_end();
}

static void sender_step(void)
{
	struct cl_record record;

	sender.defers_discards = !w.calm && w.now_ms / 20000 % 4 == 1; /* a planned failover */
	if (pr_stream_next(&back.stream, &record) > 0)
		expect(pr_sync_hashes(&sender, &record) == 0, pr_error);
	if (forth.len - forth.at < LINK_BYTES && pr_stream_next(&feed.stream, &record) > 0) {
		const bool may_be_paused = sender.defers_discards && record.kind == CL_RECORD_CUT &&
					   pr_sync_only_streams(&sender);

		expect(pr_sync_from_feed(&sender, &record) == 0, pr_error);
		expect(!may_be_paused || !sender.todo.blocks,
		       "a cut needs reads from a paused guest's vmm");
	}
	pr_sync_run(&sender);
	if (pr_sync_may_cut(&sender) && !pick(15))
		pr_sync_cut(&sender);
	if (!pick(40))
		pr_sync_save(&sender);
	if (!pick(40))
		pr_sync_audit(&sender, hot_spot * SECTOR, 2ul * PR_BLOCK);
}

/* A full volume has no points. Damage to a small newest cut may then cost only that cut. */
static void newest_cut_damage(void)
{
	const uint64_t end = store.committed;
	char name[PR_LOG_NAME];

	if (!w.previous_end || end - w.previous_end >= SMALL_CUT_BYTES)
		return;
	volume_fails_in = 0;
	pr_store_shed(&store);
	volume_damage(pr_log_name("journal", end >> PR_SEGMENT_SHIFT, name),
		      PR_SEGMENT_OFFSET(end) - 5);
	w.acknowledged_ms = w.previous_ms;
	link_end(0);
	replica_check();
}

static void receiver_step(void)
{
	const uint64_t committed = store.committed, time_ms = store.time_ms;
	const uint64_t applied = pr_number(store.state, "applied");
	struct cl_record record, answer = { 0 };
	int rc = pr_stream_next(&forth.stream, &record);

	if (rc > 0 && record.kind == CL_RECORD_COMMIT)
		record.len = w.now_ms - record.len;
	if (rc > 0)
		rc = pr_store_take(&store, &record, &answer);
	if (rc == 0 && answer.kind == CL_RECORD_ACK)
		w.acknowledged_ms = store.now_ms - record.len;
	else if (rc == 0 && answer.kind)
		pipe_send(&back, &answer);
	if (store.committed != committed) {
		w.previous_end = committed;
		w.previous_ms = time_ms;
	}
	if (rc == 0 && !pick(10))
		rc = pr_store_work(&store, false);
	if (rc < 0 || (!w.sending && !pick(20)))
		link_end(MIN(rc, 0));
	else if (!w.calm && applied != pr_number(store.state, "applied") &&
		 pr_store_backlog(&store) && !pick(8))
		newest_cut_damage();
}

static void fault(void)
{
	const unsigned kind = pick(12);

	if (kind < 3)
		primary_power_cut(!pick(6));
	if (kind < 5)
		sender_end();
	if (kind == 3)
		primary_grow();
	if (kind >= 5 && kind < 9 && w.receiving) {
		volume_fails_in = 1 + pick(40);
		volume_failure = pick(6) ? -EIO : -ENOSPC;
	}
	if (kind == 9)
		w.now_ms += 400000;
	capture.migrating = !pick(3);
	w.slowness = pick(4) ? 1 : 30;
}

static void step(void)
{
	capture.now_ms = w.now_ms += 1 + pick(100);
	store.now_ms = w.now_ms + SKEW_MS;
	if (!w.calm && !pick(6))
		primary_guest_write();
	if (pick(3))
		primary_step();
	if (w.sending)
		sender_step();
	if (w.sending)
		vmm_step();
	if (w.receiving && (w.calm || !pick(w.slowness)))
		receiver_step();
	else if (!w.receiving && !pick(50))
		link_begin();
	if (!w.calm && !pick(300))
		fault();
}

void data_run(void)
{
	const unsigned seed = sim_random;

	primary_reset();
	volume_reset();
	sim_random = seed;
	slow_reads = seed % 4 == 2;
	w = (struct world){ .now_ms = 1000, .slowness = 1 };
	store.history_ms = 1500000;
	for (unsigned i = 0; i < STEPS && !wrong; i++)
		step();
	w.calm = true;
	store.frozen = false;
	volume_fails_in = 0;
	for (unsigned i = 0; i < STEPS / 8 && !wrong; i++)
		step();
	expect(w.acknowledged_ms + 30000 > store.now_ms, "the replica does not catch up");
	for (unsigned i = 0; i < w.n_cuts; i++) /* discarded sectors are equal by now */
		if (cuts[i].ms + SKEW_MS == store.time_ms)
			primary_picture(&cuts[i].picture, true);
	link_end(0);
}
