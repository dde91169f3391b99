/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Linked with a release's core: replays the log on standard input (replay.h) and prints
 * "RECORD SLOT TEXT" whenever the result text of a task changes.
 */
#include <stdio.h>
#include <string.h>

#include "clusterd/core/core.h"
#include "replay.h"

#ifndef CORE_TASKS_MAX /* below level 9 */
#define CORE_TASKS_MAX CORE_JOBS_MAX
#endif

int main(void)
{
	static char texts[CORE_TASKS_MAX][CORE_TEXT_MAX];
	static uint8_t data[REPLAY_DATA_MAX];
	static struct core_command scratch;
	static struct core_state st;
	struct replay_record record;
	struct core_answer answer;

	for (unsigned number = 1; fread(&record, sizeof(record), 1, stdin) == 1; number++) {
		if (record.len_bytes > sizeof(data) || fread(data, record.len_bytes, 1, stdin) != 1)
			return 1;
		if (record.seq)
			core_apply(&st, record.seq, data, record.len_bytes, &scratch, &answer);
		else if (core_snapshot_decode(&st, data, record.len_bytes) != 0)
			return 1;
		for (unsigned slot = 0; slot < CORE_TASKS_MAX; slot++) {
			if (strcmp(texts[slot], st.jobs[slot].text) != 0)
				printf("%u %u %s\n", number, slot, st.jobs[slot].text);
			memcpy(texts[slot], st.jobs[slot].text, CORE_TEXT_MAX);
		}
	}
	return 0;
}
