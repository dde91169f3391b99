/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One session with corosync-qnetd, used for one claim (docs/formats/qnetd.md; the protocol of corosync-qdevice 3.0, algorithm
 * ffsplit, without TLS).  Of the sessions of a cluster that were OPEN before any of them claimed, at most one is GRANTED.
 *
 * Nothing here blocks.  One thread for a session; the caller owns its memory.
 */
#ifndef QUORUM_QNETD_H
#define QUORUM_QNETD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define QRM_QNETD_PORT	  5403u
#define QRM_QNETD_BUFFER  2048u
#define QRM_QNETD_LOOK_MS 100u /* how often a session is to be served */

enum qrm_qnetd_state {
	QRM_QNETD_ENDED = 0, /* for good; error says why */
	QRM_QNETD_GREETING,
	QRM_QNETD_JOINING,
	QRM_QNETD_OPEN,
	QRM_QNETD_CLAIMED,
	QRM_QNETD_GRANTED,
};

struct qrm_qnetd {
	enum qrm_qnetd_state state;
	const char *error; /* static; NULL: none */
	uint8_t node;
	bool duplicate; /* ENDED, because qnetd has a session with this cluster name and node */
	uint64_t heard_ms, echo_ms;
	size_t in_bytes, out_bytes;
	uint8_t in[QRM_QNETD_BUFFER];  /* received, and not yet a whole message */
	uint8_t out[QRM_QNETD_BUFFER]; /* to be sent */
};

/* ---- qnetd.c: pure ---- */
/* cluster: the same on all of its nodes, and no other cluster's; node: 1 to 16. */
void qrm_qnetd_begin(struct qrm_qnetd *q, const char *cluster, uint8_t node, uint64_t now_ms);
void qrm_qnetd_claim(struct qrm_qnetd *q);
/* A claim with failed heuristics: it is granted only if no ordinary claim competes with it. */
void qrm_qnetd_claim_low(struct qrm_qnetd *q);
/* Takes the whole messages from q->in, and keeps the session alive. */
void qrm_qnetd_step(struct qrm_qnetd *q, uint64_t now_ms);
void qrm_qnetd_end(struct qrm_qnetd *q, const char *error);

/* ---- qnetd_tcp.c ---- */
/*
 * address: numeric, as "A", "A:PORT" or "[A]:PORT".  A socket that is connecting, which the caller closes; -EINVAL: that is no
 * address; -errno.
 */
int qrm_qnetd_connect(const char *address);
/* True if the address is one of this machine. */
bool qrm_qnetd_is_local(const char *address);
/* Receives and sends what can be; then look at q->state. */
void qrm_qnetd_serve(struct qrm_qnetd *q, int fd, uint64_t now_ms);

#endif
