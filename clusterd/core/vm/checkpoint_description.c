/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See checkpoint_description.h. */
#include "clusterd/core/vm/checkpoint_description.h"

#include <string.h>

#include "clusterd/core/capacity/maxima.h"
#include "clusterd/core/coder.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/settings/field.h"

static size_t stored_bytes(const char *text)
{
	return text[0] ? strlen(text) + 1 : 0;
}

/* The size of the VM's descriptions once the layer has that text. */
static size_t bytes_with(const struct core_layers *l, uint8_t at, const char *text)
{
	return core_descriptions_bytes(l, l->count) - l->list[at].description_bytes +
	       stored_bytes(text);
}

bool core_description_valid(const char *text)
{
	return strlen(text) < CORE_DESCRIPTION_MAX && core_text_is_printable(text, true);
}

const char *core_description_of(const struct core_layers *l, uint8_t at)
{
	return l->list[at].description_bytes ? l->descriptions + core_descriptions_bytes(l, at)
					     : "";
}

/* Replaces the layer's text of old_bytes.  The list has the new size already. */
static void text_replace(struct core_layers *l, uint8_t at, size_t old_bytes, const char *text)
{
	const size_t offset = core_descriptions_bytes(l, at), new_bytes = stored_bytes(text);

	memmove(l->descriptions + offset + new_bytes, l->descriptions + offset + old_bytes,
		core_descriptions_bytes(l, l->count) - offset - new_bytes);
	memcpy(l->descriptions + offset, text, new_bytes);
}

bool core_description_put(struct core_layers *l, uint8_t at, const char *text)
{
	const size_t old_bytes = l->list[at].description_bytes;

	if (bytes_with(l, at, text) > CORE_DESCRIPTIONS_MAX)
		return false;
	l->list[at].description_bytes = (uint16_t)stored_bytes(text);
	text_replace(l, at, old_bytes, text);
	return true;
}

void core_description_set(struct core_state *st, struct core_vm *vm, uint8_t at, const char *text)
{
	const size_t old_bytes = vm->layers.list[at].description_bytes;

	vm->layers.list[at].description_bytes = (uint16_t)stored_bytes(text);
	if (stored_bytes(text) > old_bytes)
		core_vm_resize(st, vm);
	text_replace(&vm->layers, at, old_bytes, text);
	core_vm_resize(st, vm);
}

void core_descriptions_fit_check(const struct core_state *st, uint32_t records, const char *vm,
				 struct core_answer *ans)
{
	if (records && st->level < CORE_LEVEL_R5)
		CORE_REFUSE(ans, LEVEL_TOO_LOW, "VM ", vm,
			    ": a checkpoint's description needs functional level 11 in cluster ",
			    st->name, ": clusterctl cluster level --raise");
	core_maximum_check(st->level, CORE_MAX_CLUSTER_DESCRIPTIONS,
			   (st->pools.used[CORE_POOL_DESCRIPTIONS] + records) *
				   CORE_DESCRIPTION_RECORD,
			   "VM", vm, ans);
}

void core_description_check(const struct core_state *st, const struct core_vm *vm, uint8_t at,
			    const char *text, struct core_answer *ans)
{
	const size_t bytes = bytes_with(&vm->layers, at, text);
	const uint32_t have = vm->pooled[CORE_POOL_DESCRIPTIONS];

	if (!core_description_valid(text))
		CORE_REFUSE(ans, INVALID, "VM ", vm->config.name,
			    ": description: expected printable UTF-8 text");
	if (core_maximum_check(st->level, CORE_MAX_DESCRIPTIONS, (uint32_t)bytes, "VM",
			       vm->config.name, ans) &&
	    core_description_records(bytes) > have)
		core_descriptions_fit_check(st, core_description_records(bytes) - have,
					    vm->config.name, ans);
}

void core_descriptions_code(struct coder *c, struct core_layers *l)
{
	size_t offset = 0;

	for (uint8_t i = 0; i < l->count; i++) {
		char *text = l->descriptions + offset;
		uint16_t bytes = l->list[i].description_bytes;

		code_count16(c, &bytes, CORE_DESCRIPTION_MAX);
		if (c->r && (c->r->bad || bytes == 1 || offset + bytes > CORE_DESCRIPTIONS_MAX)) {
			c->r->bad = true;
			return;
		}
		if (!bytes)
			continue;
		code_bytes(c, text, bytes - 1u);
		offset += bytes;
		if (!c->r)
			continue;
		text[bytes - 1] = '\0';
		l->list[i].description_bytes = bytes;
		c->r->bad |= strlen(text) + 1 != bytes || !core_description_valid(text);
	}
}
