/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guests of one group call each other by broadcast, and answer by unicast.  That needs no IP
 * address, so it works on any VLAN.  Once a second a guest prints "peers N": bit M of N says that
 * member M has answered the last call.
 */
#include "drill/guest/tiny.h"

#define ETHERTYPE 0x88b5u /* IEEE 802: local experimental */
#define CALL_MS	  1000u

enum { GROUP = ETH_TYPE + 2, MEMBER = GROUP + 4, IS_ANSWER };

static uint32_t own_group, own_member, answered;

static void message_send(const uint8_t mac[6], bool is_answer)
{
	uint8_t *frame = frame_begin(mac, ETHERTYPE);

	if (!frame)
		return;
	cl_be_put(frame + GROUP, 4, own_group);
	frame[MEMBER] = (uint8_t)own_member;
	frame[IS_ANSWER] = is_answer;
	frame_send(frame, ETH + 60);
}

void calls_start(uint32_t group, uint32_t member)
{
	own_group = group;
	own_member = member;
}

void call_frame_take(const uint8_t *frame)
{
	if (!own_group || get(frame + ETH_TYPE, 2) != ETHERTYPE ||
	    get(frame + GROUP, 4) != own_group)
		return;
	if (frame[IS_ANSWER])
		answered |= 1u << frame[MEMBER] % 32;
	else
		message_send(frame + ETH_SOURCE, true);
}

void calls_tick(unsigned elapsed_ms)
{
	static unsigned waited_ms;

	waited_ms += elapsed_ms;
	if (!own_group || waited_ms < CALL_MS)
		return;
	say("peers %u\n", answered);
	waited_ms = answered = 0;
	message_send(BROADCAST, false);
}
