/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The virtual size of a disk file that no VM has open. A confined hfimg reads an image. */
#ifndef CD_DISK_MEASURE_H
#define CD_DISK_MEASURE_H

#include <stddef.h>
#include <stdint.h>

/* 0, or -errno and a sentence in error. Blocking. */
int cd_disk_measure(const char *volume, const char *path, uint64_t *ret_bytes, char *error,
		    size_t cap_bytes);

#endif
