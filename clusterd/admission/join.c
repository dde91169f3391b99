/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Messages of the join port; see join.h.  A message is a u32 length, little-endian, and so many
 * bytes of JSON.
 */
#include "clusterd/admission/join.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_tls.h"
#include "common/cl_wire.h"

#define RETRY_MS     250u
#define JOINER_TRIES 120u /* 15 other nodes may be joining */
#define MEMBER_TRIES 20u  /* longer than a silent connection keeps its place (admit.c) */

struct cd_join {
	struct cl_tls_creds *creds;
	struct cl_tls *tls;
};

static void join_free(struct cd_join *join)
{
	if (!join)
		return;
	cl_tls_free(join->tls);
	cl_tls_creds_free(join->creds);
	free(join);
}

static int message_send(struct cl_tls *tls, const char *text)
{
	size_t len = strlen(text);
	uint8_t head[4];
	struct cl_writer w;
	int rc;

	if (len > CD_JOIN_FACTS_MAX)
		return -EMSGSIZE;
	cl_writer_init(&w, head, sizeof(head));
	cl_write_u32(&w, (uint32_t)len);
	rc = cl_tls_write(tls, head, sizeof(head));
	return rc < 0 ? rc : cl_tls_write(tls, text, len);
}

static int message_receive(struct cl_tls *tls, uint32_t max_bytes, char **ret_text)
{
	uint8_t head[4];
	struct cl_reader r;
	uint32_t len;
	char *text;
	int rc = cl_tls_read(tls, head, sizeof(head));

	if (rc < 0)
		return rc;
	cl_reader_init(&r, head, sizeof(head));
	len = cl_read_u32(&r);
	if (len > max_bytes)
		return -EMSGSIZE;
	text = malloc(len + 1u);
	if (!text)
		return -ENOMEM;
	rc = cl_tls_read(tls, text, len);
	text[len] = '\0';
	if (rc == 0 && strlen(text) != len)
		rc = -EBADMSG;
	if (rc < 0) {
		free(text);
		return rc;
	}
	*ret_text = text;
	return 0;
}

/* ---- a member ------------------------------------------------------------------------------- */

int cd_join_accept(int fd, const char *tls_dir, struct cd_join **ret_join, char **ret_request)
{
	struct cd_join *join = calloc(1, sizeof(*join));
	int rc = join ? cl_tls_creds_load(tls_dir, CL_TLS_ROLE_JOIN, &join->creds, NULL) : -ENOMEM;

	if (rc == 0)
		rc = cl_tls_accept_any(join->creds, fd, CD_JOIN_TIMEOUT_MS, &join->tls);
	if (rc < 0)
		close(fd);
	if (rc == 0) {
		cl_tls_timeout_set(join->tls, CD_JOIN_TIMEOUT_MS);
		rc = message_receive(join->tls, CD_JOIN_MESSAGE_MAX, ret_request);
	}
	if (rc < 0) {
		join_free(join);
		return rc;
	}
	*ret_join = join;
	return 0;
}

const struct cl_tls *cd_join_peer(const struct cd_join *join)
{
	return join->tls;
}

int cd_join_answer(struct cd_join *join, const char *answer)
{
	int rc = answer ? message_send(join->tls, answer) : 0;

	join_free(join);
	return rc;
}

/* ---- who asks ------------------------------------------------------------------------------- */

static int fail(char **ret_error, int rc, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

static int fail(char **ret_error, int rc, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	if (vasprintf(ret_error, format, ap) < 0)
		*ret_error = NULL;
	va_end(ap);
	return rc;
}

struct whom {
	const char *address;
	unsigned port;
	struct cl_tls_creds *creds; /* taken over */
	uint32_t answer_max;
	unsigned tries;
	bool idempotent; /* the request may arrive twice */
};

static int ask_once(const struct whom *whom, const char *request, bool *ret_sent, char **ret_answer,
		    char **ret_error)
{
	struct cl_tls *tls = NULL;
	int fd = cl_tcp_connect(whom->address, whom->port, CD_JOIN_TIMEOUT_MS), rc = fd;

	if (fd < 0)
		fail(ret_error, fd, "%s port %u: %s", whom->address, whom->port, strerror(-fd));
	else
		rc = cl_tls_connect(whom->creds, fd, CD_JOIN_TIMEOUT_MS, &tls);
	if (fd >= 0 && rc < 0) {
		close(fd);
		fail(ret_error, rc, "%s port %u: %s", whom->address, whom->port,
		     cl_tls_refusal());
	}
	*ret_sent = rc == 0;
	if (rc == 0) {
		cl_tls_timeout_set(tls, CD_JOIN_ANSWER_MS);
		rc = message_send(tls, request);
		if (rc == 0)
			rc = message_receive(tls, whom->answer_max, ret_answer);
		if (rc < 0)
			fail(ret_error, rc, "%s port %u: no answer to the request: %s", whom->address,
			     whom->port, strerror(-rc));
	}
	cl_tls_free(tls);
	return rc;
}

/* The port takes only a few handshakes at a time, and closes further connections (cl_gate.h). */
static int ask(const struct whom *whom, const char *request, char **ret_answer, char **ret_error)
{
	bool sent;
	int rc;

	for (unsigned tries = 1;; tries++) {
		rc = ask_once(whom, request, &sent, ret_answer, ret_error);
		if ((rc != -ECONNRESET && rc != -EPIPE) || (sent && !whom->idempotent) ||
		    tries == whom->tries)
			break;
		free(*ret_error);
		*ret_error = NULL;
		usleep(RETRY_MS * 1000);
	}
	cl_tls_creds_free(whom->creds);
	return rc;
}

int cd_join_ask(const char *address, const struct cd_token *token, const char *request,
		char **ret_answer, char **ret_error)
{
	struct cl_tls_creds *creds;
	int rc = cl_tls_creds_pin(token->fingerprint, CL_TLS_ROLE_JOIN, &creds);

	*ret_error = NULL;
	if (rc < 0)
		return fail(ret_error, rc, "%s", strerror(-rc));
	rc = ask(&(struct whom){ address, token->port, creds, CD_JOIN_MESSAGE_MAX, JOINER_TRIES, true },
		 request, ret_answer, ret_error);
	if (rc == -EKEYREJECTED) {
		free(*ret_error);
		fail(ret_error, rc,
		     "%s port %u: the certificate is not a join certificate of the cluster that "
		     "issued the token",
		     address, token->port);
	}
	return rc;
}

int cd_join_ask_member(const char *address, const char *tls_dir, const char *request,
		       char **ret_answer, char **ret_error)
{
	struct cl_tls_creds *creds;
	int rc = cl_tls_creds_load(tls_dir, CL_TLS_ROLE_JOIN, &creds, ret_error);

	return rc < 0 ? rc :
			ask(&(struct whom){ address, CD_JOIN_PORT, creds, CD_JOIN_FACTS_MAX,
					    MEMBER_TRIES, false },
			    request, ret_answer, ret_error);
}
