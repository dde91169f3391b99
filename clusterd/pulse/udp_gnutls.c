/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends and receives authenticated pulses on all links, and the pings of BMCs. Never blocks. */
#include <errno.h>
#include <gnutls/crypto.h>
#include <string.h>
#include <sys/socket.h>

#include "clusterd/pulse/pulsed.h"
#include "clusterd/system/clock.h"
#include "common/cl_cleanup.h"

#define TAG_BYTES      32u
#define DATAGRAM_BYTES (PULSE_MESSAGE_BYTES + TAG_BYTES)

static int socket_open(int family)
{
	/* Datagrams that wait for ARP on a dead link must leave space for the other links. */
	const int on = 1, buffer_bytes = 8 << 20, priority = 6;
	CL_CLEANUP_CLOSE int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const union pulse_address any = { .v6 = { .sin6_family = family,
						  .sin6_port = htons(PULSE_PORT) } };

	if (fd < 0 ||
	    (family == AF_INET6 &&
	     setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on)) < 0) ||
	    bind(fd, &any.any, sizeof(any)) < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &buffer_bytes, sizeof(buffer_bytes));
	(void)setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority));
	return cl_steal_fd(&fd);
}

int pulsed_sockets_open(struct pulsed *d)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(d->sockets); i++) {
		const int fd = socket_open(i ? AF_INET6 : AF_INET);

		if (fd < 0 && fd != -EAFNOSUPPORT)
			return fd;
		d->sockets[i] = fd < 0 ? -1 : fd;
	}
	return 0;
}

static bool tag_make(const struct pulsed *d, const uint8_t *message, uint8_t ret_tag[TAG_BYTES])
{
	return gnutls_hmac_fast(GNUTLS_MAC_SHA256, d->config.secret, sizeof(d->config.secret),
				message, PULSE_MESSAGE_BYTES, ret_tag) == 0;
}

/* A datagram that cannot be sent is like one that the network loses. */
static void send_to(const struct pulsed *d, const union pulse_address *to, const void *data,
		    size_t len_bytes)
{
	if (to->any.sa_family)
		(void)sendto(d->sockets[to->any.sa_family == AF_INET6], data, len_bytes, 0,
			     &to->any, sizeof(*to));
}

void pulsed_send(struct pulsed *d, uint64_t now_ms)
{
	uint8_t data[DATAGRAM_BYTES];
	struct pulse_message m;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		if (pulse_bmc_due(&d->pulse, now_ms, id)) {
			pulse_ping_encode(id, data);
			send_to(d, &d->config.bmcs[id], data, PULSE_PING_BYTES);
		}
		if (!pulse_compose(&d->pulse, now_ms, id, &m))
			continue;
		pulse_message_encode(&m, data);
		if (!tag_make(d, data, data + PULSE_MESSAGE_BYTES))
			continue;
		for (unsigned link = 0; link < CORE_LINKS_MAX; link++)
			send_to(d, &d->config.links[id][link], data, sizeof(data));
	}
}

static bool same_host(const union pulse_address *a, const union pulse_address *b)
{
	if (a->any.sa_family != b->any.sa_family)
		return false;
	return a->any.sa_family == AF_INET ? a->v4.sin_addr.s_addr == b->v4.sin_addr.s_addr
					   : IN6_ARE_ADDR_EQUAL(&a->v6.sin6_addr, &b->v6.sin6_addr);
}

bool pulsed_receive(struct pulsed *d, int fd)
{
	uint8_t data[DATAGRAM_BYTES + 1], tag[TAG_BYTES];
	union pulse_address from = { .v6 = { 0 } };
	socklen_t from_bytes = sizeof(from);
	const ssize_t len = recvfrom(fd, data, sizeof(data), 0, &from.any, &from_bytes);
	struct pulse_message m;
	int node;

	if (len < 0)
		return false;
	node = pulse_pong_decode(data, (size_t)len);
	if (node > 0 && same_host(&from, &d->config.bmcs[node]))
		pulse_bmc_answer(&d->pulse, cd_now_ms(), (uint8_t)node);
	else if (len == DATAGRAM_BYTES && tag_make(d, data, tag) &&
		 gnutls_memcmp(tag, data + PULSE_MESSAGE_BYTES, TAG_BYTES) == 0 &&
		 pulse_message_decode(data, PULSE_MESSAGE_BYTES, &m) == 0)
		pulse_receive(&d->pulse, cd_now_ms(), &m);
	else
		d->pulse.view.counts.rejected++;
	return true;
}
