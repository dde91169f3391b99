/* SPDX-License-Identifier: GPL-2.0-or-later */
/* SERVICE_START and SERVICE_STOP: by the guard that the service has on this node (vms/service.h). */
#include <errno.h>

#include "clusterd/effects/effect.h"
#include "clusterd/vms/service.h"

static void tell(struct cd_effect *fx, const struct cd_service *s, enum cl_outcome outcome)
{
	if (outcome == CL_DONE)
		cd_effect_done(fx);
	else if (outcome == CL_FAILED)
		cd_effect_failed(fx, EIO, "%.180s", s->words[0] ? s->words : "the resource did not start");
	else
		cd_effect_unknown(fx, "%.180s", s->words[0] ? s->words : "the request timed out");
}

void cd_effect_service_start(struct cd_effect *fx)
{
	struct cd_service s = { .config = &fx->service,
				.generation = fx->effect.generation,
				.incarnation = fx->effect.incarnation };

	tell(fx, &s, cd_service_start(&s));
}

void cd_effect_service_stop(struct cd_effect *fx)
{
	struct cd_service s = { .config = &fx->service, .generation = fx->effect.generation };

	tell(fx, &s, cd_service_stop(&s));
}
