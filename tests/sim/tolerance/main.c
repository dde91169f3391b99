/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The shipped journal, output queue and checkpoint stream, under a guest that writes, flushes,
 * reads and replies.  A run ends with a takeover, with the primary alone, or with no fault.  The
 * oracle checks at every write that the loss of both nodes would lose nothing acknowledged.
 */
#include <string.h>
#include <sys/param.h>

#include "tests/sim/seeds.h"
#include "tests/sim/tolerance/machine.h"
#include "tests/sim/tolerance/world.h"
#include "vmm/migration/recv.h"
#include "vmm/tolerance/checkpoint.h"
#include "vmm/tolerance/standby.h"

#define DRAIN_ROUNDS 5000u
#define CACHE_PAGES  (TOY_PAGES - 1)

int core_mutant;

static struct run {
	struct toy guest, copy;
	struct vmm_journal journal, replay;
	struct vmm_outputs outputs;
	uint64_t ring[320], said;
	struct vmm_checkpoint checkpoint;
	struct vmm_standby standby;
	struct toy_link link, primary_link;
	enum { IDLE, TAKEN, SEALED, ANSWERED, BROKEN } message;
	struct request {
		struct vmm_disk_req req;
		struct iovec iov;
		uint64_t data[3];
		bool busy;
	} requests[DISKS];
	bool frozen;
} run;

static unsigned long takeovers, replayed, trims, refusals;

static bool may_act(void *arg)
{
	return !run.frozen;
}

static uint64_t step_begin(void)
{
	const uint64_t step = run.guest.steps + 1;

	toy_step(&run.guest, below(TOY_PAGES), (62 + below(5)) % 64, !below(8));
	world.written[step] = world.written[step - 1];
	world.flushed[step] = world.flushed[step - 1];
	return step;
}

static void on_done(struct vmm_disk_req *req, int res)
{
	struct request *r = (struct request *)req;
	const uint64_t step = step_begin(), first = req->offset_bytes / sizeof(uint64_t);
	const uint64_t *written = world.written[step].blocks[r - run.requests];
	uint64_t *flushed = world.flushed[step].blocks[r - run.requests];

	r->busy = false;
	if (req->op == VMM_DISK_READ)
		expect(res || !memcmp(r->data, written + first, req->len_bytes),
		       "the guest has read other data than it wrote");
	else if (req->op == VMM_DISK_FLUSH)
		memcpy(flushed, written, BLOCKS * sizeof(*written));
	else if (req->durable)
		memcpy(flushed + first, written + first, req->len_bytes);
}

static void guest_request(unsigned disk, uint64_t step)
{
	const enum vmm_disk_op op = below(2)   ? VMM_DISK_WRITE
				    : below(2) ? VMM_DISK_READ
					       : VMM_DISK_FLUSH;
	const unsigned count = op == VMM_DISK_FLUSH ? 0 : 1 + below(3), first = below(BLOCKS - 2);
	struct request *r = &run.requests[disk];

	r->busy = true;
	r->iov = (struct iovec){ r->data, count * sizeof(uint64_t) };
	r->req = (struct vmm_disk_req){ .op = op,
					.offset_bytes = first * sizeof(uint64_t),
					.len_bytes = r->iov.iov_len,
					.durable = op == VMM_DISK_WRITE && !below(8),
					.iov = &r->iov,
					.n_iov = 1,
					.done = on_done };
	for (unsigned i = 0; op == VMM_DISK_WRITE && i < count; i++)
		r->data[i] = world.written[step].blocks[disk][first + i] = step;
	expect(!vmm_journal_submit(&run.journal, &world.disks[disk], &r->req),
	       "a request has failed");
}

static void guest_step(void)
{
	uint64_t text[20] = { step_begin() };
	const struct iovec iov = { text, sizeof(text) };
	const struct vmm_output output = { .kind = below(3),
					   .iov = &iov,
					   .n_iov = 1,
					   .len_bytes = 8 + below(150),
					   .deliver = client_receive };
	const unsigned disk = below(DISKS + 1);

	if (disk < DISKS && !run.requests[disk].busy && !vmm_journal_is_full(&run.journal))
		guest_request(disk, text[0]);
	else if (disk != DISKS || vmm_outputs_congested(&run.outputs))
		return;
	else if (vmm_outputs_add(&run.outputs, &run.journal, &output, 0) == 0)
		run.said = text[0];
	else
		expect(output.kind == VMM_OUTPUT_FRAME, "bytes of a console or the agent are lost");
}

/* The message is cut short, damaged or reordered, or a standby answers without having read it. */
static void message_spoil(void)
{
	struct vmm_buffer *b = &run.primary_link.out;
	const unsigned at = below((unsigned)b->len_bytes), how = below(4);

	refusals++;
	if (how == 0) {
		(void)vmm_reply_write(&run.link.link, &run.standby.replies, VMM_REPLY_ACCEPT,
				      run.standby.stream.chain, "");
		return;
	}
	if (how == 1)
		b->len_bytes = at;
	else if (how == 2)
		b->bytes[at] ^= 1u << below(8);
	else
		run.standby.stream.seq++;
	expect(vmm_standby_receive(&run.standby, &run.link.link) < 0,
	       "a damaged message was accepted");
}

static void message_begin(bool unasked)
{
	const bool wanted =
		run.outputs.sent < run.outputs.tail || vmm_journal_needs_checkpoint(&run.journal);

	if (vmm_journal_needs_trim(&run.journal) && !unasked) {
		vmm_checkpoint_trim(&run.checkpoint);
		trims++;
		run.message = TAKEN;
	} else if ((wanted || unasked) && !run.requests[0].busy && !run.requests[1].busy) {
		expect(!vmm_checkpoint_take(&run.checkpoint, NULL), "no checkpoint");
		run.message = TAKEN;
	}
}

static void message_step(bool faults)
{
	char *error = NULL;

	switch (run.message) {
	case IDLE:
		message_begin(!run.standby.checkpoints || (faults && !below(8)));
		break;
	case TAKEN:
		expect(!vmm_changes_collect(&run.checkpoint.changes), "no dirty log");
		expect(!vmm_checkpoint_send(&run.checkpoint), "no checkpoint");
		run.message = SEALED;
		break;
	case SEALED:
		if (faults && !below(30))
			message_spoil();
		else
			expect(!vmm_standby_receive(&run.standby, &run.link.link),
			       "the standby has refused a good message");
		run.message = ANSWERED;
		break;
	case ANSWERED:
		run.message = vmm_checkpoint_await(&run.checkpoint, &error) ? BROKEN : IDLE;
		vmm_buffer_clear(&run.primary_link.out);
		if (run.message == IDLE)
			vmm_checkpoint_release(&run.checkpoint);
		free(error);
		break;
	default:
		break;
	}
}

static void io_round(void)
{
	const uint64_t head = run.outputs.head;
	const unsigned in_flight = run.journal.in_flight;

	vmm_journal_run(&run.journal);
	vmm_outputs_run(&run.outputs, &run.journal, 0);
	expect(!run.frozen || run.outputs.head == head, "output has left a frozen VM");
	expect(!run.frozen || run.journal.in_flight <= in_flight, "a frozen VM has begun a write");
}

static void journal_drain(struct vmm_journal *j, uint64_t step)
{
	j->alone = true;
	for (unsigned i = 0; i < DRAIN_ROUNDS && !vmm_journal_is_empty(j); i++) {
		vmm_journal_run(j);
		disks_step();
	}
	expect(!memcmp(&world.visible, &world.written[step], sizeof(world.visible)),
	       "the disks differ from what the guest has written");
}

static void take_over(void)
{
	disks_crash();
	takeovers++;
	replayed += run.replay.last - run.replay.done;
	expect(toy_load(&run.copy, &run.standby.state),
	       "the standby's memory is not that of its checkpoint");
	expect(run.copy.steps >= world.heard,
	       "a client has a reply that the standby does not know");
	journal_drain(&run.replay, run.copy.steps);
}

static void go_on(bool alone)
{
	if (alone)
		journal_drain(&run.journal, run.guest.steps);
	for (unsigned i = 0; i < DRAIN_ROUNDS && world.heard != run.said; i++) {
		if (!alone)
			message_step(false);
		run.journal.alone |= run.message == BROKEN;
		disks_step();
		io_round();
	}
	expect(world.heard == run.said, "an output has never left");
}

static void run_init(void)
{
	static struct vmm_disk *const disks[] = { &world.disks[0], &world.disks[1] };
	static const struct vmm_host host = { .may_act = may_act };

	memset(&run, 0, sizeof(run));
	toy_init(&run.guest);
	toy_init(&run.copy);
	vmm_journal_init(&run.journal, &host, disks, DISKS);
	vmm_journal_init(&run.replay, &host, disks, DISKS);
	run.outputs =
		(struct vmm_outputs){ .ring = (uint8_t *)run.ring, .ring_bytes = sizeof(run.ring) };
	toy_link_init(&run.link, &run.primary_link.out);
	toy_link_init(&run.primary_link, &run.link.out);
	if (vmm_checkpoint_init(&run.checkpoint, &run.guest.port, &run.primary_link.link,
				CACHE_PAGES, &run.journal, &run.outputs))
		abort();
	vmm_standby_init(&run.standby, &run.copy.port, &run.replay);
	while (!run.standby.checkpoints && !world.violation)
		message_step(false);
}

static const char *seed_run(unsigned long seed)
{
	world_init(seed);
	run_init();
	for (const unsigned steps = below(STEPS - 10), pace = 2 + below(12);
	     run.guest.steps < steps;) {
		if (!below(pace))
			guest_step();
		if (!below(3))
			message_step(true);
		if (below(2))
			disks_step();
		if (below(2))
			io_round();
		run.frozen = !below(10);
		if (run.message == BROKEN && !below(20))
			break;
	}
	run.frozen = false;
	if (below(2))
		take_over();
	else
		go_on(below(2));
	disks_crash();
	vmm_checkpoint_fini(&run.checkpoint);
	vmm_standby_fini(&run.standby);
	vmm_journal_fini(&run.journal);
	vmm_journal_fini(&run.replay);
	free(run.link.out.bytes);
	free(run.primary_link.out.bytes);
	return world.violation;
}

static void counts_print(void)
{
	printf("%lu takeovers, %lu replayed requests, %lu trims, %lu bad messages\n", takeovers,
	       replayed, trims, refusals);
}

int main(int argc, char **argv)
{
	static const struct sim_mutant mutants[] = {
		{ 850, "frames leave before the flush" },
		{ 851, "the journal is trimmed before the block table is committed" },
		{ 853, "half a checkpoint is applied" },
		{ 855, "a range is overwritten while the standby has its older data" },
		{ 856, "a write does not wait for an earlier flush" },
		{ 857, "a read misses the journal" },
		{ 858, "a write reaches the disk before the acknowledgement" },
		{ 859, "output leaves before the acknowledgement" },
		{ 860, "an acknowledgement of another message is accepted" },
		{ 865, "a console keeps writing into a full queue" },
		{ 866, "a page stays in the cache after it was sent as zeros" },
		{ 867, "a page is sent as its difference to another page" },
		{ 1102, "a frozen primary releases output" },
		{ 1103, "a frozen primary writes its journal" },
		{ 0 },
	};
	static const struct sim_subject subject = { "tolerance",  seed_run, counts_print,
						    &core_mutant, mutants,  10000 };

	return sim_judge(&subject, argc > 1 ? sim_seeds_read(argc, argv) : 500);
}
