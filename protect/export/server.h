/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A read-only NBD server for one connection: fixed newstyle, structured replies, block status and
 * STARTTLS. It blocks, answers requests in order, keeps no global state, and trusts no client.
 */
#ifndef PROTECT_EXPORT_SERVER_H
#define PROTECT_EXPORT_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PR_NBD_READ_MAX (32u << 20)
#define PR_NBD_CHANGES	"qemu:dirty-bitmap:changes"

/* The length (1 to end - offset) of a run of bytes that agree in *ret_set, or -errno. */
typedef int64_t (*pr_nbd_extent_fn)(void *arg, uint64_t offset, uint64_t end, bool *ret_set);

/* Ranges are inside the disk and not empty, but need not be aligned. Any failure becomes EIO. */
struct pr_nbd_disk {
	const char *name; /* a client that asks for "" gets the only disk */
	uint64_t size_bytes;
	void *arg;
	int (*read)(void *arg, uint64_t offset, void *data, size_t len_bytes);
	pr_nbd_extent_fn allocated; /* not set: zeros. NULL: everything is allocated */
	pr_nbd_extent_fn changed;   /* PR_NBD_CHANGES. NULL: that context is not offered */
};

struct pr_nbd_connection;

/* Each returns 0 or -errno, and transfers all bytes. */
struct pr_nbd_tls {
	int (*start)(struct pr_nbd_connection *c);
	int (*receive)(struct pr_nbd_connection *c, void *data, size_t len_bytes);
	int (*send)(struct pr_nbd_connection *c, const void *data, size_t len_bytes);
};

struct pr_nbd_connection {
	/* Set by the caller, who owns them; the rest starts as zeros. */
	int fd;
	const struct pr_nbd_disk *disks;
	size_t n_disks;
	const struct pr_nbd_tls *tls; /* if set, a client learns nothing without TLS */

	const struct pr_nbd_disk *disk; /* a caller that sets this can skip the handshake */
	bool encrypted, structured;
	unsigned contexts; /* a bit for each selected one */
};

/* Until the client has selected a disk. -EPIPE: the client has left; -EBADMSG. */
int pr_nbd_handshake(struct pr_nbd_connection *c);
/* Waits for one request, and answers it. After an error, as above, close the socket. */
int pr_nbd_answer(struct pr_nbd_connection *c);

#endif
