/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a routine was last due (routines.h). */
#include "clusterd/protect/calendar.h"
#include "clusterd/protect/routines.h"

uint64_t cd_routine_every(const struct cd_routine_turn *turn, uint32_t period_s)
{
	return period_s ? turn->now_ms - 1000ull * period_s : 0;
}

uint64_t cd_routine_at(const struct cd_routine_turn *turn, const char *schedule)
{
	const int64_t due_ms = cd_calendar_due(schedule, (time_t)(turn->now_ms / 1000)) * 1000;

	return due_ms > (int64_t)turn->subject->created_ms ? (uint64_t)due_ms : 0;
}
