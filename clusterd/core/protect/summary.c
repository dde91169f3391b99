/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A VM's replicas and backups in `why vm`. */
#include "clusterd/core/internal.h"
#include "clusterd/core/protect/instant.h"

static void line_add(struct core_text *t, const struct core_protect *p)
{
	static const char *const subjects[] = { "Replication to site ", "Replica from site ",
						"Backup job " };
	static const char *const states[] = {
		": waiting",
		": copying",
		": ok",
		": error",
		": failed over to this site; `replica reverse` resumes replication",
		": the VM has failed over to that site"
	};

	core_text_add(t, subjects[p->kind - CORE_PROTECT_OUTGOING]);
	core_text_add(t, p->other);
	core_text_add(t, states[p->state]);
	core_text_add(t, p->text[0] ? ": " : "");
	core_text_add(t, p->text);
	core_text_add(t, p->alarm ? "; in alarm" : "");
	core_text_add(t, p->warning[0] ? "; warning: " : "");
	core_text_add(t, p->warning);
	if (p->point_ms) {
		core_text_add(t, "; newest reported point ");
		core_text_time(t, p->point_ms);
	}
	if (p->state == CORE_PROTECT_OK && p->kind != CORE_PROTECT_BACKUP &&
	    p->reported_ms >= p->point_ms) {
		core_text_add(t, ", with a lag of ");
		core_text_u64(t, p->reported_ms - p->point_ms);
		core_text_add(t, " ms");
	}
	core_text_add(t, ".\n");
}

bool core_protect_explain(struct core_text *t, const struct core_state *st, const char *vm)
{
	const struct core_vm *found = core_vm_find(st, vm, NULL);
	const size_t before = t->len;

	for (unsigned kind = CORE_PROTECT_OUTGOING; kind <= CORE_PROTECT_BACKUP; kind++)
		for (const struct core_protect *p = core_protect_find(st, (uint8_t)kind, vm, NULL);
		     p; p = core_protect_next(st, p))
			line_add(t, p);
	if (core_instant_of(st, vm))
		core_instant_explain(t, st, core_instant_of(st, vm));
	if (found && found->track_kept)
		core_text_add(t, "Changed blocks are tracked for `vm backup` or an NBD export, "
				 "until `vm untrack`.\n");
	return t->len != before;
}
