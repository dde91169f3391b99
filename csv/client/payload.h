/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The data of the FUSE write that this thread serves. It may still be in a pipe, as references to
 * the program's pages, from where it reaches the LUN without a copy.
 */
#ifndef CSV_CLIENT_PAYLOAD_H
#define CSV_CLIENT_PAYLOAD_H

#include <sys/types.h>

/* The pipe holds what belongs at data. Whole, aligned blocks; len_bytes 0: nothing. */
void csv_payload_set(int pipe_fd, void *data, size_t len_bytes);
/* Before the data is read from memory. -EIO: a part has left the pipe already. */
int csv_payload_load(void);
/* As pwrite(). */
ssize_t csv_payload_write(int fd, const void *data, size_t len_bytes, off_t off);

#endif
