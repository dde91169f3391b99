/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Measures the disks whose size the log does not know (core/vm/disk_size.h). */
#ifndef CD_DISK_SIZES_H
#define CD_DISK_SIZES_H

struct cd;

/* Loop thread, from the timer. */
void cd_disk_sizes_keep(struct cd *cd);

#endif
