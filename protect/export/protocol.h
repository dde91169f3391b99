/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Private to the NBD server. The numbers are those of the NBD project's doc/proto.md. */
#ifndef PROTECT_EXPORT_PROTOCOL_H
#define PROTECT_EXPORT_PROTOCOL_H

#include <endian.h>
#include <errno.h>

#include "protect/export/server.h"

/* The IDs of the metadata contexts. */
enum { PR_NBD_ALLOCATION, PR_NBD_DIRTY, PR_NBD_CONTEXTS };

/* transmission.c: all bytes, through TLS once it has begun. */
int pr_nbd_receive(struct pr_nbd_connection *c, void *data, size_t len_bytes);
int pr_nbd_send(struct pr_nbd_connection *c, const void *data, size_t len_bytes);

#endif
