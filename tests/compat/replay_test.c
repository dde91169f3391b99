/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Applies the log entries of each release, and compares the snapshot after every entry with the
 * one that the release computed. A difference would split a cluster during a rolling upgrade: the
 * rule or field that causes it must be gated by the new functional level.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/core.h"
#include "tests/compat/replay.h"
#include "tests/unit/unit.h"

static struct core_state st;
static struct core_command scratch;
static uint8_t data[REPLAY_DATA_MAX], snapshot[REPLAY_DATA_MAX];

static char texts[CORE_TASKS_MAX][CORE_TEXT_MAX]; /* of the tasks, in the release's wording */

static FILE *unpack(const char *name, const char *suffix)
{
	char command[256];
	FILE *file;

	snprintf(command, sizeof(command), "xz -dc \"${top_srcdir:-..}/tests/compat/%s%s.xz\"",
		 name, suffix);
	file = popen(command, "re");
	if (!file)
		abort();
	return file;
}

/* Reads the lines of record_texts.c up to this record. */
static void texts_advance(FILE *file, unsigned number)
{
	static char line[CORE_TEXT_MAX];
	char *at;

	while ((line[0] || fgets(line, sizeof(line), file)) && strtoul(line, &at, 10) <= number) {
		char *text = texts[strtoul(at, &at, 10) % CORE_TASKS_MAX];

		snprintf(text, CORE_TEXT_MAX, "%.*s", (int)strcspn(at + 1, "\n"), at + 1);
		line[0] = '\0';
	}
}

/* Whether this build agrees with the release about one record; exact: also after an entry. */
static bool agrees(const struct replay_record *record, bool exact)
{
	struct core_answer answer = { 0 };
	long len;

	if (record->seq)
		core_apply(&st, record->seq, data, record->len_bytes, &scratch, &answer);
	else if (core_snapshot_decode(&st, data, record->len_bytes) != 0)
		return false;
	if (record->seq && !exact)
		return answer.err != -EBADMSG || record->err == -EBADMSG;
	for (unsigned slot = 0; record->seq && slot < CORE_TASKS_MAX; slot++)
		if (st.jobs[slot].text[0])
			memcpy(st.jobs[slot].text, texts[slot], CORE_TEXT_MAX);
	len = core_snapshot_encode(&st, snapshot, sizeof(snapshot));
	return len > 0 && cl_crc32c(0, snapshot, (size_t)len) == record->state_crc &&
	       answer.err == record->err;
}

static void replay(const char *release, unsigned level, bool exact)
{
	unsigned entries = 0, snapshots = 0, differences = 0;
	struct replay_record record;
	FILE *file = unpack(release, ""), *wording = exact ? unpack(release, "-texts") : NULL;
	bool diverged = false;

	memset(texts, 0, sizeof(texts));
	while (fread(&record, sizeof(record), 1, file) == 1) {
		CU_ASSERT_FATAL(record.len_bytes <= sizeof(data));
		CU_ASSERT_FATAL(fread(data, record.len_bytes, 1, file) == 1);
		*(record.seq ? &entries : &snapshots) += 1;
		if (wording)
			texts_advance(wording, entries + snapshots);
		if (diverged && record.seq)
			continue; /* until the next snapshot */
		diverged = !agrees(&record, exact);
		if (diverged && ++differences <= 20)
			printf("\n%s: record %u differs: entry %llu, command kind %u", release,
			       entries + snapshots, (unsigned long long)record.seq,
			       record.seq ? scratch.kind : 0);
	}
	printf("\n%s: %u entries and %u snapshots, %u differences\n", release, entries, snapshots,
	       differences);
	CU_ASSERT_EQUAL(pclose(file), 0);
	CU_ASSERT(!wording || pclose(wording) == 0);
	CU_ASSERT_EQUAL(differences, 0);
	CU_ASSERT_EQUAL(st.level, level);
	CU_ASSERT(entries > 1000);
}

/*
 * The two releases already differ from each other at level 2, so one of them has to be the
 * reference for the rules: the later one. Of the first, snapshots and entries must decode.
 */
static void first_release(void)
{
	replay("92eca6f/log", 2, false);
	replay("59ed8097/log-level-2", 2, true);
}

static void second_release(void)
{
	replay("59ed8097/log", 8, true);
}

static void third_release(void)
{
	replay("64b78b61/log", 9, true);
}

static void fourth_release(void)
{
	replay("bc8deb61/log", 10, true);
}

UNIT_MAIN("logs of releases", { "92eca6f", first_release }, { "59ed8097", second_release },
	  { "64b78b61", third_release }, { "bc8deb61", fourth_release })
