/* SPDX-License-Identifier: GPL-2.0-or-later */
/* TLS with the export's token as the pre-shared key, which authenticates both sides. */
#include <gnutls/gnutls.h>

#include "clusterd/core/protect/export.h"
#include "protect/export/export.h"

#define PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-KX-ALL:+ECDHE-PSK:+DHE-PSK"

static const char *hex_key;
static gnutls_session_t session;

static int key_find(gnutls_session_t unused, const char *user, gnutls_datum_t *key)
{
	const gnutls_datum_t hex = { (unsigned char *)hex_key, (unsigned)strlen(hex_key) };

	return hex.size && !strcmp(user, CORE_EXPORT_USER) && gnutls_hex_decode2(&hex, key) == 0
		       ? 0
		       : -1;
}

static bool is_interrupted(ssize_t rc)
{
	return rc == GNUTLS_E_INTERRUPTED || rc == GNUTLS_E_AGAIN;
}

static int tls_start(struct pr_nbd_connection *c)
{
	static gnutls_psk_server_credentials_t credentials;
	int rc;

	if (gnutls_psk_allocate_server_credentials(&credentials) < 0 ||
	    gnutls_init(&session, GNUTLS_SERVER | GNUTLS_NO_TICKETS | GNUTLS_NO_SIGNAL) < 0)
		return -ENOMEM;
	gnutls_psk_set_server_credentials_function(credentials, key_find);
	if (gnutls_priority_set_direct(session, PRIORITIES, NULL) < 0 ||
	    gnutls_credentials_set(session, GNUTLS_CRD_PSK, credentials) < 0)
		return -EPROTO;
	gnutls_transport_set_int(session, c->fd);
	do
		rc = gnutls_handshake(session);
	while (is_interrupted(rc));
	if (rc < 0)
		(void)gnutls_alert_send_appropriate(session, rc);
	return rc < 0 ? -EKEYREJECTED : 0;
}

static int tls_receive(struct pr_nbd_connection *c, void *data, size_t len_bytes)
{
	for (size_t at = 0; at < len_bytes;) {
		const ssize_t count =
			gnutls_record_recv(session, (char *)data + at, len_bytes - at);

		if (count <= 0 && !is_interrupted(count))
			return -EPIPE;
		at += (size_t)MAX(count, 0);
	}
	return 0;
}

static int tls_send(struct pr_nbd_connection *c, const void *data, size_t len_bytes)
{
	for (size_t at = 0; at < len_bytes;) {
		const ssize_t count =
			gnutls_record_send(session, (const char *)data + at, len_bytes - at);

		if (count <= 0 && !is_interrupted(count))
			return -EPIPE;
		at += (size_t)MAX(count, 0);
	}
	return 0;
}

const struct pr_nbd_tls *pr_nbd_psk(const char *token)
{
	static const struct pr_nbd_tls tls = { tls_start, tls_receive, tls_send };

	hex_key = token;
	return &tls;
}
