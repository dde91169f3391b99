/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The datagrams of pulsed (docs/formats/pulse.md). Pure. */
#ifndef PULSE_MESSAGE_H
#define PULSE_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PULSE_PORT	    7405u
#define PULSE_MESSAGE_BYTES 47u
#define PULSE_PING_BYTES    12u

/* A node's corosync, while a peer is missing. */
enum pulse_ring_state {
	PULSE_RING_UNKNOWN,
	PULSE_RING_READY,     /* it answers, and has links to the nodes that are heard */
	PULSE_RING_GATHERING, /* ... and has asked for a new ring, which has not formed */
};

struct pulse_message {
	uint8_t from, to;
	bool prompt;  /* the sender's LUNs are a working channel */
	uint8_t ring; /* enum pulse_ring_state */
	uint64_t from_key, to_key;
	uint64_t sent_ms; /* by the sender's clock */
	uint64_t echo_ms; /* sent_ms of the receiver's newest pulse, or 0 */
	uint16_t silent;  /* nodes that the sender does not hear */
	/* while the sender hurries corosync; else 0 */
	uint16_t suspects;
	uint32_t grace_ms;
};

void pulse_message_encode(const struct pulse_message *m, uint8_t ret[PULSE_MESSAGE_BYTES]);
/* 0 or -EBADMSG. */
int pulse_message_decode(const void *data, size_t len_bytes, struct pulse_message *ret);

/* An RMCP presence ping (ASF 2.0, 3.2.4.8), tagged with the node whose BMC gets it. */
void pulse_ping_encode(uint8_t node, uint8_t ret[PULSE_PING_BYTES]);
/* The node in a presence pong's tag, or -EBADMSG. */
int pulse_pong_decode(const uint8_t *data, size_t len_bytes);

#endif
