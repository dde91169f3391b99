/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A job's schedule in the node's time zone. */
#ifndef CD_PROTECT_CALENDAR_H
#define CD_PROTECT_CALENDAR_H

#include <time.h>

/*
 * When the schedule was last due, at or before `at`; not positive if it never is.
 * A time of day that daylight saving time skips is due when the clock jumps over it.
 * One that occurs twice is due the first time.
 */
time_t cd_calendar_due(const char *schedule, time_t at);

#endif
