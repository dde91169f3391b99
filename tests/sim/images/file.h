/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file below a simulated image, with a volatile cache. A sector is one number: 0 for zeros, a
 * stamp of guest data, or a reference to bytes. A crash at every write therefore costs little.
 */
#ifndef TESTS_SIM_IMAGES_FILE_H
#define TESTS_SIM_IMAGES_FILE_H

#include "images/image.h"

#define SECTOR 512u

/* What a reader sees now; and after file_crash_begin(). */
extern struct img_file live_file, crashed_file;

uint64_t draw(uint64_t below);
/* An empty file. */
void file_reset(uint64_t seed);
uint32_t file_stamp_get(const struct img_file *f, uint64_t offset_bytes);
void file_stamp_put(uint64_t offset_bytes, uint32_t stamp);
/* Stable at once, and flushes nothing. */
void file_truncate(uint64_t size_bytes);
/* A flush covers the changes that had completed when it began. */
size_t file_flush_begin(void);
void file_flush_end(size_t mark);
/* Any of the unflushed changes survive. for_good: the live file continues from there. */
void file_crash_begin(void);
void file_crash_end(bool for_good);

#endif
