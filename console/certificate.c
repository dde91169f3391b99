/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See certificate.h. */
#include "console/certificate.h"

#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "common/cl_log.h"

static bool covers_address(X509 *leaf, int fd)
{
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} local = { .v6 = { 0 } };
	socklen_t len = sizeof(local);
	size_t skip;

	if (getsockname(fd, &local.any, &len) < 0)
		return false;
	if (local.any.sa_family == AF_INET)
		return X509_check_ip(leaf, (const unsigned char *)&local.v4.sin_addr, 4, 0) == 1;
	skip = IN6_IS_ADDR_V4MAPPED(&local.v6.sin6_addr) ? 12 : 0;
	return X509_check_ip(leaf, local.v6.sin6_addr.s6_addr + skip, 16 - skip, 0) == 1;
}

static int certificate_choose(SSL *ssl, void *arg)
{
	const struct con_certificate *c = arg;
	const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);

	if (!c->leaf || !(name ? X509_check_host(c->leaf, name, 0, 0, NULL) == 1
			       : covers_address(c->leaf, SSL_get_fd(ssl))))
		return 1;
	SSL_certs_clear(ssl); /* or the node's ECDSA certificate would stay beside an RSA one */
	return SSL_use_cert_and_key(ssl, c->leaf, c->key, c->issuers, 1);
}

void con_certificate_offer(struct con_certificate *c, SSL_CTX *context)
{
	SSL_CTX_set_cert_cb(context, certificate_choose, c);
}

static void certificate_free(struct con_certificate *c)
{
	EVP_PKEY_free(c->key);
	X509_free(c->leaf);
	sk_X509_pop_free(c->issuers, X509_free);
}

static bool pem_parse(const char *pem, struct con_certificate *c)
{
	BIO *in = BIO_new_mem_buf(pem, -1);

	if (!in)
		return false;
	c->key = PEM_read_bio_PrivateKey(in, NULL, NULL, "");
	(void)BIO_reset(in);
	c->leaf = PEM_read_bio_X509(in, NULL, NULL, NULL);
	c->issuers = sk_X509_new_null();
	for (X509 *issuer; c->issuers && (issuer = PEM_read_bio_X509(in, NULL, NULL, NULL));)
		sk_X509_push(c->issuers, issuer);
	BIO_free(in);
	ERR_clear_error();
	return c->key && c->leaf && c->issuers;
}

void con_certificate_update(struct con_certificate *c, const json_t *answer)
{
	const char *pem = json_string_value(json_object_get(answer, "pem"));
	struct con_certificate next = { .id = json_integer_value(json_object_get(answer, "id")) };

	if (!json_is_true(json_object_get(answer, "ok")) || next.id == c->id)
		return;
	if (pem && !pem_parse(pem, &next)) {
		cl_error("the installed certificate is unreadable; the previous one stays in use");
		certificate_free(&next);
		c->id = next.id;
		return;
	}
	cl_notice("the installed certificate was %s", pem ? "loaded" : "removed");
	certificate_free(c);
	*c = next;
}
