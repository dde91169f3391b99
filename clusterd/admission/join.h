/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The join port (CD_JOIN_PORT, docs/formats/join.md): one request and one answer over TLS 1.3.  The
 * member shows its certificate and the CA's.
 *
 * A joiner has no certificate yet and trusts only the CA fingerprint in its token.  It proves
 * itself by the token's secret, which it sends only after that check.  A member that asks another
 * shows its certificate. Blocking: workers only.
 */
#ifndef CD_JOIN_H
#define CD_JOIN_H

#include <stddef.h>

#include "clusterd/admission/token.h"

#define CD_JOIN_PORT	    7400u
#define CD_JOIN_VERSION	    2 /* of the request: since 2 it asks for one certificate per role */
#define CD_JOIN_MESSAGE_MAX 65536u
#define CD_JOIN_FACTS_MAX   (8u << 20) /* of a member's answer to another member */
#define CD_JOIN_TIMEOUT_MS  20000
/* The member may have to replicate the admission first. */
#define CD_JOIN_ANSWER_MS 90000

/* Sent by a member instead of a join request: am I still a member? */
#define CD_ASK_MEMBER "{\"version\":2,\"ask\":\"member\"}"

/* ... or: send me the new CA with this fingerprint (hex), and its key. */
#define CD_ASK_KEYS "{\"version\":2,\"ask\":\"keys\",\"ca\":\"%s\"}"

/* ... or one of validate/question.h, with more members for some. */
#define CD_ASK_QUESTION "{\"version\":2,\"ask\":\"%s\"%s}"

struct cd_join;
struct cl_tls;

/*
 * Member: TLS handshake on fd (taken over) with tls_dir's join.pem, join.key and
 * ca.pem, then reads the request (malloc'ed text).  0 or -errno.
 */
int cd_join_accept(int fd, const char *tls_dir, struct cd_join **ret_join, char **ret_request);
/* The peer; its name is "" if it showed no certificate. */
const struct cl_tls *cd_join_peer(const struct cd_join *join);
/* Sends the answer; closes and frees join in any case. NULL answer: only closes. */
int cd_join_answer(struct cd_join *join, const char *answer);

/*
 * Joiner: connects, checks that the peer's chain ends in the CA of the token and
 * sends request; waits for the answer.  -EKEYREJECTED: another CA, or not the role join. *ret_error
 * says what and where.
 */
int cd_join_ask(const char *address, const struct cd_token *token, const char *request,
		char **ret_answer, char **ret_error);
/* The same by a member, with tls_dir's certificates.  -EKEYREJECTED: one side does not know the
 * other's CA. */
int cd_join_ask_member(const char *address, const char *tls_dir, const char *request,
		       char **ret_answer, char **ret_error);

#endif
