/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Credentials: what this side presents, and which CAs it trusts.  They can be reloaded while
 * sessions go on, and sessions whose peer is no longer trusted can be ended.
 */
#include "common/cl_tls_gnutls.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PRIORITY                                                                                   \
	"NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-128-GCM:+CHACHA20-POLY1305:+AES-256-GCM"

#define PAIR_TRIES    3
#define PAIR_AGAIN_MS 100

static int fail(char **ret_error, int err, const char *what, const char *path, const char *why)
{
	if (ret_error && asprintf(ret_error, "%s %s: %s", what, path, why) < 0)
		*ret_error = NULL;
	return -err;
}

static int key_mode_check(const char *path, char **ret_error)
{
	char why[96];
	struct stat st;

	if (stat(path, &st) < 0)
		return fail(ret_error, errno, "private key", path, strerror(errno));
	if (!(st.st_mode & 077))
		return 0;
	(void)snprintf(why, sizeof(why), "mode is %04o; expected 0600 or stricter",
		       (unsigned)(st.st_mode & 07777));
	return fail(ret_error, EACCES, "private key", path, why);
}

static struct cl_tls_keys *keys_new(void)
{
	struct cl_tls_keys *keys = calloc(1, sizeof(*keys));

	if (!keys)
		return NULL;
	keys->refs = 1;
	if (gnutls_certificate_allocate_credentials(&keys->cred) < 0) {
		free(keys);
		return NULL;
	}
	return keys;
}

struct cl_tls_keys *cl_tls_keys_get(struct cl_tls_creds *creds)
{
	struct cl_tls_keys *keys;

	pthread_mutex_lock(&creds->lock);
	keys = creds->keys;
	atomic_fetch_add(&keys->refs, 1);
	pthread_mutex_unlock(&creds->lock);
	return keys;
}

void cl_tls_keys_put(struct cl_tls_keys *keys)
{
	if (!keys || atomic_fetch_sub(&keys->refs, 1) != 1)
		return;
	gnutls_certificate_free_credentials(keys->cred);
	free(keys);
}

bool cl_tls_keys_trust(const struct cl_tls_keys *keys, gnutls_x509_crt_t crt)
{
	gnutls_x509_trust_list_t list;
	unsigned status = ~0u;

	gnutls_certificate_get_trust_list(keys->cred, &list);
	return list &&
	       gnutls_x509_trust_list_verify_crt(list, &crt, 1, GNUTLS_VERIFY_DISABLE_TIME_CHECKS,
						 &status, NULL) >= 0 &&
	       !status;
}

/*
 * Whoever joins has no CA yet and takes it from what a member shows: then the chain has it as its
 * last.  Of a file with more than one CA that is the first, which signed the pair.
 */
static int pair_load(struct cl_tls_keys *keys, const char *ca, const char *cert, const char *key,
		     bool with_ca)
{
	static const char end[] = "-----END CERTIFICATE-----\n";
	gnutls_datum_t texts[3] = { 0 }, chain = { 0 };
	const char *ca_end = NULL;
	int rc = gnutls_load_file(cert, &texts[0]);

	if (rc >= 0)
		rc = gnutls_load_file(key, &texts[1]);
	if (rc >= 0 && with_ca)
		rc = gnutls_load_file(ca, &texts[2]);
	if (rc >= 0 && with_ca)
		ca_end = memmem(texts[2].data, texts[2].size, end, strlen(end));
	if (ca_end)
		texts[2].size = (unsigned)(ca_end - (char *)texts[2].data + strlen(end));
	if (rc >= 0) {
		chain.size = texts[0].size + texts[2].size;
		chain.data = gnutls_malloc(chain.size + 1u);
		rc = chain.data ? 0 : GNUTLS_E_MEMORY_ERROR;
	}
	if (rc >= 0) {
		memcpy(chain.data, texts[0].data, texts[0].size);
		if (texts[2].size)
			memcpy(chain.data + texts[0].size, texts[2].data, texts[2].size);
		rc = gnutls_certificate_set_x509_key_mem(keys->cred, &chain, &texts[1],
							 GNUTLS_X509_FMT_PEM);
	}
	if (texts[1].data)
		gnutls_memset(texts[1].data, 0, texts[1].size);
	for (unsigned i = 0; i < 3; i++)
		gnutls_free(texts[i].data);
	gnutls_free(chain.data);
	return rc;
}

static int keys_load(const char *dir, const char *role, struct cl_tls_keys **ret_keys,
		     char **ret_error)
{
	char ca[PATH_MAX], cert[PATH_MAX], key[PATH_MAX];
	struct cl_tls_keys *keys;
	int rc;

	(void)snprintf(ca, sizeof(ca), "%s/ca.pem", dir);
	(void)snprintf(cert, sizeof(cert), "%s/%s.pem", dir, role);
	(void)snprintf(key, sizeof(key), "%s/%s.key", dir, role);
	rc = key_mode_check(key, ret_error);
	if (rc)
		return rc;
	keys = keys_new();
	if (!keys)
		return -ENOMEM;
	rc = gnutls_certificate_set_x509_trust_file(keys->cred, ca, GNUTLS_X509_FMT_PEM);
	if (rc < 1) {
		cl_tls_keys_put(keys);
		return fail(ret_error, EBADMSG, "CA certificate", ca,
			    rc ? gnutls_strerror(rc) : "contains no certificate");
	}
	/* A pair that is being replaced is half new for a moment. */
	for (int i = 0; i < PAIR_TRIES; i++) {
		rc = pair_load(keys, ca, cert, key, strcmp(role, CL_TLS_ROLE_JOIN) == 0);
		if (rc >= 0)
			break;
		(void)poll(NULL, 0, PAIR_AGAIN_MS);
	}
	if (rc < 0) {
		cl_tls_keys_put(keys);
		return fail(ret_error, EBADMSG, "certificate", cert, gnutls_strerror(rc));
	}
	*ret_keys = keys;
	return 0;
}

/* Takes keys over. */
static int creds_new(struct cl_tls_keys *keys, const char *role, struct cl_tls_creds **ret_creds,
		     char **ret_error)
{
	struct cl_tls_creds *creds = calloc(1, sizeof(*creds));
	int rc;

	if (!creds) {
		cl_tls_keys_put(keys);
		return -ENOMEM;
	}
	pthread_mutex_init(&creds->lock, NULL);
	creds->keys = keys;
	(void)snprintf(creds->role, sizeof(creds->role), "%s", role);
	rc = gnutls_priority_init(&creds->priority, PRIORITY, NULL);
	if (rc < 0) {
		cl_tls_creds_free(creds);
		return fail(ret_error, EPROTO, "TLS priority", PRIORITY, gnutls_strerror(rc));
	}
	*ret_creds = creds;
	return 0;
}

int cl_tls_creds_load(const char *dir, const char *role, struct cl_tls_creds **ret_creds,
		      char **ret_error)
{
	struct cl_tls_keys *keys;
	int rc;

	if (ret_error)
		*ret_error = NULL;
	rc = keys_load(dir, role, &keys, ret_error);
	return rc ? rc : creds_new(keys, role, ret_creds, ret_error);
}

int cl_tls_creds_pin(const uint8_t fingerprint[CL_TLS_FINGERPRINT_BYTES], const char *role,
		     struct cl_tls_creds **ret_creds)
{
	struct cl_tls_keys *keys = keys_new();
	int rc = keys ? creds_new(keys, role, ret_creds, NULL) : -ENOMEM;

	if (rc)
		return rc;
	(*ret_creds)->pinned = true;
	memcpy((*ret_creds)->fingerprint, fingerprint, CL_TLS_FINGERPRINT_BYTES);
	return 0;
}

int cl_tls_creds_reload(struct cl_tls_creds *creds, const char *dir, char **ret_error)
{
	struct cl_tls_keys *keys, *old;
	int rc;

	*ret_error = NULL;
	rc = keys_load(dir, creds->role, &keys, ret_error);
	if (rc)
		return rc;
	pthread_mutex_lock(&creds->lock);
	old = creds->keys;
	creds->keys = keys;
	pthread_mutex_unlock(&creds->lock);
	cl_tls_keys_put(old);
	return 0;
}

unsigned cl_tls_creds_cut(struct cl_tls_creds *creds)
{
	unsigned cut = 0;

	pthread_mutex_lock(&creds->lock);
	for (struct cl_tls *tls = creds->sessions; tls; tls = tls->next) {
		if (!tls->crt || cl_tls_keys_trust(creds->keys, tls->crt))
			continue;
		cl_tls_shutdown(tls);
		cut++;
	}
	pthread_mutex_unlock(&creds->lock);
	return cut;
}

void cl_tls_creds_free(struct cl_tls_creds *creds)
{
	if (!creds)
		return;
	cl_tls_keys_put(creds->keys);
	if (creds->priority)
		gnutls_priority_deinit(creds->priority);
	pthread_mutex_destroy(&creds->lock);
	free(creds);
}

void cl_tls_creds_roleless_set(struct cl_tls_creds *creds, bool taken)
{
	atomic_store(&creds->roleless, taken);
}
