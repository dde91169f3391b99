/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Switches, networks, ACLs, host networks and PCI pools in the replicated state, from CORE_LEVEL_R3
 * on (docs/design/networks.md). All are "definitions" in one table, sorted by name.
 */
#ifndef CLUSTERD_CORE_NETWORK_H
#define CLUSTERD_CORE_NETWORK_H

#include "clusterd/core/network/syntax.h"
#include "clusterd/core/objects.h"

#define CORE_NETDEFS_MAX    2048u
#define CORE_NET_FAULTS_MAX 8192u
#define CORE_ALL_VLANS	    0xffffu
#define CORE_NET_SETTLE_MS  5000u

struct coder;
struct core_answer;
struct core_command;
struct core_state;

enum core_netdef_kind {
	CORE_NETDEF_SWITCH,
	CORE_NETDEF_NETWORK,
	CORE_NETDEF_ACL,
	CORE_NETDEF_HOST,
	CORE_NETDEF_PCI,
	CORE_NETDEF_ISCSI, /* this and the next: storage.h */
	CORE_NETDEF_SHARE,
	CORE_NETDEF_KINDS
};
#define CORE_NETDEF_NOUNS "switch|network|acl|host-network|pci-pool|iscsi|share"
enum core_switch_type { CORE_SWITCH_EXTERNAL, CORE_SWITCH_INTERNAL, CORE_SWITCH_PRIVATE };
enum core_isolation { CORE_PROMISCUOUS, CORE_ISOLATED, CORE_COMMUNITY };

/* fields.h describes the members. */
struct core_netdef {
	char name[CL_NAME_MAX];
	uint64_t seq; /* the entry that proposed these settings */
	uint8_t kind, type, lacp, isolation, storage;
	uint16_t vlan, mtu, metric, vfs;
	uint32_t vni, speed_mbit, reserve_mbit;
	char parent[CL_NAME_MAX], bridge[16], roles[32], trunk[256];
	char devices[1024], functions[2048], addresses[1536], rules[12288];
	char portals[1024], target[224], interfaces[512], user[128], mutual_user[128];
	char source[320], options[256];
	uint64_t secrets_id; /* of the passwords (system/shared_secrets.h); no setting; 0: none */
};

/* In rising order of certainty that the node itself is at fault. */
enum core_net_health { CORE_NET_UP, CORE_NET_SILENT, CORE_NET_DOWN };

/*
 * Of what a NIC names, a definition and a VLAN; or, with CORE_ALL_VLANS, of a whole switch or (from
 * CORE_LEVEL_R4 on) a plain bridge.
 */
struct core_net_fault {
	char name[CL_NAME_MAX];
	uint16_t vlan;
	core_nodes silent, down;
	core_nodes no_uplink; /* of a plain bridge; recorded only while `down` has a node */
	uint8_t recoveries;   /* recent ones; each doubles the time to settle */
	uint64_t settled_ms;  /* no VM moves because of this fault before then */
};

/* A changed definition that the nodes try in turn. Its settings are core_state.netdef_tried. */
struct core_net_round {
	uint8_t node; /* whose turn it is; 0: no change is in progress */
	bool force;
	core_nodes done;
	uint64_t job, deadline_ms;
};

struct core_networks {
	uint16_t count, fault_count;
	struct core_net_round round;
};

/* CORE_CMD_NET_REPORT. The first three are enum core_net_health. */
enum core_net_report {
	CORE_NET_APPLIED = CORE_NET_DOWN + 1,
	CORE_NET_REJECTED,
	CORE_NET_REPAIRED,
	CORE_NET_WARNED,
	CORE_NET_NO_UPLINK /* a plain bridge is missing or has no uplink, which is no fault */
};

/* ---- table.c ---- */
const char *core_netdef_noun(uint8_t kind);
const struct core_netdef *core_netdef_find(const struct core_state *st, const char *name);
unsigned core_netdef_mtu(const struct core_netdef *def);
void core_netdef_put(struct core_state *st, const struct core_netdef *def);
void core_netdef_remove(struct core_state *st, const struct core_netdef *def);
void core_netdef_code(struct coder *c, struct core_netdef *def);
void core_networks_code(struct coder *c, struct core_state *st);

/* ---- check.c ---- */
/* def->seq is that of the definition to replace, or 0 for a new one. */
void core_netdef_check(const struct core_state *st, const struct core_netdef *def,
		       struct core_answer *ans);
/* Against typing errors. A restore may name nodes that have not joined yet. */
void core_netdef_nodes_check(const struct core_state *st, const struct core_netdef *def,
			     struct core_answer *ans);
void core_netdef_unused_check(const struct core_state *st, const struct core_netdef *def,
			      struct core_answer *ans);
void core_nic_check(const struct core_state *st, const char *vm, const struct core_net *nic,
		    struct core_answer *ans);
/* clusterd connects this NIC's tap; otherwise the vmm adds it to a plain bridge. */
bool core_nic_managed(const struct core_state *st, const struct core_net *nic);

/* ---- pci.c ---- */
#define CORE_SET_PCI (1u << 23) /* in vm/settings/fields.h */
#define CORE_PCI_MAX 8u		/* devices and virtual functions of one VM */
/* Devices that the VM takes from the pool, or from all pools with NULL. */
unsigned core_pci_count(const struct core_vm_config *c, const char *pool);
void core_pci_check(const struct core_state *st, const struct core_vm_config *c,
		    struct core_answer *ans);
/* Why a virtual function cannot serve the NIC, or NULL. def is what the NIC names, or NULL. */
const char *core_vf_conflict(const struct core_net *nic, const struct core_netdef *def);
/* A pool with too few free devices for the VM's --pci, or NULL. `at` has the nodes of each VM. */
const struct core_netdef *core_pci_lacking(const struct core_state *st, const core_nodes *at,
					   const struct core_vm *vm, uint8_t node);

/* ---- round.c ---- */
void core_op_net_define(struct core_state *st, const struct core_command *cmd,
			struct core_answer *ans);
void core_op_net_delete(struct core_state *st, const struct core_command *cmd,
			struct core_answer *ans);
void core_op_net_report(struct core_state *st, const struct core_command *cmd,
			struct core_answer *ans);
void core_net_round_reconcile(struct core_state *st);

/* ---- health.c ---- */
/* Of exactly this record. */
enum core_net_health core_net_reported(const struct core_state *st, const char *name, uint16_t vlan,
				       uint8_t node);
/* Including the fault of its switch. */
enum core_net_health core_net_health(const struct core_state *st, const char *name, uint16_t vlan,
				     uint8_t node);
/*
 * What a node has to report if it finds enum core_net_health or CORE_NET_NO_UPLINK; -1: nothing.
 */
int core_net_report_due(const struct core_state *st, const char *name, uint16_t vlan, uint8_t node,
			int finding);
void core_net_health_set(struct core_state *st, const struct core_command *cmd);
/* A node has joined, and has yet to report. */
void core_net_node_joined(struct core_state *st);
/* A NIC of the VM that works better on one of `others` than on the node, or NULL. */
const struct core_net *core_net_lacking(const struct core_state *st, const struct core_vm *vm,
					uint8_t node, core_nodes others);
/* A network of the VM fails on the VM's node. */
bool core_net_troubled(const struct core_state *st, const struct core_vm *vm);
/* The nodes to which the VM should move now. */
core_nodes core_net_refuges(const struct core_state *st, const struct core_vm *vm);
/* The next deadline in the future, or 0. */
uint64_t core_net_due_ms(const struct core_state *st);
/* The address of `peer` that `node` uses for a role. False: the cluster link is used. */
bool core_role_address(const struct core_state *st, const char *role, uint8_t node, uint8_t peer,
		       char out[CORE_ADDRESS_MAX]);
/* The node's address in a host network, or "". */
const char *core_host_address(const struct core_netdef *def, const char *node,
			      char out[CORE_WORD_MAX]);

#endif
