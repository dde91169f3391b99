/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Backups into a copy that stores whole chunks, with little memory for the guest's writes. Attempts
 * are interrupted, and stored chunks turn out damaged. Each backup must equal the disks at its cut.
 */
#include "protect/engine/patches.h"
#include "protect/engine/stream.h"
#include "tests/sim/protect/primary.h"
#include "tests/sim/protect/simulator.h"

#define STEPS	    6000u
#define GRAIN	    8192u
#define LIMIT_BYTES 24000u
#define DONE	    (-EALREADY)

static struct copy {
	struct picture picture;
	struct pr_position position;
} saved, working;

static struct picture at_cut;
static struct pr_sync sender;
static struct pr_patches patches;
static struct pr_stream feed;
static struct world {
	bool running, freezing;
	unsigned backups, slowness;
	struct cl_record requests[64];
	size_t asked, answered;
} w;

static int chunk_read(size_t disk, uint64_t offset, void *data, size_t len_bytes)
{
	for (size_t at = 0; at < len_bytes; at += SECTOR)
		memcpy((uint8_t *)data + at, &working.picture.at[disk][(offset + at) / SECTOR],
		       sizeof(uint32_t));
	return pick(100) ? 0 : -EBADMSG;
}

static int chunks_write(size_t disk, uint64_t offset, const void *data, size_t len_bytes)
{
	expect(offset % GRAIN == 0 &&
		       (len_bytes % GRAIN == 0 || offset + len_bytes == sender.disks[disk].size),
	       "a part of a chunk is stored");
	for (size_t at = 0; at < len_bytes; at += SECTOR)
		memcpy(&working.picture.at[disk][(offset + at) / SECTOR],
		       data ? (const uint8_t *)data + at : pr_zeros, sizeof(uint32_t));
	return 0;
}

static int to_feed(struct pr_sync *s, const struct cl_record *record)
{
	w.requests[w.asked++ % CL_ARRAY_LEN(w.requests)] = *record;
	return 0;
}

static int to_copy(struct pr_sync *s, const struct cl_record *record)
{
	int rc;

	if (record->kind == CL_RECORD_COMMIT)
		return DONE;
	rc = pr_patches_take(&patches, record->disk - 1, record, w.freezing);
	expect(patches.bytes <= 2 * patches.limit_bytes, "the patches exceed their limit");
	return rc;
}

static long feed_fill(void *unused, void *data, size_t cap_bytes)
{
	struct iovec iov[2];
	size_t len;

	if (!vmm_feed_output(capture.feeds, iov, 2))
		return 0;
	len = MIN(iov->iov_len, cap_bytes);
	memcpy(data, iov->iov_base, len);
	vmm_feed_sent(capture.feeds, len, capture.now_ms);
	return (long)len;
}

static void attempt_begin(void)
{
	json_auto_t *manifest = json_pack("{s:[]}", "disks");

	primary_feed_open(false);
	for (unsigned i = 0; i < DISKS; i++)
		json_array_append_new(pr_get(manifest, "disks"),
				      json_pack("{s:i s:I}", "key", i + 1, "size",
						(json_int_t)disks[i]->size_bytes));
	working = saved;
	sender = (struct pr_sync){
		.to_feed = to_feed, .to_copy = to_copy, .grain = GRAIN, .throttle_after = 3
	};
	patches = (struct pr_patches){ .sync = &sender,
				       .read = chunk_read,
				       .write = chunks_write,
				       .limit_bytes = LIMIT_BYTES << pick(4) };
	pr_sync_init(&sender, manifest, capture.map.header.id, 0, saved.position);
	feed.fill = feed_fill;
	feed.at = feed.len = 0;
	w = (struct world){ .running = true, .backups = w.backups, .slowness = pick(3) ? 1 : 8 };
}

static void attempt_end(void)
{
	primary_feed_close();
	pr_patches_clear(&patches);
	pr_sync_free(&sender);
	w.running = false;
}

static void save(void)
{
	saved = working;
	saved.position = sender.position;
}

static void backup_complete(void)
{
	if (pr_patches_apply(&patches) < 0)
		return;
	for (unsigned d = 0; d < DISKS; d++)
		for (unsigned i = 0; i < SECTORS; i++)
			expect(at_cut.at[d][i] == ANY ||
				       at_cut.at[d][i] == working.picture.at[d][i],
			       "a backup is not the disks at its cut");
	save();
	w.backups++;
	points_checked++;
}

static void vmm_step(void)
{
	const struct cl_record *request = &w.requests[w.answered % CL_ARRAY_LEN(w.requests)];

	if (w.answered == w.asked ||
	    !vmm_feed_request(capture.feeds, request, true, !capture.uncopied, capture.now_ms))
		return;
	if (request->kind == CL_RECORD_CUT)
		primary_picture(&at_cut, false);
	w.answered++;
}

static void worker_step(void)
{
	struct cl_record record;
	const int rc = pr_stream_next(&feed, &record) > 0 ? pr_sync_from_feed(&sender, &record) : 0;

	expect(rc == 0 || rc == DONE, pr_error);
	if (rc == DONE)
		backup_complete();
	if (rc < 0 || capture.feeds->broken || !pick(400)) {
		attempt_end();
		return;
	}
	pr_sync_run(&sender);
	w.freezing |= pr_sync_may_cut(&sender) && !pick(60);
	if (pr_sync_may_cut(&sender) && !pick(30))
		pr_sync_cut(&sender);
	if (!pick(30))
		save();
}

void chunks_run(void)
{
	const unsigned seed = sim_random;

	primary_reset();
	sim_random = seed;
	slow_reads = seed % 4 == 2;
	saved = (struct copy){ 0 };
	w = (struct world){ 0 };
	for (unsigned i = 0; i < STEPS && !wrong; i++) {
		capture.now_ms += 1 + pick(100);
		if (!pick(4))
			primary_guest_write();
		primary_step();
		if (w.running)
			vmm_step();
		if (w.running && !pick(w.slowness))
			worker_step();
		else if (!w.running && !pick(400))
			primary_grow();
		else if (!w.running && !pick(30))
			attempt_begin();
	}
	expect(w.backups, "no backup is completed");
	attempt_end();
}
