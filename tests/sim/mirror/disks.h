/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Models of a raw disk, a thin disk and an overlay. A sector is one 16-bit value. A request takes
 * effect sector by sector and completes later, each at a step that the caller chooses.
 */
#ifndef TESTS_SIM_MIRROR_DISKS_H
#define TESTS_SIM_MIRROR_DISKS_H

#include "vmm/disks/disk.h"

#define SECTOR	    2u
#define SECTORS	    30u /* the last block is partial */
#define BLOCK	    4u	/* sectors */
#define HISTORY_MAX 1024u
#define ABSENT	    0xffffu /* the parent has the sector */
#define HOLE	    0xfffeu

/* A crash leaves any of the values from `stable` on; the last one is current. */
struct sector {
	uint16_t values[HISTORY_MAX];
	unsigned n, stable;
};

struct model_disk {
	struct vmm_disk disk; /* first */
	struct sector sectors[SECTORS];
	struct model_disk *parent;
	bool thin;
	bool fills;	   /* a first write copies the rest of its block from the parent */
	bool silent;	   /* no request advances */
	unsigned failures; /* of 1,000 requests */
	unsigned submitted;
};

extern uint64_t model_random;
unsigned model_draw(unsigned n);

void model_init(struct model_disk *d, uint16_t value);
void model_set(struct model_disk *d, unsigned sector, uint16_t value);
/* What this layer has, and what the chain reads. */
uint16_t model_entry(const struct model_disk *d, unsigned sector);
uint16_t model_read(const struct model_disk *d, unsigned sector);
void model_flush(struct model_disk *d);
/* Advances one request. */
void model_step(void);

#endif
