/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which MiB of a file are taken.  Space that a table gave up is free only once the commit after
 * that is done: before, a crash brings back the table that names it.
 */
#ifndef IMAGES_SPACE_H
#define IMAGES_SPACE_H

#include "images/image.h"

struct img_space {
	struct img_file *file; /* its memory */
	uint8_t *state;	       /* of each MiB; ours */
	uint64_t n, cap;
	uint64_t gap;  /* no free one below */
	bool given_up; /* some wait for a commit */
};

/* Units of 1 MiB.  0 or -ENOMEM, said. */
int img_space_grow(struct img_space *s, uint64_t n);
/* False: something is there already, or it reaches beyond the end. */
bool img_space_take(struct img_space *s, uint64_t first, uint64_t n);
/* A free run, the first that fits; the number of units if there is none.  It is not taken. */
uint64_t img_space_find(struct img_space *s, uint64_t n);
/* Never taken after all. */
void img_space_put_back(struct img_space *s, uint64_t first, uint64_t n);
void img_space_give_up(struct img_space *s, uint64_t first, uint64_t n);
/* A commit begins, and is done. */
void img_space_commit_begin(struct img_space *s);
void img_space_commit_done(struct img_space *s);
/* Behind the last one that is not free. */
uint64_t img_space_end(const struct img_space *s);
uint64_t img_space_free_count(const struct img_space *s);
uint64_t img_space_taken_count(const struct img_space *s);
void img_space_free(struct img_space *s);

#endif
