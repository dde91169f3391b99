/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the replicated state asks of one node's networking. */
#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/network/model.h"
#include "clusterd/network/network.h"
#include "common/cl_units.h"

struct builder {
	const struct core_state *st;
	const struct core_netdef *tried, *in_force;
	uint8_t node;
	json_t *root;
};

static const struct core_netdef *effective(const struct builder *b, const char *name)
{
	return b->in_force && !strcmp(name, b->in_force->name) ? b->in_force
							       : core_netdef_find(b->st, name);
}

static const char *device_name(char type, const struct core_netdef *def, char out[NET_NAME_MAX])
{
	if (def->vni)
		snprintf(out, NET_NAME_MAX, "hf%c-%u", type == 's' ? 'v' : 'x', def->vni);
	else if (type == 's' && def->bridge[0])
		memcpy(out, def->bridge, NET_NAME_MAX);
	else if (strlen(def->name) <= 11)
		snprintf(out, NET_NAME_MAX, "hf%c-%.11s", type, def->name);
	else
		snprintf(out, NET_NAME_MAX, "hf%c-%.3s%08x", type, def->name,
			 (uint32_t)cl_hash64(0, def->name, strlen(def->name)));
	return out;
}

/* The definition that has the devices: a switch, a tenant network or a host network. */
static const struct core_netdef *owner_of(const struct builder *b, const struct core_netdef *def)
{
	const struct core_netdef *parent = def ? effective(b, def->parent) : NULL;

	return parent ? parent : def;
}

void net_bridge_name(const struct core_state *st, const char *name, char out[NET_NAME_MAX])
{
	const struct core_netdef *owner =
		owner_of(&(struct builder){ .st = st }, core_netdef_find(st, name));

	if (owner)
		device_name('s', owner, out);
	else
		snprintf(out, NET_NAME_MAX, "%.15s", name);
}

/* The wanted object of an owner. A tenant network that changes its VNI has two during the round. */
static const char *object_name(const struct builder *b, const struct core_netdef *owner)
{
	const struct core_netdef *old = core_netdef_find(b->st, owner->name);

	return owner == b->tried && old && (old->vni != owner->vni || !owner->vni) ? NET_TRIED
										   : owner->name;
}

static json_t *object_of(const struct builder *b, const struct core_netdef *owner)
{
	return net_child(net_child(b->root, "objects"), object_name(b, owner));
}

static void route_add(const struct builder *b, json_t *object, const char *mac, uint8_t peer)
{
	const char *address =
		json_string_value(net_at(b->root, "tunnels", b->st->nodes[peer].name));
	char entry[128];

	if (!address)
		return;
	snprintf(entry, sizeof(entry), "%s dst %s", mac, address);
	json_object_set_new(net_child(object, "fdb"), entry, json_true());
}

static void object_add(const struct builder *b, const struct core_netdef *def)
{
	char bridge[NET_NAME_MAX], device[NET_NAME_MAX], uplinks[CORE_WORD_MAX],
		address[CORE_WORD_MAX];
	const char *self = b->st->nodes[b->node].name;
	const bool host = def->kind == CORE_NETDEF_HOST;
	json_t *object = object_of(b, def);
	const int before = net_number(object, "mtu"), mtu = (int)core_netdef_mtu(def);

	json_object_update_new(
		object, json_pack("{s:s s:s s:s s:s s:s s:b s:b s:i s:i s:i s:i}", "kind",
				  host		   ? "host"
				  : def->vni	   ? "tenant"
				  : def->bridge[0] ? "bridge"
						   : "switch",
				  "bridge", host ? "" : device_name('s', def, bridge), "device",
				  device_name('b', def, device), "uplinks",
				  core_node_value(def->devices, self, uplinks), "address",
				  (host ? core_host_address(def, self, address)
					: core_node_value(def->addresses, self, address)),
				  "external", def->type == CORE_SWITCH_EXTERNAL, "lacp", def->lacp,
				  "mtu", before > mtu ? before : mtu, "vni", def->vni, "speed",
				  def->speed_mbit, "reserve", def->reserve_mbit));
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		if (id == b->node || !(core_nodes_in(b->st) & CORE_NODE_BIT(id)))
			continue;
		if (def->vni)
			route_add(b, object, "00:00:00:00:00:00", id);
		if (host && *core_host_address(def, b->st->nodes[id].name, address))
			json_object_set_new(net_child(object, "peers"), address, json_true());
	}
}

static int untagged_vlan(unsigned vlan, const char *trunk)
{
	return vlan || trunk[0] ? (int)vlan : NET_NATIVE_VLAN;
}

/* A switch's larger MTU works only when all nodes have it. */
static unsigned probe_mtu(const struct builder *b, const struct core_netdef *def)
{
	const struct core_netdef *old =
		def == b->in_force ? core_netdef_find(b->st, def->name) : NULL;

	return core_netdef_mtu(old && core_netdef_mtu(old) < core_netdef_mtu(def) ? old : def);
}

/* The VLANs on the uplink, and the probes. nic is NULL for a definition by itself. */
static void segment_add(const struct builder *b, const struct core_netdef *def,
			const struct core_net *nic, bool used)
{
	const struct core_netdef *owner = owner_of(b, def);
	const char *trunk = nic && nic->trunk[0] ? nic->trunk : def->trunk;
	const int own_vlan = nic ? nic->vlan : 0,
		  vlan = untagged_vlan(own_vlan ? own_vlan : def->vlan, trunk);
	core_nodes peers = b->st->members & ~CORE_NODE_BIT(b->node);
	json_t *vlans = net_child(object_of(b, owner), "vlans");
	char key[CL_NAME_MAX + 32];

	snprintf(key, sizeof(key), "%d", vlan);
	json_object_set_new(vlans, trunk, json_true());
	if (!vlan || owner->type != CORE_SWITCH_EXTERNAL)
		return;
	json_object_set_new(vlans, key, json_true());
	if (owner->kind != CORE_NETDEF_HOST)
		json_object_set_new(net_child(object_of(b, owner), "probed"), key, json_true());
	snprintf(key, sizeof(key), "%s %d%s", def->name, own_vlan, def == b->tried ? " tried" : "");
	if (net_flag(net_at(b->root, "segments", key), "used") ||
	    (!used && net_at(b->root, "segments", key)))
		return;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (core_net_reported(b->st, owner->name, CORE_ALL_VLANS, id) ||
		    (def != b->tried &&
		     core_net_reported(b->st, def->name, (uint16_t)own_vlan, id) == CORE_NET_DOWN))
			peers &= ~CORE_NODE_BIT(id);
	json_object_set_new(net_child(b->root, "segments"), key,
			    json_pack("{s:s s:i s:s s:i s:i s:i s:b s:b}", "name", def->name,
				      "vlan", own_vlan, "object", object_name(b, owner), "tag",
				      vlan == NET_NATIVE_VLAN ? 0 : vlan, "mtu", probe_mtu(b, def),
				      "peers", peers, "used", used, "tried", def == b->tried));
}

static json_t *pool_json(const struct core_state *st, uint8_t node, const char *name,
			 const struct core_netdef *def)
{
	char devices[CORE_WORD_MAX];

	return json_pack("{s:s s:s s:s s:i s:b}", "kind", "pci", "name", name, "devices",
			 core_node_value(def ? def->functions : "", st->nodes[node].name, devices),
			 "vfs", def ? def->vfs : 0, "storage", def && def->storage);
}

json_t *cd_pci_wanted(const struct core_state *st, uint8_t node, const struct core_vm_config *c)
{
	json_t *list = json_array();
	char word[CORE_WORD_MAX];

	for (const char *pools = c->pci; core_word_next(&pools, "+, ", word);)
		json_array_append_new(list, pool_json(st, node, word, core_netdef_find(st, word)));
	for (const struct core_net *nic = c->nets; nic < c->nets + c->net_count; nic++) {
		const struct core_netdef *def = core_netdef_find(st, nic->network);
		const int vlan = def && def->vlan ? def->vlan : nic->vlan;

		if (!nic->vf[0])
			continue;
		cl_mac_format(nic->mac, word);
		json_array_append_new(list,
				      pool_json(st, node, nic->vf, core_netdef_find(st, nic->vf)));
		json_object_update_new(json_array_get(list, json_array_size(list) - 1),
				       json_pack("{s:s s:i}", "mac", word, "vlan",
						 vlan == NET_NATIVE_VLAN ? 0 : vlan));
	}
	return list;
}

static const char *trunk_of(const struct core_netdef *def, const struct core_net *nic)
{
	return def && def->trunk[0] ? def->trunk : nic->trunk;
}

json_t *cd_network_trunks(const struct core_state *st, const struct core_vm_config *c)
{
	json_t *all = json_object();
	char mac[CL_MAC_TEXT_MAX];

	for (const struct core_net *nic = c->nets; nic < c->nets + c->net_count; nic++) {
		json_auto_t *ranges = json_array();
		struct core_vlans set = { 0 };

		(void)core_vlans_add(&set, trunk_of(core_netdef_find(st, nic->network), nic));
		for (unsigned first, last = 0; core_vlans_next(&set, &first, &last);)
			json_array_append_new(ranges, json_pack("[ii]", first, last));
		cl_mac_format(nic->mac, mac);
		if (json_array_size(ranges))
			json_object_set(all, mac, ranges);
	}
	return all;
}

static void definition_add(const struct builder *b, const struct core_netdef *def)
{
	if (def->kind == CORE_NETDEF_PCI)
		json_object_update_new(object_of(b, def),
				       pool_json(b->st, b->node, def->name, def));
	if (def->kind == CORE_NETDEF_ACL || def->kind >= CORE_NETDEF_PCI)
		return;
	if (!def->parent[0])
		object_add(b, def);
	if (def->kind != CORE_NETDEF_SWITCH)
		segment_add(b, def, NULL,
			    def->kind == CORE_NETDEF_HOST && core_netdef_find(b->st, def->name));
}

/* Names of the nftables sets with the restricted NICs of a private VLAN, and with one community. */
static void set_names(const struct core_netdef *def, char out[2][24])
{
	const char *owner = def->vni ? def->name : def->parent;

	snprintf(out[0], 24, "p%llx",
		 (unsigned long long)cl_hash64((uint64_t)untagged_vlan(def->vlan, "") << 32, owner,
					       strlen(owner)));
	snprintf(out[1], 24, "c%llx",
		 (unsigned long long)cl_hash64(0, def->name, strlen(def->name)));
}

static json_t *port_json(const struct builder *b, const struct core_net *nic, const char *mac)
{
	const struct core_netdef *def = effective(b, nic->network), *acl = effective(b, nic->acl);
	const struct core_netdef *owner = owner_of(b, def);
	const char *trunk = trunk_of(def, nic);
	char bridge[NET_NAME_MAX], sets[2][24];
	json_t *port = json_pack("{s:s s:s s:s s:b}", "network", nic->network, "mac", mac, "bridge",
				 def ? device_name('s', owner, bridge) : nic->network, "managed",
				 core_nic_managed(b->st, nic));

	json_object_update_new(port, json_pack("{s:b s:s s:s s:s s:s s:i s:i s:i}", "down",
					       nic->link_down, "guards", nic->guards, "macs",
					       nic->macs, "ip", nic->addresses, "acl", nic->acl,
					       "max", nic->max_mbit, "min", nic->min_mbit, "mirror",
					       nic->mirror));
	if (acl)
		json_object_set_new(net_child(b->root, "acls"), acl->name, json_string(acl->rules));
	if (!def)
		return port;
	set_names(def, sets);
	json_object_update_new(
		port,
		json_pack("{s:b s:b s:i s:s s:s* s:s*}", "tenant", def->vni, "filtered", !def->vni,
			  "vlan", untagged_vlan(nic->vlan ? nic->vlan : def->vlan, trunk), "trunk",
			  trunk, "private", def->isolation ? sets[0] : NULL, "community",
			  def->isolation == CORE_COMMUNITY ? sets[1] : NULL));
	return port;
}

/* A private VLAN must recognize the NIC by every address that its guard lets out. */
static void sets_add(const struct builder *b, const struct core_netdef *def, const char *macs)
{
	char sets[2][24], range[CORE_WORD_MAX];

	set_names(def, sets);
	while (core_word_next(&macs, "+, ", range))
		for (unsigned i = 0; i < def->isolation && i < 2; i++)
			json_object_set_new(net_child(net_child(b->root, "sets"), sets[i]), range,
					    json_true());
}

/* A change in progress gives the NIC another network or VLAN. */
static bool is_moving(const struct core_vm *vm, const struct core_net *nic)
{
	for (const struct core_net *old = vm->config.nets;
	     old < vm->config.nets + vm->config.net_count; old++)
		if (!memcmp(old->mac, nic->mac, sizeof(nic->mac)) && old->vlan == nic->vlan &&
		    !strcmp(old->network, nic->network))
			return false;
	return true;
}

static void nic_add(const struct builder *b, const struct core_vm *vm, const struct core_net *nic,
		    unsigned position)
{
	const struct core_netdef *def = effective(b, nic->network);
	const unsigned number = vm->config.os ? nic->slot - 1u : position;
	char tap[32], mac[18];
	json_t *port;

	/* Also on the nodes without the VM, which may have to take it over. */
	if (!def)
		json_object_set_new(net_child(b->root, "bridges"), nic->network, json_true());
	if (!def && !(core_vmm_nodes(vm) & CORE_NODE_BIT(b->node)))
		return;
	cl_mac_format(nic->mac, mac);
	if (def) {
		segment_add(b, def, nic, core_vmm_nodes(vm));
		if (def->isolation) {
			sets_add(b, def, mac);
			sets_add(b, def, nic->macs);
		}
		if (def->vni && vm->copies && vm->node)
			route_add(b, object_of(b, def), mac, vm->node);
	}
	if (!(core_vmm_nodes(vm) & CORE_NODE_BIT(b->node)))
		return;
	snprintf(tap, sizeof(tap), "hf%u.%u", (unsigned)(vm - b->st->vms), number);
	port = port_json(b, nic, mac);
	json_object_update_new(port,
			       json_pack("{s:s s:i}", "vm", vm->config.name, "nic", number + 1));
	if (def && is_moving(vm, nic))
		json_object_set_new(port, "joins", json_sprintf("%s %d", def->name, nic->vlan));
	json_object_set_new(net_child(b->root, "ports"), tap, port);
	/* The effect itself moves the taps of plain bridges. */
	if (vm->op.step == CORE_STEP_NETS && !core_nic_managed(b->st, nic))
		json_object_del(net_child(b->root, "ports"), tap);
}

static void peers_add(const struct builder *b)
{
	char address[CORE_WORD_MAX];

	for (unsigned link = 0; link < CORE_LINKS_MAX; link++)
		if (*core_node_link(&b->st->nodes[b->node], link))
			json_object_set_new(net_child(b->root, "own_links"),
					    core_node_link(&b->st->nodes[b->node], link),
					    json_true());
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &b->st->nodes[id];

		if (id == b->node || !(core_nodes_in(b->st) & CORE_NODE_BIT(id)))
			continue;
		json_object_set_new(
			net_child(b->root, "tunnels"), n->name,
			json_string(core_role_address(b->st, "tenant", b->node, id, address)
					    ? address
					    : n->address));
		for (unsigned link = 0; link < CORE_LINKS_MAX; link++)
			if (*core_node_link(n, link))
				json_object_set_new(net_child(b->root, "links"),
						    core_node_link(n, link), json_string(n->name));
	}
}

json_t *net_wanted(const struct core_state *st, uint8_t node, const struct core_netdef *tried,
		   enum net_stage stage)
{
	/* All NICs of a network change together, at the commit. Until then the nodes only probe. */
	const bool probed = tried && stage != NET_COMMITTED &&
			    (tried->kind == CORE_NETDEF_NETWORK || tried->kind == CORE_NETDEF_HOST);
	const struct builder b = {
		st, probed ? tried : NULL, stage != NET_BEFORE_TURN && !probed ? tried : NULL, node,
		json_pack("{s:i s:b s:i}", "node", node, "raw_probes", st->level < CORE_LEVEL_R4,
			  "cluster", (int)(cl_hash64(0, st->uuid, sizeof(st->uuid)) >> 33))
	};

	json_object_set_new(b.root, "trying", json_boolean(probed));
	peers_add(&b);
	for (unsigned i = 0; i < st->networks.count; i++)
		definition_add(&b, effective(&b, st->netdefs[i].name));
	if (probed || b.in_force)
		definition_add(&b, tried);
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++) {
		if (vm->state == CORE_VM_UNUSED)
			continue;
		/* A NIC that is being removed keeps its rules until the guest has released it. */
		for (uint8_t i = 0; i < vm->config.net_count; i++)
			nic_add(&b, vm, &vm->config.nets[i], i);
		for (uint8_t i = 0; vm->op.step == CORE_STEP_NETS && i < vm->op.nics.net_count; i++)
			nic_add(&b, vm, &vm->op.nics.nets[i], i);
	}
	return b.root;
}
