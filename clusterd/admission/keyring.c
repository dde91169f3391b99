/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The CAs of this node; see keyring.h. */
#include "clusterd/admission/keyring.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/admission/roles.h"
#include "clusterd/corosync/corosync_files_exec.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define NAME_BYTES 8u /* of the fingerprint, in names of files */
#define NEXT	   "next-"

static void file_path(char path[CD_PATH_MAX], const char *name)
{
	cd_path(path, CD_PATH_MAX, CD_DIR_STATE, "tls/%s", name);
}

static void next_path(char path[CD_PATH_MAX], const uint8_t ca[CD_FINGERPRINT_BYTES],
		      const char *suffix)
{
	char hex[2 * NAME_BYTES + 1];

	cd_hex_encode(ca, NAME_BYTES, hex);
	cd_path(path, CD_PATH_MAX, CD_DIR_STATE, "tls/" NEXT "%s.%s", hex, suffix);
}

static int put(const char *path, const char *text)
{
	return cd_file_write(path, 0600, text, strlen(text));
}

static bool is_ca(const char *cert, const uint8_t ca[CD_FINGERPRINT_BYTES])
{
	uint8_t fingerprint[CD_FINGERPRINT_BYTES];

	return cd_pki_fingerprint(cert, fingerprint) == 0 &&
	       memcmp(fingerprint, ca, sizeof(fingerprint)) == 0;
}

/* Of ca.pem: the first certificate, and whether the other is that CA.  first is malloc'ed. */
static int trusted_read(const uint8_t ca[CD_FINGERPRINT_BYTES], char **ret_first, bool *ret_second)
{
	static const char end[] = "-----END CERTIFICATE-----\n";
	char path[CD_PATH_MAX], *text, *rest;
	int rc;

	file_path(path, "ca.pem");
	rc = cd_file_read(path, 2 * CD_PEM_MAX, &text, NULL);
	if (rc < 0)
		return rc;
	rest = strstr(text, end);
	if (!rest) {
		free(text);
		return -EBADMSG;
	}
	rest += strlen(end);
	*ret_second = is_ca(rest, ca);
	*rest = '\0';
	*ret_first = text;
	return 0;
}

static int trusted_write(const char *first, const char *second)
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[CD_PATH_MAX];

	file_path(path, "ca.pem");
	if (asprintf(&text, "%s%s", first, second) < 0) {
		text = NULL;
		return -ENOMEM;
	}
	return put(path, text);
}

int cd_keyring_take(const uint8_t ca[CD_FINGERPRINT_BYTES], const char *cert, const char *key)
{
	char path[CD_PATH_MAX];
	int rc;

	if (!is_ca(cert, ca) || cd_pki_ca_check(cert, key) < 0)
		return -EBADMSG;
	/* The certificate last: where it is, the key is. */
	next_path(path, ca, "key");
	rc = put(path, key);
	if (rc < 0)
		return rc;
	next_path(path, ca, "pem");
	return put(path, cert);
}

int cd_keyring_make(const char *cluster, uint8_t ret_ca[CD_FINGERPRINT_BYTES])
{
	char *key = NULL, *cert = NULL;
	int rc = cd_pki_ca_create(cluster, &key, &cert);

	if (rc == 0)
		rc = cd_pki_fingerprint(cert, ret_ca);
	if (rc == 0)
		rc = cd_keyring_take(ret_ca, cert, key);
	cl_secret_free(key);
	free(cert);
	return rc;
}

int cd_keyring_give(const uint8_t ca[CD_FINGERPRINT_BYTES], char **ret_cert, char **ret_key)
{
	char path[CD_PATH_MAX], *cert = NULL, *key = NULL;

	next_path(path, ca, "pem");
	if (cd_file_read(path, CD_PEM_MAX, &cert, NULL) == 0) {
		next_path(path, ca, "key");
		if (cd_file_read(path, CD_PEM_MAX, &key, NULL) == 0 && is_ca(cert, ca)) {
			*ret_cert = cert;
			*ret_key = key;
			return 0;
		}
	}
	free(cert);
	cl_secret_free(key);
	return -ENOKEY;
}

/* Nothing of a change that is over, or was given up before it; one made since may be of the next.
 */
static void next_unlink(const uint8_t ca[CD_FINGERPRINT_BYTES])
{
	char path[CD_PATH_MAX];
	struct dirent *entry;
	struct stat own, st;
	DIR *dir;

	next_path(path, ca, "pem");
	if (stat(path, &own) < 0)
		return;
	file_path(path, "");
	dir = opendir(path);
	while (dir && (entry = readdir(dir))) {
		if (strncmp(entry->d_name, NEXT, strlen(NEXT)) != 0)
			continue;
		file_path(path, entry->d_name);
		if (stat(path, &st) == 0 && (st.st_mtim.tv_sec < own.st_mtim.tv_sec ||
					     (st.st_mtim.tv_sec == own.st_mtim.tv_sec &&
					      st.st_mtim.tv_nsec <= own.st_mtim.tv_nsec)))
			unlink(path);
	}
	if (dir)
		closedir(dir);
}

/*
 * The key first: until ca.pem names the new CA first nothing is signed with it.  Then the pairs,
 * which are made anew because the first CA has not signed them; others trust both.
 */
static int show(const char *cert, const char *key, const char *old)
{
	char path[CD_PATH_MAX];
	int rc;

	file_path(path, "ca.key");
	rc = put(path, key);
	return rc < 0 ? rc : trusted_write(cert, old);
}

/* corosync's key follows from the CA's: whoever has the one has the other anyway, and it need not be handed out. */
static int authkey_next(unsigned char ret_authkey[CD_AUTHKEY_BYTES])
{
	char path[CD_PATH_MAX], *key = NULL, *text = NULL;
	int rc;

	file_path(path, "ca.key");
	rc = cd_file_read(path, CD_PEM_MAX, &key, NULL);
	for (unsigned i = 0; i < CD_AUTHKEY_BYTES && rc == 0; i += 32) {
		if (asprintf(&text, "holdfast corosync authkey %u\n%s", i, key) < 0)
			abort();
		cd_pki_sha256(text, strlen(text), ret_authkey + i);
		cl_secret_free(text);
	}
	cl_secret_free(key);
	return rc;
}

/* The running corosync goes by the old one until it is reloaded. */
static int authkey_write(void)
{
	unsigned char authkey[CD_AUTHKEY_BYTES];
	char path[CD_PATH_MAX];
	int rc = authkey_next(authkey);

	cd_path(path, sizeof(path), CD_DIR_COROSYNC, "authkey");
	if (rc == 0)
		rc = cd_file_write(path, 0400, authkey, sizeof(authkey));
	explicit_bzero(authkey, sizeof(authkey));
	return rc;
}

int cd_keyring_ring(bool next, uint8_t ret_mark[CD_FINGERPRINT_BYTES])
{
	unsigned char authkey[CD_AUTHKEY_BYTES];
	char path[CD_PATH_MAX], *text;
	size_t len_bytes;
	int rc;

	if (next) {
		rc = authkey_next(authkey);
		if (rc == 0)
			cd_pki_sha256(authkey, sizeof(authkey), ret_mark);
		explicit_bzero(authkey, sizeof(authkey));
		return rc;
	}
	cd_path(path, sizeof(path), CD_DIR_COROSYNC, "authkey");
	rc = cd_file_read(path, CD_AUTHKEY_BYTES, &text, &len_bytes);
	if (rc < 0)
		return rc;
	cd_pki_sha256(text, len_bytes, ret_mark);
	explicit_bzero(text, len_bytes);
	free(text);
	return 0;
}

int cd_keyring_ring_take(const uint8_t mark[CD_FINGERPRINT_BYTES])
{
	uint8_t own[CD_FINGERPRINT_BYTES];

	if (cd_keyring_ring(false, own) == 0 && memcmp(own, mark, sizeof(own)) == 0)
		return 0;
	if (cd_keyring_ring(true, own) == 0 && memcmp(own, mark, sizeof(own)) == 0)
		return authkey_write();
	return -ENOKEY;
}

int cd_keyring_step(enum core_keys_step step, const uint8_t ca[CD_FINGERPRINT_BYTES],
		    const char *node, uint64_t admission, char *error, size_t cap_bytes)
{
	CL_CLEANUP_FREE char *first = NULL, *cert = NULL;
	char *key = NULL;
	bool second, shown;
	int rc = trusted_read(ca, &first, &second);

	shown = rc == 0 && is_ca(first, ca);
	if (rc == 0 && !shown)
		rc = cd_keyring_give(ca, &cert, &key);
	if (rc == 0 && !shown && !second)
		rc = trusted_write(first, cert);
	if (rc == 0 && !shown && step >= CORE_KEYS_SHOW) {
		rc = show(cert, key, first);
		shown = rc == 0;
	}
	cl_secret_free(key);
	if (rc < 0) {
		snprintf(error, cap_bytes, "%s/tls: %s", cd_path_dir(CD_DIR_STATE),
			 rc == -ENOKEY ? "the new CA is missing" : strerror(-rc));
		return rc;
	}
	if (shown && cd_roles_ensure(node, admission, error, cap_bytes) < 0)
		return -EIO;
	if (step < CORE_KEYS_ONLY)
		return 0;
	rc = authkey_write();
	if (rc == 0)
		rc = trusted_write(cert ? cert : first, "");
	if (rc < 0)
		snprintf(error, cap_bytes, "the old keys cannot be replaced: %s", strerror(-rc));
	else
		next_unlink(ca);
	return rc;
}
