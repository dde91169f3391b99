/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which parts of fast failover apply to a node or a VM, and why not more. Changes no state. */
#include "clusterd/core/internal.h"

#define LEASE_MS     1500u
#define RTC_LEASE_MS 2000u /* whole seconds, of which the first may be nearly over */
#define GATHER_MS    200u
#define FEW_NODES    5

static bool is_off(const struct core_state *st)
{
	return st->level < CORE_LEVEL_R4 || st->settings.fast_failover == CORE_FAST_OFF;
}

core_nodes core_fast_nodes(const struct core_state *st)
{
	core_nodes nodes = 0;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state >= CORE_NODE_JOINING &&
		    st->nodes[id].state <= CORE_NODE_SILENT && !st->nodes[id].doomed)
			nodes |= CORE_NODE_BIT(id);
	return nodes;
}

uint8_t core_fast_luns(const struct core_state *st, uint8_t node)
{
	uint8_t luns = 0;

	for (unsigned i = 0; i < CORE_PULSE_LUNS; i++) {
		const struct core_volume *v;

		if (!st->fast.volumes[i])
			continue;
		v = &st->volumes[st->fast.volumes[i] - 1];
		if (v->registered & CORE_NODE_BIT(node) && !v->redirect.nodes[node].step)
			luns |= 1u << i;
	}
	return luns;
}

/* What prevents a short lease, or NULL. */
static const char *lease_obstacle(const struct core_state *st, uint8_t node)
{
	if (st->level < CORE_LEVEL_R4)
		return "raise the functional level: `clusterctl cluster level --raise`";
	if (is_off(st))
		return "run `clusterctl cluster set --fast-failover auto`";
	if (!(core_fast_nodes(st) & CORE_NODE_BIT(node)) &&
	    st->nodes[node].state != CORE_NODE_ISOLATED)
		return "bring the node up";
	if (st->disarmed)
		return "arm the cluster: `clusterctl cluster arm`";
	if (st->keys.step)
		return "wait for the end of `cluster rekey`";
	if (!core_fast_luns(st, node))
		return "give the node direct access to a volume on a LUN; shares and pass-through "
		       "LUNs carry no pulse";
	if (!(core_fast_nodes(st) & ~CORE_NODE_BIT(node)))
		return "bring another node up";
	if (!(st->fast.nodes[node].facts & CORE_FACT_PULSES))
		return "open UDP port 7405 between the nodes, and check that pulsed runs: the "
		       "node's pulses are not answered";
	return NULL;
}

/* What prevents early detection although there is a short lease, or NULL. */
static const char *detection_obstacle(const struct core_state *st, uint8_t node)
{
	const uint8_t facts = st->fast.nodes[node].facts;

	if (!(facts & CORE_FACT_OWN_COROSYNC))
		return "stop Pacemaker and other users of corosync: a shared corosync is never "
		       "hurried";
	if (st->settings.fast_failover == CORE_FAST_OBSERVE)
		return "run `clusterctl cluster set --fast-failover auto`";
	if (st->settings.fast_failover == CORE_FAST_ON)
		return NULL;
	if (facts & CORE_FACT_VIRTUAL)
		return "use a physical server with the TSC as clock source: a hypervisor can "
		       "silence all channels at once; `--fast-failover on` accepts that risk";
	if (!(facts & (CORE_FACT_STORAGE_APART | CORE_FACT_BMC_APART)))
		return "give one cluster link an adapter and a switch that carry no storage "
		       "traffic, or put the BMC on a separate network";
	return NULL;
}

enum core_fast_mode core_fast_mode(const struct core_state *st, uint8_t node)
{
	if (lease_obstacle(st, node))
		return CORE_FAST_OFF;
	return detection_obstacle(st, node) ? CORE_FAST_OBSERVE : CORE_FAST_ON;
}

const char *core_fast_advice(const struct core_state *st, uint8_t node)
{
	const char *advice = lease_obstacle(st, node);

	if (!advice)
		advice = detection_obstacle(st, node);
	return advice ? advice : "";
}

const char *core_fast_mode_name(enum core_fast_mode mode)
{
	return mode == CORE_FAST_ON ? "on" : mode == CORE_FAST_OBSERVE ? "observe" : "off";
}

/* The long lease derives from corosync's times, which the log does not know. */
uint32_t core_fast_grace_ms(const struct core_state *st)
{
	return (uint32_t)(CORE_LEASE_MS(&st->timing) * 55 / 100);
}

uint32_t core_fast_gather_ms(const struct core_state *st)
{
	return __builtin_popcount(core_nodes_in(st)) > FEW_NODES ? 2 * GATHER_MS : GATHER_MS;
}

/*
 * Without early detection, a lease that ends before corosync's detection gains nothing more. The
 * longer one lets VMs run through a brief loss of a network that also carries the storage.
 */
uint32_t core_fast_lease_ms(const struct core_state *st, uint8_t node)
{
	switch (core_fast_mode(st, node)) {
	case CORE_FAST_ON:
		return st->fast.nodes[node].facts & CORE_FACT_RTC ? RTC_LEASE_MS : LEASE_MS;
	case CORE_FAST_OBSERVE:
		return core_fast_grace_ms(st) > RTC_LEASE_MS ? core_fast_grace_ms(st)
							     : RTC_LEASE_MS;
	default:
		return 0;
	}
}

const char *core_fast_exclusion(const struct core_state *st, const struct core_vm *vm)
{
	bool pci = vm->config.pci[0] != '\0';

	for (uint8_t i = 0; i < vm->config.net_count; i++)
		pci |= vm->config.nets[i].vf[0] != '\0';
	if (pci)
		return "a PCI device can send without the vmm's check of the lease";
	if (vm->generation <= vm->generation_r3 && !CORE_MUTANT(717))
		return "its vmm may be of an older release; run `clusterctl vm update`";
	for (uint8_t i = 0; i < vm->config.disk_count; i++)
		if (vm->config.disks[i].volume != CORE_NONE &&
		    core_is_share(st->volumes[vm->config.disks[i].volume].lun))
			return "it has a disk on a share";
	return NULL;
}
