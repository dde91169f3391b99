/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See certificate.h. */
#include "console/certificate.h"

#include <limits.h>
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

static bool pair_use(SSL_CTX *context, const char *certificate_path, const char *key_path)
{
	BIO *certificate_file = BIO_new_file(certificate_path, "re");
	BIO *key_file = BIO_new_file(key_path, "re");
	struct con_certificate c = { 0 };
	unsigned char digest[EVP_MAX_MD_SIZE];
	unsigned len = 0;
	bool used;

	if (certificate_file && key_file) {
		c.leaf = PEM_read_bio_X509(certificate_file, NULL, NULL, NULL);
		c.key = PEM_read_bio_PrivateKey(key_file, NULL, NULL, "");
	}
	used = c.leaf && c.key && X509_digest(c.leaf, EVP_sha256(), digest, &len) == 1 &&
	       SSL_CTX_use_cert_and_key(context, c.leaf, c.key, NULL, 1) == 1;
	/* A client that resumed its TLS session would not see the new certificate. */
	if (used)
		(void)SSL_CTX_set_session_id_context(context, digest, len);
	certificate_free(&c);
	BIO_free(certificate_file);
	BIO_free(key_file);
	ERR_clear_error();
	return used;
}

bool con_node_certificate_follow(struct con_node_certificate *node)
{
	char certificate[PATH_MAX], key[PATH_MAX];
	struct stat now;

	(void)snprintf(certificate, sizeof(certificate), "%s/console.pem", node->directory);
	(void)snprintf(key, sizeof(key), "%s/console.key", node->directory);
	if (stat(certificate, &now) < 0 ||
	    (now.st_ino == node->seen.st_ino && now.st_mtim.tv_sec == node->seen.st_mtim.tv_sec &&
	     now.st_mtim.tv_nsec == node->seen.st_mtim.tv_nsec))
		return false;
	if (!node->hidden && !pair_use(node->context, certificate, key)) {
		if (!node->failed)
			cl_error("%s is not a certificate for %s; the previous one stays in use",
				 certificate, key);
		node->failed = true;
		return false;
	}
	if (node->seen.st_ino)
		cl_notice("the node's new certificate was loaded");
	node->seen = now;
	node->failed = false;
	return true;
}
