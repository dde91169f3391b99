/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See field.h. */
#include "clusterd/core/vm/settings/field.h"

#include <string.h>

#include "clusterd/core/explain/text.h"
#include "clusterd/core/network/fields.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/core/network/network.h"
#include "clusterd/core/objects.h"
#include "clusterd/core/protect/protect.h"
#include "clusterd/core/protect/syntax.h"
#include "clusterd/core/vm/settings/fields.h"
#include "common/cl_text.h"
#include "common/cl_units.h"

#define INTERFACE_MAX  15u
#define FAILBACK_BYTES 3u
_Static_assert(offsetof(struct core_vm_policy, failback_to) ==
		       offsetof(struct core_vm_policy, failback) + FAILBACK_BYTES - 1,
	       "one field");

#define PART(tag_, member, type_, key_, group_, label_, help_, ...)                                \
	{ .tag = (tag_),                                                                           \
	  .offset = offsetof(OBJECT, member),                                                      \
	  .size = CORE_FIELD_##type_ == CORE_FIELD_FAILBACK ? FAILBACK_BYTES                       \
							    : sizeof(((OBJECT *)0)->member),       \
	  .type = CORE_FIELD_##type_,                                                              \
	  .key = (key_),                                                                           \
	  .group = (group_),                                                                       \
	  .label = (label_),                                                                       \
	  .help = (help_),                                                                         \
	  __VA_ARGS__ },
#define ROW(tag, member, type, key, option_, syntax_, ...)                                         \
	PART(tag, member, type, key, __VA_ARGS__, .option = (option_), .syntax = (syntax_))

#define OBJECT struct core_vm_config
static const struct core_field vm_fields[] = { CORE_VM_FIELDS(ROW, PART){ 0 } };
#undef OBJECT
#define OBJECT struct core_vm_policy
static const struct core_field policy_fields[] = { CORE_POLICY_FIELDS(ROW, PART){ 0 } };
#undef OBJECT
#define OBJECT struct core_disk
static const struct core_field disk_fields[] = { CORE_DISK_FIELDS(ROW, PART){ 0 } };
#undef OBJECT
#define OBJECT struct core_net
static const struct core_field nic_fields[] = { CORE_NIC_FIELDS(ROW, PART){ 0 } };
#undef OBJECT
#define OBJECT	    struct core_netdef
#define NETDEF(...) ROW(__VA_ARGS__, .level = CORE_LEVEL_R3)
static const struct core_field netdef_fields[] = { CORE_NETDEF_FIELDS(NETDEF)
							   CORE_STORAGE_FIELDS(NETDEF){ 0 } };
#undef OBJECT
#define OBJECT	    struct core_protect
#define STATUS(...) PART(__VA_ARGS__, .level = CORE_LEVEL_R3)
static const struct core_field protect_fields[] = { CORE_PROTECT_FIELDS(NETDEF, STATUS){ 0 } };
#undef OBJECT

const struct core_field *core_fields(enum core_scope scope)
{
	static const struct core_field *const tables[] = {
		vm_fields, policy_fields, disk_fields, nic_fields, netdef_fields, protect_fields
	};

	return tables[scope];
}

const struct core_field *core_field_find(enum core_scope scope, const char *key)
{
	for (const struct core_field *f = core_fields(scope); f->tag; f++)
		if (f->key && core_str_equal(f->key, key))
			return f;
	return NULL;
}

uint64_t core_field_get(const struct core_field *f, const void *object)
{
	const void *at = core_field_at(f, object);

	switch (f->size) {
	case 1:
		return *(const uint8_t *)at;
	case 2:
		return *(const uint16_t *)at;
	case 4:
		return *(const uint32_t *)at;
	default:
		return *(const uint64_t *)at;
	}
}

void core_field_put(const struct core_field *f, void *object, uint64_t value)
{
	void *at = core_field_at(f, object);

	if (f->size == 1)
		*(uint8_t *)at = (uint8_t)value;
	else if (f->size == 2)
		*(uint16_t *)at = (uint16_t)value;
	else if (f->size == 4)
		*(uint32_t *)at = (uint32_t)value;
	else
		*(uint64_t *)at = value;
}

size_t core_field_choice(const struct core_field *f, uint64_t value, const char **ret_name)
{
	return cl_choice_name(f->choices, value, ret_name);
}

bool core_field_choose(const struct core_field *f, const char *text, void *object)
{
	for (size_t i = 0; i < strlen(f->choices); i++) {
		const char *name;
		size_t len = core_field_choice(f, i, &name);

		if (len && len == strlen(text) && !strncmp(name, text, len)) {
			core_field_put(f, object, i);
			return true;
		}
	}
	return false;
}

bool core_field_is_default(const struct core_field *f, const void *object)
{
	const uint8_t *bytes = core_field_at(f, object);

	if (core_field_is_number(f))
		return core_field_get(f, object) == f->value;
	return !bytes[0] && (core_field_is_text(f) || !memcmp(bytes, bytes + 1, f->size - 1u));
}

uint32_t core_field_choice_level(const struct core_field *f, uint64_t value)
{
	return value < CORE_CHOICE_LEVELS && f->choice_levels[value] ? f->choice_levels[value]
								     : f->level;
}

uint32_t core_field_level(const struct core_field *f, const void *object)
{
	if (core_field_is_default(f, object))
		return 0;
	return f->choices ? core_field_choice_level(f, core_field_get(f, object)) : f->level;
}

bool core_field_equal(const struct core_field *f, const void *a, const void *b)
{
	if (core_field_is_text(f))
		return core_str_equal(core_field_at(f, a), core_field_at(f, b));
	return !memcmp(core_field_at(f, a), core_field_at(f, b), f->size);
}

bool core_text_is_printable(const char *text, bool lines)
{
	while (*text) {
		int32_t c = cl_utf8_next(&text);

		if ((c < ' ' && !(lines && (c == '\n' || c == '\t'))) || (c >= 0x7f && c < 0xa0))
			return false;
	}
	return true;
}

static bool text_valid(const struct core_field *f, const char *text)
{
	if (f->valid && !f->valid(text))
		return false;
	switch (f->type) {
	case CORE_FIELD_PATH:
		return text[0] == '/';
	case CORE_FIELD_NAME:
		return cl_name_valid(text);
	case CORE_FIELD_INTERFACE:
		return cl_name_valid(text) && strlen(text) <= INTERFACE_MAX;
	case CORE_FIELD_UNIT:
		return cl_unit_valid(text);
	case CORE_FIELD_TAGS:
		return core_text_is_printable(text, false) && text[0] != ',' &&
		       !strstr(text, ",,") && text[strlen(text) - 1] != ',';
	default:
		return f->type == CORE_FIELD_TEXT ||
		       core_text_is_printable(text, f->type == CORE_FIELD_PROSE);
	}
}

bool core_field_valid(const struct core_field *f, const void *object)
{
	const uint8_t *bytes = core_field_at(f, object);
	const char *name;

	if (core_field_is_default(f, object))
		return true;
	switch (f->type) {
	case CORE_FIELD_NUMBER:
		return core_field_get(f, object) >= f->min && core_field_get(f, object) <= f->max;
	case CORE_FIELD_BOOL:
		return bytes[0] <= 1;
	case CORE_FIELD_CHOICE:
		return core_field_choice(f, core_field_get(f, object), &name) > 0;
	case CORE_FIELD_NODE_LIST:
		for (unsigned i = 0; i < f->size; i++)
			if (bytes[i] > CL_NODES_MAX)
				return false;
		return true;
	case CORE_FIELD_FAILBACK:
		return bytes[0] <= CORE_FAILBACK_WINDOW && bytes[1] < 24 && bytes[2] < 24 &&
		       (bytes[0] != CORE_FAILBACK_WINDOW || bytes[1] != bytes[2]);
	default:
		return !core_field_is_text(f) || text_valid(f, (const char *)bytes);
	}
}

void core_field_allowed(const struct core_field *f, char *out, size_t cap_bytes)
{
	static const char *const texts[] = {
		[CORE_FIELD_BOOL] = "true, false",
		[CORE_FIELD_NODE_SET] = "a list of up to 16 nodes, each node once",
		[CORE_FIELD_NODE_LIST] = "a list of up to 16 nodes, each node once",
		[CORE_FIELD_FAILBACK] = "never, immediate, or hours of the day in UTC as 22-05",
		[CORE_FIELD_MAC] = "six hex bytes as 52:54:00:12:34:56, not a group address",
		[CORE_FIELD_TEXT] = "text",
		[CORE_FIELD_PATH] = "an absolute path",
		[CORE_FIELD_NAME] = "a name (A-Z a-z 0-9 . _ -)",
		[CORE_FIELD_INTERFACE] = "a bridge name",
		[CORE_FIELD_UNIT] = "a unit's name (A-Z a-z 0-9 . _ - @ :)",
		[CORE_FIELD_LINE] = "one line of printable UTF-8 text",
		[CORE_FIELD_PROSE] = "printable UTF-8 text",
		[CORE_FIELD_TAGS] =
			"a list of printable, non-empty tags without commas, with a total",
	};
	struct core_text t;

	core_text_init(&t, out, cap_bytes);
	if (f->type == CORE_FIELD_NUMBER) {
		core_text_u64(&t, f->min);
		core_text_add(&t, " to ");
		core_text_u64(&t, f->max);
		core_text_add(&t, f->unit ? " " : "");
		core_text_add(&t, f->unit ? f->unit : "");
		core_text_add(&t, f->min && !f->value && !f->nullable ? ", or 0" : "");
	} else if (f->type == CORE_FIELD_CHOICE) {
		for (const char *c = f->syntax; *c; c++)
			core_text_add(&t, *c == '|' ? ", " : (char[]){ *c, '\0' });
	} else {
		core_text_add(&t, f->valid ? f->syntax : texts[f->type]);
	}
	if (core_field_is_text(f)) {
		core_text_add(&t, " of up to ");
		core_text_u64(&t, f->type == CORE_FIELD_INTERFACE ? INTERFACE_MAX : f->size - 1u);
		core_text_add(&t, " bytes");
	}
}

void core_fields_default(enum core_scope scope, void *object)
{
	for (const struct core_field *f = core_fields(scope); f->tag; f++) {
		if (core_field_is_number(f))
			core_field_put(f, object, f->value);
		else
			memset(core_field_at(f, object), 0, f->size);
	}
}

void core_fields_copy(enum core_scope scope, void *to, const void *from, uint64_t set)
{
	for (const struct core_field *f = core_fields(scope); f->tag; f++)
		if (set & f->bit)
			memcpy(core_field_at(f, to), core_field_at(f, from), f->size);
}

uint64_t core_fields_at_level(enum core_scope scope, uint32_t level)
{
	uint64_t set = 0;

	for (const struct core_field *f = core_fields(scope); f->tag; f++)
		set |= f->level <= level ? f->bit : 0;
	return set;
}

uint64_t core_fields_customized(enum core_scope scope, const void *object)
{
	uint64_t set = 0;

	for (const struct core_field *f = core_fields(scope); f->tag; f++)
		set |= core_field_is_default(f, object) ? 0 : f->bit;
	return set;
}

uint64_t core_fields_hash(enum core_scope scope, const void *object, uint64_t hash)
{
	for (const struct core_field *f = core_fields(scope); f->tag; f++) {
		const char *at = core_field_at(f, object);

		if (!core_field_is_default(f, object))
			hash = cl_hash64(cl_hash64(hash, &f->tag, 1), at,
					 core_field_is_text(f) ? strlen(at) + 1 : f->size);
	}
	return cl_hash64(hash, "", 1);
}
