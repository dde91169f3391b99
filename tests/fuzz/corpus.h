/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The corpus is written by several files. */
#ifndef TESTS_CORPUS_H
#define TESTS_CORPUS_H

#include <stddef.h>

void corpus_write(const char *target, const void *data, size_t len_bytes);
/* path: a file to play with. */
void corpus_images(const char *path);
void corpus_s3(void);
void corpus_vmm(void);
void corpus_csv(void);

#endif
