/* SPDX-License-Identifier: GPL-2.0-or-later */
/* NODE_RESET: nothing of an incarnation that was given up may be left. */
#include "clusterd/effects/effect.h"
#include "clusterd/vms/vmproc.h"
#include "clusterd/volumes/csvd.h"

void cd_effect_node_reset(struct cd_effect *fx)
{
	char error[CORE_TEXT_MAX] = "";

	cd_vmproc_gate_close(fx->effect.incarnation);
	if (cd_node_clear(fx->may_abandon, error, sizeof(error)) < 0)
		cd_effect_unknown(fx, "node %s: %.140s", fx->self, error);
	else
		cd_effect_done(fx);
}
