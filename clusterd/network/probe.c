/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each second, a node sends a small and a full-size probe on each segment, and says in them whom it
 * hears. A segment works if one peer and this node hear each other at full size.
 *
 * Probes enter and leave a bridge by a tap, as a guest's frames do, so they meet the same VLAN
 * filter, firewall and VLAN devices. Only the probes of a host network use a UDP socket.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "clusterd/network/node_int.h"
#include "clusterd/network/probe_frame.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/thread.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define TICK_MS	  500u
#define HEARD_MS  2500u
#define SILENT_MS 5000u
#define IS_TAP	  (1ull << 32) /* beside the descriptor in an epoll event */

struct segment {
	uint64_t id; /* first */
	uint64_t settings, since_ms, looped_ms;
	uint64_t heard_ms[2][CL_NODES_MAX], mutual_ms[2];
	core_nodes peers;
	uint16_t tag;
	int tap_fd; /* 0: a host network; -1: the tap is not open */
};

static struct {
	pthread_mutex_t lock;
	struct segment *list; /* sorted by id */
	size_t count;
	uint64_t tick_ms;
	uint32_t cluster;
	uint8_t node;
	int epoll_fd;
} probes = { .lock = PTHREAD_MUTEX_INITIALIZER };

static int by_id(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(uint64_t));
}

static uint64_t id_of(const char *key)
{
	return cl_hash64(probes.cluster, key, strlen(key));
}

static struct segment *segment_find(uint64_t id)
{
	return probes.count ? bsearch(&id, probes.list, probes.count, sizeof(struct segment), by_id)
			    : NULL;
}

/*
 * Silence proves nothing while this thread was stopped, or the node had no peer, link or tap. With
 * STP, the ports here or at a returning peer need their forward delays after that.
 */
static void segments_update(const json_t *outcome)
{
	const bool restart = cd_now_ms() - probes.tick_ms > HEARD_MS;
	const json_t *wanted = json_object_get(outcome, "wanted"),
		     *plan = json_object_get(outcome, "plan");
	struct segment *list = calloc(json_object_size(json_object_get(wanted, "segments")) + 1,
				      sizeof(*list)),
		       *s = list;

	if (!list)
		abort();
	pthread_mutex_lock(&probes.lock);
	probes.tick_ms = cd_now_ms();
	probes.cluster = (uint32_t)net_number(wanted, "cluster");
	probes.node = (uint8_t)net_number(wanted, "node");
	NET_EACH(wanted, "segments", key, json)
	{
		const json_t *tap = net_at(plan, "probes", cd_field_text(json, "object"));
		const uint16_t tag = (uint16_t)net_number(json, "tag");
		const uint64_t settings = (uint64_t)net_number(tap, "index") << 32 |
					  (uint64_t)tag << 16 | (unsigned)net_number(json, "mtu");
		const struct segment *old = segment_find(id_of(key));

		*s = old && old->settings == settings ? *old
						      : (struct segment){ .id = id_of(key),
									  .settings = settings,
									  .tag = tag };
		if (restart || s->tap_fd < 0 || !s->peers || net_at(plan, "taken", key) ||
		    net_at(plan, "faults", cd_field_text(json, "object")))
			s->since_ms = cd_now_ms() + (unsigned)net_number(tap, "stp_ms");
		s++->peers = (core_nodes)net_number(json, "peers");
	}
	free(probes.list);
	probes.list = list;
	probes.count = (size_t)(s - list);
	qsort(list, probes.count, sizeof(*list), by_id);
	pthread_mutex_unlock(&probes.lock);
}

static socklen_t udp_address(const char *text, struct sockaddr_storage *ret)
{
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = htons(NET_PROBE_PORT) };
	struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = htons(NET_PROBE_PORT) };
	const bool is_v4 = inet_pton(AF_INET, text, &v4.sin_addr) == 1;

	(void)inet_pton(AF_INET6, text, &v6.sin6_addr);
	memcpy(ret, is_v4 ? (void *)&v4 : &v6, is_v4 ? sizeof(v4) : sizeof(v6));
	return is_v4 ? sizeof(v4) : sizeof(v6);
}

static int watched(int *fd, uint64_t flags)
{
	struct epoll_event event = { .events = EPOLLIN, .data.u64 = (uint32_t)*fd | flags };

	return epoll_ctl(probes.epoll_fd, EPOLL_CTL_ADD, *fd, &event) < 0 ? -1 : cl_steal_fd(fd);
}

static int socket_open(const char *address)
{
	struct sockaddr_storage at = { 0 };
	const socklen_t len = udp_address(address, &at);
	CL_CLEANUP_CLOSE int fd =
		socket(at.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){ 32 << 20 }, sizeof(int));
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &(int){ 8 << 20 }, sizeof(int));
	/* corosync's class */
	(void)setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &(int){ 0x48460002 }, sizeof(int));
	(void)setsockopt(fd, IPPROTO_IP, IP_MTU_DISCOVER, &(int){ IP_PMTUDISC_PROBE }, sizeof(int));
	(void)setsockopt(fd, IPPROTO_IPV6, IPV6_DONTFRAG, &(int){ 1 }, sizeof(int));
	return bind(fd, (struct sockaddr *)&at, len) < 0 ? -1 : watched(&fd, 0);
}

/* The filter keeps the LAN's broadcasts from filling the tap's queue. */
static int tap_open(const char *name)
{
	static const struct {
		uint16_t flags, count;
		uint8_t address[6];
	} filter = { 0, 1, { NET_PROBE_DESTINATION } };
	static bool warned;
	struct ifreq request = { .ifr_flags = IFF_TAP | IFF_NO_PI };
	CL_CLEANUP_CLOSE int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK);
	bool failed;

	snprintf(request.ifr_name, sizeof(request.ifr_name), "%.15s", name);
	failed = fd < 0 || ioctl(fd, TUNSETIFF, &request) < 0 ||
		 ioctl(fd, TUNSETTXFILTER, &filter) < 0;
	if (failed && !warned)
		cl_warning("networks cannot be probed: tap %s: %s", name, strerror(errno));
	warned = failed;
	return failed ? -1 : watched(&fd, IS_TAP);
}

/* A UDP socket with the address, or else the tap. Moves the descriptor from "old" to "new"; those
 * left in "old" are closed after the tick. */
static int socket_of(json_t *sockets, const char *device, const char *address)
{
	const int index = (int)if_nametoindex(device);
	char key[CORE_WORD_MAX];
	int fd;

	snprintf(key, sizeof(key), "%d %s", index, address ? address : "");
	fd = net_number(json_object_get(sockets, net_at(sockets, "new", key) ? "new" : "old"), key);
	if (fd <= 0)
		fd = !index ? -1 : address ? socket_open(address) : tap_open(device);
	json_object_del(json_object_get(sockets, "old"), key);
	json_object_set_new(net_child(sockets, "new"), key, json_integer(fd));
	return fd;
}

static void frame_send(int fd, const json_t *wanted, const json_t *segment,
		       const struct net_probe *probe)
{
	const struct net_probe_path path = { (uint32_t)id_of(cd_field_text(segment, "object")),
					     (uint16_t)net_number(segment, "tag"),
					     (uint16_t)net_number(segment, "mtu"),
					     net_flag(wanted, "raw_probes") };
	uint8_t frame[NET_FRAME_MAX];

	(void)!write(fd, frame, net_probe_frame(probe, &path, frame));
}

static void datagrams_send(int fd, const json_t *object, const struct net_probe *probe)
{
	uint8_t payload[NET_FRAME_MAX] = { 0 };
	struct sockaddr_storage to;

	memcpy(payload, probe, sizeof(*probe));
	NET_EACH(object, "peers", address, unused)
	(void)sendto(fd, payload,
		     probe->full
			     ? (size_t)net_number(object, "mtu") - (strchr(address, ':') ? 48 : 28)
			     : sizeof(*probe),
		     0, (struct sockaddr *)&to, udp_address(address, &to));
}

static void probes_send(const json_t *outcome, json_t *sockets, unsigned tick)
{
	const json_t *wanted = json_object_get(outcome, "wanted"),
		     *plan = json_object_get(outcome, "plan");
	const uint64_t now_ms = cd_now_ms();

	NET_EACH(wanted, "segments", key, json)
	{
		const char *name = cd_field_text(json, "object");
		const json_t *object = net_at(wanted, "objects", name);
		struct segment *s = segment_find(id_of(key));
		struct net_probe probe = { .segment_le = htole64(id_of(key)),
					   .node = probes.node,
					   .full = (tick ^ id_of(key)) & 1 };

		for (unsigned i = 0; s && i < 2 * CL_NODES_MAX; i++)
			probe.heard_le[i % 2] |=
				htole16((now_ms - s->heard_ms[i % 2][i / 2] < HEARD_MS) << i / 2);
		if (net_is(object, "kind", "host")) {
			NET_EACH(json_object_get(plan, "uplinks"), name, device, unused)
			datagrams_send(socket_of(sockets, device, cd_field_text(object, "address")),
				       object, &probe);
		} else if (s) {
			s->tap_fd = socket_of(
				sockets, cd_field_text(net_at(plan, "probes", name), "tap"), NULL);
			frame_send(s->tap_fd, wanted, json, &probe);
		}
	}
	NET_EACH(sockets, "old", key, fd)
	close((int)json_integer_value(fd));
	json_object_set(sockets, "old", net_child(sockets, "new"));
	json_object_del(sockets, "new");
}

/* Another bridge of the node, or another VLAN, may carry the probe where no guest would get it. */
static void probe_take(int tap_fd, uint16_t tag, const struct net_probe *probe)
{
	struct segment *s = segment_find(le64toh(probe->segment_le));

	if (!s || tap_fd != s->tap_fd || tag != s->tag || !probe->node ||
	    probe->node > CL_NODES_MAX || probe->full > 1)
		return;
	pthread_mutex_lock(&probes.lock);
	s->heard_ms[probe->full][probe->node - 1] = cd_now_ms();
	if (probe->node == probes.node && tap_fd)
		s->looped_ms = cd_now_ms();
	if (probe->node != probes.node &&
	    le16toh(probe->heard_le[probe->full]) & CORE_NODE_BIT(probes.node))
		s->mutual_ms[probe->full] = cd_now_ms();
	pthread_mutex_unlock(&probes.lock);
}

static void probe_read(uint64_t source)
{
	const int fd = (int)(uint32_t)source;
	uint8_t bytes[NET_PROBE_HEAD_BYTES];
	const ssize_t n = read(fd, bytes, sizeof(bytes));
	struct net_probe probe;
	uint16_t tag;

	if (n < 0 && errno == EBADFD) /* the tap was deleted, and would be reported forever */
		(void)epoll_ctl(probes.epoll_fd, EPOLL_CTL_DEL, fd, NULL);
	else if (n < (ssize_t)sizeof(probe))
		return;
	else if (!(source & IS_TAP))
		probe_take(0, 0, memcpy(&probe, bytes, sizeof(probe)));
	else if (net_probe_parse(bytes, (size_t)n, &probe, &tag))
		probe_take(fd, tag, &probe);
}

static void probes_receive(uint64_t until_ms)
{
	struct epoll_event event;

	for (uint64_t now_ms; (now_ms = cd_now_ms()) < until_ms;)
		if (epoll_wait(probes.epoll_fd, &event, 1, (int)(until_ms - now_ms)) == 1)
			probe_read(event.data.u64);
}

static void *probes_main(void *arg)
{
	json_t *sockets = json_object();

	for (unsigned tick = 0;; tick++) {
		json_auto_t *outcome = net_outcome();

		segments_update(outcome);
		probes_send(outcome, sockets, tick);
		probes_receive(cd_now_ms() + TICK_MS);
	}
	return NULL;
}

void net_probes_start(void)
{
	if (probes.epoll_fd)
		return;
	probes.epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (probes.epoll_fd < 0 || cd_thread_start(probes_main, NULL, 0) < 0)
		abort();
}

static enum net_verdict verdict_of(const struct segment *s, uint64_t since_ms)
{
	const uint64_t from_ms = since_ms ? since_ms + HEARD_MS : probes.tick_ms - SILENT_MS;

	if (!s->peers || s->mutual_ms[1] > from_ms)
		return NET_WORKS;
	if (probes.tick_ms < (from_ms > s->since_ms ? from_ms : s->since_ms) + SILENT_MS)
		return NET_UNKNOWN;
	return s->mutual_ms[0] + HEARD_MS > probes.tick_ms ? NET_SHORT_MTU : NET_UNHEARD;
}

enum net_verdict net_verdict(const char *segment, uint64_t since_ms)
{
	const struct segment *s;
	enum net_verdict verdict;

	pthread_mutex_lock(&probes.lock);
	s = segment_find(id_of(segment));
	verdict = s ? verdict_of(s, since_ms) : NET_UNKNOWN;
	pthread_mutex_unlock(&probes.lock);
	return verdict;
}

bool net_looped(const char *segment)
{
	const struct segment *s;
	bool looped;

	pthread_mutex_lock(&probes.lock);
	s = segment_find(id_of(segment));
	looped = s && s->looped_ms + HEARD_MS > probes.tick_ms;
	pthread_mutex_unlock(&probes.lock);
	return looped;
}
