/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vmm/net/tap.c on a real tap and bridge, in a network namespace of the test's own.  Skips without root. */
#include "vmm/net/tap.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/unit.h"
#include "vmm/devices/net_header.h"

#define PROTO 0x88b5 /* for experiments: nobody else speaks it */

static int mtu_of(int sock, const char *name, int set)
{
	struct ifreq ifr = { .ifr_mtu = set };

	snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%s", name);
	return ioctl(sock, set ? SIOCSIFMTU : SIOCGIFMTU, &ifr) < 0 ? -errno : ifr.ifr_mtu;
}

/* The host's side of the tap. */
static int peer_open(const char *name)
{
	struct sockaddr_ll at = { .sll_family = AF_PACKET,
				  .sll_protocol = htons(PROTO),
				  .sll_ifindex = (int)if_nametoindex(name) };
	int fd = socket(AF_PACKET, SOCK_RAW, htons(PROTO));

	return bind(fd, (struct sockaddr *)&at, sizeof(at)) < 0 ? -errno : fd;
}

static void test_bridge(void)
{
	int sock = socket(AF_INET, SOCK_DGRAM, 0), fd;
	char *error = NULL;

	CU_ASSERT_EQUAL_FATAL(ioctl(sock, SIOCBRADDBR, "br0"), 0);
	CU_ASSERT_EQUAL(mtu_of(sock, "br0", 1500), 1500);
	fd = vmm_tap_open("t0", "br0", 9000, false, &error);
	CU_ASSERT_EQUAL(fd, -EMSGSIZE);
	CU_ASSERT_PTR_NOT_NULL_FATAL(error);
	CU_ASSERT_STRING_EQUAL(error, "mtu: 9000, but bridge br0 carries only 1500");
	free(error);
	CU_ASSERT_EQUAL(mtu_of(sock, "br0", 9000), 9000);
	/* A guest of 1500 bytes does not make the bridge smaller for the others. */
	fd = vmm_tap_open("t0", "br0", 1500, false, &error);
	CU_ASSERT(fd >= 0);
	CU_ASSERT_EQUAL(mtu_of(sock, "t0", 0), 9000);
	CU_ASSERT_EQUAL(mtu_of(sock, "br0", 0), 9000);
	close(fd);
	close(sock);
}

/* A bridge without a fixed address takes the lowest of its ports'. */
static void test_address(void)
{
	char *error = NULL;
	int fd = vmm_tap_open("t3", "", 0, false, &error);
	struct ifreq ifr = { 0 };

	CU_ASSERT_EQUAL(ioctl(fd, SIOCGIFHWADDR, &ifr), 0);
	CU_ASSERT_EQUAL((uint8_t)ifr.ifr_hwaddr.sa_data[0], 0xfe);
	close(fd);
}

static void test_packets(void)
{
	uint8_t packet[VMM_NET_HDR_BYTES + 100] = { 0 }, got[4096], *frame = packet + VMM_NET_HDR_BYTES;
	char *error = NULL;
	int fd = vmm_tap_open("t1", "", 0, false, &error), peer = fd < 0 ? -1 : peer_open("t1");
	struct pollfd p[2] = { { .fd = fd, .events = POLLIN }, { .fd = peer, .events = POLLIN } };

	CU_ASSERT_FATAL(fd >= 0 && peer >= 0);
	memset(frame, 0xff, 6);
	frame[6] = 2;
	frame[12] = PROTO >> 8;
	frame[13] = PROTO & 0xff;
	frame[99] = 9;
	/* The header does not reach the wire, and comes before what is received. */
	CU_ASSERT_EQUAL(write(fd, packet, sizeof(packet)), (ssize_t)sizeof(packet));
	CU_ASSERT_EQUAL(poll(p + 1, 1, 10000), 1);
	CU_ASSERT_EQUAL(recv(peer, got, sizeof(got), 0), 100);
	CU_ASSERT_EQUAL(memcmp(got, frame, 100), 0);
	CU_ASSERT_EQUAL(send(peer, frame, 100, 0), 100);
	do {
		CU_ASSERT_EQUAL_FATAL(poll(p, 1, 10000), 1);
		CU_ASSERT_FATAL(read(fd, got, sizeof(got)) > (ssize_t)VMM_NET_HDR_BYTES);
	} while (got[VMM_NET_HDR_BYTES + 12] != frame[12]); /* the host says other things, too */
	CU_ASSERT_EQUAL(memcmp(got + VMM_NET_HDR_BYTES, frame, 100), 0);
	/* What a guest may negotiate, this kernel can do; also nothing, and ECN without what it belongs to. */
	CU_ASSERT_EQUAL(vmm_tap_takes(fd, VMM_NET_F_OFFLOADS), 0);
	CU_ASSERT_EQUAL(vmm_tap_takes(fd, VMM_NET_F_GUEST_ECN | VMM_NET_F_GUEST_CSUM), 0);
	CU_ASSERT_EQUAL(vmm_tap_takes(fd, VMM_NET_F_GUEST_TSO4), 0);
	CU_ASSERT_EQUAL(vmm_tap_takes(fd, 0), 0);
	close(peer);
	close(fd);
}

/* Each queue is there to be put in and taken out again. */
static void test_queues(void)
{
	char *error = NULL;
	int fd = vmm_tap_open("t2", "", 0, true, &error), more = vmm_tap_more("t2", &error);

	CU_ASSERT_FATAL(fd >= 0 && more >= 0);
	CU_ASSERT_EQUAL(vmm_tap_queue(more, false), 0);
	CU_ASSERT_EQUAL(vmm_tap_queue(more, false), -EINVAL);
	CU_ASSERT_EQUAL(vmm_tap_queue(more, true), 0);
	close(more);
	close(fd);
}

/* Before main(): everything happens in a network of our own. */
__attribute__((constructor)) static void isolate(void)
{
	if (geteuid() == 0 && unshare(CLONE_NEWNET) == 0 && access("/dev/net/tun", R_OK | W_OK) == 0)
		return;
	printf("SKIP: needs root and /dev/net/tun\n");
	exit(77);
}

UNIT_MAIN("tap", { "bridge", test_bridge }, { "address", test_address }, { "packets", test_packets }, { "queues", test_queues })
