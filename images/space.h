/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which units of a file are taken.  Space that a table gave up is free only once the commit after
 * that is done: before, a crash brings back the table that names it.
 *
 * Only gaps take memory, one bit for each unit.  Without memory a gap stays taken.
 */
#ifndef IMAGES_SPACE_H
#define IMAGES_SPACE_H

#include "images/image.h"

struct img_space_run {
	uint64_t first, n;
};

struct img_space {
	struct img_file *file; /* its memory */
	uint64_t unit_bytes;
	uint64_t n;	   /* units in the file */
	uint64_t end;	   /* all from here on are free */
	uint64_t gaps;	   /* free units before the end */
	uint64_t hidden;   /* an estimate of the taken units that no table names */
	uint64_t **chunks; /* a set bit is a gap; NULL: a chunk without gaps */
	uint64_t n_chunks;
	uint64_t gap;		  /* no free unit below */
	uint64_t run_gap, run_n;  /* no free run of run_n units begins below run_gap */
	struct img_space_run *given; /* wait for a commit; the first n_committing for the current one */
	uint64_t n_given, cap_given, n_committing, given_units;
	bool given_lost; /* a run is missing from that list */
};

/* 0 or -ENOMEM, said. */
int img_space_grow(struct img_space *s, uint64_t n);
/* False: something is there already, or it reaches beyond the end. */
bool img_space_take(struct img_space *s, uint64_t first, uint64_t n);
/* Takes those units of the range that are free and in the file. */
void img_space_cover(struct img_space *s, uint64_t first, uint64_t n);
/* The first free run that fits, which may exceed the file.  It is not taken. */
uint64_t img_space_find(struct img_space *s, uint64_t n);
/* How many units from first on are free and in the file, up to max. */
uint64_t img_space_run(const struct img_space *s, uint64_t first, uint64_t max);
/* Frees at once: no table names these units, in memory or in the file. */
void img_space_put_back(struct img_space *s, uint64_t first, uint64_t n);
void img_space_give_up(struct img_space *s, uint64_t first, uint64_t n);
/* A commit begins, and is done. */
void img_space_commit_begin(struct img_space *s);
void img_space_commit_done(struct img_space *s);
/* Without the hidden units and those that were given up. */
uint64_t img_space_taken_count(const struct img_space *s);
void img_space_free(struct img_space *s);

#endif
