/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The messages of a session with corosync-qnetd; see qnetd.h.
 *
 * ffsplit gives its vote to one half of a cluster, after it has refused the others.  To let any single node claim it, every session
 * names the same 30 nodes: 16 that may exist and 14 that never do.  A session begins with all as members; a claim is the membership
 * of this node and the 14.  Only the first answer to a claim counts: qnetd passes the vote on when its holder has gone.
 */
#include "quorum/qnetd.h"

#include <string.h>

#include "common/cl_types.h"
#include "common/cl_wire.h"

#define NODES_NAMED  (2u * (CL_NODES_MAX - 1u))
#define HEARTBEAT_MS 3000u /* qnetd ends a session that is silent for 1.5 times this */
#define ECHO_MS	     500u
#define SILENT_MS    8000u
#define HEAD_BYTES   6u

enum message { PREINIT, PREINIT_REPLY, INIT = 3, INIT_REPLY, SERVER_ERROR, ECHO = 8, ECHO_REPLY, LIST, LIST_REPLY, VOTE = 14, VOTE_REPLY };
enum option { NUMBER, CLUSTER, TLS, ERROR = 6, NODE_ID = 9, ALGORITHM = 11, HEARTBEAT, RING, NODE = 17, LIST_KIND, VERDICT, TIE = 21, HEURISTICS, OPTIONS };
enum { TLS_REQUIRED = 2, FFSPLIT = 1, TIE_LOWEST = 1, LIST_CONFIG = 0, LIST_MEMBERS = 2, VERDICT_YES = 1, ERROR_TWICE = 17 };
enum { HEURISTICS_FAIL = 2 };
enum { RING_ALL = 1, RING_CLAIM };

void qrm_qnetd_end(struct qrm_qnetd *q, const char *error)
{
	if (q->state == QRM_QNETD_ENDED || q->state == QRM_QNETD_GRANTED)
		return;
	q->state = QRM_QNETD_ENDED;
	q->error = error;
}

/* ---- out: big-endian ------------------------------------------------------------------------ */

static void put(struct cl_writer *w, uint64_t value, unsigned bytes)
{
	while (bytes--)
		cl_write_u8(w, (uint8_t)(value >> 8 * bytes));
}

static void option_begin(struct cl_writer *w, enum option option, size_t bytes)
{
	put(w, option, 2);
	put(w, bytes, 2);
}

static void option_put(struct cl_writer *w, enum option option, uint64_t value, unsigned bytes)
{
	option_begin(w, option, bytes);
	put(w, value, bytes);
}

static void ring_put(struct cl_writer *w, uint32_t node, uint64_t ring)
{
	option_begin(w, RING, 12);
	put(w, node, 4);
	put(w, ring, 8);
}

static void message_begin(struct qrm_qnetd *q, struct cl_writer *w, enum message message, uint64_t number)
{
	cl_writer_init(w, q->out + q->out_bytes, sizeof(q->out) - q->out_bytes);
	put(w, message, 2);
	put(w, 0, 4);
	option_put(w, NUMBER, number, 4);
}

static void message_end(struct qrm_qnetd *q, struct cl_writer *w)
{
	long len = cl_writer_done(w);

	if (len < 0) {
		qrm_qnetd_end(q, "qnetd does not read requests");
		return;
	}
	w->pos = 2;
	put(w, (uint64_t)len - HEAD_BYTES, 4);
	q->out_bytes += (size_t)len;
}

/* ring 0: the configuration.  The ring is the message's number, too. */
static void list_send(struct qrm_qnetd *q, unsigned ring, bool low)
{
	struct cl_writer w;

	message_begin(q, &w, LIST, ring);
	option_put(&w, LIST_KIND, ring ? LIST_MEMBERS : LIST_CONFIG, 1);
	if (ring)
		ring_put(&w, ring == RING_CLAIM ? q->node : 1, ring);
	if (low)
		option_put(&w, HEURISTICS, HEURISTICS_FAIL, 1);
	for (unsigned id = 1; id <= NODES_NAMED; id++) {
		if (ring == RING_CLAIM && id != q->node && id <= CL_NODES_MAX)
			continue;
		option_begin(&w, NODE, 8);
		option_put(&w, NODE_ID, id, 4);
	}
	message_end(q, &w);
}

static void join(struct qrm_qnetd *q)
{
	struct cl_writer w;

	q->state = QRM_QNETD_JOINING;
	message_begin(q, &w, INIT, 0);
	option_put(&w, NODE_ID, q->node, 4);
	option_put(&w, ALGORITHM, FFSPLIT, 2);
	option_put(&w, HEARTBEAT, HEARTBEAT_MS, 4);
	option_put(&w, TIE, (uint64_t)TIE_LOWEST << 32, 5);
	ring_put(&w, 1, RING_ALL);
	message_end(q, &w);
	list_send(q, 0, false);
	list_send(q, RING_ALL, false);
}

static void empty_send(struct qrm_qnetd *q, enum message message, uint64_t number)
{
	struct cl_writer w;

	message_begin(q, &w, message, number);
	message_end(q, &w);
}

void qrm_qnetd_begin(struct qrm_qnetd *q, const char *cluster, uint8_t node, uint64_t now_ms)
{
	struct cl_writer w;

	*q = (struct qrm_qnetd){ .state = QRM_QNETD_GREETING, .node = node, .heard_ms = now_ms };
	message_begin(q, &w, PREINIT, 0);
	option_begin(&w, CLUSTER, strlen(cluster));
	cl_write_bytes(&w, cluster, strlen(cluster));
	message_end(q, &w);
}

static void claim(struct qrm_qnetd *q, bool low)
{
	if (q->state != QRM_QNETD_OPEN)
		return;
	q->state = QRM_QNETD_CLAIMED;
	list_send(q, RING_CLAIM, low);
}

void qrm_qnetd_claim(struct qrm_qnetd *q)
{
	claim(q, false);
}

void qrm_qnetd_claim_low(struct qrm_qnetd *q)
{
	claim(q, true);
}

/* ---- in ------------------------------------------------------------------------------------- */

/* Of more than 8 bytes, the last 8. */
static uint64_t get(struct cl_reader *r, size_t bytes)
{
	uint64_t value = 0;

	while (bytes-- && !r->bad)
		value = value << 8 | cl_read_u8(r);
	return value;
}

static void message_take(struct qrm_qnetd *q, uint64_t message, struct cl_reader *r)
{
	uint64_t values[OPTIONS] = { 0 };

	while (cl_reader_left(r)) {
		uint64_t option = get(r, 2), value = get(r, get(r, 2));

		if (option < OPTIONS)
			values[option] = value;
	}
	if (cl_reader_done(r)) {
		qrm_qnetd_end(q, "qnetd's answer is malformed");
	} else if (values[ERROR] == ERROR_TWICE) {
		q->duplicate = true;
		qrm_qnetd_end(q, "qnetd has a session with this node's id already");
	} else if (values[ERROR] || message == SERVER_ERROR) {
		qrm_qnetd_end(q, "qnetd refuses the session; see the qnetd log");
	} else if (values[TLS] == TLS_REQUIRED) {
		qrm_qnetd_end(q, "qnetd requires TLS: start qnetd with -s on, the default, or -s off");
	} else if (message == PREINIT_REPLY && q->state == QRM_QNETD_GREETING) {
		join(q);
	} else if (message == LIST_REPLY && values[NUMBER] == RING_ALL && q->state == QRM_QNETD_JOINING) {
		q->state = QRM_QNETD_OPEN;
	} else if (message == VOTE) {
		empty_send(q, VOTE_REPLY, values[NUMBER]);
		if (q->state != QRM_QNETD_CLAIMED || values[RING] != RING_CLAIM)
			return;
		if (values[VERDICT] == VERDICT_YES)
			q->state = QRM_QNETD_GRANTED;
		else
			qrm_qnetd_end(q, "qnetd has chosen another node");
	}
}

void qrm_qnetd_step(struct qrm_qnetd *q, uint64_t now_ms)
{
	while (q->state != QRM_QNETD_ENDED && q->in_bytes >= HEAD_BYTES) {
		struct cl_reader r;
		uint64_t message, len;

		cl_reader_init(&r, q->in, HEAD_BYTES);
		message = get(&r, 2);
		len = HEAD_BYTES + get(&r, 4);
		if (len > sizeof(q->in))
			qrm_qnetd_end(q, "what answers there is not corosync-qnetd");
		if (len > q->in_bytes)
			break;
		cl_reader_init(&r, q->in + HEAD_BYTES, len - HEAD_BYTES);
		message_take(q, message, &r);
		q->heard_ms = now_ms;
		q->in_bytes -= len;
		memmove(q->in, q->in + len, q->in_bytes);
	}
	if (now_ms - q->heard_ms >= SILENT_MS)
		qrm_qnetd_end(q, "qnetd does not answer");
	if (q->state >= QRM_QNETD_OPEN && now_ms - q->echo_ms >= ECHO_MS) {
		q->echo_ms = now_ms;
		empty_send(q, ECHO, 0);
	}
}
