/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * POWER_OFF and POWER_TEST: another node's machine, by its fence devices (fencing/).  What is proof is decided there;
 * here only that the devices' secrets are on this node: else another member has them.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/admission/secrets.h"
#include "clusterd/effects/effect.h"
#include "clusterd/system/power.h"

/* False: a device's secrets are nowhere; why says so. */
static bool secrets_ensure(const struct cd_power *power, char why[FENCING_LINE_MAX])
{
	for (unsigned i = 0; i < power->n; i++) {
		const struct core_device_config *c = &power->configs[i];

		if (cd_secrets_ensure(c, power->addresses, why))
			continue;
		snprintf(why, FENCING_LINE_MAX,
			 "no online node has the secrets of fence device %.63s; remove the device and add it again", c->name);
		return false;
	}
	return true;
}

void cd_effect_power_off(struct cd_effect *fx)
{
	struct fencing_result result;
	char why[FENCING_LINE_MAX] = "";

	/* Where one device's are missing another level may do. */
	(void)secrets_ensure(fx->power, why);
	if (atomic_load(&fx->cancelled)) {
		cd_effect_failed(fx, ECANCELED, "cancelled");
		return;
	}
	fencing_off(&fx->power->way, fx->power->devices, fx->power->n, fx->peer, &result);
	if (result.outcome == CL_DONE) {
		cd_effect_done(fx);
		snprintf(fx->result.text, sizeof(fx->result.text), "%.120s", result.evidence);
	} else if (result.outcome == CL_FAILED) {
		cd_effect_failed(fx, EIO, "%.180s", result.evidence);
	} else {
		cd_effect_unknown(fx, "%.180s", why[0] ? why : result.evidence);
	}
}

void cd_effect_power_test(struct cd_effect *fx)
{
	struct fencing_result result;
	char why[FENCING_LINE_MAX] = "";

	if (!fx->power->n) {
		cd_effect_failed(fx, ENOENT, "the fence device was removed");
		return;
	}
	if (!secrets_ensure(fx->power, why)) {
		cd_effect_failed(fx, ENOKEY, "%.180s", why);
		return;
	}
	fencing_test(&fx->power->way, &fx->power->devices[0], fx->peer, &result);
	if (result.outcome != CL_DONE || result.power == FENCING_POWER_UNKNOWN) {
		cd_effect_unknown(fx, "%.180s", result.evidence);
		return;
	}
	cd_effect_done(fx);
	fx->result.values[0] = result.power == FENCING_POWER_ON ? 1 : 2;
}
