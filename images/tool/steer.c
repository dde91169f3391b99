/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `layer-merge --steered`: clusterd reads the progress, and may change the rate limit at any time.
 */
#include <errno.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/cl_time.h"
#include "images/tool/tool.h"

#define SLICE_NS                                                                                   \
	100000000u /* the longest sleep, and the most time that a slow phase can save up           \
		    */

int tool_steer_map(struct tool_options *o)
{
	void *page = MAP_FAILED;
	struct stat st;

	if (fstat(STDIN_FILENO, &st) == 0 && st.st_size == sizeof(*o->page))
		page = mmap(NULL, sizeof(*o->page), PROT_READ | PROT_WRITE, MAP_SHARED,
			    STDIN_FILENO, 0);
	if (page == MAP_FAILED)
		return tool_fail(o, -EINVAL,
				 "--steered: standard input must be a writable file of %zu bytes",
				 sizeof(*o->page));
	o->page = page;
	return 0;
}

static uint64_t work_bytes(const struct tool_steer *s, uint64_t at, uint64_t end)
{
	uint64_t bytes = 0;

	for (struct img_extent e; at < end; at += e.len_bytes) {
		img_map(s->from, at, end - at, &e);
		if (e.where == IMG_HERE || (e.where == IMG_ZERO && s->writes_zeros))
			bytes += e.len_bytes;
	}
	return bytes;
}

void tool_steer_begin(struct tool_steer *s, const struct tool_options *o, const struct img *from,
		      const struct img *to)
{
	*s = (struct tool_steer){ .page = o->page,
				  .from = from,
				  .writes_zeros = img_facts(to)->format == IMG_RAW ||
						  img_facts(to)->kind == IMG_FIXED };
	if (s->page)
		s->page->left_bytes = work_bytes(s, 0, img_facts(from)->size_bytes);
	s->paid_ns = cl_now_ns();
}

/* paid_ns is the time by which the limit allows all earlier bytes. */
static void limit_wait(struct tool_steer *s, uint64_t bytes)
{
	for (;;) {
		const uint64_t mbps = s->page->mbps, now_ns = cl_now_ns();
		const uint64_t due_ns = mbps ? s->paid_ns + bytes * 1000 / mbps : now_ns;

		if (due_ns <= now_ns) {
			s->paid_ns = due_ns + SLICE_NS < now_ns ? now_ns - SLICE_NS : due_ns;
			return;
		}
		(void)clock_nanosleep(
			CLOCK_MONOTONIC, 0,
			&(struct timespec){ .tv_nsec = (long)(due_ns - now_ns < SLICE_NS
								      ? due_ns - now_ns
								      : SLICE_NS) },
			NULL);
	}
}

void tool_steer_to(struct tool_steer *s, uint64_t offset_bytes)
{
	uint64_t bytes;

	if (!s->page || offset_bytes <= s->at_bytes)
		return;
	bytes = work_bytes(s, s->at_bytes, offset_bytes);
	s->at_bytes = offset_bytes;
	if (!bytes)
		return;
	limit_wait(s, bytes);
	s->page->left_bytes -= bytes;
	s->page->copied_bytes += bytes;
}
