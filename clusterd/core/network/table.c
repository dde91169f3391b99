/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of definitions, and the encoding of all network state. */
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/core/vm/settings/tagged.h"

#define ETHERNET_MTU 1500u
#define VXLAN_BYTES  50u

const char *core_netdef_noun(uint8_t kind)
{
	static const char *const nouns[CORE_NETDEF_KINDS] = { "switch",	      "network",  "acl",
							      "host-network", "pci-pool", "iscsi",
							      "share" };

	return nouns[kind];
}

static unsigned position(const struct core_state *st, const char *name)
{
	unsigned low = 0, high = st->networks.count;

	while (low < high) {
		const unsigned middle = (low + high) / 2;

		if (strcmp(st->netdefs[middle].name, name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

const struct core_netdef *core_netdef_find(const struct core_state *st, const char *name)
{
	const unsigned i = position(st, name);

	return i < st->networks.count && !strcmp(st->netdefs[i].name, name) ? &st->netdefs[i]
									    : NULL;
}

unsigned core_netdef_mtu(const struct core_netdef *def)
{
	return def->mtu ? def->mtu : ETHERNET_MTU - (def->vni ? VXLAN_BYTES : 0);
}

void core_netdef_put(struct core_state *st, const struct core_netdef *def)
{
	const unsigned i = position(st, def->name);

	if (!core_netdef_find(st, def->name))
		memmove(st->netdefs + i + 1, st->netdefs + i,
			(st->networks.count++ - i) * sizeof(*def));
	st->netdefs[i] = *def;
}

void core_netdef_remove(struct core_state *st, const struct core_netdef *def)
{
	const size_t at = (size_t)(def - st->netdefs);

	for (unsigned i = st->networks.fault_count; i--;)
		if (!strcmp(st->net_faults[i].name, def->name))
			st->net_faults[i] = st->net_faults[--st->networks.fault_count];
	memmove(st->netdefs + at, def + 1, (--st->networks.count - at) * sizeof(*def));
}

void core_netdef_code(struct coder *c, struct core_netdef *def)
{
	CODE_STR(c, def->name);
	code_u64(c, &def->seq);
	code_limit8(c, &def->kind, CORE_NETDEF_KINDS - 1);
	core_tagged_code(c, CORE_SCOPE_NETDEF, def, 1u << def->kind);
	if (core_netdef_is_storage(def))
		code_u64(c, &def->secrets_id);
	else if (c->r)
		def->secrets_id = 0;
}

void core_networks_code(struct coder *c, struct core_state *st)
{
	struct core_networks *all = &st->networks;

	if (st->level < CORE_LEVEL_R3)
		return;
	code_count16(c, &all->count, CORE_NETDEFS_MAX);
	for (unsigned i = 0; i < all->count; i++)
		core_netdef_code(c, &st->netdefs[i]);
	code_count16(c, &all->fault_count, CORE_NET_FAULTS_MAX);
	for (struct core_net_fault *f = st->net_faults; f < st->net_faults + all->fault_count;
	     f++) {
		CODE_STR(c, f->name);
		code_u16(c, &f->vlan);
		code_u16(c, &f->silent);
		code_u16(c, &f->down);
		if (st->level >= CORE_LEVEL_R4)
			code_u16(c, &f->no_uplink);
		else if (c->r)
			f->no_uplink = 0;
		code_limit8(c, &f->recoveries, 8);
		code_u64(c, &f->settled_ms);
	}
	code_node(c, &all->round.node, true);
	if (!all->round.node)
		return;
	code_bool(c, &all->round.force);
	code_u16(c, &all->round.done);
	code_u64(c, &all->round.job);
	code_u64(c, &all->round.deadline_ms);
	core_netdef_code(c, &st->netdef_tried);
}
