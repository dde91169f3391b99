/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the vmm and clusterd both do to a tap that they create. */
#ifndef CL_TAP_H
#define CL_TAP_H

#include <errno.h>
#include <net/if.h>
#include <sys/ioctl.h>

/*
 * Makes the tap's MAC address begin with fe. A bridge without a fixed address takes the lowest
 * address of its ports, and the node would be unreachable each time that a VM starts or stops.
 * 0 or -errno.
 */
static inline int cl_tap_address_raise(int tap_fd)
{
	struct ifreq request = { 0 };

	if (ioctl(tap_fd, SIOCGIFHWADDR, &request) < 0)
		return -errno;
	if (request.ifr_hwaddr.sa_data[0] == '\xfe')
		return 0;
	request.ifr_hwaddr.sa_data[0] = '\xfe';
	return ioctl(tap_fd, SIOCSIFHWADDR, &request) < 0 ? -errno : 0;
}

#endif
