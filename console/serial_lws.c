/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A VM's serial console, or its display, as a WebSocket: bytes both ways, and a sentence at the end; see server_lws.h. */
#include "console/server_lws.h"

#include <stdio.h>
#include <string.h>

#include "common/cl_log.h"
#include "common/cl_time.h"
#include "console/terminal.h"

#define REASON_MAX 120u /* of a close frame */

static void wake(void *arg)
{
	lws_cancel_service(arg);
}

/* The edge has let it pass once already, in con_upgrade_confirm(); here it says for whom. */
static int admit(struct con_server *server, struct lws *wsi, struct con_serial *serial)
{
	struct con_head_text text;
	struct con_head head;
	struct con_order order;

	if (!serial || !con_head_read(wsi, &text, &head))
		return -1;
	head.upgrade = true;
	con_edge_head(server->edge, &head, cl_now_ms(), &order);
	if (order.kind == CON_LINE) {
		serial->session = order.session;
		serial->display = order.display;
		snprintf(serial->vm, sizeof(serial->vm), "%.63s", order.what);
		snprintf(serial->by, sizeof(serial->by), "%s", order.by);
	}
	con_order_clear(&order);
	return order.kind == CON_LINE ? 0 : -1;
}

static int hang_up(struct lws *wsi, const char *why)
{
	unsigned char text[REASON_MAX];
	size_t len = strnlen(why, REASON_MAX);

	memcpy(text, why, len);
	lws_close_reason(wsi, LWS_CLOSE_STATUS_NORMAL, text, len);
	return -1;
}

static int more(struct con_server *server, struct lws *wsi, struct con_serial *serial)
{
	unsigned char piece[LWS_PRE + 4096];
	long n;

	if (!con_session_get(&server->edge->sessions, serial->session, cl_now_ms()))
		return hang_up(wsi, "the session has expired: log in again");
	if (!serial->terminal)
		return hang_up(wsi, "too many consoles are open");
	n = con_terminal_read(serial->terminal, (char *)piece + LWS_PRE, 4096);
	if (n < 0)
		return hang_up(wsi, (const char *)piece + LWS_PRE);
	if (!n)
		return 0;
	if (lws_write(wsi, piece + LWS_PRE, (size_t)n, LWS_WRITE_BINARY) < (int)n)
		return -1;
	lws_callback_on_writable(wsi);
	return 0;
}

static void typed(struct con_server *server, struct con_serial *serial, const void *data, size_t len_bytes)
{
	struct con_session *session = con_session_get(&server->edge->sessions, serial->session, cl_now_ms());

	if (!session || !serial->terminal)
		return;
	session->used_ms = cl_now_ms();
	con_terminal_write(serial->terminal, data, len_bytes);
}

int con_serial_callback(struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in, size_t len_bytes)
{
	struct con_serial *serial = user;
	struct con_server *server = lws_context_user(lws_get_context(wsi));
	const struct con_session *session;

	switch (reason) {
	case LWS_CALLBACK_FILTER_PROTOCOL_CONNECTION:
		return admit(server, wsi, serial);
	case LWS_CALLBACK_ESTABLISHED:
		session = con_session_get(&server->edge->sessions, serial->session, cl_now_ms());
		if (!session)
			return -1;
		cl_notice("VM %s: %s opened the %s", serial->vm, serial->by, serial->display ? "display" : "console");
		serial->terminal = con_terminal_open(&(struct con_terminal_ask){
			.rights = session->operates_by_tags ? session->rights : NULL,
			.socket = server->socket, .vm = serial->vm, .display = serial->display, .by = serial->by, .ready = wake, .arg = server->context });
		lws_callback_on_writable(wsi);
		break;
	case LWS_CALLBACK_RECEIVE:
		typed(server, serial, in, len_bytes);
		break;
	case LWS_CALLBACK_SERVER_WRITEABLE:
		return more(server, wsi, serial);
	case LWS_CALLBACK_CLOSED:
		if (serial->terminal)
			con_terminal_close(serial->terminal);
		serial->terminal = NULL;
		break;
	default:
		break;
	}
	return 0;
}
