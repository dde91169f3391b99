/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The replies to `usage` and `vm-usage` (docs/formats/ipc.md).  Blocking; errors as in rings.h. */
#ifndef CD_HISTORY_REPLIES_H
#define CD_HISTORY_REPLIES_H

#include <jansson.h>

#include "clusterd/history/rings.h"

/* Keeps a reply below CD_IPC_MSG_MAX. */
#define CD_TOTALS_PAGE 1000u

/* One point for each step of the period, and their totals. */
int cd_history_points(struct cd_rings *rings, const struct cd_period *period, int64_t now_s,
		      const struct cd_subject *subject, json_t **ret_reply);
/* The totals of the first page of vms.  If more follow, `next` is the last name of the page. */
int cd_history_totals(struct cd_rings *rings, const struct cd_period *period, int64_t now_s,
		      const struct cd_subject *vms, size_t count, json_t **ret_reply);

#endif
