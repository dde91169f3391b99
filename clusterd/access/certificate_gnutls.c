/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See certificate.h. */
#include "clusterd/access/certificate.h"

#include <arpa/inet.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define CHAIN_MAX    16u
#define WARN_S	     (14l * 86400)
#define RSA_BITS_MIN 2048u
#define refuse(...)  (snprintf(c->out->error, sizeof(c->out->error), __VA_ARGS__), false)

struct check {
	gnutls_x509_privkey_t key;
	gnutls_x509_crt_t chain[CHAIN_MAX];
	unsigned count, ordered; /* the first `ordered` lead from the server towards the root */
	struct cd_certificate *out;
	struct core_access_record *record;
};

static bool texts_parse(struct check *c, const char *chain, const char *key)
{
	const gnutls_datum_t chain_data = { (unsigned char *)chain, (unsigned)strlen(chain) };
	const gnutls_datum_t key_data = { (unsigned char *)key, (unsigned)strlen(key) };
	unsigned count = CHAIN_MAX, bits = 0;

	if (gnutls_x509_crt_list_import(c->chain, &count, &chain_data, GNUTLS_X509_FMT_PEM, 0) <= 0)
		return refuse("the certificate is unreadable; expected PEM, which begins with "
			      "-----BEGIN CERTIFICATE-----");
	c->count = count;
	if (strstr(key, "ENCRYPTED"))
		return refuse("the key has a passphrase; remove it with `openssl pkey`");
	if (gnutls_x509_privkey_init(&c->key) < 0 ||
	    gnutls_x509_privkey_import(c->key, &key_data, GNUTLS_X509_FMT_PEM) < 0)
		return refuse("the key is unreadable; expected a PEM private key");
	if (gnutls_x509_privkey_get_pk_algorithm2(c->key, &bits) == GNUTLS_PK_RSA &&
	    bits < RSA_BITS_MIN)
		return refuse("the RSA key has %u bits; expected at least %u", bits, RSA_BITS_MIN);
	return true;
}

static bool has_key(gnutls_x509_crt_t certificate, gnutls_x509_privkey_t key)
{
	unsigned char a[64], b[64];
	size_t a_len = sizeof(a), b_len = sizeof(b);

	return gnutls_x509_crt_get_key_id(certificate, GNUTLS_KEYID_USE_SHA256, a, &a_len) == 0 &&
	       gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA256, b, &b_len) == 0 &&
	       memcmp(a, b, a_len) == 0;
}

static bool chain_order(struct check *c)
{
	for (unsigned i = 0; i < c->count;) {
		gnutls_x509_crt_t next = c->chain[i];

		if (c->ordered ? gnutls_x509_crt_check_issuer(c->chain[c->ordered - 1], next)
			       : has_key(next, c->key)) {
			c->chain[i] = c->chain[c->ordered];
			c->chain[c->ordered] = next;
			i = ++c->ordered;
		} else {
			i++;
		}
	}
	return c->ordered || refuse("the key belongs to none of the certificates");
}

/* Browsers and OpenSSL refuse these. The signature of a root is not checked by either. */
static bool signatures_check(struct check *c)
{
	for (unsigned i = 0; i < c->ordered; i++)
		if (!gnutls_x509_crt_check_issuer(c->chain[i], c->chain[i]) &&
		    !gnutls_sign_is_secure2(gnutls_x509_crt_get_signature_algorithm(c->chain[i]),
					    GNUTLS_SIGN_FLAG_SECURE_FOR_CERTS))
			return refuse("a certificate has a weak signature, such as SHA-1; expected "
				      "SHA-256 or better");
	return true;
}

static bool dates_read(struct check *c, time_t now_s)
{
	const time_t from_s = gnutls_x509_crt_get_activation_time(c->chain[0]);
	const time_t until_s = gnutls_x509_crt_get_expiration_time(c->chain[0]);
	char date[40] = "?";
	struct tm tm;

	if (now_s + 300 < from_s || now_s >= until_s) {
		if (gmtime_r(now_s < from_s ? &from_s : &until_s, &tm))
			strftime(date, sizeof(date), "%F %T UTC", &tm);
		return refuse("the certificate %s %s",
			      now_s < from_s ? "is not valid before" : "expired on", date);
	}
	c->record->expires_ms = 1000 * (uint64_t)until_s;
	/* ACME clients renew when a third of the lifetime is left. */
	c->record->warn_ms = 1000 * (uint64_t)(until_s - MIN(WARN_S, (until_s - from_s) / 5));
	return true;
}

static void subject_add(struct core_access_record *record, const char *name)
{
	size_t len = strlen(record->subjects);

	if (len + strlen(name) + 2 > sizeof(record->subjects))
		return;
	if (len)
		record->subjects[len++] = ' ';
	for (; *name; name++)
		record->subjects[len++] = (char)(*name > ' ' && *name <= '~' ? *name : '?');
	record->subjects[len] = '\0';
}

static bool subjects_read(struct check *c)
{
	c->record->subjects[0] = '\0';
	for (unsigned i = 0;; i++) {
		char name[256] = "", address[INET6_ADDRSTRLEN];
		size_t len = sizeof(name) - 1;
		const int type =
			gnutls_x509_crt_get_subject_alt_name(c->chain[0], i, name, &len, NULL);

		if (type < 0)
			break;
		if (type == GNUTLS_SAN_DNSNAME)
			subject_add(c->record, name);
		else if (type == GNUTLS_SAN_IPADDRESS &&
			 inet_ntop(len == 4 ? AF_INET : AF_INET6, name, address, sizeof(address)))
			subject_add(c->record, address);
	}
	return c->record->subjects[0] ||
	       refuse("the certificate has no subject alternative name, which browsers require");
}

static bool pem_write(struct check *c)
{
	char *pem = c->out->pem;
	size_t room = CD_CERTIFICATE_PEM_MAX;
	int rc = gnutls_x509_privkey_export_pkcs8(c->key, GNUTLS_X509_FMT_PEM, NULL,
						  GNUTLS_PKCS_PLAIN, pem, &room);

	for (unsigned i = 0; rc == 0 && i < c->ordered; i++) {
		room = CD_CERTIFICATE_PEM_MAX - strlen(pem) - 1;
		rc = gnutls_x509_crt_export(c->chain[i], GNUTLS_X509_FMT_PEM, pem + strlen(pem),
					    &room);
	}
	return rc == 0 || refuse("the key and the chain cannot be stored in %u bytes: %s",
				 CD_CERTIFICATE_PEM_MAX, gnutls_strerror(rc));
}

bool cd_certificate_check(const char *chain, const char *key, uint64_t wall_ms,
			  struct cd_certificate *ret, struct core_access_record *record)
{
	struct check c = { .out = memset(ret, 0, sizeof(*ret)), .record = record };
	const bool good = texts_parse(&c, chain, key) && chain_order(&c) && signatures_check(&c) &&
			  dates_read(&c, (time_t)(wall_ms / 1000)) && subjects_read(&c) &&
			  pem_write(&c);

	gnutls_x509_privkey_deinit(c.key);
	for (unsigned i = 0; i < c.count; i++)
		gnutls_x509_crt_deinit(c.chain[i]);
	return good;
}
