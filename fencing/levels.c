/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A level is off when each of its devices is: a machine with two power supplies runs on one.  So
 * with several devices each is asked again after the last off, since one may have been switched on
 * meanwhile.  What an earlier level did never counts for a later one.
 */
#include "fencing/levels.h"

#include <stdio.h>
#include <string.h>

struct attempt {
	const struct fencing_hands *hands;
	const struct fencing_device *devices;
	unsigned n;
	const char *node;
	bool called_off;
};

static void tell(struct fencing_result *ret, const char *device, const char *text)
{
	size_t len = strlen(ret->evidence);

	snprintf(ret->evidence + len, sizeof(ret->evidence) - len, "%s%s: %s", len ? "; " : "",
		 device, text);
}

static bool is_of(const struct attempt *a, const struct fencing_device *device, unsigned level)
{
	return device->level == level && fencing_device_plug(device, a->node);
}

/* Every device of the level is off: true.  Else ret has the first that is not. */
static bool all_off(struct attempt *a, unsigned level, bool confirm, struct fencing_result *ret)
{
	for (unsigned i = 0; i < a->n; i++) {
		const struct fencing_device *d = &a->devices[i];
		struct fencing_result one = { .outcome = CL_UNKNOWN };

		if (!is_of(a, d, level))
			continue;
		if (!a->hands->wait(a->hands->arg, confirm ? 0 : d->delay_ms)) {
			a->called_off = true;
			ret->outcome = CL_UNKNOWN;
			tell(ret, d->name, "cancelled");
			return false;
		}
		(confirm ? a->hands->test : a->hands->off)(a->hands->arg, d, a->node, &one);
		if (!confirm || one.power != FENCING_POWER_OFF)
			tell(ret, d->name, one.evidence);
		ret->power = one.power;
		if (one.power == FENCING_POWER_OFF && !fencing_device_plug(d, a->node)->seen_on) {
			ret->outcome = CL_UNKNOWN;
			tell(ret, d->name, "the device has never reported this node powered on");
			return false;
		}
		if (one.outcome != CL_DONE || one.power != FENCING_POWER_OFF) {
			ret->outcome = one.outcome == CL_FAILED || (one.outcome == CL_DONE &&
								    one.power == FENCING_POWER_ON)
					       ? CL_FAILED
					       : CL_UNKNOWN;
			return false;
		}
	}
	return true;
}

void fencing_levels_off(const struct fencing_hands *hands, const struct fencing_device *devices,
			unsigned n, const char *node, struct fencing_result *ret)
{
	struct attempt a = { hands, devices, n, node, false };
	bool unknown = false;

	memset(ret, 0, sizeof(*ret));
	for (unsigned level = 1; level <= FENCING_LEVELS_MAX; level++) {
		struct fencing_result now = { .outcome = CL_DONE };
		unsigned members = 0;

		for (unsigned i = 0; i < n; i++)
			members += is_of(&a, &devices[i], level);
		if (!members)
			continue;
		if (all_off(&a, level, false, &now) &&
		    (members == 1 || all_off(&a, level, true, &now))) {
			*ret = now;
			return;
		}
		unknown |= now.outcome == CL_UNKNOWN;
		ret->power = now.power == FENCING_POWER_ON ? now.power : FENCING_POWER_UNKNOWN;
		snprintf(ret->evidence + strlen(ret->evidence),
			 sizeof(ret->evidence) - strlen(ret->evidence), "%s%s",
			 *ret->evidence ? "; " : "", now.evidence);
		if (a.called_off || !hands->wait(hands->arg, 0)) {
			unknown = true;
			break;
		}
	}
	ret->outcome = unknown ? CL_UNKNOWN : CL_FAILED;
	if (!*ret->evidence)
		snprintf(ret->evidence, sizeof(ret->evidence), "no fence device is configured for node %.63s",
			 node);
}
