/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which definitions the core accepts, and what a node plans for them. */
#include <stdlib.h>

#include "clusterd/config/netdef_json.h"
#include "clusterd/core/coder.h"
#include "clusterd/network/model.h"
#include "clusterd/network/network.h"
#include "clusterd/network/probe_frame.h"
#include "tests/unit/clusterd/core_flow.h"
#include "tests/unit/unit.h"

/* JSON with single quotes. */
static json_t *parse(const char *text)
{
	char copy[1024];

	snprintf(copy, sizeof(copy), "%s", text);
	for (char *quote; (quote = strchr(copy, '\''));)
		*quote = '"';
	return json_loads(copy, 0, NULL);
}

/* Returns the error, or "". */
static const char *define(const char *kind, const char *name, const char *settings)
{
	json_auto_t *json =
		json_pack("{s:s s:s s:o}", "kind", kind, "name", name, "settings", parse(settings));
	struct core_command *cmd = flow_cmd(CORE_CMD_NET_DEFINE, name);

	cmd->adopt = true;
	return cd_netdef_read(json, NULL, &cmd->netdef, ans.text, sizeof(ans.text)) ||
			       flow_apply(cmd)
		       ? ans.text
		       : "";
}

static void cluster_new(void)
{
	flow_cluster();
	CU_ASSERT_STRING_EQUAL(define("switch", "sw", "{'uplinks': 'eno1,n2=eno2'}"), "");
	CU_ASSERT_STRING_EQUAL(define("network", "ten", "{'switch': 'sw', 'vlan': 10}"), "");
	CU_ASSERT_STRING_EQUAL(define("network", "tenant", "{'vni': 7}"), "");
	CU_ASSERT_STRING_EQUAL(
		define("acl", "web", "{'rules': '# x\\r\\nALLOW in tcp port 80\\r\\ndeny in'}"),
		"");
	CU_ASSERT_STRING_EQUAL(
		define("pci-pool", "card", "{'devices': 'n2=0000:01:00.0', 'vfs': 2}"), "");
}

static void bad_input(void)
{
	static const char *const cases[][4] = {
		{ "network", "x", "{'switch': 'sw', 'vlan': 0}", "1 to 4094" },
		{ "network", "x", "{'switch': 'sw', 'trunk': '1-4095'}", "1 to 4094" },
		{ "network", "x", "{'vni': 7}", "same VNI" },
		{ "network", "x", "{'switch': 'ten'}", "no switch" },
		{ "network", "x\ny", "{'vni': 8}", "name" },
		{ "network", "sw", "{'vni': 8}", "exists" },
		{ "switch", "x", "{'uplinks': 'eno2'}", "n2 belongs to sw" },
		{ "switch", "x", "{'uplinks': 'a\\nlink del b'}", "allowed" },
		{ "switch", "x", "{'vni': 8}", "no setting" },
		{ "acl", "x", "{'rules': 'deny in port 22'}", "expected" },
		{ "acl", "x", "{'rules': 'deny in from 10.0.0.0/33'}", "expected" },
		{ "acl", "x", "{'rules': 'deny in tcp port 80,'}", "expected" },
		{ "acl", "x", "{'rules': 'deny in tcp port 80,0'}", "expected" },
		{ "acl", "x", "{'rules': 'deny in tcp port ,'}", "expected" },
		{ "acl", "x", "{'rules': 'deny in from any from 10.0.0.1'}", "expected" },
		{ "acl", "x", "{'rules': 'deny in from 10.0.0.1 to ::1'}", "one family" },
		{ "acl", "x", "{'rules': 'deny in tcp port 1\\u20139'}", "outside ASCII" },
		{ "pci-pool", "x", "{'devices': '0000:01:00.0'}", "belongs to card" },
		{ "pci-pool", "x", "{'devices': '../../../etc'}", "allowed" },
	};

	cluster_new();
	for (size_t i = 0; i < CL_ARRAY_LEN(cases); i++)
		CU_ASSERT_PTR_NOT_NULL(
			strstr(define(cases[i][0], cases[i][1], cases[i][2]), cases[i][3]));
	CU_ASSERT_NOT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NET_DELETE, "sw")), 0);
	CU_ASSERT_EQUAL(st.networks.count, 5);
}

static void snapshot(void)
{
	static uint8_t bytes[1 << 20];
	json_auto_t *before = NULL, *after = NULL;
	struct core_command *cmd;
	long len;

	cluster_new();
	cmd = flow_cmd(CORE_CMD_NET_REPORT, "sw");
	cmd->node = 2;
	cmd->vlan = CORE_ALL_VLANS;
	cmd->level = CORE_NET_DOWN;
	flow_apply(cmd);
	before = cd_netdefs_json(&st, ~0u);
	len = core_snapshot_encode(&st, bytes, sizeof(bytes));
	core_state_init(&st);
	CU_ASSERT_EQUAL(core_snapshot_decode(&st, bytes, (size_t)len), 0);
	after = cd_netdefs_json(&st, ~0u);
	CU_ASSERT(json_equal(before, after));
	CU_ASSERT_EQUAL(core_net_health(&st, "ten", 0, 2), CORE_NET_DOWN);
	for (unsigned at = 0; at <= 2; at += 2) {
		static const uint8_t counts[] = { 0, 0, 0xff, 0xff, 0, 0 };
		struct cl_reader r;

		cl_reader_init(&r, counts + at, 4);
		core_networks_code(&(struct coder){ .r = &r }, &st);
		CU_ASSERT(r.bad && !st.networks.count && !st.networks.fault_count);
	}
}

static void pool_placement(void)
{
	cluster_new();
	for (char name[] = "a"; name[0] <= 'c'; name[0]++) {
		struct core_command *cmd = flow_vm_cmd(name, 128);

		cmd->vm.kernel[0] = '\0';
		cmd->vm.os = 1;
		memcpy(cmd->vm.pci, "card", 5);
		CU_ASSERT_EQUAL(flow_create(cmd)->copies, name[0] < 'c' ? CORE_NODE_BIT(2) : 0);
	}
	CU_ASSERT_NOT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NET_DELETE, "card")), 0);
}

static void plans(void)
{
	static const char *const cases[][2] = {
		{ "{'eno1': {}}", "vlan add dev eno1 vid 10" },
		{ "{}", "does not exist" },
		{ "{'eno1': {'addresses': {'10.0.0.1/24': 1}}}", "address 10.0.0.1/24" },
		{ "{'eno1': {'addresses': {'fd00::1/64': true}}}", "Make a bridge" },
		{ "{'eno1': {'manager': 'ifupdown'}}", "managed by ifupdown" },
		{ "{'eno1': {'kind': 'bridge'}}", "loop" },
		{ "{'eno1': {}, 'eno1.5': {'parent': 'eno1'}}", "carries eno1.5" },
	};

	cluster_new();
	for (size_t i = 0; i < CL_ARRAY_LEN(cases); i++) {
		json_auto_t *wanted = net_wanted(&st, 1, NULL, NET_COMMITTED),
			    *observed = json_pack("{s:o}", "links", parse(cases[i][0]));
		json_auto_t *plan = net_plan(wanted, observed);
		char *text = json_dumps(plan, 0);

		CU_ASSERT_PTR_NOT_NULL(strstr(text, cases[i][1]));
		CU_ASSERT_EQUAL(!strstr(text, "dev eno1 master"), i > 0);
		free(text);
	}
}

/* Nodes of level 9 refuse these rules, so all nodes must. */
static void rule_variants(void)
{
	static const char *const rules[] = {
		"{'rules': 'allow in tcp port 80,443'}",
		"{'rules': 'allow in udp source-port 53, 8000-8080 port any'}",
		"{'rules': 'deny in from any'}",
		"{'rules': 'allow in tcp to 10.0.0.5'}",
		"{'rules': 'deny out from 10.0.0.5'}",
		"{'rules': 'deny\\u00a0in\\u202ftcp'}",
		"{'rules': 'deny in\\n\\u00a0# comment'}",
	};

	for (size_t i = 0; i < CL_ARRAY_LEN(rules); i++) {
		cluster_new();
		CU_ASSERT_STRING_EQUAL(define("acl", "x", rules[i]), "");
		st.level = CORE_LEVEL_R3;
		CU_ASSERT_PTR_NOT_NULL(strstr(define("acl", "y", rules[i]), "level 10"));
	}
	CU_ASSERT_STRING_EQUAL(
		define("acl", "y", "{'rules': 'deny out tcp to ::1 port 1-2 # a\\u00a0b'}"), "");
}

static int vm_create(const char *name, struct core_net nic)
{
	struct core_command *cmd = flow_vm_cmd(name, 128);

	nic.mac[0] = 2;
	nic.mac[5] = (uint8_t)name[0];
	cmd->vm.nets[cmd->vm.net_count++] = nic;
	return flow_create(cmd) ? flow_vm(name)->node : 0;
}

/* Whether the member of the node's plan for these links mentions the text. */
static bool planned(int node, const char *links, const char *member, const char *text)
{
	json_auto_t *wanted = net_wanted(&st, (uint8_t)node, NULL, NET_COMMITTED),
		    *observed = json_pack("{s:o}", "links", parse(links)),
		    *plan = net_plan(wanted, observed);
	char *dump = json_dumps(json_object_get(plan, member), 0);
	const bool found = dump && strstr(dump, text);

	CU_ASSERT_PTR_NOT_NULL(observed);
	free(dump);
	return found;
}

#define BRIDGE "'vmbr0': {'kind': 'bridge', 'up': true, 'mtu': 1500}"
#define BOND   BRIDGE ", 'bond0': {'kind': 'bond', 'master': 'vmbr0', 'carrier': true}"

static void taken_vlans(void)
{
	static const char links[] =
		"{" BOND ", 'bond0.20': {'kind': 'vlan', 'parent': 'bond0', 'id': 20}, "
		"'vmbr0.30': {'kind': 'vlan', 'parent': 'vmbr0', 'id': 30}, "
		"'eno5': {'master': 'bond0'}, 'v': {'kind': 'vlan', 'parent': 'eno5', 'id': 40}}";
	json_auto_t *observed = json_pack("{s:o}", "links", parse(links));

	cluster_new();
	CU_ASSERT_STRING_EQUAL(define("switch", "lan", "{'bridge': 'vmbr0'}"), "");
	CU_ASSERT_STRING_EQUAL(define("network", "t", "{'switch': 'lan', 'trunk': '2-99'}"), "");
	CU_ASSERT(planned(1, links, "warnings", "bond0.20") && !planned(1, links, "taken", "VLAN"));
	CU_ASSERT_STRING_EQUAL(define("network", "n", "{'switch': 'lan', 'vlan': 20}"), "");
	CU_ASSERT(planned(1, links, "taken", "with vmbr0.20"));
	/* The network can leave VLAN 20, but only for a VLAN that is free. */
	for (unsigned i = 0; i < 6; i++) {
		static struct core_netdef def;
		json_auto_t *wanted = NULL, *plan = NULL;

		def = *core_netdef_find(&st, "n");
		def.vlan = (uint16_t)(20 + i / 2 * 10);
		wanted = net_wanted(&st, 1, &def, i % 2 ? NET_FROM_TURN : NET_COMMITTED);
		plan = net_plan(wanted, observed);
		CU_ASSERT_EQUAL(!net_plan_problem(wanted, plan, "n"), def.vlan == 30);
	}
}

static void filtering_begins(void)
{
	static const char links[] = "{" BOND ", 'hf1.0': {'kind': 'tun', 'master': 'vmbr0'}, "
				    "'veth1': {'kind': 'veth', 'master': 'vmbr0'}}";
	int node;

	cluster_new();
	node = vm_create("fw", (struct core_net){ .network = "vmbr0" });
	CU_ASSERT_STRING_EQUAL(define("switch", "lan", "{'bridge': 'vmbr0'}"), "");
	CU_ASSERT(planned(node, links, "affected", "NIC 1 of VM fw"));
	CU_ASSERT(planned(node, links, "affected", "port veth1"));
	CU_ASSERT(!planned(node, links, "affected", "bond0"));
}

static void automatic_addresses(void)
{
	static const char loose[] = "{'eno1': {'addresses': {'fd00::1/64': 'automatic'}}}";

	cluster_new();
	CU_ASSERT(planned(1, loose, "steps", "dev eno1 master hfs-sw"));
	CU_ASSERT(!planned(1, loose, "steps", "address del"));
	CU_ASSERT(planned(
		1, "{'eno1': {'master': 'hfs-sw', 'addresses': {'fd00::1/64': 'automatic'}}}",
		"steps", "address del fd00::1/64 dev eno1"));
	memcpy(st.nodes[1].address, "fd00::1", 8);
	CU_ASSERT(planned(1, loose, "problems", "address fd00::1/64"));
}

static void plain_bridges(void)
{
	static const struct {
		const char *links;
		bool fault;
	} cases[] = {
		{ "{}", false },
		{ "{" BRIDGE "}", false },
		{ "{" BRIDGE ", 'd': {'kind': 'dummy', 'master': 'vmbr0'}}", false },
		{ "{" BRIDGE ", 'c': {'kind': 'veth', 'master': 'vmbr0'}}", false },
		{ "{" BOND ", 'eno1': {'master': 'bond0', 'member': 'down'}}", false },
		{ "{" BOND ", 'eno2': {'master': 'vmbr0'}}", false },
		{ "{" BRIDGE ", 'v': {'kind': 'vlan', 'master': 'vmbr0', 'carrier': true}}",
		  false },
		{ "{" BRIDGE ", 'v': {'kind': 'vlan', 'master': 'vmbr0'}}", true },
		{ "{" BRIDGE ", 'eno1': {'master': 'vmbr0'}, "
		  "'t': {'kind': 'tun', 'master': 'vmbr0', 'carrier': true}}",
		  true },
	};
	static uint8_t bytes[1 << 20];
	long len;

	flow_cluster();
	CU_ASSERT(vm_create("a", (struct core_net){ .network = "vmbr0" }));
	for (int node = 1; node <= 3; node++)
		for (size_t i = 0; i < CL_ARRAY_LEN(cases); i++)
			CU_ASSERT_EQUAL(planned(node, cases[i].links, "faults", "no link"),
					cases[i].fault);
	for (uint8_t node = 1; node <= 2; node++) {
		struct core_command *cmd = flow_cmd(CORE_CMD_NET_REPORT, "vmbr0");

		cmd->node = node;
		cmd->vlan = CORE_ALL_VLANS;
		cmd->level = node == 1 ? CORE_NET_DOWN : CORE_NET_NO_UPLINK;
		flow_apply(cmd);
	}
	len = core_snapshot_encode(&st, bytes, sizeof(bytes));
	core_state_init(&st);
	CU_ASSERT_EQUAL(core_snapshot_decode(&st, bytes, (size_t)len), 0);
	CU_ASSERT(st.net_faults[0].down == 1 && st.net_faults[0].no_uplink == 2);
}

static void further_macs_and_trunks(void)
{
	static const struct core_net nic = { .network = "alone", .macs = "00:00:5e:00:01:00/40" };
	json_auto_t *wanted = NULL, *trunks = NULL,
		    *expected = parse("{'02:00:00:00:00:62': [[10, 12], [30, 30]]}");
	char *rules;

	CU_ASSERT(core_macs_valid("02-BF-0A-00-00-09+03:bf:0a:00:00:09/48"));
	CU_ASSERT(!core_macs_valid("02:00:00:00:00") && !core_macs_valid("02:00:00:00:00:00/49"));
	cluster_new();
	CU_ASSERT_STRING_EQUAL(
		define("network", "alone", "{'switch': 'sw', 'isolation': 'isolated'}"), "");
	wanted = net_wanted(&st, (uint8_t)(vm_create("a", nic) % 3 + 1), NULL, NET_COMMITTED);
	rules = net_rules(wanted, NULL);
	CU_ASSERT_PTR_NOT_NULL(strstr(rules, "00:00:5e:00:01:00 - 00:00:5e:00:01:ff"));
	free(rules);
	CU_ASSERT(vm_create("b", (struct core_net){ .network = "sw", .trunk = "30+10-12" }));
	trunks = cd_network_trunks(&st, &flow_vm("b")->config);
	CU_ASSERT(json_equal(trunks, expected));
	st.level = CORE_LEVEL_R3;
	core_nic_check(&st, "c", &nic, &ans);
	CU_ASSERT(flow_refused(ans.err, CL_REASON_LEVEL_TOO_LOW, "level 10"));
}

/* Nodes of level 9 send these bytes, and understand no others. */
static void raw_probes(void)
{
	static const uint8_t old[78] = "\x03\x48\x46\0\0\x01\x06\0\0\0\0\x02\x81\0\0\x0a\x88\xb5"
				       "\x07\0\0\0\0\0\0\0\x01\0\x01\0\x02";
	struct net_probe probe;
	uint8_t frame[NET_FRAME_MAX];
	uint16_t tag = 0;

	CU_ASSERT_FATAL(net_probe_parse(old, sizeof(old), &probe, &tag));
	CU_ASSERT(tag == 10 && probe.node == 2 && le64toh(probe.segment_le) == 7);
	CU_ASSERT_EQUAL(
		net_probe_frame(&probe, &(struct net_probe_path){ 0, tag, 1500, true }, frame),
		sizeof(old));
	CU_ASSERT(!memcmp(frame, old, sizeof(old)));
	cluster_new();
	for (st.level = CORE_LEVEL_R3; st.level <= CORE_LEVEL_R4; st.level++) {
		json_auto_t *wanted = net_wanted(&st, 1, NULL, NET_COMMITTED);

		CU_ASSERT_EQUAL(net_flag(wanted, "raw_probes"), st.level == CORE_LEVEL_R3);
	}
}

UNIT_MAIN("networks", { "bad input", bad_input }, { "snapshot", snapshot },
	  { "pool placement", pool_placement }, { "plans", plans },
	  { "rule variants", rule_variants }, { "taken VLANs", taken_vlans },
	  { "filtering begins", filtering_begins }, { "automatic addresses", automatic_addresses },
	  { "plain bridges", plain_bridges },
	  { "further MACs and trunks", further_macs_and_trunks }, { "raw probes", raw_probes })
