/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files of VMs' change maps on the volumes that this node owns. Loop thread only. */
#ifndef CD_CHANGE_MAPS_H
#define CD_CHANGE_MAPS_H

struct cd;

/* Deletes the files that the log no longer names, in the background. */
void cd_change_maps_sweep(struct cd *cd);

#endif
