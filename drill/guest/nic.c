/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ethernet frames on the first virtio NIC. */
#include <string.h>

#include "drill/guest/tiny.h"

#define FRAME_BYTES   2048u
#define CLEARED_BYTES (ETH + 60u)

enum { RECEIVE, TRANSMIT };

uint8_t own_mac[6];
static struct device nic;
static uint8_t buffers[2][QUEUE_SIZE][FRAME_BYTES];

bool nic_start(void)
{
	if (!nic_find(&nic)) {
		say("guest: no NIC\n");
		return false;
	}
	for (unsigned i = 0; i < 6; i++)
		own_mac[i] = MMIO(8, nic.bar + DEVICE_CONFIG + i);
	for (uint16_t i = 0; i < QUEUE_SIZE; i++) {
		descriptor_set(nic.queues, i, (uintptr_t)buffers[RECEIVE][i], FRAME_BYTES,
			       DESC_WRITE);
		queue_push(&nic, RECEIVE, i);
	}
	return true;
}

uint8_t *frame_begin(const uint8_t mac[6], uint32_t type)
{
	const struct queue *queue = &nic.queues[TRANSMIT];
	uint8_t *frame = buffers[TRANSMIT][queue->available[1] % QUEUE_SIZE];

	if ((uint16_t)(queue->available[1] - queue->used[1]) == QUEUE_SIZE)
		return NULL;
	memset(frame, 0, CLEARED_BYTES);
	memcpy(frame + ETH, mac, 6);
	memcpy(frame + ETH_SOURCE, own_mac, 6);
	cl_be_put(frame + ETH_TYPE, 2, type);
	return frame;
}

void frame_send(const uint8_t *frame, unsigned len)
{
	const uint16_t index = nic.queues[TRANSMIT].available[1] % QUEUE_SIZE;

	descriptor_set(&nic.queues[TRANSMIT], index, (uintptr_t)frame, len, 0);
	queue_push(&nic, TRANSMIT, index);
}

void nic_poll(void)
{
	static uint16_t taken;

	for (; taken != nic.queues[RECEIVE].used[1]; taken++) {
		const uint16_t index = nic.queues[RECEIVE].used[2 + taken % QUEUE_SIZE * 4];

		__asm__ volatile("" : : : "memory"); /* the device has written the buffer */
		tcp_frame_take(buffers[RECEIVE][index]);
		call_frame_take(buffers[RECEIVE][index]);
		queue_push(&nic, RECEIVE, index);
	}
}
