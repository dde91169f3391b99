/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See probe_frame.h. */
#include "clusterd/network/probe_frame.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include <string.h>

#define TAG_BYTES 4u
#define SOURCE_IP 0xa9fe0000u /* 169.254.0.NODE, which no host may choose (RFC 3927) */
#define GROUP_IP  0xe00000feu /* 224.0.0.254: IGMP snooping floods link-local groups */

struct headers {
	struct iphdr ip;
	struct udphdr udp;
};

static const uint8_t destination[ETH_ALEN] = { NET_PROBE_DESTINATION };

/* br_netfilter shows only IP packets to the host's firewall, and drops those with a bad header. */
static size_t headers_put(uint8_t *at, uint8_t node, size_t len)
{
	struct headers h = { .ip = { .version = 4,
				     .ihl = sizeof(h.ip) / 4,
				     .tot_len = htons((uint16_t)len),
				     .frag_off = htons(IP_DF),
				     .ttl = 1,
				     .protocol = IPPROTO_UDP,
				     .saddr = htonl(SOURCE_IP | node),
				     .daddr = htonl(GROUP_IP) } };
	uint16_t words[sizeof(h.ip) / 2];
	uint32_t sum = 0;

	memcpy(words, &h.ip, sizeof(words));
	for (size_t i = 0; i < sizeof(words) / 2; i++)
		sum += words[i];
	h.ip.check = (uint16_t)(0xffff - sum % 0xffff);
	h.udp.source = h.udp.dest = htons(NET_PROBE_PORT);
	h.udp.len = htons((uint16_t)(len - sizeof(h.ip)));
	memcpy(at, &h, sizeof(h));
	return sizeof(h);
}

size_t net_probe_frame(const struct net_probe *probe, const struct net_probe_path *path,
		       uint8_t out[NET_FRAME_MAX])
{
	const uint16_t types[] = { htons(ETH_P_8021Q), htons(path->tag),
				   htons(path->raw ? ETH_P_802_EX1 : ETH_P_IP) };
	const size_t header = ETH_HLEN + (path->tag ? TAG_BYTES : 0),
		     payload = probe->full ? path->mtu : ETH_ZLEN;
	uint8_t *at = out + header;

	memset(out, 0, header + payload);
	memcpy(out, destination, ETH_ALEN);
	out[6] = 6;
	memcpy(out + 7, &path->source, sizeof(path->source));
	out[11] = probe->node;
	memcpy(out + 12, types + (path->tag ? 0 : 2), header - 12);
	if (!path->raw)
		at += headers_put(at, probe->node, payload);
	memcpy(at, probe, sizeof(*probe));
	return header + payload;
}

bool net_probe_parse(const uint8_t *frame, size_t len, struct net_probe *ret_probe,
		     uint16_t *ret_tag)
{
	uint16_t types[3];
	size_t at = ETH_HLEN;
	bool tagged;

	if (len < ETH_HLEN + TAG_BYTES || memcmp(frame, destination, ETH_ALEN) != 0)
		return false;
	memcpy(types, frame + 12, sizeof(types));
	tagged = types[0] == htons(ETH_P_8021Q);
	*ret_tag = tagged ? ntohs(types[1]) & 0xfff : 0;
	at += tagged ? TAG_BYTES : 0;
	if (types[tagged ? 2 : 0] == htons(ETH_P_IP))
		at += sizeof(struct headers);
	else if (types[tagged ? 2 : 0] != htons(ETH_P_802_EX1))
		return false;
	if (len < at + sizeof(*ret_probe))
		return false;
	memcpy(ret_probe, frame + at, sizeof(*ret_probe));
	return true;
}
