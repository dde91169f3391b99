/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Access to a VM's settings through the table of fields.h. `object` is the struct of the scope. */
#ifndef CLUSTERD_CORE_VM_SETTINGS_FIELD_H
#define CLUSTERD_CORE_VM_SETTINGS_FIELD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum core_scope {
	CORE_SCOPE_VM,
	CORE_SCOPE_POLICY,
	CORE_SCOPE_DISK,
	CORE_SCOPE_NIC,
	CORE_SCOPES, /* of a VM */
	CORE_SCOPE_NETDEF = CORE_SCOPES,
	CORE_SCOPE_PROTECT,
};

enum core_field_type {
	/* unsigned integers */
	CORE_FIELD_NUMBER,
	CORE_FIELD_BOOL,
	CORE_FIELD_SWITCH = CORE_FIELD_BOOL, /* its option takes on or off */
	CORE_FIELD_CHOICE,
	CORE_FIELD_NODE_SET,
	/* byte arrays, zero by default */
	CORE_FIELD_NODE_LIST,
	CORE_FIELD_FAILBACK, /* the mode and two hours */
	CORE_FIELD_MAC,
	/* strings, empty by default */
	CORE_FIELD_TEXT,
	CORE_FIELD_PATH, /* absolute */
	CORE_FIELD_NAME,
	CORE_FIELD_INTERFACE, /* a NAME that Linux accepts for a network interface */
	CORE_FIELD_UNIT,      /* of systemd */
	CORE_FIELD_LINE,      /* UTF-8 without control characters */
	CORE_FIELD_PROSE,     /* a LINE that may have tabs and line feeds */
	CORE_FIELD_TAGS,      /* LINEs separated by commas */
};

#define CORE_CHOICE_LEVELS 16u

enum core_applies { CORE_AT_ONCE, CORE_AT_RESTART, CORE_AT_CREATE };

struct core_field {
	const char *key;	     /* in JSON; NULL: the field is only stored */
	const char *option, *syntax; /* NULL for a PART */
	const char *group, *label, *help;
	const char *unit;    /* for cl_quantity_parse(), or NULL */
	const char *choices; /* the names of 0, 1, ..., separated by '|'; unused values have none */
	const char *unset;   /* the command line's word for the default, or NULL */
	/* The web console's control (console/pages/form.js), or NULL for that of the type. A field
	 * that names an object needs one. */
	const char *control;
	bool (*valid)(const char *text); /* or NULL; `syntax` says what it accepts */
	uint64_t min, max;
	uint64_t value;	     /* the default, which is allowed even outside the range */
	uint64_t stored_max; /* where a release could store more than max */
	uint64_t bit;	     /* in the set of fields that a command changes */
	uint16_t offset, size;
	uint8_t tag;
	uint8_t type;	 /* enum core_field_type */
	uint8_t level;	 /* the first functional level that has the field */
	uint8_t applies; /* enum core_applies */
	bool required;	 /* in a configuration file */
	bool nullable;	 /* the default is null in JSON */
	bool common;	 /* a form shows the field at once, instead of under "More options" */
	uint8_t choice_levels[CORE_CHOICE_LEVELS]; /* of the values that came after the field */
};

/* The rows of a scope, ended by one with tag 0. */
const struct core_field *core_fields(enum core_scope scope);
const struct core_field *core_field_find(enum core_scope scope, const char *key);

static inline bool core_field_is_number(const struct core_field *f)
{
	return f->type <= CORE_FIELD_NODE_SET;
}

static inline bool core_field_is_text(const struct core_field *f)
{
	return f->type >= CORE_FIELD_TEXT;
}

static inline void *core_field_at(const struct core_field *f, const void *object)
{
	return (char *)object + f->offset;
}

uint64_t core_field_get(const struct core_field *f, const void *object);
void core_field_put(const struct core_field *f, void *object, uint64_t value);
/* The length of the value's name, which is not terminated; 0 if the value is not a choice. */
size_t core_field_choice(const struct core_field *f, uint64_t value, const char **ret_name);
/* Sets a choice by its name. False: there is no such choice. */
bool core_field_choose(const struct core_field *f, const char *text, void *object);
bool core_field_is_default(const struct core_field *f, const void *object);
/* The first functional level at which a choice may have this value. */
uint32_t core_field_choice_level(const struct core_field *f, uint64_t value);
/* The first functional level that can store the field's value; 0 for the default. */
uint32_t core_field_level(const struct core_field *f, const void *object);
bool core_field_equal(const struct core_field *f, const void *a, const void *b);
bool core_field_valid(const struct core_field *f, const void *object);
/* UTF-8 without control characters; with `lines`, newlines and tabs are allowed. */
bool core_text_is_printable(const char *text, bool lines);
/* What core_field_valid() accepts, such as "0 to 3600 s". */
void core_field_allowed(const struct core_field *f, char *out, size_t cap_bytes);

void core_fields_default(enum core_scope scope, void *object);
void core_fields_copy(enum core_scope scope, void *to, const void *from, uint64_t set);
/* The bits of all fields that the functional level has. */
uint64_t core_fields_at_level(enum core_scope scope, uint32_t level);
/* The bits of the fields that differ from their defaults. */
uint64_t core_fields_customized(enum core_scope scope, const void *object);
uint64_t core_fields_hash(enum core_scope scope, const void *object, uint64_t hash);

#endif
