/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the replica wants done on this node, handed to workers.  All on the loop's thread. */
#ifndef CD_EFFECTS_H
#define CD_EFFECTS_H

#include "clusterd/replica/replica.h"

struct cd;

/* ---- effects.c ---- */
struct cd_effects *cd_effects_new(void);
void cd_effect_run(struct cd *cd, const struct core_effect *effect);
/* No longer wanted. */
void cd_effect_void(struct cd *cd, uint64_t id);
/* An effect for the VM of that name is queued or running. */
bool cd_effects_concern(const struct cd *cd, const char *vm);
/* This node is cut off: the others decide who is powered off. */
void cd_effects_cut_off(struct cd *cd);
/* After each change of the state: which LUNs are watched, since when VMs are being saved. */
void cd_effects_changed(struct cd *cd);
/* Once a day the cluster asks its fence devices whether they are still there. */
void cd_effects_timer(struct cd *cd);

/* ---- node_tasks.c ---- */
void cd_node_task_run(struct cd *cd, const struct replica_task *task);
/* Tells csvd who is who: after its start, and when the nodes have changed. */
void cd_node_configure(struct cd *cd);
/* Configures csvd again when the host networks for volume traffic, or storage-write-same, have changed. */
void cd_node_routes_keep(struct cd *cd);

#endif
