/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A listening socket for another process to serve. */
#ifndef CD_UNIX_SOCKET_H
#define CD_UNIX_SOCKET_H

#include <sys/types.h>

/* Replaces the file at path. A non-blocking stream socket, or -errno. */
int cd_socket_listen(const char *path, mode_t mode);

#endif
