/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stream of a VM that leaves the cluster (docs/formats/vm-transfer.md), and the disks in it.
 * On the worker. Functions return 0, or -errno with a sentence in error.
 */
#ifndef VMM_CONTROL_OUTBOUND_H
#define VMM_CONTROL_OUTBOUND_H

#include "common/cl_backup.h"
#include "vmm/control/control_int.h"

struct vmm_outbound {
	struct vmm_control *c;
	int fd, wake_fd;
	unsigned n;
	struct vmm_copier *copiers[VMM_DISKS_MAX];
	uint64_t left_bytes;
	uint64_t held_ms; /* since when the guest waits; 0: it does not */
	uint32_t hold_max_ms;
	bool near, same; /* all copiers are */
	bool torn;	 /* a record was sent in part */
	bool exhausted;	 /* the error is that a pre-copy does not converge */
	char *error;
};

/* Starts the copiers, and answers the job's request.  vmm_outbound_end() follows in any case. */
int vmm_outbound_begin(struct vmm_outbound *b, struct vmm_control *c, uint32_t hold_max_ms);
/* Updates near, same and left_bytes; fails if the job has to end. */
int vmm_outbound_look(struct vmm_outbound *b);
/* Sends a piece of each disk that has one.  If none has and wait is true, waits a moment for one.
 */
int vmm_outbound_step(struct vmm_outbound *b, bool wait);
/* data: record.len_bytes of it, or NULL. */
int vmm_outbound_record(struct vmm_outbound *b, struct cl_backup_record record, const void *data);
/* The guest has its disks to itself again; the reader is told of error, which is freed. */
void vmm_outbound_end(struct vmm_outbound *b);

#endif
