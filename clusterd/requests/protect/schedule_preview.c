/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `schedule-preview`. The members are read as a job's settings, so they get the same errors. */
#include <errno.h>
#include <stdlib.h>

#include "clusterd/config/protect_json.h"
#include "clusterd/protect/preview.h"
#include "clusterd/requests/protect/protect.h"

#define RUNS 5u

struct preview {
	struct cd_job job;
	struct cd_ipc_call *call;
	struct core_protect def;
	bool has_rules;
	json_t *reply;
};

static void preview_run(struct cd_job *job)
{
	struct preview *p = (struct preview *)job;
	const struct core_protect *def = &p->def;
	const struct cd_retention rules = { .keep = { def->keep_last, def->keep_daily,
						      def->keep_weekly, def->keep_monthly } };
	const time_t now = time(NULL);

	tzset();
	p->reply = json_pack("{s:b s:o s:o*}", "ok", 1, "next_ms",
			     cd_preview_runs(def->place, now, RUNS), "kept",
			     p->has_rules ? cd_preview_kept(def->place, rules, now) : NULL);
	json_object_update_new(p->reply, cd_preview_zone(now));
}

static void preview_done(struct cd_job *job)
{
	struct preview *p = (struct preview *)job;

	cd_ipc_reply(p->call, p->reply);
	free(p);
}

void cd_request_schedule_preview(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	static const char *const keys[] = { "keep_last", "keep_daily", "keep_weekly",
					    "keep_monthly" };
	json_auto_t *settings = json_pack("{s:s}", "schedule", cd_field_text(request, "schedule"));
	struct preview *p = calloc(1, sizeof(*p));
	char error[512] = "schedule is missing; expected 22:00, mon-fri 12:00,22:00, every 4h or "
			  "manual";

	if (!p)
		abort();
	for (size_t i = 0; i < CL_ARRAY_LEN(keys); i++)
		if (json_object_set(settings, keys[i], json_object_get(request, keys[i])) == 0)
			p->has_rules = true;
	core_protect_init(&p->def, CORE_PROTECT_JOB, "", "");
	if (cd_protect_read(settings, false, &p->def, error, sizeof(error)) < 0 ||
	    !p->def.place[0]) {
		cd_ipc_reply_error(call, EINVAL, "%s", error);
		free(p);
		return;
	}
	p->call = call;
	p->job = (struct cd_job){ .run = preview_run,
				  .done = preview_done,
				  .key = cd_pool_key("schedule-preview", "") };
	cd_pool_submit(cd->work, &p->job);
}
