/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See failover_view.h. */
#include "clusterd/requests/failover_view.h"

#include "clusterd/failover/keeper.h"
#include "clusterd/requests/view.h"
#include "clusterd/system/clock.h"

json_t *cd_failover_node_json(const struct core_state *st, uint8_t id)
{
	const struct core_fast_node *f = &st->fast.nodes[id];

	return json_pack("{s:s s:s s:I s:b s:I s:I}", "mode",
			 core_fast_mode_name(core_fast_mode(st, id)), "advice",
			 core_fast_advice(st, id), "lease_ms",
			 (json_int_t)core_fast_lease_ms(st, id), "confirmed",
			 f->confirmed && !st->nodes[id].doomed, "suspicions",
			 (json_int_t)f->suspicions, "mistakes", (json_int_t)f->mistakes);
}

json_t *cd_failover_pulses_json(const struct core_state *st)
{
	const struct pulse_view *view = cd_failover_view();
	const bool running = view->alive_ms && cd_now_ms() - view->alive_ms < CORE_SUSPECT_MS;

	return json_pack(
		"{s:b s:b s:o s:o s:I s:I s:I}", "running", running, "ready",
		running && view->prompt, "heard", cd_view_node_names(st, running ? view->heard : 0),
		"bmcs", cd_view_node_names(st, running ? view->bmcs : 0), "hurries",
		(json_int_t)view->counts.hurries, "rejected", (json_int_t)view->counts.rejected,
		"frozen_ms", (json_int_t)view->counts.expired_ms);
}
