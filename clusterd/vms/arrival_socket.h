/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where a replica's receiver listens during a planned failover. clusterd connects, and passes the
 * stream to the waiting vmm. The confined receiver thus never gets that vmm's control socket.
 */
#ifndef CD_ARRIVAL_SOCKET_H
#define CD_ARRIVAL_SOCKET_H

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "clusterd/system/paths.h"

/* Returns a new socket, neither bound nor connected; or -1 and errno. */
static inline int cd_arrival_socket(const char *vm, struct sockaddr_un *ret_address)
{
	*ret_address = (struct sockaddr_un){ .sun_family = AF_UNIX };
	if (snprintf(ret_address->sun_path, sizeof(ret_address->sun_path), "%s/protect/arrival:%s",
		     cd_path_dir(CD_DIR_RUN), vm) < (int)sizeof(ret_address->sun_path))
		return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	errno = ENAMETOOLONG;
	return -1;
}

#endif
