/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest that reads and writes its virtio disks on request.  It is small enough for a KVM that
 * emulates every instruction, halts while it is idle, and powers off on the ACPI power button.
 *
 * A request is one line on COM1, "TAG COMMAND ARGUMENTS...", and its reply is "TAG ERRORS A B".
 * All fields are hexadecimal.  Positions and lengths are in sectors.
 *
 *   1 DISK                          A = size of the disk, B = number of disks
 *   2 DISK SECTOR COUNT             read into WINDOW, where the test fetches the bytes
 *   3 DISK SECTOR COUNT STAMP       write and flush; stamp 0 sends WRITE ZEROES
 *   4 STAMP COUNT SPAN STRIDE       start a burst: COUNT writes of 4 KiB, one per timer tick
 *   5                               A = stamp of the last burst, B = its flushed writes
 *   6                               complete the burst at once; reply as for 5
 *   7 MILLISECONDS                  set the timer tick
 *   8 DISK SECTOR COUNT             discard and flush
 *   9 COUNT                         ignore the next COUNT presses of the power button
 *   a SECTOR MIB                    fill that many MiB of disk 0
 *   b BLOCKS TICKS                  after the reply and until the next request: a random write of
 *                                   4 KiB to disk 0 every TICKS of the TSC, with some flushes
 *   c                               A = ticks of that load's longest request, B = its writes
 *   d                               A = the TSC
 *   e FIRST COUNT STRIDE BLOCKS N   COUNT writes of 4 KiB to disk 0, 8 at a time, with a flush
 *                                   after every N; write i goes to block i * STRIDE % BLOCKS
 *
 * model.py describes the same sector contents and burst positions.
 */
#include "drill/guest/machine.h"

#define OUTPUT		0x400000u
#define WINDOW		0x800000u
#define REQUEST_SECTORS 2048u
#define BURST_TICK_NS	8000000u
#define LOAD_DEPTH	(QUEUE_SIZE / 2)
#define LOAD_FLUSH	100u /* writes between two flushes */

enum {
	DO_SIZE = 1,
	DO_READ,
	DO_WRITE,
	DO_BURST,
	DO_PROGRESS,
	DO_FINISH,
	DO_TICK,
	DO_TRIM,
	DO_IGNORE,
	DO_FILL,
	DO_LOAD,
	DO_LOAD_RESULT,
	DO_CLOCK,
	DO_SCATTER
};

static uint32_t tick_ns, presses_ignored;
static struct {
	uint64_t stamp, count, span, stride, done, errors;
} burst;
static struct {
	uint64_t blocks, ticks, writes, longest, errors, random;
	uint64_t began[LOAD_DEPTH]; /* 0: the slot is free */
	volatile uint8_t status[LOAD_DEPTH];
} load;

static unsigned disk_transfer(struct device *disk, uint32_t type, uint64_t sector, uint64_t count)
{
	const uintptr_t buffer = type == BLK_READ ? WINDOW : OUTPUT;
	unsigned errors = 0;

	for (uint64_t done = 0; done < count; done += REQUEST_SECTORS) {
		const uint64_t n = count - done < REQUEST_SECTORS ? count - done : REQUEST_SECTORS;

		errors += disk_request(disk, type, sector + done, buffer + done * 512,
				       (uint32_t)(n * 512));
	}
	return errors;
}

static unsigned disk_write(struct device *disk, uint64_t sector, uint64_t count, uint64_t stamp)
{
	static volatile uint64_t range[2];
	unsigned errors;

	/* An emulated store takes microseconds, so the middle of each sector stays zero. */
	for (uint64_t i = 0; stamp && i < count; i++) {
		MMIO(64, OUTPUT + i * 512) = stamp << 32 | (sector + i);
		MMIO(64, OUTPUT + i * 512 + 504) = stamp << 32 | (sector + i);
	}
	range[0] = sector;
	range[1] = count | 1ull << 32; /* the device may unmap */
	errors = stamp ? disk_transfer(disk, BLK_WRITE, sector, count)
		       : disk_request(disk, BLK_WRITE_ZEROES, 0, (uintptr_t)range, sizeof(range));
	return errors + disk_request(disk, BLK_FLUSH, 0, 0, 0);
}

static unsigned disk_trim(struct device *disk, uint64_t sector, uint64_t count)
{
	static volatile uint64_t range[2];
	unsigned errors;

	range[0] = sector;
	range[1] = count;
	errors = disk_request(disk, BLK_DISCARD, 0, (uintptr_t)range, sizeof(range));
	return errors + disk_request(disk, BLK_FLUSH, 0, 0, 0);
}

static void burst_step(void)
{
	const uint64_t block = (burst.stamp + burst.done * burst.stride) % burst.span;

	burst.errors +=
		disk_write(&disks[burst.done % n_disks], block * 8, 8, burst.stamp + burst.done);
	burst.done++;
	timer_set(tick_ns ? tick_ns : BURST_TICK_NS);
}

static unsigned disk_fill(uint64_t sector, uint64_t mib)
{
	unsigned errors = disk_write(disks, sector, REQUEST_SECTORS, 1);

	for (uint64_t i = 1; i < mib; i++)
		errors += disk_transfer(disks, BLK_WRITE, sector + i * REQUEST_SECTORS,
					REQUEST_SECTORS);
	return errors + disk_request(disks, BLK_FLUSH, 0, 0, 0);
}

/* The header and the data share one descriptor. */
static void load_submit(uint16_t slot, bool flush, uint64_t block)
{
	const uintptr_t header = OUTPUT + slot * 8192 + 4096 - 16;

	load.random = load.random * 6364136223846793005ull + 1442695040888963407ull;
	MMIO(64, header) = flush ? BLK_FLUSH : BLK_WRITE;
	MMIO(64, header + 8) = flush ? 0 : block * 8;
	MMIO(64, header + 16) = load.random;
	descriptor_set(disks->queues, 2 * slot, header, flush ? 16 : 16 + 4096, DESC_NEXT);
	descriptor_set(disks->queues, 2 * slot + 1, (uintptr_t)&load.status[slot], 1, DESC_WRITE);
	load.writes += !flush;
	load.began[slot] = __builtin_ia32_rdtsc();
	queue_push(disks, 0, 2 * slot);
}

static void load_complete(uint16_t used)
{
	const unsigned slot = disks->queues->used[2 + 4 * (used % QUEUE_SIZE)] / 2;
	const uint64_t ticks = __builtin_ia32_rdtsc() - load.began[slot];

	load.longest = ticks > load.longest ? ticks : load.longest;
	load.errors += load.status[slot] != 0;
	load.began[slot] = 0;
}

/* Writes that had no free slot when they were due are made up for. */
static void load_run(void)
{
	const struct queue *queue = disks->queues;
	const uint64_t begin = __builtin_ia32_rdtsc();
	uint16_t used = queue->used[1];

	load.writes = load.longest = load.errors = 0;
	for (uint64_t n = 0; load.ticks || used != queue->available[1];) {
		timer_set(1000000);
		interrupt_wait();
		while (used != queue->used[1])
			load_complete(used++);
		if (in8(COM1 + 5) & 1)
			load.ticks = 0;
		for (uint16_t slot = 0; load.ticks && slot < LOAD_DEPTH; slot++)
			if (!load.began[slot] &&
			    __builtin_ia32_rdtsc() - begin >= load.writes * load.ticks)
				load_submit(slot, ++n % (LOAD_FLUSH + 1) == 0,
					    (load.random >> 24) % load.blocks);
	}
}

static unsigned scatter(uint64_t i, uint64_t end, uint64_t stride, uint64_t blocks)
{
	const struct queue *queue = disks->queues;
	uint16_t used = queue->used[1];

	load.errors = 0;
	while (i < end || used != queue->available[1]) {
		for (uint16_t slot = 0; i < end && slot < LOAD_DEPTH; slot++)
			if (!load.began[slot])
				load_submit(slot, false, i++ * stride % blocks);
		if (used == queue->used[1])
			interrupt_wait();
		while (used != queue->used[1])
			load_complete(used++);
	}
	return (unsigned)load.errors + disk_request(disks, BLK_FLUSH, 0, 0, 0);
}

static void field_print(uint64_t value, char end)
{
	int shift = 60;

	while (shift > 0 && !(value >> shift))
		shift -= 4;
	for (; shift >= 0; shift -= 4)
		out8(COM1, (uint8_t)"0123456789abcdef"[value >> shift & 15]);
	out8(COM1, (uint8_t)end);
}

static void request_run(const uint64_t *field)
{
	struct device *disk = &disks[field[2] % DISKS_MAX];
	uint64_t errors = 0, a = 0, b = 0;

	switch (field[1]) {
	case DO_SIZE:
		disks_scan();
		a = field[2] < n_disks ? MMIO(32, disk->bar + DEVICE_CONFIG) : 0;
		b = n_disks;
		break;
	case DO_READ:
		errors = disk_transfer(disk, BLK_READ, field[3], field[4]);
		break;
	case DO_WRITE:
		errors = disk_write(disk, field[3], field[4], field[5]);
		break;
	case DO_TRIM:
		errors = disk_trim(disk, field[3], field[4]);
		break;
	case DO_BURST:
		burst.stamp = field[2];
		burst.count = field[3];
		burst.span = field[4];
		burst.stride = field[5];
		burst.done = burst.errors = 0;
		break;
	case DO_TICK:
		tick_ns = (uint32_t)field[2] * 1000000;
		break;
	case DO_IGNORE:
		presses_ignored = (uint32_t)field[2];
		break;
	case DO_FILL:
		errors = disk_fill(field[2], field[3]);
		break;
	case DO_LOAD:
		load.blocks = field[2];
		load.ticks = field[3];
		break;
	case DO_LOAD_RESULT:
		errors = load.errors;
		a = load.longest;
		b = load.writes;
		break;
	case DO_SCATTER:
		for (uint64_t i = field[2]; i < field[2] + field[3]; i += field[6])
			errors += scatter(i, i + field[6], field[4], field[5]);
		break;
	case DO_CLOCK:
		a = __builtin_ia32_rdtsc();
		break;
	case DO_PROGRESS:
	case DO_FINISH:
		while (field[1] == DO_FINISH && burst.done < burst.count)
			burst_step();
		errors = burst.errors;
		a = burst.stamp;
		b = burst.done;
		break;
	default:
		return;
	}
	field_print(field[0], ' ');
	field_print(errors, ' ');
	field_print(a, ' ');
	field_print(b, '\n');
}

static void input_take(uint8_t c)
{
	static uint64_t field[8];
	static unsigned at;

	if (c == ' ') {
		at = (at + 1) % 8;
		field[at] = 0;
	} else if (c == '\n') {
		if (at)
			request_run(field);
		field[0] = at = 0;
	} else {
		field[at] = field[at] << 4 | (uint8_t)(c <= '9' ? c - '0' : c - 'a' + 10);
	}
}

static void power_button(void)
{
	if (presses_ignored)
		presses_ignored--;
	else
		power_off();
}

void disk_waits(void)
{
}

void guest_main(void)
{
	interrupts_init();
	disks_scan();
	for (;;) {
		if (in8(COM1 + 5) & 1)
			input_take(in8(COM1));
		else if (power_button_pressed())
			power_button();
		else if (load.ticks)
			load_run();
		else if (burst.done < burst.count && timer_expired())
			burst_step();
		else
			interrupt_wait();
	}
}
