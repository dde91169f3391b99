/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disks that are sent to a reader while the guest writes (docs/formats/vm-backup.md): by control_backup.c, and by
 * control_transfer.c with memory.  On the worker.  Functions return 0, or -errno with a sentence in error.
 */
#ifndef VMM_CONTROL_BACKUP_H
#define VMM_CONTROL_BACKUP_H

#include "common/cl_backup.h"
#include "vmm/control/control_int.h"

struct vmm_backup {
	struct vmm_control *c;
	int fd, wake_fd;
	unsigned n;
	struct vmm_copier *copiers[VMM_DISKS_MAX];
	struct vmm_blk *blks[VMM_DISKS_MAX];
	uint64_t left_bytes;
	uint64_t held_ms; /* since when the guest waits; 0: it does not */
	uint32_t hold_max_ms;
	bool near, same; /* all copiers are */
	bool ready;	 /* READY was sent */
	bool torn;	 /* a record was sent in part */
	bool exhausted;	 /* the error is that a pre-copy does not converge */
	char *error;
};

/* Starts the copiers, and answers the job's request.  vmm_backup_end() follows in any case. */
int vmm_backup_begin(struct vmm_backup *b, struct vmm_control *c, uint32_t hold_max_ms);
/* Updates near, same and left_bytes; fails if the job has to end. */
int vmm_backup_look(struct vmm_backup *b);
/* Sends a piece of each disk that has one.  If none has and wait is true, waits a moment for one. */
int vmm_backup_step(struct vmm_backup *b, bool wait);
/* data: record.len_bytes of it, or NULL. */
int vmm_backup_record(struct vmm_backup *b, struct cl_backup_record record, const void *data);
/* The guest has its disks to itself again; the reader is told of error, which is freed. */
void vmm_backup_end(struct vmm_backup *b);

#endif
