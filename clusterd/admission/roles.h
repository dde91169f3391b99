/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This node's certificates: a key and a certificate for each role, so that the key of one service
 * opens no other (docs/design/security.md#tls).  Keys are made on the node that uses them.
 * Blocking; any thread.
 */
#ifndef CD_ROLES_H
#define CD_ROLES_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "clusterd/core/objects.h"

#define CD_ROLES 5u

/* CL_TLS_ROLE_*: the names of the files, and the OU in the certificate. */
extern const char *const cd_role_names[CD_ROLES];

/* PEM texts, malloc'ed. */
struct cd_role_pair {
	char *cert, *key;
};

void cd_roles_free(struct cd_role_pair pairs[CD_ROLES]);
/* Makes the keys; *ret_csrs is {role: request}. 0 or -errno. */
int cd_roles_ask(struct cd_role_pair pairs[CD_ROLES], const char *node, json_t **ret_csrs);
/* The member's side: {role: certificate}.  -EBADMSG: not exactly one request per role. */
int cd_roles_sign(const json_t *csrs, const char *ca_key, const char *ca_cert, const char *node,
		  uint64_t admission, json_t **ret_certs);
/* Checks the certificates that came back against the keys.  -EBADMSG: not what was asked for. */
int cd_roles_take(struct cd_role_pair pairs[CD_ROLES], const json_t *certs, const char *ca_cert,
		  const char *node, uint64_t admission);
/* Writes the pairs to tls/ in the state folder, which exists; removes them. */
int cd_roles_write(const struct cd_role_pair pairs[CD_ROLES]);
void cd_roles_unlink(void);
/* Certificates are made anew when they end within so many days, and shown as ending soon. */
#define CD_CERTS_SOON_DAYS 182u
/*
 * A member from a release without roles has one certificate for everything: makes those that are
 * missing, not valid, end soon, or have no name for browsers.  That needs the CA's key: without it -ENOKEY, and error says what to do; one that only
 * ends soon is left as it is then.  Returns how many were made.
 */
int cd_roles_ensure(const char *node, uint64_t admission, char *error, size_t cap_bytes);
/* Until when they and the CA are good, and whether the CA's key is here. */
void cd_roles_look(struct core_certs *ret_certs);

#endif
