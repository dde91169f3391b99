/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Accepts the connections of an incoming migration.
 */
#ifndef VMM_TUNNEL_ACCEPT_H
#define VMM_TUNNEL_ACCEPT_H

#include <stdbool.h>
#include <stdint.h>

struct cl_tls;
struct cl_tls_creds;

struct vmm_accept_params {
	struct cl_tls_creds *creds; /* borrowed, like the rest */
	int listen_fd;
	int stop_fd;	  /* readable: give up */
	const char *peer; /* node that is expected */
	uint64_t admission; /* ... and the number in its certificate */
	int timeout_ms;	  /* for a handshake */
	/* Called on the caller's thread for each refused connection; text is one line. */
	void (*refused)(void *arg, const char *text);
	/* Likewise for each connection of the peer's, which it takes over.  True: no more is to come. */
	bool (*accepted)(void *arg, struct cl_tls *tls);
	void *arg;
};

/*
 * Waits for the peer; others are refused and delay nothing.  False when stop_fd is readable, or on
 * an error (errno).  Blocking.
 */
bool vmm_accept(const struct vmm_accept_params *params);

#endif
