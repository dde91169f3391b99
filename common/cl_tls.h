/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mutual TLS 1.3, and nothing older, between nodes of one cluster: blocking, over a connected
 * stream socket.  Both sides hold a certificate of the cluster's own CA.  The caller checks with
 * cl_tls_peer_is() which node the peer is.
 *
 * Threads: credentials may be shared, and outlive their sessions; one thread may read a session
 * while another writes to it.
 */
#ifndef CL_TLS_H
#define CL_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

#include "common/cl_tcp.h"

struct cl_tls_creds;
struct cl_tls;

/*
 * What a certificate may be used for: the OU of its subject.  A service loads the pair of its role and accepts
 * only peers of the same role.
 */
#define CL_TLS_ROLE_CSVD    "csvd"    /* csvd's port */
#define CL_TLS_ROLE_CONSOLE "console" /* clusterd's console port */
#define CL_TLS_ROLE_JOIN    "join"    /* what a member presents at the join port, with the CA */
#define CL_TLS_ROLE_MIGRATION "migration" /* the tunnels of a migration */
#define CL_TLS_ROLE_NODE    "node"    /* no service of a node accepts it */
#define CL_TLS_ROLE_MAX	    16u
/*
 * The number of the admission that a certificate was made for: the serialNumber of its subject,
 * decimal.  Without one it is 0, as in all certificates from before level 3.
 */
#define CL_TLS_OID_ADMISSION "2.5.4.5"
#define CL_TLS_FINGERPRINT_BYTES 32u

/*
 * Loads dir/ca.pem, dir/ROLE.pem, dir/ROLE.key.  -EACCES if the key may be read
 * by others (mode beyond 0600); -EBADMSG if a file does not parse.  ret_error
 * (malloc'ed) says which file and why.
 */
int cl_tls_creds_load(const char *dir, const char *role, struct cl_tls_creds **ret_creds,
		      char **ret_error);
void cl_tls_creds_free(struct cl_tls_creds *creds);
/*
 * For a node without a certificate: trusts the CA with this SHA-256, which the peer must present as
 * the last of its chain.
 */
int cl_tls_creds_pin(const uint8_t fingerprint[CL_TLS_FINGERPRINT_BYTES], const char *role,
		     struct cl_tls_creds **ret_creds);
/*
 * For the role JOIN between clusters: accepts a chain that ends in any CA.  The caller must compare
 * cl_tls_peer_ca(), that CA's SHA-256, before it uses the session.
 */
void cl_tls_creds_foreign_set(struct cl_tls_creds *creds);
const uint8_t *cl_tls_peer_ca(const struct cl_tls *tls);
/* Reads the files again, for later handshakes.  On failure nothing changes. */
int cl_tls_creds_reload(struct cl_tls_creds *creds, const char *dir, char **ret_error);
/* Shuts down the sessions whose peer is no longer trusted; returns how many. */
unsigned cl_tls_creds_cut(struct cl_tls_creds *creds);
/*
 * True: certificates without a role are accepted too, for a cluster in which a node may run a release from before
 * roles.  Any thread; applies to later handshakes.
 */
void cl_tls_creds_roleless_set(struct cl_tls_creds *creds, bool accept);

/*
 * Handshake over fd within timeout_ms; the session takes over fd on success
 * only.  -EPROTO: the handshake failed, -EKEYREJECTED: the peer's certificate is
 * not of our CA or not of the role, -ETIMEDOUT.  Dates of certificates are ignored: a node whose
 * clock is wrong is still a node, and nothing in a cluster expires.
 */
int cl_tls_connect(struct cl_tls_creds *creds, int fd, int timeout_ms, struct cl_tls **ret_tls);
int cl_tls_accept(struct cl_tls_creds *creds, int fd, int timeout_ms, struct cl_tls **ret_tls);
/* The same, but also accepts a peer without a certificate or with one of another CA: its name is "". */
int cl_tls_accept_any(struct cl_tls_creds *creds, int fd, int timeout_ms, struct cl_tls **ret_tls);
/* Why this thread's last handshake was refused, in words; valid until its next. */
const char *cl_tls_refusal(void);
/*
 * Common name of the peer's certificate: the node name; lives as long as the session.  For people:
 * decisions need cl_tls_peer_is().
 */
const char *cl_tls_peer_name(const struct cl_tls *tls);
uint64_t cl_tls_peer_admission(const struct cl_tls *tls);
/*
 * True if the peer is the node of that name and its certificate is of that admission, which excludes
 * a machine that had the name before.  If not, cl_tls_refusal() says why.
 */
bool cl_tls_peer_is(const struct cl_tls *tls, const char *name, uint64_t admission);
int cl_tls_fd(const struct cl_tls *tls);

/* All of buf or an error: 0, -ETIMEDOUT (per call, from cl_tls_timeout_set), -EPIPE on end. */
int cl_tls_write(struct cl_tls *tls, const void *buf, size_t len_bytes);
int cl_tls_read(struct cl_tls *tls, void *buf, size_t len_bytes);
/* Waits for at least one byte and returns how many came, or -EPIPE on end, -ETIMEDOUT. */
ssize_t cl_tls_read_some(struct cl_tls *tls, void *buf, size_t cap_bytes);
/*
 * For a session that carries much: from now on many records share a system call.  A write still returns with all of it sent, but
 * reads take more from the socket than they return, so the descriptor no longer shows whether one would wait.  Once, while no other
 * thread uses the session.  0, or -ENOMEM and nothing has changed.
 */
int cl_tls_bulk(struct cl_tls *tls);
/* 0 = for ever (the default). */
void cl_tls_timeout_set(struct cl_tls *tls, int timeout_ms);
/* Wakes both directions with -EPIPE; safe from any thread. */
void cl_tls_shutdown(struct cl_tls *tls);
void cl_tls_free(struct cl_tls *tls);

#endif
