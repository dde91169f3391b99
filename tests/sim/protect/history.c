/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a replica's history costs and survives: a volume that fills, a long test failover, and a
 * disk that grows. Work is counted, not timed.
 */
#include "protect/engine/sync.h"
#include "tests/sim/protect/simulator.h"
#include "tests/sim/protect/volume.h"

#define DISK_BYTES (256ul << 10)
#define HOUR_MS	   3600000ul
#define GROWTH	   (4ull << 30)

static struct pr_store store;

static int take(struct cl_record record)
{
	struct cl_record answer;

	return pr_store_take(&store, &record, &answer);
}

static int write_take(size_t len)
{
	static uint8_t data[DISK_BYTES];

	memset(data, 1 + (int)pick(255), len);
	return take((struct cl_record){ .kind = CL_RECORD_WRITE,
					.disk = 1,
					.offset = pick((DISK_BYTES - len) / SECTOR + 1) * SECTOR,
					.len = len,
					.payload = data,
					.payload_bytes = (uint32_t)len });
}

static int cut_take(uint64_t after_ms)
{
	store.now_ms += after_ms;
	return take((struct cl_record){ .kind = CL_RECORD_COMMIT,
					.payload = pr_zeros,
					.payload_bytes = PR_POSITION_BYTES });
}

static void reconnect(void)
{
	static const char manifest[] = "{\"machine\":{},\"disks\":[{\"key\":1,\"size\":262144,"
				       "\"sector\":512,\"role\":\"disk\"}]}";

	pr_store_close(&store);
	expect(pr_store_open(&store, NULL) == 0 &&
		       take((struct cl_record){ .kind = CL_RECORD_MANIFEST,
						.payload = manifest,
						.payload_bytes = sizeof(manifest) - 1 }) == 0,
	       "the replica does not open");
}

static void begin(void)
{
	pr_store_close(&store);
	volume_reset();
	store = (struct pr_store){ .now_ms = (1000 + pick(100)) * HOUR_MS + pick(HOUR_MS),
				   .history_ms = 24 * HOUR_MS };
	reconnect();
}

static size_t points_make(void)
{
	for (unsigned i = 0, count = 4 + pick(4); i < count; i++)
		expect(write_take(PR_BLOCK) == 0 && cut_take(10000) == 0 &&
			       pr_store_drain(&store) == 0,
		       "a cut is refused");
	return json_array_size(store.points);
}

static void free_space_set(size_t bytes)
{
	volume_bytes = SIZE_MAX / 2;
	volume_bytes -= volume_free() - bytes;
}

/* Either the space check notices, or a write fails. */
static void volume_overflow(void)
{
	int rc = 0;

	free_space_set(VOLUME_RESERVE - 1);
	if (pick(2))
		rc = -ENOSPC;
	else
		store.unchecked_bytes = SIZE_MAX / 2;
	rc = rc < 0 ? rc : write_take(PR_BLOCK);
	if (rc == -ENOSPC)
		pr_store_shed(&store);
	reconnect();
}

static void first_copy_pauses(void)
{
	begin();
	free_space_set(VOLUME_RESERVE + pick(VOLUME_RESERVE));
	for (unsigned i = 0; i < 3; i++) {
		reconnect();
		expect(write_take(PR_BLOCK) == -ENOSPC,
		       "a first copy takes the space of the other replicas");
	}
	free_space_set(3 * VOLUME_RESERVE);
	reconnect();
	expect(write_take(PR_BLOCK) == 0 && cut_take(1000) == 0 && store.time_ms,
	       "a paused first copy does not continue");
}

static void volume_fills(void)
{
	size_t points;

	begin();
	points = points_make();
	volume_other_copy = VOLUME_RESERVE;
	volume_overflow();
	expect(json_array_size(store.points) == points && !pr_number(store.state, "dropped"),
	       "points are dropped for another VM's first copy");
	volume_overflow();
	expect(json_array_size(store.points) < points &&
		       pr_number(store.state, "dropped") == points - json_array_size(store.points),
	       "points are dropped without being counted");
	begin();
	points_make();
	store.now_ms += 25 * HOUR_MS;
	while (pr_store_work(&store, false) > 0)
		;
	expect(json_array_size(store.points) == 1 && !pr_number(store.state, "dropped"),
	       "points that have expired count as dropped");
}

/* Thinning keeps at most 60 points of 10 s, 36 of five minutes, and one for each hour. */
static void long_test_ends(void)
{
	unsigned long writes;

	begin();
	points_make();
	store.frozen = true;
	reconnect();
	for (unsigned i = 0; i < 600; i++)
		expect(write_take(SECTOR) == 0 && cut_take(60000) == 0, "a cut is refused");
	store.frozen = false;
	reconnect();
	writes = volume_state_writes;
	expect(pr_store_drain(&store) == 0 && pr_number(store.state, "time_ms") == store.now_ms,
	       "the journal of a test is not applied");
	expect(json_array_size(store.points) < 70 && volume_state_writes - writes < 150,
	       "the work of a failover grows with the length of a test");
}

/* Both sides have only holes. The link answers once for each round trip, the vmm at once. */
static struct {
	struct pr_sync sync;
	struct cl_record link[PR_SYNC_WINDOW], feed[64];
	size_t n_link, n_feed;
} grown;

static int to_link(struct pr_sync *s, const struct cl_record *record)
{
	expect(record->kind == CL_RECORD_HASH, "empty space is sent");
	grown.link[grown.n_link++ % PR_SYNC_WINDOW] = *record;
	return 0;
}

static int to_vmm(struct pr_sync *s, const struct cl_record *record)
{
	grown.feed[grown.n_feed++] = *record;
	return 0;
}

static void vmm_answer(void)
{
	uint8_t range[16];
	struct cl_writer w;

	cl_writer_init(&w, range, sizeof(range));
	cl_write_u64(&w, 0);
	cl_write_u64(&w, GROWTH);
	while (pr_sync_run(&grown.sync) == 0 && grown.n_feed) {
		struct cl_record record = grown.feed[0];

		memmove(grown.feed, grown.feed + 1, --grown.n_feed * sizeof(record));
		if (record.kind == CL_RECORD_CUT)
			record.offset = 2;
		if (record.kind == CL_RECORD_CHANGES) {
			record.offset = GROWTH;
			record.payload = range;
			record.payload_bytes = sizeof(range);
		}
		expect(pr_sync_from_feed(&grown.sync, &record) == 0, pr_error);
	}
}

void growth_run(void)
{
	json_auto_t *manifest = json_pack("{s:[{s:i s:I s:s}]}", "disks", "key", 1, "size",
					  (json_int_t)GROWTH, "role", "disk");
	uint8_t hashes[PR_HASHES_BYTES];
	struct cl_record answer;
	unsigned round_trips = 0;

	memset(&grown, 0, sizeof(grown));
	grown.sync.to_copy = to_link;
	grown.sync.to_feed = to_vmm;
	pr_sync_init(&grown.sync, manifest, 1, 0, (struct pr_position){ .basis = 1, .epoch = 1 });
	for (vmm_answer(); !pr_sync_may_cut(&grown.sync) && round_trips < 12; round_trips++) {
		for (size_t i = 0; i < grown.n_link; i++)
			expect(pr_hashes(&grown.link[i], pr_zeros, hashes, &answer) == 0 &&
				       pr_sync_hashes(&grown.sync, &answer) == 0,
			       pr_error);
		grown.n_link = 0;
		vmm_answer();
	}
	expect(pr_sync_may_cut(&grown.sync), "empty space takes too many round trips");
	pr_sync_free(&grown.sync);
}

void history_run(void)
{
	first_copy_pauses();
	volume_fills();
	long_test_ends();
	pr_store_close(&store);
}
