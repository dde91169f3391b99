/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The operation that changes a VM's disks, NICs, checkpoints or name.  A VM has at most one. */
#ifndef CLUSTERD_CORE_VM_OP_H
#define CLUSTERD_CORE_VM_OP_H

#include <stdbool.h>
#include <stdint.h>

#include "clusterd/core/vm/nets.h"
#include "common/cl_types.h"

/* The step determines the kind (conflicts.c).  The numbers are in snapshots. */
enum core_op_step {
	CORE_STEP_NONE = 0,
	CORE_STEP_CREATE, /* the image of a new disk is created */
	CORE_STEP_DELETE, /* the image of a former disk is deleted or released */
	CORE_STEP_MOVE,	  /* a disk is copied to its new location */
	CORE_STEP_PLUG,	  /* a running guest gets the new disk */
	CORE_STEP_UNPLUG, /* a running guest releases a disk */
	CORE_STEP_NETS,	  /* a running guest gets other NICs */
	CORE_STEP_RENAME, /* the disk files are released from the old name */
	CORE_STEP_LAYER,  /* each disk gets a file for a new layer */
	CORE_STEP_MERGE,  /* the files above a layer are merged into it */
	CORE_STEP_DROP,	  /* a layer's files are deleted */
	CORE_STEP_SWITCH, /* the vmm switches to the new layer */
	CORE_STEP_REMAKE, /* the vmm exited before the switch: empty files get their images */
};

enum core_move_stage {
	CORE_MOVE_COPY = 0, /* of a stopped VM; the other stages are those of a running VM */
	CORE_MOVE_MAKE,
	CORE_MOVE_MIRROR,
	CORE_MOVE_TELL,
};

/* MOVE, and the DELETE that follows it.  All zero in the other steps of a disk. */
struct core_op_move {
	bool cancel;
	bool moved;	     /* the configuration names the new file */
	uint8_t stage;	     /* enum core_move_stage */
	uint8_t node;	     /* of the vmm that mirrors */
	uint32_t mbps;	     /* 0: unlimited */
	bool converts;	     /* to a thin or a raw disk, by the new name */
	uint64_t size_bytes; /* of that disk; 0: not known yet */
};

struct core_op_nics {
	uint8_t net_count;
	struct core_net nets[CORE_NETS_MAX];
};

/* A checkpoint step or a rename, which visit the disks' layer files. */
struct core_op_files {
	uint8_t layer;
	bool live;		/* LAYER, MERGE: the VM runs */
	char name[CL_NAME_MAX]; /* the VM's new name, or the checkpoint's; "": none is taken */
};

/* Cleared as a whole before an operation of another kind begins. */
struct core_vm_op {
	uint8_t step;	     /* enum core_op_step */
	uint8_t disk;	     /* the disk in progress */
	bool again;	     /* the outcome of the last attempt is unknown */
	bool keep;	     /* UNPLUG, MOVE: the old file; LAYER, SWITCH: the guest's memory */
	uint64_t generation; /* SWITCH, MERGE, MOVE: of the vmm */
	uint64_t job, retry_ms, wrong_ms;
	union {
		struct core_op_move move;
		struct core_op_nics nics;
		struct core_op_files files;
	};
};

/* Whether config.disks[disk_count] holds a disk in transit. */
static inline bool core_op_holds_disk(uint8_t step)
{
	return step == CORE_STEP_CREATE || step == CORE_STEP_DELETE || step == CORE_STEP_MOVE ||
	       step == CORE_STEP_PLUG;
}

/* Tags the files that the operation creates.  A DROP after a failed LAYER has it in generation. */
static inline uint64_t core_op_file_tag(const struct core_vm_op *op)
{
	if (op->step == CORE_STEP_DROP)
		return op->generation;
	return op->step ? op->job + 1 : 0;
}

#endif
