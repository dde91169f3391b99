/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The certificate of `clusterctl certificate set`. A client gets it if it is valid for the name or
 * address that the client has asked for. Other clients get the node's certificate, so scripts that
 * trust the cluster's CA keep working. The node's certificate comes from files, and changes when
 * the node joins or leaves a cluster, or with the cluster's keys.
 */
#ifndef CON_CERTIFICATE_H
#define CON_CERTIFICATE_H

#include <jansson.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <sys/stat.h>

struct con_certificate {
	json_int_t id; /* clusterd's; 0: none */
	EVP_PKEY *key;
	X509 *leaf;
	STACK_OF(X509) * issuers;
};

/* The node's certificate. */
struct con_node_certificate {
	const char *directory; /* with console.pem and console.key */
	SSL_CTX *context;
	bool hidden;	  /* by --certificate: only other nodes see this certificate */
	struct stat seen; /* of console.pem */
	bool failed;	  /* the latest attempt, which was logged */
};

/* The context borrows c. */
void con_certificate_offer(struct con_certificate *c, SSL_CTX *context);
/* Takes clusterd's answer to `certificate`. Open connections are not affected. */
void con_certificate_update(struct con_certificate *c, const json_t *answer);
/* Loads the files if console.pem was replaced. True: the certificate has changed. */
bool con_node_certificate_follow(struct con_node_certificate *node);

#endif
