/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/admission/join.c: who has no certificate finds the cluster of its token and no other; who has one
 * is known by it. */
#include "clusterd/admission/join.h"
#include "clusterd/admission/member.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clusterd/system/paths.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/admission/roles.h"
#include "common/cl_tls.h"

#define ADDRESS "127.74.0.3" /* of this test alone */

static char top[] = "/tmp/join_test.XXXXXX";
static struct cd_token token = { .port = CD_JOIN_PORT };
static int port_fd = -1;

/* A node's folder with certificates of the CA. */
static void node_make(const char *dir, const char *name, const char *ca_key, const char *ca)
{
	struct cd_role_pair pairs[CD_ROLES] = { 0 };
	json_t *csrs = NULL, *certs = NULL;
	char path[CD_PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", top, dir);
	setenv("HOLDFAST_STATE_DIR", path, 1);
	cd_path(path, sizeof(path), CD_DIR_STATE, "tls");
	CU_ASSERT_EQUAL_FATAL(cd_path_mkdirs(path, 0700), 0);
	CU_ASSERT_EQUAL_FATAL(cd_roles_ask(pairs, name, &csrs), 0);
	CU_ASSERT_EQUAL_FATAL(cd_roles_sign(csrs, ca_key, ca, name, 9, &certs), 0);
	CU_ASSERT_EQUAL_FATAL(cd_roles_take(pairs, certs, ca, name, 9), 0);
	CU_ASSERT_EQUAL_FATAL(cd_roles_write(pairs), 0);
	cd_path(path, sizeof(path), CD_DIR_STATE, "tls/ca.pem");
	CU_ASSERT_EQUAL_FATAL(cd_file_write(path, 0600, ca, strlen(ca)), 0);
	json_decref(csrs);
	json_decref(certs);
	cd_roles_free(pairs);
}

static void make(void)
{
	char *ca_key, *ca, *other_key, *other;

	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(top));
	CU_ASSERT_EQUAL_FATAL(cd_pki_ca_create("lab", &ca_key, &ca), 0);
	CU_ASSERT_EQUAL_FATAL(cd_pki_ca_create("lab", &other_key, &other), 0);
	CU_ASSERT_EQUAL_FATAL(cd_pki_fingerprint(ca, token.fingerprint), 0);
	node_make("n1", "n1", ca_key, ca);
	node_make("n2", "n2", ca_key, ca);
	node_make("stranger", "n2", other_key, other);
	free(ca_key);
	free(ca);
	free(other_key);
	free(other);
	port_fd = cl_tcp_listen(ADDRESS, CD_JOIN_PORT);
	CU_ASSERT_TRUE_FATAL(port_fd >= 0);
}

struct served {
	size_t answer_bytes; /* 0: a short one */
	unsigned hang_ups;   /* before a connection is served, as by a busy port */
	bool drops;	     /* the connection, after the request */
	int rc;
	char peer[64], request[32];
	uint64_t admission;
};

static void *serve(void *arg)
{
	struct served *served = arg;
	struct cd_join *join = NULL;
	char dir[64], *request = NULL;

	snprintf(dir, sizeof(dir), "%s/n1/tls", top);
	for (unsigned i = 0; i < served->hang_ups; i++)
		close(accept(port_fd, NULL, NULL));
	served->rc = cd_join_accept(accept(port_fd, NULL, NULL), dir, &join, &request);
	if (served->rc)
		return NULL;
	snprintf(served->peer, sizeof(served->peer), "%s", cl_tls_peer_name(cd_join_peer(join)));
	served->admission = cl_tls_peer_admission(cd_join_peer(join));
	snprintf(served->request, sizeof(served->request), "%s", request);
	free(request);
	if (served->answer_bytes) {
		char *answer = malloc(served->answer_bytes + 1);

		CU_ASSERT_PTR_NOT_NULL_FATAL(answer);
		memset(answer, 'a', served->answer_bytes);
		answer[served->answer_bytes] = '\0';
		served->rc = cd_join_answer(join, answer);
		free(answer);
		return NULL;
	}
	served->rc = cd_join_answer(join, served->drops ? NULL : "{\"ok\":true}");
	return NULL;
}

/* As the node of that folder, or with the token (NULL). */
static int ask(const char *node, struct served *served)
{
	char dir[64], *answer = NULL, *error = NULL;
	pthread_t thread;
	int rc;

	*served = (struct served){ .answer_bytes = served->answer_bytes,
				   .hang_ups = served->hang_ups,
				   .drops = served->drops };
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, serve, served), 0);
	snprintf(dir, sizeof(dir), "%s/%s/tls", top, node ? node : "");
	rc = node ? cd_join_ask_member(ADDRESS, dir, "hello", &answer, &error)
		  : cd_join_ask(ADDRESS, &token, "hello", &answer, &error);
	CU_ASSERT_TRUE_FATAL(rc == 0 || !served->hang_ups); /* the thread would wait forever */
	pthread_join(thread, NULL);
	if (rc == 0 && !served->answer_bytes)
		CU_ASSERT_STRING_EQUAL(answer, "{\"ok\":true}");
	if (rc == 0 && served->answer_bytes)
		CU_ASSERT_EQUAL(strlen(answer), served->answer_bytes);
	CU_ASSERT_EQUAL(rc != 0, error != NULL);
	free(answer);
	free(error);
	return rc;
}

static void a_joiner(void)
{
	struct served served = { 0 };

	make();
	CU_ASSERT_EQUAL(ask(NULL, &served), 0);
	CU_ASSERT_EQUAL(served.rc, 0);
	CU_ASSERT_STRING_EQUAL(served.peer, "");
	CU_ASSERT_STRING_EQUAL(served.request, "hello");
	/* The token of another cluster: its secret is not told. */
	token.fingerprint[7] ^= 1;
	CU_ASSERT_EQUAL(ask(NULL, &served), -EKEYREJECTED);
	CU_ASSERT_NOT_EQUAL(served.rc, 0);
	CU_ASSERT_STRING_EQUAL(served.request, "");
	token.fingerprint[7] ^= 1;
}

/* As n2 asks: with the certificates of its own state folder. */
static int member_ask(struct served *served, json_t **ret_answer, char *error, size_t cap_bytes)
{
	char dir[64];
	pthread_t thread;
	int rc;

	snprintf(dir, sizeof(dir), "%s/n2", top);
	setenv("HOLDFAST_STATE_DIR", dir, 1);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, serve, served), 0);
	rc = cd_member_ask(ADDRESS, "hello", ret_answer, error, cap_bytes);
	pthread_join(thread, NULL);
	return rc;
}

static void an_answer(void)
{
	struct served served = { 0 };
	char error[200] = "";
	json_t *answer;

	CU_ASSERT_EQUAL(member_ask(&served, &answer, error, sizeof(error)), 0);
	CU_ASSERT_STRING_EQUAL(served.peer, "n2");
	CU_ASSERT_TRUE(json_is_true(json_object_get(answer, "ok")));
	json_decref(answer);
	served = (struct served){ .answer_bytes = 7 };
	CU_ASSERT_EQUAL(member_ask(&served, &answer, error, sizeof(error)), -EBADMSG);
	CU_ASSERT_STRING_EQUAL(error, "invalid reply");
	CU_ASSERT_PTR_NULL(answer);
	/* Nobody listens there. */
	CU_ASSERT_TRUE(cd_member_ask("127.74.0.4", "hello", &answer, error, sizeof(error)) < 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "127.74.0.4"));
	CU_ASSERT_PTR_NULL(answer);
}

static void a_busy_port(void)
{
	struct pollfd next = { .fd = port_fd, .events = POLLIN };
	struct served served = { .hang_ups = 3 };

	CU_ASSERT_EQUAL(ask("n2", &served), 0);
	CU_ASSERT_EQUAL(ask(NULL, &served), 0);
	/* The request may have been carried out, so it is not sent again. */
	served = (struct served){ .drops = true };
	CU_ASSERT_NOT_EQUAL(ask("n2", &served), 0);
	CU_ASSERT_EQUAL(poll(&next, 1, 0), 0);
}

static void *drop_then_serve(void *arg)
{
	serve(&(struct served){ .drops = true });
	return serve(arg);
}

static void a_lost_answer(void)
{
	struct served served = { 0 };
	char *answer = NULL, *error = NULL;
	pthread_t thread;

	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, drop_then_serve, &served), 0);
	CU_ASSERT_EQUAL_FATAL(cd_join_ask(ADDRESS, &token, "hello", &answer, &error), 0);
	pthread_join(thread, NULL);
	CU_ASSERT_STRING_EQUAL(served.request, "hello");
	CU_ASSERT_PTR_NULL(error);
	free(answer);
}

static void *hang_up_forever(void *arg)
{
	for (;;)
		close(accept(port_fd, NULL, NULL));
	return arg;
}

static void a_port_that_stays_busy(void)
{
	char dir[64], *answer = NULL, *error = NULL;
	pthread_t thread;

	snprintf(dir, sizeof(dir), "%s/n2/tls", top);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, hang_up_forever, NULL), 0);
	CU_ASSERT_TRUE(cd_join_ask_member(ADDRESS, dir, "hello", &answer, &error) < 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(error ?: "", ADDRESS));
	pthread_cancel(thread);
	pthread_join(thread, NULL);
	free(error);
}

static void a_member(void)
{
	struct served served = { 0 };
	char cmd[64];

	CU_ASSERT_EQUAL(ask("n2", &served), 0);
	CU_ASSERT_STRING_EQUAL(served.peer, "n2");
	CU_ASSERT_EQUAL(served.admission, 9);
	/* What a member tells of itself may be long; what a joiner is told is not. */
	served.answer_bytes = CD_JOIN_FACTS_MAX;
	CU_ASSERT_EQUAL(ask("n2", &served), 0);
	served.answer_bytes = CD_JOIN_FACTS_MAX + 1;
	CU_ASSERT_NOT_EQUAL(ask("n2", &served), 0);
	served.answer_bytes = CD_JOIN_MESSAGE_MAX + 1;
	CU_ASSERT_EQUAL(ask(NULL, &served), -EMSGSIZE);
	served.answer_bytes = 0;
	/* It does not know us. */
	CU_ASSERT_EQUAL(ask("stranger", &served), -EKEYREJECTED);
	CU_ASSERT_NOT_EQUAL(served.rc, 0);
	close(port_fd);
	snprintf(cmd, sizeof(cmd), "rm -rf %s", top);
	CU_ASSERT_EQUAL(system(cmd), 0);
}

UNIT_MAIN("join", { "a joiner", a_joiner }, { "an answer", an_answer },
	  { "a busy port", a_busy_port }, { "a lost answer", a_lost_answer },
	  { "a port that stays busy", a_port_that_stays_busy }, { "a member", a_member })
