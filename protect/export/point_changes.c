/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the engine up to the point where it knows what a copy would lack. No data is read. */
#include "protect/export/export.h"

#define CUT_MS 600000u

/* The engine asks for the hashes of its first ranges, and waits for answers that never come. */
static int to_copy(struct pr_sync *sync, const struct cl_record *record)
{
	struct pr_changes *c = (struct pr_changes *)sync;

	if (record->kind == CL_RECORD_HASH)
		pr_ranges_add(&c->ranges, record->disk, record->offset, record->len);
	return 0;
}

int pr_changes_collect(struct pr_changes *c, struct pr_position since, struct pr_position *ret_now)
{
	const uint64_t end_ms = cl_now_ms() + CUT_MS;
	struct pr_source *s = &c->source;

	s->sync.to_copy = to_copy;
	pr_sync_init(&s->sync, s->manifest, s->basis, 0, since);
	while (s->sync.phase < PR_SYNC_COPY) {
		const int rc = pr_source_step(s);

		if (rc < 0)
			return rc;
		if (cl_now_ms() > end_ms)
			return pr_fail(-ETIME, "the vmm has not listed the changed blocks");
		if (rc == 0)
			poll(&(struct pollfd){ s->feed, POLLIN, 0 }, 1, 20);
	}
	pr_ranges_move(&c->ranges, &s->sync.todo);
	*ret_now = (struct pr_position){ .basis = s->basis, .epoch = s->sync.pass_epoch };
	if (s->feed >= 0)
		close(cl_steal_fd(&s->feed));
	if (s->map >= 0)
		close(cl_steal_fd(&s->map));
	return 0;
}
