/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The confined process that sends a backup's blocks to a vmm (common/cl_refill.h). The feeder can
 * reach neither clusterd nor a VM's files, so a guest gets its blocks while clusterd is away.
 * The feeder and its parent exchange the two structs below as packets.
 */
#ifndef PROTECT_FEEDER_H
#define PROTECT_FEEDER_H

#include "protect/backup/reader.h"

#define PR_FEEDER_STATUS_MS 500u

struct pr_feeder_order {
	uint64_t bytes_per_s; /* of the background copy; 0: no limit */
	uint32_t copies;      /* 0: only the blocks that the guest waits for are sent */
	uint32_t accepts_damage;
};

enum pr_feeder_phase {
	PR_FEEDER_STARTING, /* not known yet whether the previous feeder's problem persists */
	PR_FEEDER_SERVING,
	PR_FEEDER_COMPLETE, /* the vmm has every block */
};

/* The parent does not trust these members. */
struct pr_feeder_status {
	uint64_t phase;
	/* The pass over all disks. A later feeder can continue from any earlier pair. */
	uint64_t position_bytes;
	uint64_t digest; /* of what was read, less the manifest's digests of the finished disks */
	uint64_t read_bytes, zeroed_bytes;
	char problem[256];
};

struct pr_feeder_plan {
	struct pr_reader *reader;
	const json_t *point;
	uint64_t only_key;
	int vmm_fd, parent_fd;
	struct pr_feeder_order order;
	struct pr_feeder_status status;
};

/* The vmm fills that disk of a backup. All others are copied before the VM starts. */
bool pr_feeder_takes(const json_t *disk, uint64_t only_key);
/* Identifies the backup of a restore's record, in the disk files and towards the vmm. */
uint64_t pr_feeder_backup_id(const json_t *record);
/* Returns -ESHUTDOWN when the vmm or the parent is gone; otherwise a new feeder should try again.
 */
int pr_feeder_run(struct pr_feeder_plan *plan);

#endif
