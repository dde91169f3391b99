/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checkpoints of a VM's disks; checkpoint.c says how. */
#ifndef CLUSTERD_CORE_CHECKPOINT_H
#define CLUSTERD_CORE_CHECKPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cl_types.h"

#define CORE_CHECKPOINTS_MAX 64u
#define CORE_LAYERS_MAX (CORE_CHECKPOINTS_MAX + 2u) /* with the active overlay, and a new one while a checkpoint is applied */
#define CORE_LAYER_END	       ".avhdx" /* of their files' names, and of no disk's */
#define CORE_LAYER_END_QCOW2   ".aqcow"
#define CORE_LAYER_QCOW2       (1u << 31) /* in a file's id, beside its number; from CORE_LEVEL_R4 on */
#define CORE_LINK_PREFIX       "_link." /* of an instant clone's files until they are private; no VM's name begins so */
#define CORE_DESCRIPTION_MAX	4096u  /* bytes of a checkpoint's description, with the NUL */
#define CORE_DESCRIPTIONS_MAX	16384u /* bytes of all descriptions of a VM */
#define CORE_DESCRIPTION_RECORD 128u   /* bytes of a record in their pool */

/* One file of each disk: what was written since the layer below it. */
struct core_layer {
	uint32_t file;		/* id; 0: the disk's own; else the number in the file's name, and CORE_LAYER_QCOW2 */
	uint8_t below;		/* its place in the list + 1; 0: it is the lowest */
	char name[CL_NAME_MAX]; /* of the checkpoint that it ends with; "": none */
	uint64_t wall_ms;	/* when that was taken */
	uint32_t memory;	/* number of the file that has the VM's memory as it was then; 0: none */
	uint8_t machine_version; /* of that memory, as in struct core_vm */
	bool grown;		/* a disk is larger here than below, which only an offline merge handles */
	uint16_t description_bytes; /* checkpoint_description.h; 0: none */
	uint16_t settings_bytes; /* 0: the checkpoint has none */
	uint8_t settings[1008];	/* settings/recorded.c */
};

#define CORE_LAYERS_MEMBERS \
	uint8_t count;	/* 0: each disk is one file */ \
	uint8_t current; \
	uint32_t last;	/* the highest number that a file was given */ \
	uint32_t wake;	/* the memory that fits its disks, for its next start; 0: it boots */ \
	uint64_t balked; /* generation of a vmm that could not merge */

/* A tree.  Only the current layer is ever written, while the VM runs; a layer that is no checkpoint's goes when nothing needs it. */
struct core_layers {
	CORE_LAYERS_MEMBERS
	struct core_layer *list;
	char *descriptions;
};

/* Owns its list; see struct core_vm_spec. */
struct core_layers_spec {
	union {
		struct {
			CORE_LAYERS_MEMBERS
		};
		struct core_layers view;
	};
	struct core_layer list[CORE_LAYERS_MAX + 1];
	char descriptions[CORE_DESCRIPTIONS_MAX];
};

static inline struct core_layers *core_layers_of(const struct core_layers_spec *spec)
{
	struct core_layers_spec *s = (struct core_layers_spec *)spec;

	s->view.list = s->list;
	s->view.descriptions = s->descriptions;
	return &s->view;
}

/* The size of the descriptions of the first `count` layers. */
static inline size_t core_descriptions_bytes(const struct core_layers *l, uint8_t count)
{
	size_t sum = 0;

	for (uint8_t i = 0; i < count; i++)
		sum += l->list[i].description_bytes;
	return sum;
}

static inline uint32_t core_description_records(size_t bytes)
{
	return (uint32_t)((bytes + CORE_DESCRIPTION_RECORD - 1) / CORE_DESCRIPTION_RECORD);
}

/* The records that all descriptions of a VM take; 0: it has none. */
static inline uint32_t core_layers_description_records(const struct core_layers *l)
{
	return core_description_records(core_descriptions_bytes(l, l->count));
}

static inline uint32_t core_layer_number(uint32_t file)
{
	return file & ~CORE_LAYER_QCOW2;
}

struct coder;
struct core_answer;
struct core_command;
struct core_disk;
struct core_effect;
struct core_result;
struct core_state;
struct core_vm;
struct core_vm_config;

/* A disk that has a file of each layer: one on a volume that is written. */
bool core_disk_layered(const struct core_disk *disk);
/* The disk's active file has been formatted, so a missing header is damage. */
bool core_disk_is_formatted(const struct core_vm *vm, const struct core_disk *disk);
/* Before a VM gets its first overlays: with a guest OS, the UEFI variables get one, too. */
void core_nvram_track(struct core_vm_config *c);
/* Any number of VMs may have this file. */
bool core_disk_shareable(const struct core_state *st, const struct core_disk *disk);
/* The name of a disk's file: PATH, PATH.NUMBER.aqcow or PATH.NUMBER.avhdx.  False: it does not fit. */
bool core_layer_path(const char *path, uint32_t file, char *out, size_t cap_bytes);
/* The id of a new overlay: qcow2, unless a node or the running vmm may be unable to read that. */
uint32_t core_layer_id_new(const struct core_state *st, const struct core_vm *vm, uint32_t number);
/* So many layers have this one as their parent; *ret_child: the last of them. */
unsigned core_layer_children(const struct core_layers *l, uint8_t at, uint8_t *ret_child);
/* The layer below, or CORE_LAYERS_MAX. */
uint8_t core_layer_below(const struct core_layers *layers, uint8_t at);

void core_op_checkpoint_create(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);
void core_op_checkpoint_apply(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);
void core_op_checkpoint_delete(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);
void core_op_checkpoint_set(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);
/* Refuses a VM whose disks cannot get another checkpoint. */
void core_checkpoint_disks_check(const struct core_state *st, const struct core_vm *vm, struct core_answer *ans);
/* Begins a checkpoint without a name or a task, which is merged as soon as no conflict prevents that. */
void core_checkpoint_temporary_begin(struct core_state *st, struct core_vm *vm);
/* The VM runs, and was started at level 9: its vmm can add, grow and move images with overlays. */
bool core_vmm_changes_chains(const struct core_state *st, const struct core_vm *vm);
/* The VM rests and is not about to start. */
bool core_vm_stays_stopped(const struct core_vm *vm);
/* Refuses to add, grow or move a disk with checkpoints, unless the VM is stopped or its vmm can do that. */
void core_layers_change_check(const struct core_state *st, const struct core_vm *vm, struct core_answer *ans);
void core_layers_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx, const struct core_result *result);
void core_layers_reconcile(struct core_state *st, struct core_vm *vm);
/* Begins to replace a sealed file of an instant clone by a private copy.  False: not possible. */
bool core_disk_unlink_begin(struct core_state *st, struct core_vm *vm);
/* Merges and deletes what is no checkpoint's and not needed; begins it, if nothing else is done to the VM's disks. */
void core_layers_tidy(struct core_state *st, struct core_vm *vm);
/* For a VM that is deleted: true when only the disks' own files are left. */
bool core_layers_end(struct core_state *st, struct core_vm *vm);
/* Before a start: postpones an offline merge that has no effect in progress. */
void core_layers_yield(struct core_state *st, struct core_vm *vm);
void core_layers_code(struct coder *c, struct core_layers *layers);
/* What CORE_LEVEL_R3 has added, except for saved memory. */
void core_layer_recorded_code(struct coder *c, struct core_layer *layer);
/* What CORE_LEVEL_R2 has added. */
void core_layers_more_code(struct coder *c, struct core_layers *layers);
/* Each stands on one that is there, and none on itself. */
bool core_layers_sound(const struct core_layers *layers);

#endif
