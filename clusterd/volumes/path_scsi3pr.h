/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A LUN with several paths: which one the data of this node goes by (docs/design/volumes.md#paths).
 * Every call may block as long as the LUN does.
 */
#ifndef CD_PATH_SCSI3PR_H
#define CD_PATH_SCSI3PR_H

#include <stddef.h>
#include <stdint.h>

#include "scsi3pr/scsi3pr.h"

/* How this node reaches the data of a volume. */
struct cd_path_data {
	const char *volume, *lun;
	uint64_t key; /* this node's */
};

/*
 * The path `dead` of the data does not answer.  Holds the volume's I/O, fences that path by one that answers, and lets
 * the I/O go on by it; by the old one if that answers after all.  0: ret_path is in use and text says why.
 *   -EAGAIN  I/O is still under way by the dead path: ask again
 *   -ENODEV  no other path answers; nothing was held because of it
 *   -EBADE   this node's key or the reservation is lost
 *   others   no proof: what is held stays held; ask again
 */
int cd_path_change(const struct cd_path_data *data, const char *dead, char *ret_path, char *text,
		   size_t cap_bytes);

/*
 * Suspends the volume's I/O for pause_ms, and sends nothing to the LUN meanwhile.  False: the I/O may
 * still be suspended, which cd_path_change() ends.
 */
bool cd_path_pause(const char *volume, unsigned pause_ms);

/* Sets the paths of ret_best to the registered, working ones that have the best ALUA state. */
void cd_paths_best(const struct cd_path_data *data, struct scsi3pr_lun *ret_best);

/*
 * For a volume that was attached without path failover.  Enables failover if the node could now fence any one of its
 * paths; trial is the volume's enum scsi3pr_trial.  True if this call has enabled it.  The decision outlives the watch
 * and clusterd, because it cannot be made again once a path has failed: the registrations then outnumber the paths
 * that answer.
 */
bool cd_late_failover_enable(const struct cd_path_data *data, unsigned trial);
bool cd_late_failover_is_enabled(const struct cd_path_data *data);
/* When the node gives the volume up. */
void cd_late_failover_forget(const struct cd_path_data *data);

/*
 * While a path is being given up, the others briefly have another key: commands with this node's key on that LUN wait until
 * that is over.
 */
void cd_path_keys_lock(const char *lun);
void cd_path_keys_unlock(const char *lun);

/* Makes one of several paths fail soon once it is dead: its transport fails waiting commands after 5 s. */
void cd_path_hasten(const char *path);

#endif
