/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest of the drill and of the lab, which writes stamps (../README.md). */
#ifndef DRILL_GUEST_TINY_H
#define DRILL_GUEST_TINY_H

#include <stddef.h>

#include "common/cl_bytes.h"
#include "drill/guest/machine.h"

#define LINE_BYTES 192u
#define FILLER	   0x800000u /* memory from here on has no other use */

/* libc.c: to COM1.  The formats are %s, %u, %llu and %016llx. */
__attribute__((format(printf, 1, 2))) void say(const char *format, ...);

/* nic.c.  Offsets in a frame, which begins with virtio's header. */
enum { ETH = 12, ETH_SOURCE = 18, ETH_TYPE = 24 };
#define BROADCAST ((const uint8_t *)"\xff\xff\xff\xff\xff\xff")
extern uint8_t own_mac[6];
bool nic_start(void);
void nic_poll(void);
/* NULL: the queue is full, and the frame is lost. */
uint8_t *frame_begin(const uint8_t mac[6], uint32_t type);
void frame_send(const uint8_t *frame, unsigned len);

/* In 32 bits, at which TCP's sequence numbers wrap. */
static inline uint32_t get(const uint8_t *at, unsigned len)
{
	return (uint32_t)cl_be_get(at, len);
}

/* burst.c */
uint64_t rough_ns(void);
void burst_listen(void);
/* The pause after a stamp: interval_ns, except in a burst. */
unsigned burst_pause_ns(uint64_t write_ns, unsigned interval_ns);
/* In a burst, the work that is due once an interval is left out for most stamps. */
bool burst_is_between_ticks(void);

/* calls.c */
void calls_start(uint32_t group, uint32_t member);
void call_frame_take(const uint8_t *frame);
void calls_tick(unsigned elapsed_ms);

/* tcp.c: a line server on port 7777.  address: in the order of the wire. */
void tcp_start(const uint8_t address[4]);
void tcp_frame_take(const uint8_t *frame);
/* Repeats what has not been acknowledged for some time. */
void tcp_tick(unsigned elapsed_ms);
/* To each client that follows. */
void tcp_publish(const char *line);
/* tpm.c: the command and the response are in hexadecimal. */
void tpm_command(const char *hex, char reply[LINE_BYTES]);
/* load.c.  Rewrites and checks so much memory from now on. */
void churn_set(unsigned mib);
/* Fills so much memory once, with data that does not compress. */
void noise_fill(unsigned mib);
/* Instead, rewrites so much of the second disk. */
void spill_set(unsigned mib);
void load_tell(char reply[LINE_BYTES]);
void flood_add(unsigned lines);
/* At the top left of a BIOS's text screen. */
void text_show(const char *text);
/* Does a little of each load.  False: there is nothing to do. */
bool load_step(void);
/* reads.c.  Keeps so many reads in flight from now on; excludes a churn or a spill in this boot. */
void reads_set(unsigned count);
void reads_step(void);
unsigned long long reads_completed(void);
/* main.c: answers a client's line.  True: the client follows from now on. */
bool request_answer(const char *line, char reply[LINE_BYTES]);

#endif
