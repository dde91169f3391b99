/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of peers, targets, jobs and protected VMs, and its encoding. */
#include <errno.h>
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/protect/syntax.h"
#include "clusterd/core/vm/settings/tagged.h"

const char *core_protect_noun(uint8_t kind)
{
	static const char *const nouns[CORE_PROTECT_KINDS] = {
		"peer",	  "backup-target", "backup-job", "outgoing",	"incoming",
		"backup", "restore",	   "routine",	 "restore-test"
	};

	return nouns[kind];
}

static int compare(const struct core_protect *p, uint8_t kind, const char *name, const char *other)
{
	const int by_name = strcmp(p->name, name);

	if (by_name || p->kind != kind)
		return by_name ? by_name : p->kind - kind;
	return other ? strcmp(p->other, other) : 0;
}

static unsigned position(const struct core_state *st, uint8_t kind, const char *name,
			 const char *other)
{
	unsigned low = 0, high = st->protect_count;

	while (low < high) {
		const unsigned middle = (low + high) / 2;

		if (compare(&st->protects[middle], kind, name, other) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct core_protect *core_protect_find(const struct core_state *st, uint8_t kind, const char *name,
				       const char *other)
{
	const unsigned i = position(st, kind, name, other);

	return i < st->protect_count && !compare(&st->protects[i], kind, name, other)
		       ? (struct core_protect *)&st->protects[i]
		       : NULL;
}

struct core_protect *core_protect_next(const struct core_state *st, const struct core_protect *p)
{
	return p + 1 < st->protects + st->protect_count && !compare(p + 1, p->kind, p->name, NULL)
		       ? (struct core_protect *)p + 1
		       : NULL;
}

void core_protect_init(struct core_protect *p, uint8_t kind, const char *name, const char *other)
{
	memset(p, 0, sizeof(*p));
	core_fields_default(CORE_SCOPE_PROTECT, p);
	p->kind = kind;
	core_str_copy(p->name, sizeof(p->name), name);
	core_str_copy(p->other, sizeof(p->other), other);
}

static void volume_choose(const struct core_state *st, struct core_protect *p)
{
	const struct core_protect *peer = core_protect_find(st, CORE_PROTECT_PEER, p->other, NULL);

	core_str_copy(p->storage, sizeof(p->storage), peer ? peer->storage : "");
	for (const struct core_volume *v = st->volumes;
	     v < st->volumes + st->volume_count && !p->storage[0]; v++)
		if (v->state != CORE_VOLUME_UNUSED && !v->raw && !v->remove)
			core_str_copy(p->storage, sizeof(p->storage), v->name);
}

static struct core_protect *insert(struct core_state *st, uint8_t kind, const char *name,
				   const char *other)
{
	const unsigned i = position(st, kind, name, other);
	struct core_protect *p = &st->protects[i];

	memmove(p + 1, p, (st->protect_count++ - i) * sizeof(*p));
	core_protect_init(p, kind, name, other);
	p->created_ms = st->clock_ms;
	p->created_seq = p->session = p->confirmed_seq = st->applied_seq;
	if (kind == CORE_PROTECT_INCOMING)
		volume_choose(st, p);
	return p;
}

struct core_protect *core_protect_get(struct core_state *st, uint8_t kind, const char *name,
				      const char *other, struct core_answer *ans)
{
	struct core_protect *p = core_protect_find(st, kind, name, other);

	if (p || st->protect_count < CORE_PROTECTS_MAX)
		return p ? p : insert(st, kind, name, other);
	core_answer_refuse(ans, CL_REASON_LIMIT_EXCEEDED);
	core_str_copy(ans->text, sizeof(ans->text),
		      "the limit of replicas and backed-up VMs per cluster (16384) is reached");
	return NULL;
}

void core_protect_remove(struct core_state *st, const struct core_protect *p)
{
	const size_t at = (size_t)(p - st->protects);

	memmove(st->protects + at, p + 1, (--st->protect_count - at) * sizeof(*p));
}

struct core_protect *core_protect_turn(struct core_state *st, const struct core_protect *p)
{
	const struct core_protect old = *p;
	const struct core_vm *vm = core_vm_find(st, old.name, NULL);
	const uint8_t kind =
		old.kind == CORE_PROTECT_INCOMING ? CORE_PROTECT_OUTGOING : CORE_PROTECT_INCOMING;
	struct core_protect *turned;

	core_protect_remove(st, p);
	turned = core_protect_find(st, kind, old.name, old.other);
	turned = turned ? turned : insert(st, kind, old.name, old.other);
	if (old.backed_up && vm && !core_jobs_include(st, old.name, vm->policy.tags))
		core_protect_note(st, old.name, CORE_WHY_BACKUP_LEFT_BEHIND, old.other, "");
	turned->lineage = old.lineage + !CORE_MUTANT(660);
	turned->max_lag_s = old.max_lag_s;
	turned->freeze_s = old.freeze_s;
	memcpy(turned->place, old.place, sizeof(old.place));
	if (vm)
		memcpy(turned->uuid, vm->config.uuid, CL_UUID_BYTES);
	return turned;
}

static bool job_includes(const struct core_protect *job, const char *name, const char *tags)
{
	return !strcmp(job->list, "*") || core_tags_meet(job->list, name) ||
	       core_tags_meet(job->text, tags);
}

bool core_job_selects(const struct core_protect *job, const struct core_vm *vm)
{
	return vm->state != CORE_VM_UNUSED && vm->state != CORE_VM_CREATING &&
	       vm->state != CORE_VM_DELETING && !vm->transfer.step &&
	       (!vm->test_task || (vm->drill && !strcmp(job->name, vm->config.name))) &&
	       !core_tags_meet(vm->policy.tags, CORE_TEST_TAG) &&
	       job_includes(job, vm->config.name, vm->policy.tags);
}

bool core_jobs_include(const struct core_state *st, const char *name, const char *tags)
{
	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count; p++)
		if (p->kind == CORE_PROTECT_JOB && job_includes(p, name, tags))
			return true;
	return false;
}

bool core_job_misses(const struct core_state *st, const struct core_protect *job, const char *name)
{
	return job && !core_vm_find(st, name, NULL) && core_tags_meet(job->list, name) &&
	       !core_protect_find(st, CORE_PROTECT_INCOMING, name, NULL);
}

bool core_vm_is_unprotected(const struct core_state *st, const struct core_vm *vm)
{
	const char *name = vm->config.name;
	const struct core_protect *p;

	if (vm->state == CORE_VM_UNUSED || !vm->config.disk_count || vm->transfer.step ||
	    vm->test_task || core_tags_meet(vm->policy.tags, CORE_TEST_TAG))
		return false;
	for (p = core_protect_find(st, CORE_PROTECT_OUTGOING, name, NULL); p;
	     p = core_protect_next(st, p))
		if (core_protect_sends(p) && p->point_ms)
			return false;
	for (p = core_protect_find(st, CORE_PROTECT_BACKUP, name, NULL); p;
	     p = core_protect_next(st, p))
		if (p->point_ms)
			return false;
	return true;
}

const char *core_protect_option_beyond_level(const struct core_state *st,
					     const struct core_protect *def, uint32_t *ret_level)
{
	for (const struct core_field *f = core_fields(CORE_SCOPE_PROTECT); f->option; f++) {
		*ret_level = f->bit & CORE_FROM_R5 ? CORE_LEVEL_R5 : CORE_LEVEL_R4;
		if (f->bit & CORE_FROM_R4 && f->bit >> def->kind & 1 && st->level < *ret_level &&
		    !core_field_is_default(f, def))
			return f->option;
	}
	return NULL;
}

void core_protect_fit(const struct core_state *st, struct core_protect *p)
{
	struct core_protect defaults;

	core_protect_init(&defaults, p->kind, "", "");
	if (st->level < CORE_LEVEL_R5)
		core_fields_copy(CORE_SCOPE_PROTECT, p, &defaults,
				 st->level < CORE_LEVEL_R4 ? CORE_FROM_R4 : CORE_FROM_R5);
}

bool core_protect_sends(const struct core_protect *p)
{
	return p->kind == CORE_PROTECT_OUTGOING && p->state < CORE_PROTECT_FAILED_OVER;
}

void core_protect_note(struct core_state *st, const char *vm, enum core_reason why,
		       const char *other, const char *text)
{
	const struct core_vm *found = core_vm_find(st, vm, NULL);
	const uint8_t state = found ? found->state : CORE_VM_UNUSED;
	struct core_cause cause = core_cause(why, 0, 0, 0);

	core_text_join(cause.text, sizeof(cause.text), other, text[0] ? ": " : "", text, NULL);
	core_trace_add(st, CORE_OBJECT_VM, vm, state, state, cause);
}

void core_protect_code(struct coder *c, struct core_protect *p)
{
	CODE_STR(c, p->name);
	CODE_STR(c, p->other);
	code_limit8(c, &p->kind, CORE_PROTECT_KINDS - 1);
	code_bytes(c, p->uuid, sizeof(p->uuid));
	core_tagged_code(c, CORE_SCOPE_PROTECT, p, 1u << p->kind);
}

void core_protects_code(struct coder *c, struct core_state *st)
{
	if (st->level < CORE_LEVEL_R3)
		return;
	code_count16(c, &st->protect_count, CORE_PROTECTS_MAX);
	for (struct core_protect *p = st->protects; p < st->protects + st->protect_count; p++) {
		core_protect_code(c, p);
		if (c->r && p > st->protects && compare(p - 1, p->kind, p->name, p->other) >= 0)
			c->r->bad = true;
		if (c->r && c->r->bad)
			st->protect_count = 0;
	}
}

uint64_t core_protect_digest(const struct core_protect *p)
{
	uint64_t hash = cl_hash64(p->kind, p->name, strlen(p->name));

	for (const struct core_field *f = core_fields(CORE_SCOPE_PROTECT); f->option; f++) {
		const char *at = core_field_at(f, p);

		if (f->bit >> p->kind & 1 &&
		    !(f->bit & CORE_FROM_R4 && core_field_is_default(f, p)))
			hash = cl_hash64(hash, at,
					 core_field_is_text(f) ? strlen(at) + 1 : f->size);
	}
	return hash;
}
