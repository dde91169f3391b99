/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loop devices with direct I/O.  Each holds its file open, and with it the descriptor's locks. */
#ifndef CD_SHARE_LOOP_H
#define CD_SHARE_LOOP_H

#include <stdint.h>

struct cd_loop {
	char device[24];
	uint64_t number;
	uint64_t sequence; /* the kernel's diskseq: differs after a detach */
};

/* The open device, or -errno.  The device ends with its last descriptor until cd_loop_keep(). */
int cd_loop_create(int file_fd, struct cd_loop *ret_loop);
int cd_loop_keep(int loop_fd);
/* 1, 0 or -errno. */
int cd_loop_exists(const struct cd_loop *loop);
/* The reads and writes that have ended, including failed ones.  Contacts no server. */
int cd_loop_completed(const struct cd_loop *loop, uint64_t *ret_requests);
/* The number of csvd's maps on the device, or -errno. */
int cd_loop_maps(const struct cd_loop *loop);
/* Reads one block.  -ENXIO: the device is gone. */
int cd_loop_read(const struct cd_loop *loop);
/* Takes over the size of the file. */
int cd_loop_resize(const struct cd_loop *loop, uint64_t *ret_bytes);
/* Gives the maps on the device error tables and detaches it.  -EBUSY: the device is still open. */
int cd_loop_remove(const struct cd_loop *loop);

#endif
