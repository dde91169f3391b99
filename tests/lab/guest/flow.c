// SPDX-License-Identifier: GPL-2.0-or-later
/* Eats, gives or returns bytes over TCP as fast as it can; see flow.h. */
#include "tests/lab/guest/flow.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/lab/guest/load.h"

#define PIECE_BYTES 65536u

static int listen_fd = -1;

/* Until the other side has said all: how much that was, as 8 bytes. */
static void eat(int fd, char *buf)
{
	uint64_t total = 0;
	ssize_t n;

	while ((n = recv(fd, buf, PIECE_BYTES, 0)) > 0)
		total += (uint64_t)n;
	(void)send(fd, &total, sizeof(total), MSG_NOSIGNAL);
}

/* As long as the other side takes them. */
static void give(int fd, const char *buf)
{
	while (send(fd, buf, PIECE_BYTES, MSG_NOSIGNAL) > 0)
		;
}

static void back(int fd, char *buf)
{
	ssize_t n;

	while ((n = recv(fd, buf, PIECE_BYTES, 0)) > 0)
		for (ssize_t sent = 0, k; sent < n; sent += k) {
			k = send(fd, buf + sent, (size_t)(n - sent), MSG_NOSIGNAL);
			if (k <= 0)
				return;
		}
}

/* A fixed amount of work on a table of 1 MiB. */
static void compute(int fd)
{
	uint64_t table[1 << 17] = { 0 }, x = 1;

	for (unsigned i = 0; i < 200000000; i++) {
		x = x * 6364136223846793005u + 1442695040888963407u;
		table[x >> 47] += x;
	}
	(void)send(fd, table, sizeof(*table), MSG_NOSIGNAL);
}

static void *conn_run(void *arg)
{
	int fd = (int)(intptr_t)arg, one = 1;
	char *buf = calloc(1, PIECE_BYTES), what = 0;

	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
	if (buf && recv(fd, &what, 1, 0) == 1) {
		if (what == 'e')
			eat(fd, buf);
		else if (what == 'g')
			give(fd, buf);
		else if (what == 'b')
			back(fd, buf);
		else if (what == 'd')
			load_disk(fd);
		else if (what == 'm')
			load_memory(fd);
		else if (what == 'c')
			compute(fd);
	}
	free(buf);
	close(fd);
	return NULL;
}

static void *accept_run(void *arg)
{
	for (;;) {
		int fd = accept(listen_fd, NULL, NULL);
		pthread_t thread;

		if (fd < 0)
			continue;
		if (pthread_create(&thread, NULL, conn_run, (void *)(intptr_t)fd) == 0)
			(void)pthread_detach(thread);
		else
			close(fd);
	}
	return arg;
}

int flow_start(unsigned port)
{
	struct sockaddr_in addr = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
	pthread_t thread;
	int one = 1;

	listen_fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (listen_fd < 0)
		return -errno;
	(void)setsockopt(listen_fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
	if (bind(listen_fd, (struct sockaddr *)&addr, sizeof(addr)) < 0 || listen(listen_fd, 8) < 0)
		return -errno;
	return -pthread_create(&thread, NULL, accept_run, NULL);
}
