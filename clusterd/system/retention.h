/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which backups the keep rules of a job retain. Days, weeks and months are those of local time. */
#ifndef CD_RETENTION_H
#define CD_RETENTION_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

enum cd_keep_rule { CD_KEEP_LAST, CD_KEEP_DAILY, CD_KEEP_WEEKLY, CD_KEEP_MONTHLY, CD_KEEP_NONE };

/* One pass over a series of backups. The caller sets `keep` and zeroes the rest. */
struct cd_retention {
	uint64_t keep[CD_KEEP_NONE];
	uint64_t seen[CD_KEEP_NONE];  /* backups, days, weeks and months so far */
	int64_t period[CD_KEEP_NONE]; /* a manifest's time can be millions of years ahead */
};

/*
 * Call for each backup, newest first. Returns the first rule that keeps the backup. A backup that
 * does not count uses up no rule, and is kept only among the last.
 */
enum cd_keep_rule cd_retention_next(struct cd_retention *r, time_t at, bool counts);
/* Whether the rule can still keep an older backup. */
bool cd_retention_is_open(const struct cd_retention *r, enum cd_keep_rule rule);

#endif
