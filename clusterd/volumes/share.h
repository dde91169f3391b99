/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Volumes on shares, where clusterd treats them like LUNs.  Workers only. */
#ifndef CD_VOLUMES_SHARE_H
#define CD_VOLUMES_SHARE_H

#include "clusterd/shares/share.h"
#include "clusterd/volumes/luns_scsi3pr.h"
#include "scsi3pr/scsi3pr.h"

/* scsi3pr_lun_find(); the only path of a share is its loop device. */
int cd_volume_paths(const char *id, struct scsi3pr_lun *ret_lun);
/* cd_lun_check() for a share.  With check->size_bytes it creates the directory and the file. */
int cd_share_prepare(const char *share, bool force, struct cd_lun_check *check, char *error,
		     size_t cap_bytes);
/* -EBUSY: a key other than own_key has its lock. */
int cd_share_unused(const char *share, uint64_t own_key, char *error);
/* scsi3pr_check() for a share. */
void cd_share_health(const char *share, uint64_t key, struct scsi3pr_check *ret_check);
/* Whether I/O has ended since the call that last updated *requests.  Contacts no server. */
bool cd_share_progressed(const char *share, uint64_t *requests);
/* Starts share-keeper unless it runs.  watchdog: the setting share-watchdog. */
void cd_share_keep(const char *volume, const char *share, bool watchdog);
/* Declares a directory on a local disk usable for a volume. */
int cd_share_local_mark(const char *directory, char *error);
/* Contacts no server. */
bool cd_share_is_local(const char *lun);

#endif
