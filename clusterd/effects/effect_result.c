/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How an effect ended; see effect.h. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/effects/effect.h"
#include "clusterd/system/meters.h"

static void set(struct cd_effect *fx, enum cl_outcome outcome, int err, const char *format, va_list ap)
{
	fx->result.outcome = (uint8_t)outcome;
	fx->result.code = (uint16_t)err;
	vsnprintf(fx->result.text, sizeof(fx->result.text), format, ap);
}

void cd_effect_done(struct cd_effect *fx)
{
	fx->result.outcome = CL_DONE;
	fx->result.code = 0;
}

void cd_effect_failed(struct cd_effect *fx, int err, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	set(fx, CL_FAILED, err, format, ap);
	va_end(ap);
}

void cd_effect_unknown(struct cd_effect *fx, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	set(fx, CL_UNKNOWN, ETIMEDOUT, format, ap);
	va_end(ap);
}

void cd_effect_error(struct cd_effect *fx, int err, const char *text)
{
	if (err == ETIMEDOUT || err == EPIPE || err == ECONNRESET)
		cd_effect_unknown(fx, "node %s: %.120s", fx->self, text ? text : strerror(err));
	else
		cd_effect_failed(fx, err, "node %s: %.120s", fx->self, text ? text : strerror(err));
}

void cd_effect_count(const struct cd_effect *fx)
{
	enum cl_outcome outcome = fx->result.outcome;

	switch (fx->effect.kind) {
	case CORE_FX_FENCE:
		cd_tries_add(CD_TRIES_KEYS, outcome);
		break;
	case CORE_FX_POWER_OFF:
		cd_tries_add(CD_TRIES_POWER, outcome);
		break;
	case CORE_FX_VM_MIGRATE:
		cd_tries_add(CD_TRIES_LIVE, outcome);
		break;
	case CORE_FX_VM_SAVE:
		cd_tries_add(CD_TRIES_QUICK, outcome);
		break;
	default:
		break;
	}
}
