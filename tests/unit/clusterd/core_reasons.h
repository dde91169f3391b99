/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of explanations that do not depend on their wording. */
#ifndef TESTS_CORE_REASONS_H
#define TESTS_CORE_REASONS_H

#include "tests/unit/clusterd/core_flow.h"

/* Whether the object has an event with this reason that names `fact`, and `why` shows all of it. */
static inline bool why_shows(enum core_object object, const char *name, enum core_reason reason,
			     const char *fact)
{
	static char why[32768];
	char text[2 * CORE_TEXT_MAX];

	if (core_why(&st, object, name, why, sizeof(why)) < 0)
		return false;
	for (uint32_t i = 0; i < CORE_TRACE_MAX && i < st.trace_total; i++) {
		const struct core_trace *trace = &st.trace[i];

		if (trace->object != object || strcmp(trace->name, name) != 0 ||
		    trace->cause.reason != reason)
			continue;
		core_cause_render(&st, &trace->cause, text, sizeof(text));
		if (strstr(text, fact) && strstr(why, text))
			return true;
	}
	return false;
}

#endif
