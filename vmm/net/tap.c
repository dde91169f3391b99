/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tap set-up by ioctl.  See tap.h. */
#include "vmm/net/tap.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_tap.h"
#include "vmm/devices/net_header.h"
#include "vmm/error.h"

static void name_set(struct ifreq *ifr, const char *name)
{
	memset(ifr, 0, sizeof(*ifr));
	strncpy(ifr->ifr_name, name, IFNAMSIZ - 1);
}

static int bridge_add(int sock, const char *name, const char *bridge, int needed, char **ret_error)
{
	struct ifreq ifr;
	int mtu;

	name_set(&ifr, bridge);
	if (ioctl(sock, SIOCGIFMTU, &ifr) < 0)
		return vmm_error(ret_error, errno, "bridge %s: %s", bridge, strerror(errno));
	mtu = ifr.ifr_mtu;
	if (mtu < needed)
		return vmm_error(ret_error, EMSGSIZE, "mtu: %d, but bridge %s carries only %d", needed, bridge, mtu);
	/* Not less than the bridge's, which would take the smallest of its ports for its own. */
	name_set(&ifr, name);
	ifr.ifr_mtu = mtu;
	if (ioctl(sock, SIOCSIFMTU, &ifr) < 0)
		return vmm_error(ret_error, errno, "tap %s: set MTU %d: %s", name, mtu,
				 strerror(errno));
	name_set(&ifr, bridge);
	ifr.ifr_ifindex = (int)if_nametoindex(name);
	if (ioctl(sock, SIOCBRADDIF, &ifr) < 0 && errno != EBUSY)
		return vmm_error(ret_error, errno, "tap %s: add to bridge %s: %s", name, bridge,
				 strerror(errno));
	return 0;
}

/* Without a bridge it has no MTU to follow. */
static int mtu_set(int sock, const char *name, uint16_t mtu, char **ret_error)
{
	struct ifreq ifr;

	name_set(&ifr, name);
	ifr.ifr_mtu = mtu;
	return mtu && ioctl(sock, SIOCSIFMTU, &ifr) < 0 ?
		       vmm_error(ret_error, errno, "tap %s: set MTU %u: %s", name, mtu, strerror(errno)) :
		       0;
}

int vmm_tap_takes(int fd, uint64_t features)
{
	static const struct {
		uint64_t feature;
		unsigned offload;
	} map[] = { { VMM_NET_F_GUEST_CSUM, TUN_F_CSUM },
		    { VMM_NET_F_GUEST_TSO4, TUN_F_TSO4 },
		    { VMM_NET_F_GUEST_TSO6, TUN_F_TSO6 },
		    { VMM_NET_F_GUEST_ECN, TUN_F_TSO_ECN } };
	unsigned offloads = 0;

	/* Segments need checksums; ECN's alone means nothing, and the kernel refuses it. */
	for (unsigned i = 0; i < 3 && (features & VMM_NET_F_GUEST_CSUM); i++)
		offloads |= features & map[i].feature ? map[i].offload : 0;
	if ((features & map[3].feature) && (offloads & (TUN_F_TSO4 | TUN_F_TSO6)))
		offloads |= map[3].offload;
	return ioctl(fd, TUNSETOFFLOAD, (unsigned long)offloads) < 0 ? -errno : 0;
}

int vmm_tap_queue(int fd, bool on)
{
	struct ifreq ifr = { .ifr_flags = on ? IFF_ATTACH_QUEUE : IFF_DETACH_QUEUE };

	return ioctl(fd, TUNSETQUEUE, &ifr) < 0 ? -errno : 0;
}

bool vmm_tap_is(int fd, const char *name)
{
	struct ifreq ifr = { 0 };

	return ioctl(fd, TUNGETIFF, &ifr) == 0 && strncmp(ifr.ifr_name, name, IFNAMSIZ) == 0;
}

static int queue_open(const char *name, bool several, char **ret_error)
{
	CL_CLEANUP_CLOSE int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK);
	struct ifreq ifr;

	if (fd < 0)
		return vmm_error(ret_error, errno, "/dev/net/tun: %s", strerror(errno));
	name_set(&ifr, name);
	ifr.ifr_flags = (short)(IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | (several ? IFF_MULTI_QUEUE : 0));
	if (ioctl(fd, TUNSETIFF, &ifr) < 0)
		return vmm_error(ret_error, errno, "tap %s: %s", name, strerror(errno));
	return cl_steal_fd(&fd);
}

int vmm_tap_more(const char *name, char **ret_error)
{
	return queue_open(name, true, ret_error);
}

int vmm_tap_open(const char *name, const char *bridge, uint16_t mtu, bool several, char **ret_error)
{
	CL_CLEANUP_CLOSE int fd = queue_open(name, several, ret_error);
	CL_CLEANUP_CLOSE int sock = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int header_bytes = VMM_NET_HDR_BYTES, r;
	struct ifreq ifr;

	if (fd < 0)
		return fd;
	if (sock < 0)
		return vmm_error(ret_error, errno, "socket: %s", strerror(errno));
	if (ioctl(fd, TUNSETVNETHDRSZ, &header_bytes) < 0)
		return vmm_error(ret_error, errno, "tap %s: set the virtio-net header: %s", name, strerror(errno));
	r = cl_tap_address_raise(fd);
	if (r < 0)
		return vmm_error(ret_error, -r, "tap %s: set the MAC address: %s", name, strerror(-r));
	r = bridge[0] ? bridge_add(sock, name, bridge, mtu, ret_error) : mtu_set(sock, name, mtu, ret_error);
	if (r < 0)
		return r;
	name_set(&ifr, name);
	if (ioctl(sock, SIOCGIFFLAGS, &ifr) < 0)
		return vmm_error(ret_error, errno, "tap %s: %s", name, strerror(errno));
	ifr.ifr_flags |= IFF_UP;
	if (ioctl(sock, SIOCSIFFLAGS, &ifr) < 0)
		return vmm_error(ret_error, errno, "tap %s: bring up: %s", name, strerror(errno));
	return cl_steal_fd(&fd);
}
