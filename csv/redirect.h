/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Switches a volume between direct I/O and I/O through the owner. clusterd numbers its orders, and
 * a late one is refused with -ESTALE. error has CSVD_TEXT bytes.
 */
#ifndef CSV_REDIRECT_H
#define CSV_REDIRECT_H

#include "csv/vol.h"

enum csv_access_step {
	CSV_ACCESS_HOLD,    /* -EAGAIN while the kernel has commands on a path */
	CSV_ACCESS_CUT,	    /* the node's key is fenced: ends the ownership, and redirects */
	CSV_ACCESS_RESTORE, /* the key is registered on device */
};

int csvd_access(struct csv_vol *v, uint64_t order, enum csv_access_step step, const char *device,
		char *error);

struct csv_mode {
	bool redirected, maintenance;
	bool unclaimed; /* -EBUSY while a program has claimed the file system's device */
};

int csvd_mode(struct csv_vol *v, uint64_t order, struct csv_mode mode, char *error);
/* Waits for the owner, and for the VMs' disks to switch. */
void csvd_redirect(struct csv_vol *v, bool on);
/* Switches, in the background, the disks whose I/O mode differs from the volume's. */
void csvd_redirect_tick(struct csv_vol *v);

#endif
