/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads links, VLANs, addresses, forwarding entries and counters by netlink. */
#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/if.h>
#include <linux/if_bridge.h>
#include <linux/if_ether.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>

#include "clusterd/network/node_int.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_units.h"

#define BUFFER_BYTES   65536u
#define LACP_DEFAULTED 0x40u

static const struct nlattr *attr_in(const void *start, const void *end, uint16_t type)
{
	for (const struct nlattr *a = start;
	     mnl_attr_ok(a, (int)((const char *)end - (const char *)a)); a = mnl_attr_next(a))
		if (mnl_attr_get_type(a) == type)
			return a;
	return NULL;
}

static const struct nlattr *attr(const struct nlmsghdr *h, size_t header_bytes, uint16_t type)
{
	return attr_in(mnl_nlmsg_get_payload_offset(h, header_bytes), mnl_nlmsg_get_payload_tail(h),
		       type);
}

static const struct nlattr *nested(const struct nlattr *nest, uint16_t type)
{
	return nest ? attr_in(mnl_attr_get_payload(nest), mnl_attr_next(nest), type) : NULL;
}

static const char *text(const struct nlattr *a)
{
	return a ? mnl_attr_get_str(a) : "";
}

static int number(const struct nlattr *a)
{
	const unsigned len = a ? mnl_attr_get_payload_len(a) : 0;

	return len == 1	  ? mnl_attr_get_u8(a)
	       : len == 2 ? mnl_attr_get_u16(a)
	       : len	  ? (int)mnl_attr_get_u32(a)
			  : 0;
}

static const char *index_key(int index, char out[16])
{
	snprintf(out, 16, "%d", index);
	return out;
}

static json_t *by_index(const json_t *links, int index)
{
	return json_object_get(links, index_key(index, (char[16]){ 0 }));
}

static bool dump(uint16_t type, uint8_t family, size_t header_bytes, mnl_cb_t take, json_t *into)
{
	CL_CLEANUP_CLOSE int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC,
					 type > RTM_MAX ? NETLINK_NETFILTER : NETLINK_ROUTE);
	_Alignas(8) char buffer[BUFFER_BYTES];
	struct nlmsghdr *h = mnl_nlmsg_put_header(buffer);
	int rc = MNL_CB_OK;

	h->nlmsg_type = type;
	h->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	*(uint8_t *)mnl_nlmsg_put_extra_header(h, header_bytes) = family;
	if (type == RTM_GETLINK && family == AF_BRIDGE)
		mnl_attr_put_u32(h, IFLA_EXT_MASK, RTEXT_FILTER_BRVLAN_COMPRESSED);
	if (send(fd, h, h->nlmsg_len, 0) < 0)
		return false;
	while (rc == MNL_CB_OK) {
		const ssize_t n = recv(fd, buffer, sizeof(buffer), 0);

		rc = n <= 0 ? MNL_CB_ERROR : mnl_cb_run(buffer, (size_t)n, 0, 0, take, into);
	}
	return rc == MNL_CB_STOP;
}

static const char *member_state(const struct nlattr *info)
{
	const struct nlattr *data = nested(info, IFLA_INFO_SLAVE_DATA);

	if (strcmp(text(nested(info, IFLA_INFO_SLAVE_KIND)), "bond") != 0)
		return NULL;
	if (number(nested(data, IFLA_BOND_SLAVE_MII_STATUS)))
		return "down";
	if (number(nested(data, IFLA_BOND_SLAVE_AD_ACTOR_OPER_PORT_STATE)) & LACP_DEFAULTED)
		return "no-lacp-partner";
	return number(nested(data, IFLA_BOND_SLAVE_STATE)) ? "standby" : "active";
}

/* With STP, a new port listens and then learns, each for the forward delay (in 1/100 s). */
static void bridge_facts_add(json_t *link, const struct nlattr *data)
{
	json_object_update_new(link,
			       json_pack("{s:b s:i}", "netfilter",
					 number(nested(data, IFLA_BR_NF_CALL_IPTABLES)) ||
						 number(nested(data, IFLA_BR_NF_CALL_IP6TABLES)),
					 "stp_ms",
					 number(nested(data, IFLA_BR_STP_STATE))
						 ? 20 * number(nested(data, IFLA_BR_FORWARD_DELAY))
						 : 0));
}

static void mac_add(json_t *link, const struct nlattr *address)
{
	char mac[CL_MAC_TEXT_MAX];

	if (!address || mnl_attr_get_payload_len(address) != ETH_ALEN)
		return;
	cl_mac_format(mnl_attr_get_payload(address), mac);
	json_object_set_new(link, "mac", json_string(mac));
}

static int link_take(const struct nlmsghdr *h, void *links)
{
	const struct ifinfomsg *m = mnl_nlmsg_get_payload(h);
	const struct nlattr *info = attr(h, sizeof(*m), IFLA_LINKINFO),
			    *data = nested(info, IFLA_INFO_DATA);
	const struct nlattr *counters = attr(h, sizeof(*m), IFLA_STATS64);
	const char *kind = text(nested(info, IFLA_INFO_KIND));
	json_int_t stats[4] = { 0 };

	if (counters)
		memcpy(stats, mnl_attr_get_payload(counters), sizeof(stats));
	json_object_set_new(
		links, index_key(m->ifi_index, (char[16]){ 0 }),
		json_pack("{s:s s:i s:s s:i s:i s:i s:b s:b s:o* s:b s:i s:i s:s* s:[IIII]}",
			  "name", text(attr(h, sizeof(*m), IFLA_IFNAME)), "index", m->ifi_index,
			  "kind", kind, "mtu", number(attr(h, sizeof(*m), IFLA_MTU)), "master",
			  number(attr(h, sizeof(*m), IFLA_MASTER)), "parent",
			  core_list_has("vlan macvlan ipvlan", kind)
				  ? number(attr(h, sizeof(*m), IFLA_LINK))
				  : 0,
			  "up", m->ifi_flags & IFF_UP, "carrier", m->ifi_flags & IFF_LOWER_UP,
			  "alias", json_string(text(attr(h, sizeof(*m), IFLA_IFALIAS))),
			  "filtering",
			  !strcmp(kind, "bridge") && number(nested(data, IFLA_BR_VLAN_FILTERING)),
			  "mode", strcmp(kind, "bond") ? 0 : number(nested(data, IFLA_BOND_MODE)),
			  "id", strcmp(kind, "vlan") ? 0 : number(nested(data, IFLA_VLAN_ID)),
			  "member", member_state(info), "counters", stats[0], stats[1], stats[2],
			  stats[3]));
	mac_add(by_index(links, m->ifi_index), attr(h, sizeof(*m), IFLA_ADDRESS));
	if (!strcmp(kind, "bridge"))
		bridge_facts_add(by_index(links, m->ifi_index), data);
	if (!strcmp(kind, "vlan") &&
	    number(nested(data, IFLA_VLAN_PROTOCOL)) == htons(ETH_P_8021AD))
		json_object_set_new(by_index(links, m->ifi_index), "service_tag", json_true());
	return MNL_CB_OK;
}

static void vlan_append(json_t *link, const char *key, const struct bridge_vlan_info *v)
{
	json_object_set_new(link, key,
			    json_sprintf("%s%u%c", cd_field_text(link, key), v->vid,
					 v->flags & BRIDGE_VLAN_INFO_RANGE_BEGIN ? '-' : ' '));
}

static int vlans_take(const struct nlmsghdr *h, void *links)
{
	const struct ifinfomsg *m = mnl_nlmsg_get_payload(h);
	const struct nlattr *list = attr(h, sizeof(*m), IFLA_AF_SPEC);
	json_t *link = by_index(links, m->ifi_index);

	for (const struct nlattr *a = nested(list, IFLA_BRIDGE_VLAN_INFO); a;
	     a = attr_in(mnl_attr_next(a), mnl_attr_next(list), IFLA_BRIDGE_VLAN_INFO)) {
		const struct bridge_vlan_info *v = mnl_attr_get_payload(a);

		vlan_append(link, "vlans", v);
		if (!(v->flags & BRIDGE_VLAN_INFO_UNTAGGED))
			vlan_append(link, "tagged", v);
		if (v->flags & BRIDGE_VLAN_INFO_PVID)
			json_object_set_new(link, "pvid", json_integer(v->vid));
	}
	return MNL_CB_OK;
}

static const char *address_text(const struct nlattr *a, char out[INET6_ADDRSTRLEN])
{
	return inet_ntop(mnl_attr_get_payload_len(a) == 4 ? AF_INET : AF_INET6,
			 mnl_attr_get_payload(a), out, INET6_ADDRSTRLEN);
}

/* An IPv6 address of a /64 that expires comes from a router advertisement; DHCPv6 gives a /128. */
static int address_take(const struct nlmsghdr *h, void *links)
{
	const struct ifaddrmsg *m = mnl_nlmsg_get_payload(h);
	const struct nlattr *a =
		attr(h, sizeof(*m), m->ifa_family == AF_INET ? IFA_LOCAL : IFA_ADDRESS);
	const bool automatic = m->ifa_family == AF_INET6 && m->ifa_prefixlen == 64 &&
			       !(m->ifa_flags & IFA_F_PERMANENT);
	char address[INET6_ADDRSTRLEN], key[64];

	if (a && (m->ifa_family == AF_INET ||
		  (m->ifa_family == AF_INET6 && m->ifa_scope != RT_SCOPE_LINK))) {
		snprintf(key, sizeof(key), "%s/%u", address_text(a, address), m->ifa_prefixlen);
		json_object_set_new(net_child(by_index(links, (int)m->ifa_index), "addresses"), key,
				    automatic ? json_string("automatic") : json_true());
	}
	return MNL_CB_OK;
}

static int route_take(const struct nlmsghdr *h, void *links)
{
	const struct ndmsg *m = mnl_nlmsg_get_payload(h);
	const struct nlattr *to = attr(h, sizeof(*m), NDA_DST),
			    *mac = attr(h, sizeof(*m), NDA_LLADDR);
	char station[CL_MAC_TEXT_MAX], address[INET6_ADDRSTRLEN], key[96];

	if (to && mac) {
		cl_mac_format(mnl_attr_get_payload(mac), station);
		snprintf(key, sizeof(key), "%s dst %s", station, address_text(to, address));
		json_object_set_new(net_child(by_index(links, m->ndm_ifindex), "fdb"), key,
				    json_true());
	}
	return MNL_CB_OK;
}

static int station_take(const struct nlmsghdr *h, void *list)
{
	const struct ndmsg *m = mnl_nlmsg_get_payload(h);
	const struct nlattr *mac = attr(h, sizeof(*m), NDA_LLADDR);
	char address[32];

	if (mac && !(m->ndm_state & NUD_PERMANENT)) {
		cl_mac_format(mnl_attr_get_payload(mac), address);
		json_array_append_new(list, json_pack("{s:i s:s s:i}", "index", m->ndm_ifindex,
						      "mac", address, "vlan",
						      number(attr(h, sizeof(*m), NDA_VLAN))));
	}
	return MNL_CB_OK;
}

json_t *net_stations(void)
{
	json_t *list = json_array();

	(void)dump(RTM_GETNEIGH, AF_BRIDGE, sizeof(struct ndmsg), station_take, list);
	return list;
}

/* "" if the file cannot be read. The text begins with a line feed, for searches of whole keys. */
static const char *file_text(const char *prefix, const char *name, const char *suffix,
			     char out[4096])
{
	CL_CLEANUP_FREE char *data = NULL;
	size_t len;

	snprintf(out, 4096, "%s%s%s", prefix, name, suffix);
	snprintf(out, 4096, "\n%s", cd_file_read(out, BUFFER_BYTES, &data, &len) < 0 ? "" : data);
	return out;
}

static void host_facts_add(json_t *link, const char *index, const char *name)
{
	const char *manager = NULL;
	char file[4096], line[32];

	snprintf(line, sizeof(line), "\n%s=", name);
	if (strstr(file_text("/run/systemd/netif/links/", index, "", file),
		   "\nADMIN_STATE=configur"))
		manager = "systemd-networkd";
	else if (strstr(file_text("/run/NetworkManager/devices/", index, "", file),
			"\nmanaged=true") &&
		 strstr(file, "\nconnection-uuid="))
		manager = "NetworkManager";
	else if (strstr(file_text("/run/network/ifstate", "", "", file), line))
		manager = "ifupdown";
	json_object_update_new(
		link, json_pack("{s:s* s:i}", "manager", manager, "speed",
				(int)strtol(file_text("/sys/class/net/", name, "/speed", file),
					    NULL, 10)));
}

/* The settings exist only while br_netfilter is loaded. */
static void netfilter_add(json_t *observed)
{
	static const char *const names[] = { "bridge-nf-call-iptables",
					     "bridge-nf-call-ip6tables" };
	char file[4096];

	for (size_t i = 0; i < CL_ARRAY_LEN(names); i++)
		if (file_text("/proc/sys/net/bridge/", names[i], "", file)[1])
			json_object_set_new(net_child(observed, "netfilter"), names[i],
					    json_boolean(file[1] != '0'));
}

static json_t *observe_once(void)
{
	json_auto_t *found = json_object(), *observed = json_object();
	json_t *links = net_child(found, "links");
	bool tunnels = false;

	if (!dump(RTM_GETLINK, AF_UNSPEC, sizeof(struct ifinfomsg), link_take, links) ||
	    !dump(RTM_GETLINK, AF_BRIDGE, sizeof(struct ifinfomsg), vlans_take, links) ||
	    !dump(RTM_GETADDR, AF_UNSPEC, sizeof(struct ifaddrmsg), address_take, links))
		return NULL;
	NET_EACH(found, "links", index, link)
	{
		const char *name = cd_field_text(link, "name");

		json_object_update_new(
			link, json_pack("{s:s s:s}", "master",
					cd_field_text(by_index(links, net_number(link, "master")),
						      "name"),
					"parent",
					cd_field_text(by_index(links, net_number(link, "parent")),
						      "name")));
		if (!core_list_has("tun ifb vxlan bridge", cd_field_text(link, "kind")))
			host_facts_add(link, index, name);
		tunnels |= net_is(link, "kind", "vxlan") && net_is_own(name);
		json_object_set(net_child(observed, "links"), name, link);
	}
	netfilter_add(observed);
	return !tunnels || dump(RTM_GETNEIGH, AF_BRIDGE, sizeof(struct ndmsg), route_take, links)
		       ? json_incref(observed)
		       : NULL;
}

/* A change interrupts a dump. */
json_t *net_observe(void)
{
	json_t *observed = NULL;

	for (unsigned i = 0; i < 20 && !observed; i++)
		observed = observe_once();
	return observed;
}

/* The first attribute of every nftables message names the table. */
static bool of_our_table(const struct nlmsghdr *h)
{
	const struct nlattr *a = attr(h, sizeof(struct nfgenmsg), NFTA_OBJ_TABLE);

	return a && mnl_attr_get_payload_len(a) == sizeof(NET_MARK) && !strcmp(text(a), NET_MARK);
}

static int counter_take(const struct nlmsghdr *h, void *drops)
{
	const struct nlattr *packets =
		nested(attr(h, sizeof(struct nfgenmsg), NFTA_OBJ_DATA), NFTA_COUNTER_PACKETS);

	if (of_our_table(h) && packets)
		json_object_set_new(drops, text(attr(h, sizeof(struct nfgenmsg), NFTA_OBJ_NAME)),
				    json_integer((json_int_t)be64toh(mnl_attr_get_u64(packets))));
	return MNL_CB_OK;
}

json_t *net_drops(void)
{
	json_t *drops = json_object();

	(void)dump(NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETOBJ, NFPROTO_BRIDGE,
		   sizeof(struct nfgenmsg), counter_take, drops);
	return drops;
}

int net_events_open(enum net_events kind)
{
	static const uint32_t groups[] = { RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR,
					   RTMGRP_TC, 1u << (NFNLGRP_NFTABLES - 1) };
	CL_CLEANUP_CLOSE int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
					 kind == NET_OF_RULES ? NETLINK_NETFILTER : NETLINK_ROUTE);
	const struct sockaddr_nl address = { .nl_family = AF_NETLINK, .nl_groups = groups[kind] };

	return bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ? -1
										: cl_steal_fd(&fd);
}

/* The vmm adds the clsact qdisc and its lease filter itself. */
static int event_take(const struct nlmsghdr *h, void *applied)
{
	const struct tcmsg *m = mnl_nlmsg_get_payload(h);
	char key[16];

	if (h->nlmsg_type > RTM_MAX && of_our_table(h))
		json_object_set_new(applied, "rules", json_string("?"));
	if (h->nlmsg_type >= RTM_NEWQDISC && h->nlmsg_type <= RTM_DELTFILTER &&
	    h->nlmsg_type != RTM_NEWTFILTER &&
	    (h->nlmsg_type != RTM_NEWQDISC || m->tcm_parent != TC_H_CLSACT) &&
	    net_at(applied, "shaping", index_key(m->tcm_ifindex, key)))
		json_object_set_new(json_object_get(applied, "shaping"), key, json_string("?"));
	return MNL_CB_OK;
}

bool net_events_read(int fd, json_t *applied)
{
	_Alignas(8) char buffer[BUFFER_BYTES];
	bool complete = true;
	ssize_t n;

	while ((n = recv(fd, buffer, sizeof(buffer), 0)) > 0 || (n < 0 && errno == ENOBUFS)) {
		complete &= n > 0;
		if (n > 0 && applied)
			(void)mnl_cb_run(buffer, (size_t)n, 0, 0, event_take, applied);
	}
	return complete;
}
