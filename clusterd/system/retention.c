/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See retention.h. */
#include "clusterd/system/retention.h"

/* The newest backup is always kept. */
bool cd_retention_is_open(const struct cd_retention *r, enum cd_keep_rule rule)
{
	return r->seen[rule] < r->keep[rule] || (rule == CD_KEEP_LAST && !r->seen[rule]);
}

static int64_t period_of(enum cd_keep_rule rule, time_t at, const struct tm *local)
{
	const int64_t year = local->tm_year;

	if (rule == CD_KEEP_DAILY)
		return year * 366 + local->tm_yday;
	if (rule == CD_KEEP_WEEKLY)
		return ((at + local->tm_gmtoff) / 86400 + 3) / 7; /* from Monday */
	return year * 12 + local->tm_mon;
}

enum cd_keep_rule cd_retention_next(struct cd_retention *r, time_t at, bool counts)
{
	enum cd_keep_rule kept =
		cd_retention_is_open(r, CD_KEEP_LAST) ? CD_KEEP_LAST : CD_KEEP_NONE;
	struct tm local = { 0 };

	if (!counts)
		return kept;
	localtime_r(&at, &local);
	r->seen[CD_KEEP_LAST]++;
	for (enum cd_keep_rule rule = CD_KEEP_DAILY; rule < CD_KEEP_NONE; rule++) {
		const int64_t period = period_of(rule, at, &local);

		if (period == r->period[rule])
			continue;
		if (kept == CD_KEEP_NONE && cd_retention_is_open(r, rule))
			kept = rule;
		r->seen[rule]++;
		r->period[rule] = period;
	}
	return kept;
}
