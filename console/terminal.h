/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM's serial console, or its display, between a WebSocket and the VM's node: a thread finds the node, connects (docs/formats/console.md) and
 * reads; what it has read waits here until the browser takes it, and the thread waits with it.
 */
#ifndef CON_TERMINAL_H
#define CON_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>

#define CON_TERMINALS_MAX 32u

struct con_terminal;

struct con_terminal_ask {
	const char *socket, *vm, *by; /* socket: borrowed for ever */
	const char *rights;	      /* of a session whose access depends on the VM's tags, or NULL */
	bool display;		      /* not the serial line */
	void (*ready)(void *arg);     /* from the thread, when there is something to read */
	void *arg;
};

/* NULL: too many are open. */
struct con_terminal *con_terminal_open(const struct con_terminal_ask *ask);
/* The next bytes; 0: none now; -1: it has ended, and why is a sentence in out. */
long con_terminal_read(struct con_terminal *terminal, char *out, size_t cap_bytes);
/* What the user types; dropped when the VM does not take it. */
void con_terminal_write(struct con_terminal *terminal, const void *data, size_t len_bytes);
void con_terminal_close(struct con_terminal *terminal);

#endif
