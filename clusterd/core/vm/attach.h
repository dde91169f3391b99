/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk comes to a VM that is there, or leaves it; attach.c says how. */
#ifndef CLUSTERD_CORE_ATTACH_H
#define CLUSTERD_CORE_ATTACH_H

#include <stdbool.h>
#include <stdint.h>

#include "clusterd/core/vm/nets.h"
#include "common/cl_types.h"

enum core_attach_step {
	CORE_ATTACH_NONE = 0,
	CORE_ATTACH_CREATE, /* its image is being made */
	CORE_ATTACH_DELETE, /* it is none of the VM's any more: its image is deleted, or given up */
	CORE_ATTACH_MOVE,   /* a copy of a disk is being made, which is to be that disk (disk_move.c) */
	CORE_ATTACH_PLUG,   /* its image is there; the guest is to take it, if one runs */
	CORE_ATTACH_UNPLUG, /* the guest is to let go of disk `disk` */
	CORE_ATTACH_NETS,   /* it runs, and gets other networks (nets.c) */
	CORE_ATTACH_RENAME, /* the VM gets another name: its disks are given up by the old one (rename.c) */
	/* Of each disk, for a checkpoint (checkpoint.c): */
	CORE_ATTACH_LAYER, /* a file for a new layer is made */
	CORE_ATTACH_MERGE, /* the file above is merged into the layer's */
	CORE_ATTACH_DROP,  /* the layer's file is deleted */
	CORE_ATTACH_SWITCH, /* its vmm is told of the new layer */
	CORE_ATTACH_REMAKE, /* it has stopped, and may not have known: files that are still zeros get their images */
};

/* How far a disk is that moves; disk_move.c. */
enum core_move_stage {
	CORE_MOVE_COPY = 0, /* of a VM that is stopped */
	CORE_MOVE_MAKE,	    /* this and the next: of one that runs */
	CORE_MOVE_MIRROR,
	CORE_MOVE_TELL,
};

/* Of a VM: one thing at a time.  A disk that comes or goes lies behind the VM's own, at config.disks[disk_count]. */
struct core_attach {
	uint8_t step; /* enum core_attach_step */
	bool again;   /* the outcome of the last try is not known */
	bool keep;    /* UNPLUG, MOVE: its file stays; LAYER, SWITCH: the checkpoint is to have memory */
	bool cancel;  /* MOVE: it is not wanted any more; what there is of the copy is deleted */
	bool moved;   /* the disk is elsewhere now: what is left is its old file */
	uint8_t stage; /* MOVE: enum core_move_stage */
	uint8_t node;  /* MOVE: where its vmm runs, with `generation` */
	uint32_t mbps; /* MOVE: it copies no faster, in 10^6 bytes a second; 0: as fast as it can */
	uint8_t disk; /* from RENAME on: the next one; UNPLUG, MOVE: which */
	uint8_t layer; /* from RENAME on: of the VM's layers; RENAME: the next one of that disk */
	char name[CL_NAME_MAX]; /* RENAME: what it is to be called; LAYER: so is the checkpoint, "": none is taken */
	uint8_t net_count;	/* NETS: all that it is to have */
	struct core_net nets[CORE_NETS_MAX];
	bool live; /* LAYER, MERGE: the VM runs */
	uint64_t generation; /* SWITCH, MERGE, MOVE: of that vmm */
	uint64_t job;
	uint64_t retry_ms, wrong_ms;
};

/* Whether a disk lies there. */
static inline bool core_attach_held(uint8_t step)
{
	return step == CORE_ATTACH_CREATE || step == CORE_ATTACH_DELETE || step == CORE_ATTACH_MOVE || step == CORE_ATTACH_PLUG;
}

/* Identifies the operation in the files that it creates.  A DROP that undoes a failed LAYER keeps the tag in `generation`. */
static inline uint64_t core_attach_file_tag(const struct core_attach *a)
{
	return a->step == CORE_ATTACH_DROP ? a->generation : a->step ? a->job + 1 : 0;
}

struct core_answer;
struct core_command;
struct core_effect;
struct core_result;
struct core_state;
struct core_vm;

/* ans->err: something is being done to its disks. */
void core_disks_busy(const struct core_state *st, const struct core_vm *vm, struct core_answer *ans);
/* No process of it is left, and none will start by itself. */
bool core_vm_rests(const struct core_vm *vm);
/* A fenced node may still run it, and would write again if the LUN forgot its keys: what reads its disks as final waits. */
bool core_vm_held(const struct core_state *st, const struct core_vm *vm);
/* ans->err: the VM runs, or something is being done to its disks.  what: "its disks can be changed". */
void core_disks_rest(const struct core_state *st, const struct core_vm *vm, const char *what, struct core_answer *ans);
/* ... but a VM may run, where that is known. */
void core_disks_free(const struct core_state *st, const struct core_vm *vm, const char *what, struct core_answer *ans);
/* A disk or a network is about to come or go where the VM runs: until then it does not move. */
bool core_attach_plugs(const struct core_vm *vm);

/* It runs, and where is known: what is there can be changed. */
bool core_vm_runs(const struct core_state *st, const struct core_vm *vm);
/* Nothing of it runs, or will go on: what it has now it has from its next start on. */
bool core_vm_away(const struct core_vm *vm);
/* Whether an answer is of the process that runs now. */
bool core_effect_of_now(const struct core_vm *vm, const struct core_effect *fx);

/* ans->err: one of its disks is being moved. */
void core_disk_move_check(const struct core_vm *vm, struct core_answer *ans);
/* rename.c */
void core_op_vm_rename(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		       struct core_answer *ans);
void core_rename_result(struct core_state *st, struct core_vm *vm, const struct core_result *result);
void core_rename_reconcile(struct core_state *st, struct core_vm *vm);
/* disk_move.c */
void core_op_disk_move(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		       struct core_answer *ans);
void core_disk_move_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
			   const struct core_result *result);
/* False: no disk is being moved. */
bool core_disk_move_cancel(struct core_vm *vm, struct core_answer *ans);
void core_disk_move_reconcile(struct core_state *st, struct core_vm *vm);
/* A VM has that name, or is about to. */
bool core_vm_named(const struct core_state *st, const char *name);

void core_op_disk_add(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_disk_remove(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
			 struct core_answer *ans);
void core_attach_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
			const struct core_result *result);
void core_attach_reconcile(struct core_state *st, struct core_vm *vm);

#endif
