/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which definitions and NICs fit together. */
#include <errno.h>
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/network/storage.h"

#define ACLS_MAX 512u /* of 12 KiB each in a snapshot */
#define REFUSE(code, ...)                                                                          \
	CORE_REFUSE(ans, code, core_netdef_noun(def->kind), " ", def->name, ": ", __VA_ARGS__)

bool core_nic_managed(const struct core_state *st, const struct core_net *nic)
{
	return core_netdef_find(st, nic->network) || nic->guards[0] || nic->acl[0] ||
	       nic->max_mbit || nic->mirror || nic->link_down;
}

static const char *nic_conflict(const struct core_net *nic, const struct core_netdef *def)
{
	if (def && def->kind > CORE_NETDEF_NETWORK)
		return "expected a network, a switch or a bridge";
	if (!def && (nic->vlan || nic->trunk[0] || nic->min_mbit))
		return "VLANs and min-mbit need a switch: see `clusterctl switch create --bridge`";
	if (def && def->kind == CORE_NETDEF_NETWORK && (nic->vlan || nic->trunk[0]))
		return "the network decides the VLAN; name its switch to use vlan= or trunk=";
	if (def && nic->mtu > core_netdef_mtu(def))
		return "the NIC's MTU exceeds the network's";
	if (def && def->vni && nic->min_mbit)
		return "a tenant network has no uplink on which to reserve min-mbit";
	if (nic->max_mbit && nic->min_mbit > nic->max_mbit)
		return "min-mbit exceeds max-mbit";
	if (!nic->addresses[0] &&
	    (core_list_has(nic->guards, "all") || core_list_has(nic->guards, "arp") ||
	     core_list_has(nic->guards, "nd")))
		return "the arp and nd guards need the guest's addresses in ip=";
	return core_vf_conflict(nic, def);
}

void core_nic_check(const struct core_state *st, const char *vm, const struct core_net *nic,
		    struct core_answer *ans)
{
	const struct core_netdef *acl = core_netdef_find(st, nic->acl);
	const char *conflict = nic_conflict(nic, core_netdef_find(st, nic->network));

	if (conflict)
		CORE_REFUSE(ans, INVALID, "VM ", vm, ": NIC on ", nic->network, ": ", conflict);
	if (nic->macs[0] && st->level < CORE_LEVEL_R4)
		CORE_REFUSE(ans, LEVEL_TOO_LOW, "VM ", vm,
			    ": macs= needs functional level 10: clusterctl cluster level --raise");
	if (nic->acl[0] && (!acl || acl->kind != CORE_NETDEF_ACL))
		CORE_REFUSE(ans, NOT_FOUND, "VM ", vm, ": there is no ACL ", nic->acl);
}

/* The VM's current NICs, then those of a change in progress, then the pending ones. */
static const struct core_net *nic_at(const struct core_vm *vm, unsigned i)
{
	const unsigned coming = vm->op.step == CORE_STEP_NETS ? vm->op.nics.net_count : 0;
	const struct core_vm_config *pending =
		vm->pending.set & CORE_SET_NETS ? core_pending_hardware(&vm->pending) : NULL;

	if (vm->state == CORE_VM_UNUSED)
		return NULL;
	if (i < vm->config.net_count)
		return &vm->config.nets[i];
	i -= vm->config.net_count;
	if (i < coming)
		return &vm->op.nics.nets[i];
	return pending && i - coming < pending->net_count ? &pending->nets[i - coming] : NULL;
}

void core_netdef_unused_check(const struct core_state *st, const struct core_netdef *def,
			      struct core_answer *ans)
{
	const struct core_net *nic;

	for (unsigned i = 0; i < st->networks.count; i++)
		if (!strcmp(st->netdefs[i].parent, def->name))
			REFUSE(IN_USE, "in use by network ", st->netdefs[i].name);
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++) {
		bool used = vm->state != CORE_VM_UNUSED &&
			    (core_list_has(vm->config.pci, def->name) ||
			     (vm->pending.set & CORE_SET_PCI &&
			      core_list_has(core_pending_hardware(&vm->pending)->pci, def->name)));

		for (unsigned i = 0; (nic = nic_at(vm, i)); i++)
			used |= !strcmp(nic->network, def->name) || !strcmp(nic->acl, def->name) ||
				!strcmp(nic->vf, def->name);
		if (used)
			REFUSE(IN_USE, "in use by VM ", vm->config.name);
	}
	core_storage_unused_check(st, def, ans);
}

static void users_check(const struct core_state *st, const struct core_netdef *def,
			struct core_answer *ans)
{
	const struct core_netdef *old = core_netdef_find(st, def->name);
	const struct core_net *nic;

	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		for (unsigned i = 0; (nic = nic_at(vm, i)); i++) {
			if (strcmp(nic->network, def->name) != 0)
				continue;
			if (!old && strcmp(def->bridge, def->name) != 0)
				REFUSE(IN_USE | EEXIST, "VM ", vm->config.name,
				       " uses a bridge of this name");
			if (nic_conflict(nic, def))
				REFUSE(INVALID, "VM ", vm->config.name, ": ",
				       nic_conflict(nic, def));
			if (old && old->vlan != def->vlan && nic->vf[0] && vm->copies)
				REFUSE(IN_USE, "VM ", vm->config.name,
				       " has a virtual function in the VLAN; stop the VM first");
			if (old && !nic->mtu && core_netdef_mtu(def) < 1500 &&
			    core_netdef_mtu(def) < core_netdef_mtu(old))
				REFUSE(INVALID, "VM ", vm->config.name,
				       " assumes a larger MTU; set mtu= on its NIC first");
		}
}

static const char *own_conflict(const struct core_netdef *def)
{
	if (def->speed_mbit && def->reserve_mbit >= def->speed_mbit)
		return "--corosync-mbit must be below --speed-mbit";
	switch (def->kind) {
	case CORE_NETDEF_SWITCH:
		if (!!def->devices[0] + !!def->bridge[0] != (def->type == CORE_SWITCH_EXTERNAL))
			return "an external switch needs either --uplinks or --bridge; the other "
			       "types take neither";
		if (!!def->addresses[0] != (def->type == CORE_SWITCH_INTERNAL))
			return "an internal switch needs --addresses; the other types take none";
		return def->lacp && !def->devices[0] ? "--teaming needs --uplinks" : NULL;
	case CORE_NETDEF_NETWORK:
		if (!def->vni == !def->parent[0] || (def->vni && (def->vlan || def->trunk[0])))
			return "expected either --switch, with --vlan or --trunk if needed, or "
			       "--vni";
		return def->isolation && def->trunk[0] ? "a trunk cannot be a private VLAN" : NULL;
	case CORE_NETDEF_HOST:
		return def->addresses[0] ? NULL : "--addresses is missing";
	case CORE_NETDEF_ISCSI:
	case CORE_NETDEF_SHARE:
		return NULL; /* core_storage_check() */
	default:
		if (def->kind == CORE_NETDEF_PCI && !def->functions[0])
			return "--devices is missing";
		return strlen(def->name) >= CORE_NIC_REFERENCE_MAX
			       ? "the name has more than 31 characters"
			       : NULL;
	}
}

static const char *rule_fault(const char *line)
{
	if (!strcmp(line, "?"))
		return "a rule has at most 255 characters";
	for (; *line; line++)
		if ((unsigned char)*line >= 0x80)
			return "contains a character outside ASCII, such as a typographic dash or "
			       "an "
			       "invisible space";
	return "expected allow|deny in|out [tcp|udp|icmp] [from ADDRESS] [to ADDRESS] [port PORTS] "
	       "[source-port PORTS] [established], with addresses of one family, as in "
	       "10.0.0.0/8 or any, and ports of tcp or udp, as in 80,8000-8080";
}

static void rules_check(const struct core_state *st, const struct core_netdef *def,
			struct core_answer *ans)
{
	const char *text = def->rules;
	char line[CORE_WORD_MAX];
	struct core_rule rule;

	for (unsigned count = 1;; count++) {
		const int found = core_rule_next(&text, &rule, line);

		if (found < 0)
			REFUSE(INVALID, "rule '", line, "': ", rule_fault(line));
		if (rule.extended && st->level < CORE_LEVEL_R4)
			REFUSE(LEVEL_TOO_LOW | EINVAL,
			       "port lists, any, the VM's own address and no-break spaces in "
			       "rules need functional level 10: clusterctl cluster level "
			       "--raise");
		if (!found)
			return;
		if (count > CORE_RULES_MAX)
			REFUSE(LIMIT_EXCEEDED | E2BIG, "the limit is 256 rules");
	}
}

/* A node that has left since may stay in an unchanged list. */
static void nodes_check(const struct core_state *st, const struct core_netdef *def,
			const char *text, struct core_answer *ans)
{
	const struct core_netdef *old = core_netdef_find(st, def->name);
	char item[CORE_WORD_MAX];

	if (old && (!strcmp(text, old->devices) || !strcmp(text, old->functions) ||
		    !strcmp(text, old->addresses) || !strcmp(text, old->interfaces)))
		return;
	while (core_word_next(&text, ", ", item)) {
		char *sign = strchr(item, '=');

		if (sign)
			*sign = '\0';
		if (sign && !core_node_find(st, item))
			REFUSE(NOT_FOUND, "there is no node ", item);
	}
}

static const char *hardware_of(const struct core_netdef *def)
{
	return def->kind == CORE_NETDEF_PCI ? def->functions : def->devices;
}

static void pair_check(const struct core_state *st, const struct core_netdef *def,
		       const struct core_netdef *other, struct core_answer *ans)
{
	char ours[CORE_WORD_MAX], theirs[CORE_WORD_MAX], device[CORE_WORD_MAX];

	if (def->vni && def->vni == other->vni)
		REFUSE(EXISTS, "network ", other->name, " has the same VNI");
	if (def->bridge[0] && !strcmp(def->bridge, other->bridge))
		REFUSE(EXISTS, "switch ", other->name, " has the same bridge");
	if (!strcmp(other->parent, def->name) && core_netdef_mtu(other) > core_netdef_mtu(def))
		REFUSE(INVALID, "network ", other->name, " needs a larger MTU");
	for (uint8_t id = 1; id <= CL_NODES_MAX && *hardware_of(def) && *hardware_of(other); id++) {
		const char *node = st->nodes[id].name,
			   *list = core_node_value(hardware_of(def), node, ours);

		while (core_nodes_in(st) & CORE_NODE_BIT(id) && core_word_next(&list, "+", device))
			if (core_list_has(core_node_value(hardware_of(other), node, theirs),
					  device))
				REFUSE(IN_USE, device, " of node ", node, " belongs to ",
				       other->name);
	}
}

void core_netdef_check(const struct core_state *st, const struct core_netdef *def,
		       struct core_answer *ans)
{
	const struct core_netdef *old = core_netdef_find(st, def->name),
				 *parent = core_netdef_find(st, def->parent);
	unsigned same_kind = 0;

	if (!cl_name_valid(def->name) || !strcmp(def->name, "none"))
		CORE_REFUSE(ans, INVALID,
			    "invalid name: allowed are 1 to 63 of A-Z a-z 0-9 . _ -, except none");
	if (st->networks.round.node)
		REFUSE(BUSY, "the change of ", st->netdef_tried.name, " is still in progress");
	if (old && (!def->seq || old->kind != def->kind))
		REFUSE(EXISTS, core_netdef_noun(old->kind), " ", old->name, " already exists");
	if (def->seq != (old ? old->seq : 0))
		REFUSE(STALE, "modified in the meantime; nothing was changed");
	if (own_conflict(def))
		REFUSE(INVALID, own_conflict(def));
	if (def->parent[0] && (!parent || parent->kind != CORE_NETDEF_SWITCH))
		REFUSE(NOT_FOUND, "there is no switch ", def->parent);
	if (parent && core_netdef_mtu(def) > core_netdef_mtu(parent))
		REFUSE(INVALID, "the MTU exceeds that of switch ", def->parent);
	for (const struct core_netdef *other = st->netdefs;
	     other < st->netdefs + st->networks.count; other++) {
		same_kind += other->kind == def->kind;
		if (other != old)
			pair_check(st, def, other, ans);
	}
	if (!old && (st->networks.count == CORE_NETDEFS_MAX ||
		     (def->kind == CORE_NETDEF_ACL && same_kind == ACLS_MAX)))
		REFUSE(LIMIT_EXCEEDED,
		       "the limit is 2048 network objects, of which 512 can be ACLs");
	users_check(st, def, ans);
	rules_check(st, def, ans);
	if (!ans->err && core_netdef_is_storage(def))
		core_storage_check(st, def, ans);
}

void core_netdef_nodes_check(const struct core_state *st, const struct core_netdef *def,
			     struct core_answer *ans)
{
	nodes_check(st, def, hardware_of(def), ans);
	nodes_check(st, def, def->addresses, ans);
	nodes_check(st, def, def->interfaces, ans);
}
