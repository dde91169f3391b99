/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest that is only an agent. It answers guest-sync-delimited, and any other command with 1.
 * The agent starts only if the first disk begins with "boot", so a test can make a bad backup.
 */
#include "drill/guest/machine.h"

#define SECTOR 0x400000u
#define BOOT   0x746f6f62u

enum { RECEIVE, TRANSMIT, CONTROL_TRANSMIT = 3 };

static struct device port;

/* Returns the number of bytes received. */
static uint16_t transfer(unsigned number, const volatile void *data, uint32_t len_bytes)
{
	struct queue *queue = &port.queues[number];
	const uint16_t at = queue->used[1];

	descriptor_set(queue, 0, (uintptr_t)data, len_bytes, number == RECEIVE ? DESC_WRITE : 0);
	queue_push(&port, number, 0);
	while (queue->used[1] == at)
		interrupt_wait();
	return queue->used[4 + 4 * (at % QUEUE_SIZE)];
}

/* Only a sync begins with the byte 0xff, and its only digits are the ID. */
static void byte_take(uint8_t byte)
{
	static uint8_t id[16];
	static unsigned digits;
	static bool syncs;

	if (byte == 0xff) {
		syncs = true;
		digits = 0;
	} else if (byte >= '0' && byte <= '9' && digits < sizeof(id)) {
		id[digits++] = byte;
	} else if (byte == '\n' && syncs) {
		transfer(TRANSMIT, "\xff{\"return\":", 11);
		transfer(TRANSMIT, id, digits);
		transfer(TRANSMIT, "}\n", 2);
		syncs = false;
	} else if (byte == '\n') {
		transfer(TRANSMIT, "{\"return\":1}\n", 13);
	}
}

void disk_waits(void)
{
}

void guest_main(void)
{
	static const uint8_t port_open[8] = { [4] = 6, [6] = 1 }; /* virtio 1.2, 5.3.6.2 */
	static volatile uint8_t input[256];

	interrupts_init();
	disks_scan();
	if (disk_request(disks, BLK_READ, 0, SECTOR, 4096) || MMIO(32, SECTOR) != BOOT ||
	    !port_find(&port))
		for (;;)
			interrupt_wait();
	transfer(CONTROL_TRANSMIT, port_open, sizeof(port_open));
	for (;;) {
		const uint16_t count = transfer(RECEIVE, input, sizeof(input));

		for (uint16_t i = 0; i < count; i++)
			byte_take(input[i]);
	}
}
