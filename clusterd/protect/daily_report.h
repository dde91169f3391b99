/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The report of what was and was not backed up (docs/formats/ipc.md). It reads only the state. */
#ifndef CD_PROTECT_DAILY_REPORT_H
#define CD_PROTECT_DAILY_REPORT_H

#include <jansson.h>

#include "clusterd/core/core.h"

struct cd;

/* "summary", the number of "problems", the "sections" that have rows, and all of it as "text". */
json_t *cd_backup_report(const struct core_state *st, uint64_t now_ms);
/* Proposes the day's event, to which notices.c attaches the report. */
void cd_backup_report_keep(struct cd *cd, uint64_t now_ms);

#endif
