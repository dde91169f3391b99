/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See vol_ops.h.  Decides nothing: each report goes to the inodes, to the disks, to the role, or to clusterd. */
#include "csv/vol_ops.h"

#include "common/cl_ctl.h"
#include "common/cl_log.h"
#include "csv/client/held_locks.h"
#include "csv/client/inode.h"
#include "csv/client/locks.h"
#include "csv/disk/disk.h"
#include "csv/role.h"

static int on_recall(struct csv_vol *v, struct csv_fh fh, uint64_t seq)
{
	int wrote = csv_inode_recall(v, fh, seq);
	int rc = csvd_disks_recall(v, fh, seq);

	return rc < 0 ? rc : wrote < 0 ? wrote : wrote || rc;
}

static int on_reclaim(struct csv_vol *v, csv_caller call)
{
	int rc;

	csv_inodes_layouts_drop(v, true);
	rc = csvd_disks_reclaim(v, call);
	if (!rc)
		rc = csv_inodes_reclaim(v, call);
	return rc ? rc : csv_held_locks_reclaim(v, call);
}

static void on_changed(struct csv_vol *v, const struct csv_volume_state *s)
{
	cl_notice("volume %s: %s: %s (owner %u, term %llu)", v->name, csv_state_name(s->state),
		  s->reason, s->owner, (unsigned long long)s->term);
	if (v->d->ctl)
		cl_ctl_event(v->d->ctl, json_pack("{s:s,s:s,s:s,s:s}", "event", "volume-state",
						  "volume", v->name, "state",
						  csv_state_name(s->state), "reason", s->reason));
}

const struct csv_vol_ops csvd_vol_ops = {
	.recall = on_recall,
	.reclaim = on_reclaim,
	.wake = csv_lock_wake,
	.changed = on_changed,
	.fenced = csvd_down_start,
	.displaced = csvd_disks_displaced,
};
