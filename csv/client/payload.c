/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See payload.h. */
#include "csv/client/payload.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

static __thread struct payload {
	int pipe_fd, error;
	char *data;
	size_t len_bytes;
} piped;

void csv_payload_set(int pipe_fd, void *data, size_t len_bytes)
{
	piped = (struct payload){ pipe_fd, 0, data, len_bytes };
}

int csv_payload_load(void)
{
	if (piped.len_bytes &&
	    read(piped.pipe_fd, piped.data, piped.len_bytes) != (ssize_t)piped.len_bytes)
		piped.error = -EIO;
	piped.len_bytes = 0;
	return piped.error;
}

ssize_t csv_payload_write(int fd, const void *data, size_t len_bytes, off_t off)
{
	if (data == piped.data && len_bytes == piped.len_bytes) {
		const ssize_t done =
			splice(piped.pipe_fd, NULL, fd, &(loff_t){ off }, len_bytes, 0);

		if (done > 0) {
			piped.data += done;
			piped.len_bytes -= done;
			piped.error = -EIO;
		}
		if (done >= 0 || errno != EINVAL) /* EINVAL: the program's buffer is not aligned */
			return done;
	}
	if (csv_payload_load() == 0)
		return pwrite(fd, data, len_bytes, off);
	errno = EIO;
	return -1;
}
