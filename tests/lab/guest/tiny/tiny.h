/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stamper without Linux (../README.md). */
#ifndef LAB_GUEST_TINY_H
#define LAB_GUEST_TINY_H

#include <stddef.h>

#include "tests/operations/guest/machine.h"

#define LINE_BYTES 192u
#define FILLER	   0x800000u /* memory from here on has no other use */

/* libc.c: to COM1.  The formats are %s, %u, %llu and %016llx. */
__attribute__((format(printf, 1, 2))) void say(const char *format, ...);

/* tcp.c: a line server on port 7777.  address: in the order of the wire. */
void tcp_start(const uint8_t address[4]);
void tcp_poll(void);
/* Repeats what has not been acknowledged for some time. */
void tcp_tick(unsigned elapsed_ms);
/* To each client that follows. */
void tcp_publish(const char *line);
/* tpm.c: the command and the response are in hexadecimal. */
void tpm_command(const char *hex, char reply[LINE_BYTES]);
/* load.c.  Rewrites and checks so much memory from now on. */
void churn_set(unsigned mib);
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
