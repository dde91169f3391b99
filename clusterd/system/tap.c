/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See tap.h; the vmm does the same for those that a VM is started with (vmm/net/tap.c). */
#include "clusterd/system/tap.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/sockios.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_tap.h"

static void bridge_of(const char *tap, char out[IFNAMSIZ])
{
	char path[96], target[256];
	ssize_t n;

	out[0] = '\0';
	snprintf(path, sizeof(path), "/sys/class/net/%.15s/master", tap);
	n = readlink(path, target, sizeof(target) - 1);
	if (n <= 0)
		return;
	target[n] = '\0';
	snprintf(out, IFNAMSIZ, "%.15s", strrchr(target, '/') ? strrchr(target, '/') + 1 : target);
}

static int port_ioctl(int sock, unsigned long what, const char *bridge, unsigned port)
{
	struct ifreq ifr = { .ifr_ifindex = (int)port };

	snprintf(ifr.ifr_name, IFNAMSIZ, "%.15s", bridge);
	return ioctl(sock, what, &ifr) < 0 ? -errno : 0;
}

/* Not less than the bridge's, which would take the smallest of its ports for its own. */
static int mtu_follow(int sock, const char *tap, const char *bridge)
{
	struct ifreq ifr = { 0 };

	snprintf(ifr.ifr_name, IFNAMSIZ, "%.15s", bridge);
	if (ioctl(sock, SIOCGIFMTU, &ifr) < 0)
		return -errno;
	snprintf(ifr.ifr_name, IFNAMSIZ, "%.15s", tap);
	return ioctl(sock, SIOCSIFMTU, &ifr) < 0 ? -errno : 0;
}

int cd_tap_join(const char *tap, const char *bridge, char *error, size_t cap_bytes)
{
	CL_CLEANUP_CLOSE int sock = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	unsigned port = if_nametoindex(tap);
	char now[IFNAMSIZ];
	int rc = sock < 0 || !port ? -errno : 0;

	bridge_of(tap, now);
	if (rc == 0 && strcmp(now, bridge) == 0)
		return 0;
	if (rc == 0 && now[0])
		rc = port_ioctl(sock, SIOCBRDELIF, now, port);
	if (rc == 0 && bridge[0])
		rc = mtu_follow(sock, tap, bridge);
	if (rc == 0 && bridge[0])
		rc = port_ioctl(sock, SIOCBRADDIF, bridge, port);
	if (rc < 0)
		snprintf(error, cap_bytes, "cannot add %.15s to bridge %.15s: %s", tap, bridge[0] ? bridge : "no bridge", strerror(-rc));
	return rc;
}

int cd_tap_open(const char *tap, bool several)
{
	CL_CLEANUP_CLOSE int sock = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	CL_CLEANUP_CLOSE int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK);
	struct ifreq ifr = { .ifr_flags = (short)(IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | (several ? IFF_MULTI_QUEUE : 0)) };
	int header_bytes = sizeof(struct virtio_net_hdr_v1);

	snprintf(ifr.ifr_name, IFNAMSIZ, "%.15s", tap);
	if (fd < 0 || ioctl(fd, TUNSETIFF, &ifr) < 0 || ioctl(fd, TUNSETVNETHDRSZ, &header_bytes) < 0 || cl_tap_address_raise(fd) < 0 ||
	    ioctl(sock, SIOCGIFFLAGS, &ifr) < 0)
		return -errno;
	ifr.ifr_flags |= IFF_UP;
	return ioctl(sock, SIOCSIFFLAGS, &ifr) < 0 ? -errno : cl_steal_fd(&fd);
}
