/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Probes as Ethernet frames (docs/formats/probes.md). No I/O. */
#ifndef CD_NETWORK_PROBE_FRAME_H
#define CD_NETWORK_PROBE_FRAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NET_PROBE_PORT	      7403
#define NET_PROBE_DESTINATION 3, 0x48, 0x46, 0, 0, 1 /* the bytes of NET_PROBE_MAC */
#define NET_PROBE_HEAD_BYTES  64u		     /* enough of a frame to parse it */
#define NET_FRAME_MAX	      9300u

struct net_probe {
	uint64_t segment_le;
	uint16_t heard_le[2]; /* nodes, by size */
	uint8_t node, full, reserved[2];
};

struct net_probe_path {
	uint32_t source; /* tells the node's bridges apart in the source address */
	uint16_t tag;	 /* 0: untagged */
	uint16_t mtu;
	bool raw; /* without IP, for a cluster below CORE_LEVEL_R4 */
};

/* Returns the frame's length. */
size_t net_probe_frame(const struct net_probe *probe, const struct net_probe_path *path,
		       uint8_t out[NET_FRAME_MAX]);
/* Takes both forms. False: the frame is no probe. */
bool net_probe_parse(const uint8_t *frame, size_t len, struct net_probe *ret_probe,
		     uint16_t *ret_tag);

#endif
