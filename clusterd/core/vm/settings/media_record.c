/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stored form of the pending changes of media.h. */
#include <string.h>

#include "clusterd/core/vm/settings/media.h"
#include "clusterd/core/vm/settings/tagged.h"

const struct core_medium *core_media_pending(const struct core_vm *vm, enum core_media_slot slot)
{
	return vm->pending.media & 1u << slot ? &vm->pending.values->media[slot] : NULL;
}

uint64_t core_media_hash(const struct core_vm *vm, uint64_t hash)
{
	for (enum core_media_slot slot = 0; slot < CORE_MEDIA_SLOTS; slot++) {
		const struct core_medium *m = core_media_pending(vm, slot);

		if (m)
			hash = core_fields_hash(CORE_SCOPE_DISK, &m->disk,
						cl_hash64(hash, m->volume, strlen(m->volume)));
	}
	return hash;
}

void core_media_code(struct coder *c, struct core_pending *pending)
{
	for (unsigned slot = 0; slot < CORE_MEDIA_SLOTS; slot++) {
		struct core_medium *m = &pending->values->media[slot];

		if (!(pending->media & 1u << slot))
			continue;
		CODE_STR(c, m->volume);
		core_tagged_code(c, CORE_SCOPE_DISK, &m->disk, CORE_ALL_FIELDS);
		CODE_STR(c, m->replaces);
		if (c->r && core_medium_slot(m) != slot)
			c->r->bad = true;
	}
}
