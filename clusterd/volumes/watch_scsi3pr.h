/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The watch over a LUN's registration: once a second own key and the reservation are read, and a block. When
 * either is gone or the block is refused, twice in a row, this node was fenced, the target lost its registrations
 * or the session is a new one: direct I/O is stopped at once, then the core is told. A LUN that does not answer is
 * reported, too. Once a minute the watch sees to it that the target keeps registrations over a power loss.
 */
#ifndef CD_WATCH_SCSI3PR_H
#define CD_WATCH_SCSI3PR_H

#include <stdbool.h>
#include <stdint.h>

struct cd;
struct cd_watch;

#define CD_WATCH_MS 1000

/* Loop thread. volume and lun are copied. */
struct cd_watch *cd_watch_start(struct cd *cd, const char *volume, const char *lun, uint64_t key);
/* From now on a path that returns, or is new, is registered.  Only when every node's fence knows trial keys. */
void cd_watch_admit_paths(struct cd_watch *watch, bool spread, uint8_t path_trial);
/* The setting share-watchdog. */
void cd_watch_watchdog_set(struct cd_watch *watch, bool on);
/* No report after this returned. Frees watch when its thread is through. NULL is fine. */
void cd_watch_stop(struct cd_watch *watch);
uint64_t cd_watch_key(const struct cd_watch *watch);

#endif
