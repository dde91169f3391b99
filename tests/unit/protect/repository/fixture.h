/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A repository in a temporary directory, and a small disk whose contents the test knows. */
#ifndef TESTS_REPOSITORY_FIXTURE_H
#define TESTS_REPOSITORY_FIXTURE_H

#include <glob.h>
#include <stdio.h>

#include "protect/repository/disk.h"
#include "protect/repository/internal.h"

#define CHUNK	  PR_CHUNK_BYTES
#define DISK	  "disk-1"
#define DISK_SIZE (5 * CHUNK + 1536)
#define PASSWORD  "secret"

#define CHECK(condition) ((condition) ? (void)0 : check_fail(__FILE__, __LINE__, #condition))
#define OK(call)	 ((call) == 0 ? (void)0 : check_fail(__FILE__, __LINE__, #call))

extern struct pr_repo_config config;
extern struct pr_repo *repo;
extern uint8_t image[DISK_SIZE];
extern int core_mutant;

_Noreturn void check_fail(const char *file, int line, const char *condition);
/* Starts again with the empty repository "repo" and a new image, in the working directory. */
void fixture_reset(void);
/* As a new process would. Returns the result of pr_repo_open(). */
int reopen(const char *directory, bool keep_cache);
int shell(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Half of the bytes compress, unless the seed is odd. */
void data_fill(void *data, size_t len_bytes, uint64_t seed);
/* offset: negative from the end. */
void bit_flip(const char *path, long offset);
/* These paths are valid until the next call. */
const char *first_match(const char *pattern);
const char *pack_path(const struct pr_copy *copy);
struct pr_copy chunk_copy(unsigned chunk);

/* Finishes and closes the writer. */
int commit(struct pr_disk_writer *writer, struct pr_id *ret_root);
/* Writes all of the image, or with a parent only what is missing. Returns the bytes written. */
uint64_t backup(const struct pr_id *parent, struct pr_id *ret_root);
/* The result of reading the disk, which must be the image with zeros in that chunk, or -1. */
int restore(const struct pr_id *root, int lost_chunk);
/* Of those with the fixture's manifest. */
unsigned snapshots_count(void);

#endif
