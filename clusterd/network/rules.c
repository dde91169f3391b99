/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guards, ACLs and private VLANs for nftables. Users' text is parsed and printed again, never
 * copied. */
#include <arpa/inet.h>
#include <stdlib.h>

#include "clusterd/network/model.h"
#include "common/cl_units.h"

#define TABLE "bridge " NET_MARK

static void edge_bytes(const struct core_prefix *p, bool last, uint8_t out[16])
{
	for (unsigned i = 0; i < 16; i++) {
		const unsigned host =
			p->bits >= 8 * i + 8 ? 0 : 0xffu >> (p->bits > 8 * i ? p->bits % 8 : 0);

		out[i] = (uint8_t)(last ? p->bytes[i] | host : p->bytes[i] & ~host);
	}
}

static void prefix_print(FILE *f, const struct core_prefix *p)
{
	char text[INET6_ADDRSTRLEN];
	uint8_t bytes[16];

	edge_bytes(p, false, bytes);
	fprintf(f, "%s/%u ",
		inet_ntop(p->len_bytes == 4 ? AF_INET : AF_INET6, bytes, text, sizeof(text)),
		p->bits);
}

/* For a raw payload, which takes no addresses. */
static void range_print(FILE *f, const struct core_prefix *p)
{
	uint8_t bytes[16];

	for (unsigned last = 0; last <= (p->bits < 128); last++) {
		edge_bytes(p, last, bytes);
		fputs(last ? "-0x" : "0x", f);
		for (unsigned i = 0; i < 16; i++)
			fprintf(f, "%02x", bytes[i]);
	}
	fputc(' ', f);
}

static void drop(FILE *f, const char *tap, const char *match)
{
	fprintf(f, "%s counter name \"%s\" drop\n", match, tap);
}

/* Drops frames whose field has none of the allowed addresses. */
static void others_drop(FILE *f, const char *tap, const char *allowed, const char *match,
			const char *field, unsigned len_bytes)
{
	char word[CORE_WORD_MAX];
	struct core_prefix prefix;

	fprintf(f, "meta protocol %s ", match);
	while (core_word_next(&allowed, "+, ", word))
		if (core_prefix_parse(word, &prefix) && prefix.len_bytes == len_bytes) {
			fprintf(f, "%s != ", field);
			(field[0] == '@' ? range_print : prefix_print)(f, &prefix);
		}
	drop(f, tap, "");
}

/* One address or range of a "MAC[/BITS]". */
static bool mac_range_print(FILE *f, const char *before, const char *text)
{
	char first[CL_MAC_TEXT_MAX], last[CL_MAC_TEXT_MAX];
	uint8_t range[2][6];

	if (!core_mac_range_parse(text, range))
		return false;
	cl_mac_format(range[0], first);
	cl_mac_format(range[1], last);
	fprintf(f, "%s%s ", before, first);
	if (strcmp(first, last) != 0)
		fprintf(f, "- %s ", last);
	return true;
}

/* Drops frames whose field has none of the NIC's MAC addresses. `differs` ends in "!= ". */
static void other_macs_drop(FILE *f, const char *tap, const json_t *port, const char *differs)
{
	const char *further = cd_field_text(port, "macs");
	char word[CORE_WORD_MAX];

	(void)mac_range_print(f, differs, cd_field_text(port, "mac"));
	while (core_word_next(&further, "+, ", word))
		(void)mac_range_print(f, differs, word);
	drop(f, tap, "");
}

static bool guarded(const json_t *port, const char *guard)
{
	return core_list_has(cd_field_text(port, "guards"), guard) ||
	       core_list_has(cd_field_text(port, "guards"), "all");
}

static void guards_print(FILE *f, const char *tap, const json_t *port)
{
	const char *mac = cd_field_text(port, "mac");
	uint8_t m[6] = { 0 };
	char allowed[256];

	(void)cl_mac_parse(mac, m);
	snprintf(allowed, sizeof(allowed), "0.0.0.0 :: fe80::%02x%02x:%02xff:fe%02x:%02x%02x %s",
		 m[0] ^ 2, m[1], m[2], m[3], m[4], m[5], cd_field_text(port, "ip"));
	if (guarded(port, "mac") || json_object_get(port, "private"))
		other_macs_drop(f, tap, port, "ether saddr != ");
	if (guarded(port, "arp")) {
		fputs("meta protocol arp ", f);
		other_macs_drop(f, tap, port, "arp saddr ether != ");
		others_drop(f, tap, allowed, "arp", "arp saddr ip", 4);
		others_drop(f, tap, allowed, "ip", "ip saddr", 4);
	}
	if (guarded(port, "nd")) {
		others_drop(f, tap, allowed, "ip6", "ip6 saddr", 16);
		others_drop(f, tap, allowed, "ip6 icmpv6 type nd-neighbor-advert", "@th,64,128",
			    16);
	}
	if (guarded(port, "dhcp"))
		drop(f, tap, "udp dport { 68, 546 }");
	if (guarded(port, "router")) {
		drop(f, tap, "meta protocol ip6 icmpv6 type { nd-router-advert, nd-redirect }");
		drop(f, tap, "meta protocol ip icmp type { router-advertisement, redirect }");
	}
}

/* A second tag, or a header chain that continues in the next fragment (RFC 7113), hides the packet.
 */
static void hidden_drop(FILE *f, const char *tap)
{
	drop(f, tap, "meta protocol { 8021q, 8021ad }");
	drop(f, tap, "meta protocol ip6 frag frag-off 0 frag nexthdr != { 6, 17, 50, 58 }");
}

static unsigned long long acl_id(const char *name)
{
	return cl_hash64(0, name, strlen(name));
}

static void acl_jump(FILE *f, const char *tap, const json_t *port, const char *direction)
{
	if (!net_is(port, "acl", "")) {
		hidden_drop(f, tap);
		fprintf(f, "jump %s_%llx\n", direction, acl_id(cd_field_text(port, "acl")));
		drop(f, tap, "");
	}
	fputs("}\n", f);
}

static void port_print(FILE *f, const char *tap, const json_t *port, int class)
{
	fprintf(f, "counter %s {\n}\nchain from_%s {\n", tap, tap);
	/* The uplink sends its native VLAN untagged, which would expose an inner tag. */
	if (net_flag(port, "filtered"))
		drop(f, tap, "ether type 8021ad");
	if (!net_is(port, "guards", ""))
		hidden_drop(f, tap);
	else if (net_flag(port, "filtered"))
		drop(f, tap, "meta protocol { 8021q, 8021ad }");
	guards_print(f, tap, port);
	if (net_number(port, "min"))
		fprintf(f, "meta priority set \"" NET_HTB ":%x\"\n", class);
	acl_jump(f, tap, port, "out");
	fprintf(f, "chain to_%s {\n", tap);
	if (json_object_get(port, "community"))
		fprintf(f, "ether saddr != @%s ", cd_field_text(port, "community"));
	if (json_object_get(port, "private"))
		fprintf(f, "ether saddr @%s drop\n", cd_field_text(port, "private"));
	acl_jump(f, tap, port, "in");
}

/* A set costs more to load than two comparisons, so only a list gets one. */
static void ports_print(FILE *f, char end, const struct core_ports *ports)
{
	if (ports->count == 1)
		fprintf(f, "th %cport >= %u th %cport <= %u ", end, ports->ranges[0][0], end,
			ports->ranges[0][1]);
	if (ports->count < 2)
		return;
	fprintf(f, "th %cport { ", end);
	for (unsigned i = 0; i < ports->count; i++)
		fprintf(f, "%u-%u, ", ports->ranges[i][0], ports->ranges[i][1]);
	fputs("} ", f);
}

static void rule_print(FILE *f, const struct core_rule *rule)
{
	static const char ends[] = { [CORE_SOURCE] = 's', [CORE_DESTINATION] = 'd' };

	for (unsigned i = 0; i < 2; i++) {
		const char *family = rule->addresses[i].len_bytes == 4 ? "ip" : "ip6";

		if (!rule->addresses[i].len_bytes)
			continue;
		fprintf(f, "meta protocol %s %s %caddr ", family, family, ends[i]);
		prefix_print(f, &rule->addresses[i]);
	}
	if (rule->protocol)
		fprintf(f, "meta l4proto { %u%s } ", rule->protocol,
			rule->protocol == IPPROTO_ICMP ? ", 58" : "");
	for (unsigned i = 0; i < 2; i++)
		ports_print(f, ends[i], &rule->ports[i]);
	fprintf(f, "%s%s\n", rule->established ? "@th,104,8 & 0x14 != 0 " : "",
		rule->allow ? "accept" : "return");
}

/* The chain returns what it denies. Later fragments have no ports, and are useless without the
 * first. */
static void acl_print(FILE *f, const char *name, const char *text, bool inbound)
{
	char line[CORE_WORD_MAX];
	struct core_rule rule;

	fprintf(f,
		"chain %s_%llx {\nmeta protocol != { ip, ip6 } accept\n"
		"meta protocol ip6 icmpv6 type 130-136 accept\nmeta protocol ip6 icmpv6 type 143 "
		"accept\n"
		"meta protocol ip ip frag-off & 0x1fff > 1 accept\nmeta protocol ip6 frag frag-off "
		"> 1 accept\n",
		inbound ? "in" : "out", acl_id(name));
	while (core_rule_next(&text, &rule, line) > 0)
		if (rule.inbound == inbound)
			rule_print(f, &rule);
	fputs("accept\n}\n", f);
}

/*
 * Probes pass only between a probe tap and the uplinks of its bridge. No guest can send or receive
 * them, and they neither reach the node's IP stack nor circle in a loop. They use corosync's class,
 * so that a busy uplink is not taken for a dead one.
 */
static void probe_rules_print(FILE *f)
{
	fputs("set probed { type ifname; }\n"
	      "chain crossing { type filter hook forward priority -210\n"
	      "iifname \"hfp-*\" meta priority set \"" NET_HTB ":2\"\n"
	      "ether daddr " NET_PROBE_MAC " oifname != @probed drop\n"
	      "ether daddr " NET_PROBE_MAC " iifname != \"hfp-*\" oifname != \"hfp-*\" drop\n}\n",
	      f);
}

static void probed_add(FILE *f, const char *device)
{
	if (!strpbrk(device, "\"\\*"))
		fprintf(f, "add element " TABLE " probed { \"%s\" }\n", device);
}

static void bridge_table_print(FILE *f, const json_t *wanted, const json_t *plan)
{
	int class = NET_CLASS_FIRST;

	fputs("table " TABLE " {\n", f);
	NET_EACH(wanted, "sets", name, set)
	{
		fprintf(f, "set %s { type ether_addr; flags interval; auto-merge; elements = { ",
			name);
		NET_EACH(json_object_get(wanted, "sets"), name, mac, unused)
		if (mac_range_print(f, "", mac))
			fputs(", ", f);
		fputs("}\n}\n", f);
	}
	NET_EACH(wanted, "acls", name, rules)
	{
		acl_print(f, name, json_string_value(rules), true);
		acl_print(f, name, json_string_value(rules), false);
	}
	NET_EACH(wanted, "ports", tap, port)
	if (net_flag(port, "managed"))
		port_print(f, tap, port, class += net_number(port, "min") > 0);
	probe_rules_print(f);
	fputs("map senders { type ifname : verdict; }\nmap receivers { type ifname : verdict; "
	      "}\nset tenants { type ifname; }\n"
	      "chain arriving { type filter hook prerouting priority -210\nether "
	      "daddr " NET_PROBE_MAC " iifname != @probed drop\niifname vmap @senders\n}\n"
	      "chain leaving { type filter hook postrouting priority -210\noifname vmap "
	      "@receivers\n}\n"
	      "chain to_node { type filter hook input priority -210\niifname @tenants "
	      "drop\niifname \"hfx-*\" drop\nether daddr " NET_PROBE_MAC " drop\n}\n}\n",
	      f);
	NET_EACH(plan, "probes", name, probe)
	{
		probed_add(f, cd_field_text(probe, "tap"));
		NET_EACH(json_object_get(plan, "uplinks"), name, uplink, unused)
		probed_add(f, uplink);
	}
	NET_EACH(wanted, "ports", tap, port)
	{
		if (net_flag(port, "managed"))
			fprintf(f,
				"add element " TABLE " senders { \"%s\" : goto from_%s }\n"
				"add element " TABLE " receivers { \"%s\" : goto to_%s }\n",
				tap, tap, tap, tap);
		if (net_flag(port, "tenant"))
			fprintf(f, "add element " TABLE " tenants { \"%s\" }\n", tap);
	}
}

static void senders_accept(FILE *f, const json_t *owner, const char *key)
{
	struct core_prefix prefix;

	NET_EACH(owner, key, address, unused)
	if (core_prefix_parse(address, &prefix)) {
		fprintf(f, "ip%s saddr ", prefix.len_bytes == 4 ? "" : "6");
		prefix_print(f, &prefix);
		fputs("accept\n", f);
	}
}

/* VXLAN authenticates nobody, so only nodes may send with our VNIs. */
static void inet_table_print(FILE *f, const json_t *wanted)
{
	bool tenants = false, reserves = false;

	fputs("table inet " NET_MARK " {\nchain tunnels {\n", f);
	senders_accept(f, wanted, "links");
	NET_EACH(wanted, "objects", name, object)
	senders_accept(f, object, "peers");
	NET_EACH(wanted, "objects", name, object)
	{
		tenants |= net_number(object, "vni") > 0;
		reserves |= net_number(object, "reserve") > 0;
		if (net_number(object, "vni"))
			fprintf(f, "@th,96,24 %d drop\n", net_number(object, "vni"));
	}
	fputs("}\n", f);
	if (tenants)
		fprintf(f,
			"chain arriving { type filter hook input priority -10\nudp dport %d goto "
			"tunnels\n}\n",
			NET_VXLAN_PORT);
	if (reserves)
		fputs("chain leaving { type filter hook output priority -10\nudp dport 5405-5412 "
		      "meta priority set \"" NET_HTB ":2\"\n}\n",
		      f);
	fputs("}\n", f);
}

char *net_rules(const json_t *wanted, const json_t *plan)
{
	bool needed = json_object_size(json_object_get(wanted, "objects"));
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);

	if (!f)
		abort();
	NET_EACH(wanted, "ports", tap, port)
	needed |= net_flag(port, "managed");
	if (needed) {
		bridge_table_print(f, wanted, plan);
		inet_table_print(f, wanted);
	}
	if (fclose(f) != 0)
		abort();
	return text;
}
