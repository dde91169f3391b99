/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A tap device, put on a bridge.  Needs CAP_NET_ADMIN to open, nothing afterwards. */
#ifndef VMM_TAP_H
#define VMM_TAP_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Opens (makes, if it does not exist) tap `name`, gives it the bridge's MTU, adds it to bridge
 * (empty: to none) and brings it up; several: it may have more queues.  A bridge that carries less than mtu (0: any) is refused.  Non-blocking fd that carries
 * whole Ethernet frames, each after a struct vmm_net_header, or -errno with *ret_error (malloc'ed). The tap goes with the fd
 * if this made it.
 */
int vmm_tap_open(const char *name, const char *bridge, uint16_t mtu, bool several, char **ret_error);
/* One more queue of a tap that was opened so. */
int vmm_tap_more(const char *name, char **ret_error);
/* Whether fd is a queue of that tap. */
bool vmm_tap_is(int fd, const char *name);
/* Whether this queue gets packets; each does when it was opened.  0 or -errno. */
int vmm_tap_queue(int fd, bool on);
/*
 * What the reader finishes by itself: packets come without checksums, or unsegmented, according to these
 * VMM_NET_F_GUEST_ features.  0 or -errno: the host's kernel cannot.
 */
int vmm_tap_takes(int fd, uint64_t features);

#endif
