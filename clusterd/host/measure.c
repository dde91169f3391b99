/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the log and the committed state say about time, for `metrics`: how long a commit takes, how long VMs were without a
 * node, by which proofs nodes were given up.  It looks after each change, and never decides anything.
 */
#include "clusterd/host/host_int.h"
#include "clusterd/system/meters.h"
#include "clusterd/system/node_file.h"
#include "common/cl_time.h"

void cd_measure_written(struct cd_host *host, uint64_t seq)
{
	host->measure.written[seq % LOG_WINDOW].seq = seq;
	host->measure.written[seq % LOG_WINDOW].ns = cl_now_ns();
}

static void commits_take(struct cd_measure *m, uint64_t commit)
{
	uint64_t now_ns, seq = m->commit;

	if (commit == m->commit)
		return;
	now_ns = cl_now_ns();
	m->commit = commit;
	if (commit - seq > LOG_WINDOW)
		seq = commit > LOG_WINDOW ? commit - LOG_WINDOW : 0;
	/* What came in a snapshot, or was there at the start, was not written here. */
	while (++seq <= commit)
		if (m->written[seq % LOG_WINDOW].seq == seq)
			cd_histogram_add(CD_HISTOGRAM_COMMIT, (now_ns - m->written[seq % LOG_WINDOW].ns) / 1000u);
}

/* An incarnation has ended when it says so, or when there is another one already. */
static void proofs_take(struct cd_measure *m, const struct core_state *st)
{
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &st->nodes[id];
		bool ended = m->incarnation[id] && !m->over[id] && (n->over || n->incarnation != m->incarnation[id]);

		if (ended && n->proof < CL_ARRAY_LEN(m->proofs))
			m->proofs[n->proof]++;
		m->incarnation[id] = n->incarnation;
		m->over[id] = n->over;
	}
}

/* Counted where the VM runs again, so that all nodes together count it once. */
static void restarts_take(struct cd_measure *m, const struct core_state *st, uint8_t self)
{
	uint64_t now_ms = cl_now_ms();

	for (uint16_t i = 0; i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];
		struct cd_lost_vm *lost = &m->lost[i];

		if (!vm->run) {
			lost->since_ms = 0;
		} else if (vm->state == CORE_VM_UNKNOWN && vm->cause.reason == CORE_WHY_VM_HOST_LOST) {
			if (!lost->since_ms)
				*lost = (struct cd_lost_vm){ now_ms, vm->generation };
		} else if (lost->since_ms && (vm->state == CORE_VM_RUNNING || vm->state == CORE_VM_FAILED)) {
			/* With the same generation its node is back, and it was never away. */
			if (vm->state == CORE_VM_RUNNING && vm->node == self && vm->generation > lost->generation)
				cd_histogram_add(CD_HISTOGRAM_RESTART, (now_ms - lost->since_ms) * 1000u);
			lost->since_ms = 0;
		}
	}
}

void cd_measure_look(struct cd *cd)
{
	const struct replica *r = cd->host->replica;

	commits_take(&cd->host->measure, r->log.commit.seq);
	if (!cd->host->changed)
		return;
	proofs_take(&cd->host->measure, &r->st);
	restarts_take(&cd->host->measure, &r->st, (uint8_t)cd->self->id);
}

const uint64_t *cd_host_proofs(const struct cd *cd)
{
	return cd->host->measure.proofs;
}
