/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A packet socket that can only send, for announce.c. clusterd's unit denies raw sockets, so the
 * program probe-socket creates them behind holdfast-probes.socket.
 */
#ifndef CD_NETWORK_FRAME_SOCKET_H
#define CD_NETWORK_FRAME_SOCKET_H

#include <stdbool.h>

/* Not bound yet; or -1. */
int net_frame_socket(void);
/* Passes a new one to the peer of `connection`. */
bool net_frame_socket_send(int connection);

#endif
