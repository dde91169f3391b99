/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of volumes/ keep for the daemon. */
#ifndef CD_VOLUMES_INT_H
#define CD_VOLUMES_INT_H

#include <jansson.h>

#include "clusterd/core/core.h"
#include "clusterd/daemon.h"

struct cd_volumes {
	/* csvd_watch.c */
	bool csvd_wanted;
	void (*csvd_started)(struct cd *cd);
	json_t *csvd_volumes;		/* csvd's last word on its volumes: an array, or NULL */
	unsigned space_reports; /* not answered yet */
	bool filling[CORE_VOLUMES_MAX]; /* reported as filling up */
	/* grants_push.c */
	uint64_t grants_told[CORE_VOLUMES_MAX]; /* digest of what csvd was told of a volume; 0: nothing */
	uint64_t grants_again_ms;		/* one that was not heard; 0: all were */
	/* multipath_keep.c */
	uint64_t multipath_digest; /* of the LUNs that multipathd was told of */
	uint64_t multipath_ms;	   /* when its file is looked at next; UINT64_MAX: it is being */
	bool multipath_same;	   /* it was right then, and should be still */
};

#endif
