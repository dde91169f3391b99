/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See leases.h. */
#include "csv/owner/leases.h"

#include "csv/owner/layout.h"
#include "csv/owner/mutant.h"

void csv_leases_init(struct csv_leases *t, uint32_t members, uint64_t now_ms)
{
	t->inherited = CSV_MUTANT(60) ? 0 : members;
	t->inherited_until_ms = now_ms + CSV_LEASE_MS;
}

void csv_leases_hello(struct csv_leases *t, uint32_t node)
{
	t->inherited &= ~csv_node_bit(node);
	t->nodes[node - 1].refused_until_ms = 0;
}

bool csv_leases_grant(struct csv_leases *t, struct csv_fh fh, uint32_t node, uint64_t now_ms,
		      uint64_t *ret_version)
{
	struct csv_lease_slot *slot = &t->slots[csv_lease_slot(fh)];

	if ((slot->changes && !CSV_MUTANT(61)) || now_ms < t->nodes[node - 1].refused_until_ms)
		return false;
	slot->holders |= csv_node_bit(node);
	*ret_version = slot->granted = slot->version;
	return true;
}

bool csv_leases_regrant(struct csv_leases *t, struct csv_lease *changed, uint32_t node,
			uint64_t now_ms)
{
	if (t->slots[csv_lease_slot(changed->fh)].version != changed->version && !CSV_MUTANT(73))
		return false;
	return csv_leases_grant(t, changed->fh, node, now_ms, &changed->version);
}

bool csv_leases_renew(struct csv_leases *t, uint32_t node, uint64_t epoch, uint64_t now_ms)
{
	struct csv_lease_node *n = &t->nodes[node - 1];

	if ((n->owed && !CSV_MUTANT(62)) || (n->epoch != epoch && !CSV_MUTANT(63)))
		return false;
	n->until_ms = now_ms + CSV_LEASE_MS;
	return true;
}

struct csv_lease_change csv_leases_begin(struct csv_leases *t, struct csv_fh fh, uint32_t nodes,
					 uint64_t now_ms)
{
	struct csv_lease_slot *slot = &t->slots[csv_lease_slot(fh)];
	struct csv_lease_change change = { fh, ++slot->version, now_ms, slot->holders & nodes, 0 };

	slot->changes++;
	for (unsigned i = 0; i < CL_NODES_MAX; i++)
		t->nodes[i].owed += change.awaited >> i & 1;
	(void)csv_leases_wait_ms(t, &change, now_ms); /* an expired holder needs no message */
	return change;
}

void csv_leases_returned(struct csv_leases *t, struct csv_fh fh, uint32_t node, uint64_t version)
{
	struct csv_lease_slot *slot = &t->slots[csv_lease_slot(fh)];

	if (version > slot->granted || CSV_MUTANT(64))
		slot->holders &= ~csv_node_bit(node);
}

static void holder_expire(struct csv_leases *t, struct csv_lease_change *change, uint32_t node)
{
	struct csv_lease_node *n = &t->nodes[node - 1];

	t->slots[csv_lease_slot(change->fh)].holders &= ~csv_node_bit(node);
	n->epoch += !CSV_MUTANT(65);
	if (n->until_ms < change->began_ms + CSV_LEASE_MS / 2)
		return;
	n->refused_until_ms = n->until_ms + CSV_LEASE_REFUSAL_MS;
	change->ignored |= csv_node_bit(node);
}

uint32_t csv_leases_wait_ms(struct csv_leases *t, struct csv_lease_change *change, uint64_t now_ms)
{
	const struct csv_lease_slot *slot = &t->slots[csv_lease_slot(change->fh)];
	uint64_t until_ms = t->inherited ? t->inherited_until_ms : 0;

	for (uint32_t node = 1; node <= CL_NODES_MAX; node++) {
		struct csv_lease_node *n = &t->nodes[node - 1];
		const uint32_t bit = csv_node_bit(node);

		if (!(change->awaited & bit))
			continue;
		if (slot->holders & bit && now_ms >= n->until_ms)
			holder_expire(t, change, node);
		if (!(slot->holders & bit)) {
			change->awaited &= ~bit;
			n->owed--;
		} else if (n->until_ms > until_ms) {
			until_ms = n->until_ms;
		}
	}
	return until_ms > now_ms ? (uint32_t)(until_ms - now_ms) : 0;
}

void csv_leases_end(struct csv_leases *t, const struct csv_lease_change *change)
{
	t->slots[csv_lease_slot(change->fh)].changes--;
	for (unsigned i = 0; i < CL_NODES_MAX; i++)
		t->nodes[i].owed -= change->awaited >> i & 1;
}
