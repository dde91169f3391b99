/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An ISO is inserted into a replicated VM, over a link that carries one record in each step and is
 * interrupted. Cuts must continue, and none may present a read-only disk that is not all there.
 */
#include "protect/engine/sync.h"
#include "tests/sim/protect/simulator.h"
#include "tests/sim/protect/volume.h"

#define ISO_KEY	   2u
#define ISO_CHUNKS 24u
#define QUEUE_MAX  1024u

struct queue {
	struct cl_record records[QUEUE_MAX];
	unsigned first, end;
};

static struct world {
	struct pr_sync sync;
	json_t *manifest;
	struct queue link, feed;
	struct pr_position stored;
	bool arrived[ISO_CHUNKS], complete;
	uint64_t epoch;
	unsigned early_cuts;
} w;
static uint8_t iso[CL_RECORD_MAX];

static void cut_store(const struct cl_record *commit)
{
	bool whole = true;

	for (unsigned i = 0; i < ISO_CHUNKS; i++)
		whole &= w.arrived[i];
	w.stored = pr_position_decode(commit);
	w.complete = !pr_cd_is_incomplete(pr_disk_at(w.manifest, 1), w.stored);
	w.early_cuts += !whole;
	expect(whole || !w.complete, "a cut has a read-only disk that is incomplete");
}

static int to_copy(struct pr_sync *s, const struct cl_record *record)
{
	if (record->kind == CL_RECORD_HASH)
		w.link.records[w.link.end++ % QUEUE_MAX] = *record;
	else if (record->kind == CL_RECORD_WRITE)
		w.arrived[record->offset / CL_RECORD_MAX] = true;
	else if (record->kind == CL_RECORD_COMMIT)
		cut_store(record);
	return 0;
}

static int to_feed(struct pr_sync *s, const struct cl_record *record)
{
	w.feed.records[w.feed.end++ % QUEUE_MAX] = *record;
	return 0;
}

static void reconnect(void)
{
	pr_sync_free(&w.sync);
	w.link.first = w.link.end;
	w.feed.first = w.feed.end;
	w.sync = (struct pr_sync){ .to_copy = to_copy, .to_feed = to_feed, .defers_cds = true };
	pr_sync_init(&w.sync, w.manifest, 1, 0, w.stored);
}

static void receiver_answer(const struct cl_record *request)
{
	const bool there = w.arrived[request->offset / CL_RECORD_MAX];
	uint8_t hashes[PR_HASHES_BYTES];
	struct cl_record answer;

	expect(pr_hashes(request, there ? iso : pr_zeros, hashes, &answer) == 0 &&
		       pr_sync_hashes(&w.sync, &answer) == 0,
	       pr_error);
}

/* The guest writes nothing. */
static void vmm_answer(struct cl_record record)
{
	if (record.kind == CL_RECORD_CUT)
		record.offset = ++w.epoch;
	if (record.kind == CL_RECORD_CHANGES)
		record.offset = CL_RECORD_MAX;
	if (record.kind == CL_RECORD_READ)
		record.payload = iso;
	expect(pr_sync_from_feed(&w.sync, &record) == 0, pr_error);
}

static void step(bool faults)
{
	pr_sync_run(&w.sync);
	if (pr_sync_may_cut(&w.sync) && !pick(3))
		pr_sync_cut(&w.sync);
	if (w.link.first != w.link.end)
		receiver_answer(&w.link.records[w.link.first++ % QUEUE_MAX]);
	if (w.feed.first != w.feed.end)
		vmm_answer(w.feed.records[w.feed.first++ % QUEUE_MAX]);
	if (faults && !pick(25))
		reconnect();
	else if (faults && !pick(25))
		vmm_answer((struct cl_record){ .kind = CL_RECORD_LOST });
}

void cd_run(void)
{
	const bool cd = pick(5);
	json_auto_t *manifest =
		json_pack("{s:[{s:i s:i s:s} {s:i s:i s:s}]}", "disks", "key", 1, "size",
			  CL_RECORD_MAX, "role", "disk", "key", ISO_KEY, "size",
			  ISO_CHUNKS * CL_RECORD_MAX, "role", cd ? "cdrom" : "readonly");

	memset(iso, 1, sizeof(iso));
	memset(&w, 0, sizeof(w));
	w.manifest = manifest;
	w.epoch = 1;
	/* An earlier ISO may have been complete. */
	w.stored = (struct pr_position){ .basis = 1, .epoch = 1, .constants = pick(2) * 7ul };
	reconnect();
	for (unsigned i = 0; i < 1000 && !w.complete && !wrong; i++)
		step(i > 20 && i < 80);
	expect(w.complete, "the read-only disk is never complete");
	expect(w.early_cuts || !cd, "cuts wait for a CD");
	pr_sync_free(&w.sync);
}
