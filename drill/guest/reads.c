/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps many random reads in flight on the second disk, as a virus scan or a report does. */
#include "drill/guest/tiny.h"

#define DEPTH_MAX   64u
#define RING_SIZE   (2 * DEPTH_MAX) /* a request is its header, and its data with the status */
#define READ_BYTES  8192u
#define SLOT_BYTES  (2 * READ_BYTES)
#define SPAN_BLOCKS 1024u

/* A struct queue is too short, so the disk gets a ring of its own. */
#define TABLE	  FILLER
#define AVAILABLE (FILLER + 0x1000u)
#define USED	  (FILLER + 0x2000u)
#define SLOTS	  (FILLER + 0x4000u)

static unsigned depth;
static bool started, busy[DEPTH_MAX];
static unsigned long long submitted, completed;

/* Virtio 1.2, 3.1.1, as in device_init().  The reset keeps the MSI-X table. */
static void ring_start(uint32_t bar)
{
	MMIO(32, AVAILABLE) = MMIO(32, USED) = 0;
	MMIO(8, bar + 20) = 0;
	MMIO(8, bar + 20) = 3;
	MMIO(32, bar + 8) = 1;
	MMIO(32, bar + 12) = 1; /* VERSION_1 */
	MMIO(8, bar + 20) = 11;
	MMIO(16, bar + 24) = RING_SIZE;
	MMIO(16, bar + 26) = 0;
	MMIO(32, bar + 32) = TABLE;
	MMIO(32, bar + 40) = AVAILABLE;
	MMIO(32, bar + 48) = USED;
	MMIO(16, bar + 28) = 1;
	MMIO(8, bar + 20) = 15;
}

static void descriptor_put(unsigned index, unsigned address, uint32_t len_bytes, uint16_t flags)
{
	MMIO(64, TABLE + 16 * index) = address;
	MMIO(32, TABLE + 16 * index + 8) = len_bytes;
	MMIO(32, TABLE + 16 * index + 12) = flags | (index + 1) << 16;
}

static void read_submit(unsigned slot)
{
	const unsigned header = SLOTS + slot * SLOT_BYTES;

	MMIO(64, header) = BLK_READ;
	MMIO(64, header + 8) = submitted * 389 % SPAN_BLOCKS * (READ_BYTES / 512);
	descriptor_put(2 * slot, header, 16, DESC_NEXT);
	descriptor_put(2 * slot + 1, header + 4096, READ_BYTES + 1, DESC_WRITE);
	busy[slot] = true;
	MMIO(16, AVAILABLE + 4 + 2 * (submitted % RING_SIZE)) = (uint16_t)(2 * slot);
	MMIO(16, AVAILABLE + 2) = (uint16_t)++submitted;
	MMIO(16, disks[1].bar + 0x3000) = 0;
}

void reads_set(unsigned count)
{
	if (n_disks < 2)
		return;
	if (!started)
		ring_start(disks[1].bar);
	started = true;
	depth = count < DEPTH_MAX ? count : DEPTH_MAX;
}

unsigned long long reads_completed(void)
{
	return completed;
}

void reads_step(void)
{
	for (; started && (uint16_t)completed != MMIO(16, USED + 2); completed++)
		busy[MMIO(32, USED + 4 + 8 * (completed % RING_SIZE)) / 2] = false;
	for (unsigned slot = 0; slot < depth; slot++)
		if (!busy[slot])
			read_submit(slot);
}
