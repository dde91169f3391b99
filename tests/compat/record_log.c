/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Linked into a release's simulator with --wrap=core_apply: appends the entries that the first
 * node applies to the file $REPLAY_FILE (replay.h). A snapshot is recorded whenever the state
 * changed in another way, such as by a restart.
 *
 * With REPLAY_STDIN it is a program of its own, which applies an older release's log instead.
 */
#include <stdio.h>
#include <stdlib.h>

#include "clusterd/core/core.h"
#include "replay.h"

void __real_core_apply(struct core_state *st, uint64_t seq, const void *data, size_t len_bytes,
		       struct core_command *scratch, struct core_answer *ret_answer);
void __wrap_core_apply(struct core_state *st, uint64_t seq, const void *data, size_t len_bytes,
		       struct core_command *scratch, struct core_answer *ret_answer);

static uint8_t snapshot[REPLAY_DATA_MAX];

static struct replay_record snapshot_take(const struct core_state *st)
{
	long len = core_snapshot_encode(st, snapshot, sizeof(snapshot));

	if (len <= 0)
		abort();
	return (struct replay_record){ .len_bytes = (uint32_t)len,
				       .state_crc = cl_crc32c(0, snapshot, (size_t)len) };
}

static void append(const struct replay_record *record, const void *data)
{
	static FILE *file;

	if (!file)
		file = fopen(getenv("REPLAY_FILE"), "ae");
	if (!file || fwrite(record, sizeof(*record), 1, file) != 1 ||
	    fwrite(data, record->len_bytes, 1, file) != 1 || fflush(file))
		abort();
}

void __wrap_core_apply(struct core_state *st, uint64_t seq, const void *data, size_t len_bytes,
		       struct core_command *scratch, struct core_answer *ret_answer)
{
	static const struct core_state *followed;
	static uint32_t last_crc;
	struct replay_record record;

	if (!followed)
		followed = st;
	/* The state before a cluster's first entry has no snapshot that a later release reads. */
	if (st != followed || !st->applied_seq) {
		__real_core_apply(st, seq, data, len_bytes, scratch, ret_answer);
		return;
	}
	record = snapshot_take(st);
	if (record.state_crc != last_crc)
		append(&record, snapshot);
	__real_core_apply(st, seq, data, len_bytes, scratch, ret_answer);
	record = snapshot_take(st);
	last_crc = record.state_crc;
	record.seq = seq;
	record.len_bytes = (uint32_t)len_bytes;
	record.err = ret_answer->err;
	append(&record, data);
}

#ifdef REPLAY_STDIN
int main(void)
{
	static uint8_t data[REPLAY_DATA_MAX];
	static struct core_command scratch;
	static struct core_state st;
	struct replay_record record;
	struct core_answer answer;

	while (fread(&record, sizeof(record), 1, stdin) == 1) {
		if (record.len_bytes > sizeof(data) || fread(data, record.len_bytes, 1, stdin) != 1)
			return 1;
		if (record.seq)
			__wrap_core_apply(&st, record.seq, data, record.len_bytes, &scratch,
					  &answer);
		else if (core_snapshot_decode(&st, data, record.len_bytes) != 0)
			return 1;
	}
	return 0;
}
#endif
