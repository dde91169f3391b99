/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Zeroing by WRITE SAME, without trusting the target's answer (docs/design/volumes.md#zeroing).
 * fd is a device-mapper device, opened with O_DIRECT.  Ranges are multiples of 4096 bytes.
 */
#ifndef CSV_LUN_WRITESAME_H
#define CSV_LUN_WRITESAME_H

#include "csv/lun/map.h"

/* Asked before each command, by any thread. */
struct csv_cancel {
	bool (*wanted)(void *arg);
	void *arg;
};

/* The length to use for one command; 0: the device has no useful WRITE SAME. */
uint64_t csv_writesame_command_bytes(int fd);
/*
 * Zeroes the extents, whose contents nobody needs or reads.  audit: the first command's range is
 * filled beforehand and read back completely.  -EILSEQ: the target reported success and left data.
 * -ECANCELED: cancel, which may be NULL, has ended the work.
 */
int csv_writesame(int fd, const struct csv_extent *extents, size_t n, uint64_t command_bytes,
		  bool audit, const struct csv_cancel *cancel);

#endif
