/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The real sender and receiver, with a model of both tunnels that is as late as the protocol
 * allows: it writes pages only when both vmms wait, and then the newest list first.
 */
#include "vmm/migration/loan.h"

#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_tcp.h"
#include "common/track/mutant.h"
#include "tests/unit/unit.h"
#include "vmm/migration/memfd.h"
#include "vmm/migration/recv.h"
#include "vmm/migration/send.h"

#define PAGE	     ((size_t)VMM_STREAM_PAGE_BYTES)
#define PAGES	     512u
#define PRIVATE_PAGE 300u /* like the display's memory */
#define FREED_FIRST  128u /* the balloon takes 64 pages from here */
#define IDLE_MS	     10
#define LISTS	     64u
#define TRIES	     50u /* on a busy machine, the model may write before both vmms wait */
#define SAMPLED_BPS  (PAGES * PAGE * 10 / 31) /* stretches the first pass to over 3 s */

int core_mutant;

enum fault { NONE, STALE_PAGE, UNALLOCATED_PAGE, LOADED_WHILE_LENT };
enum { SOURCE, TARGET };
enum { VMM, TUNNEL };

static struct side {
	struct vmm_mig_machine m;
	uint8_t *ram;
	int stream[2], channel[2];
	bool lent, ended;
	unsigned lists;
} sides[2];

static struct {
	struct vmm_page_list lists[LISTS];
	uint8_t *snapshots[LISTS];
	unsigned written, fetches;
	atomic_bool returned;
	bool unallocated, loaded_while_lent;
} model;

static void reply(unsigned side, uint32_t kind, uint32_t value)
{
	const struct vmm_loan_reply message = { kind, value };

	(void)cl_socket_send(sides[side].channel[TUNNEL], &message, sizeof(message));
}

static void channel_read(unsigned side)
{
	struct side *s = &sides[side];
	struct vmm_page_list *list = &model.lists[s->lists];
	uint8_t bytes[VMM_LIST_BYTES];
	const ssize_t n = read(s->channel[TUNNEL], bytes, sizeof(bytes));

	if (n <= 0) {
		s->ended = true;
	} else if (!s->lent) {
		s->lent = true;
		reply(side, VMM_LOAN_ACCEPTED, 2);
	} else if (s->lists == LISTS || vmm_page_list_decode(list, bytes, (size_t)n, PAGES)) {
		abort();
	} else if (side == SOURCE) {
		model.snapshots[s->lists++] = memcpy(malloc(PAGES * PAGE), s->ram, PAGES * PAGE);
		reply(side, VMM_LOAN_COPIED, list->pages);
	} else {
		s->lists++;
	}
}

static void run_write(struct vmm_page_run run, const uint8_t *snapshot)
{
	for (uint64_t page = run.first; page < run.first + run.pages; page++) {
		uint8_t *at = sides[TARGET].ram + page * PAGE, resident = 0;

		model.unallocated |= mincore(at, PAGE, &resident) < 0 || !(resident & 1);
		if (page != PRIVATE_PAGE)
			memcpy(at, snapshot + page * PAGE, PAGE);
	}
}

static void idle(void)
{
	if (sides[SOURCE].lists < sides[TARGET].lists)
		return;
	for (unsigned n = sides[TARGET].lists; n-- > model.written;) {
		for (uint32_t i = 0; i < model.lists[n].count; i++)
			run_write(model.lists[n].runs[i], model.snapshots[n]);
		free(model.snapshots[n]);
		reply(TARGET, VMM_LOAN_COPIED, model.lists[n].pages);
	}
	model.written = sides[TARGET].lists;
	if (sides[TARGET].ended && !atomic_exchange(&model.returned, true))
		reply(TARGET, VMM_LOAN_RETURNED, 0);
}

static bool relay(const struct side *from, const struct side *to)
{
	uint8_t bytes[65536];
	const ssize_t n = read(from->stream[TUNNEL], bytes, sizeof(bytes));

	return n > 0 &&
	       !vmm_descriptor_send(to->stream[TUNNEL], bytes, (size_t)n, to->channel[VMM]);
}

static void *tunnels_main(void *arg)
{
	for (;;) {
		struct pollfd p[4];

		for (unsigned i = 0; i < 2; i++) {
			p[i] = (struct pollfd){ sides[i].stream[TUNNEL], POLLIN, 0 };
			p[2 + i] = (struct pollfd){ sides[i].ended ? -1 : sides[i].channel[TUNNEL],
						    POLLIN, 0 };
		}
		if (poll(p, 4, IDLE_MS) == 0)
			idle();
		for (unsigned i = 0; i < 2; i++) {
			if (p[i].revents && !relay(&sides[i], &sides[!i]))
				return NULL;
			if (p[2 + i].revents)
				channel_read(i);
		}
	}
}

/* Page 0 always changes, page 1 is zero every other time, and one page changes only this once. */
static int log_fetch(void *arg, uint64_t *bitmap)
{
	uint8_t *ram = sides[SOURCE].ram;
	const unsigned n = ++model.fetches;

	ram[0]++;
	memset(ram + PAGE, (int)(n % 2), PAGE);
	ram[(1 + n) * PAGE]++;
	bitmap[0] |= 3 | 1ull << (1 + n);
	if (n <= 2) { /* freed, and used again */
		memset(ram + FREED_FIRST * PAGE, (int)n - 1, 64 * PAGE);
		bitmap[FREED_FIRST / 64] = UINT64_MAX;
	}
	return 0;
}

static int allocated(void *arg, uint64_t *bitmap)
{
	memset(bitmap, 0xff, PAGES / 8);
	return 0;
}

static bool lendable(void *arg, uint64_t page, uint64_t pages)
{
	return page > PRIVATE_PAGE || page + pages <= PRIVATE_PAGE;
}

static int log_start(void *arg)
{
	return 0;
}

static int log_clear(void *arg, uint64_t first, uint64_t count, const uint64_t *bitmap)
{
	return 0;
}

static int guest_pause(void *arg, char **ret_error)
{
	return 0;
}

static void nothing(void *arg)
{
}

static int save(void *arg, unsigned type, unsigned instance, struct cl_writer *w, char **ret_error)
{
	return 0;
}

static uint64_t clock_read_ns(void *arg)
{
	return 0;
}

static int load(void *arg, const struct vmm_mig_state *state, char **ret_error)
{
	model.loaded_while_lent = !model.returned;
	return 0;
}

static bool yes(void *arg)
{
	return true;
}

static void progress(void *arg, const struct vmm_send_stats *stats)
{
}

static void side_init(struct side *s)
{
	const int fd = memfd_create("ram", 0);

	CU_ASSERT_FATAL(ftruncate(fd, PAGES * PAGE) == 0);
	*s = (struct side){ .ram = mmap(NULL, PAGES * PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd,
					0) };
	s->m = (struct vmm_mig_machine){
		.config = { .name = "toy", .memory_bytes = PAGES * PAGE, .cpus = 1 },
		.regions = { { 0, 0, 384, s->ram }, { 1ull << 32, 384, 128, s->ram + 384 * PAGE } },
		.n_regions = 2,
		.pages = PAGES,
		.lendable = lendable,
		.memory_fd = fd,
		.readonly_fd = fd,
		.allocated = allocated,
		.discard = vmm_memfd_discard,
		.log_start = log_start,
		.log_fetch = log_fetch,
		.log_clear = log_clear,
		.log_stop = nothing,
		.pause = guest_pause,
		.resume = nothing,
		.save = save,
		.clock_read_ns = clock_read_ns,
		.load = load,
	};
	CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, s->stream) == 0);
	CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, s->channel) == 0);
}

static void *target_main(void *arg)
{
	const struct vmm_recv_params live = { .live = true };
	struct vmm_link link;
	char *error = NULL;

	vmm_link_stream(&link, sides[TARGET].stream[VMM]);
	(void)vmm_recv(&sides[TARGET].m, &link, &live, arg, &error);
	free(error);
	return NULL;
}

static enum fault migrate(uint64_t bandwidth_bps, uint32_t rounds)
{
	static const atomic_bool cancel;
	const struct vmm_send_hooks hooks = { NULL, progress, yes, yes, progress, &cancel };
	const struct vmm_send_params params = { .bandwidth_bps = bandwidth_bps,
						.rounds_max = rounds,
						.intact = true,
						.switch_anyway = true,
						.no_throttle = true };
	struct vmm_recv_stats received = { 0 };
	struct vmm_send_stats sent = { 0 };
	pthread_t tunnels, target;
	struct vmm_link link;
	char *error = NULL;

	memset(&model, 0, sizeof(model));
	side_init(&sides[SOURCE]);
	side_init(&sides[TARGET]);
	memset(sides[SOURCE].ram, 7, PAGES * PAGE);
	pthread_create(&tunnels, NULL, tunnels_main, NULL);
	pthread_create(&target, NULL, target_main, &received);
	vmm_link_stream(&link, sides[SOURCE].stream[VMM]);
	CU_ASSERT_FATAL(vmm_send_live(&sides[SOURCE].m, &link, &params, &hooks, &sent, &error) ==
			VMM_SEND_READY);
	close(link.fd);
	pthread_join(target, NULL);
	pthread_join(tunnels, NULL);
	CU_ASSERT_EQUAL(sent.lent_pages, sent.data_pages - VMM_BLOCK_PAGES);
	CU_ASSERT_EQUAL(sent.sent_bytes, received.received_bytes);
	if (model.loaded_while_lent)
		return LOADED_WHILE_LENT;
	if (model.unallocated)
		return UNALLOCATED_PAGE;
	return memcmp(sides[SOURCE].ram, sides[TARGET].ram, PAGES * PAGE) ? STALE_PAGE : NONE;
}

static void newest_content_wins(void)
{
	CU_ASSERT_EQUAL(migrate(0, 1), NONE);
	CU_ASSERT_EQUAL(migrate(0, 2), NONE);
}

/* The switch-over fetches twice. */
static void sample_loses_no_write(void)
{
	CU_ASSERT_EQUAL(migrate(SAMPLED_BPS, 1), NONE);
	CU_ASSERT_EQUAL(model.fetches, 4);
}

static bool is_caught(int mutant, uint64_t bandwidth_bps, enum fault expected)
{
	bool caught = false;

	core_mutant = mutant;
	for (unsigned i = 0; i < TRIES && !caught; i++)
		caught = migrate(bandwidth_bps, 1) == expected;
	core_mutant = 0;
	return caught;
}

static void planted_bugs(void)
{
	CU_ASSERT(is_caught(1, 0, STALE_PAGE)); /* the source sends no barrier */
	CU_ASSERT(is_caught(2, 0, STALE_PAGE)); /* the destination ignores the barrier */
	CU_ASSERT(is_caught(3, 0, UNALLOCATED_PAGE));
	CU_ASSERT(is_caught(4, 0, LOADED_WHILE_LENT));
	CU_ASSERT(is_caught(5, SAMPLED_BPS, STALE_PAGE)); /* the sample's pages are forgotten */
}

UNIT_MAIN("migration loan", { "the newest content wins", newest_content_wins },
	  { "the sample loses no write", sample_loses_no_write },
	  { "planted bugs are caught", planted_bugs })
