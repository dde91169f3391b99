/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the threads of pulsed share. None blocks, or logs, while it holds the lock. */
#ifndef PULSE_PULSED_H
#define PULSE_PULSED_H

#include <pthread.h>

#include "clusterd/pulse/page.h"
#include "clusterd/pulse/pulse.h"

#define PULSED_STACK_BYTES (512u << 10)

struct pulsed {
	pthread_mutex_t lock; /* guards pulse, config and the page's view */
	pthread_cond_t ticked;
	struct pulse pulse;
	struct pulse_config config;
	struct pulse_page *page;
	int sockets[2]; /* IPv4, IPv6; -1: the host lacks that family */
};

/* ---- udp_gnutls.c; the last two with the lock ---- */
/* 0 or -errno. */
int pulsed_sockets_open(struct pulsed *d);
void pulsed_send(struct pulsed *d, uint64_t now_ms);
/* Takes one datagram. False: there was none. */
bool pulsed_receive(struct pulsed *d, int fd);

/* ---- probe_scsi3pr.c ---- */
/* The threads for each pulse LUN. 0 or -errno. */
int pulsed_probes_start(struct pulsed *d);

#endif
