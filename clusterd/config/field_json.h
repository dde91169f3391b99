/* SPDX-License-Identifier: GPL-2.0-or-later */
/* VM settings as JSON, by the table of core/vm/settings/fields.h. `st` supplies the nodes' names.
 */
#ifndef CD_FIELD_JSON_H
#define CD_FIELD_JSON_H

#include <jansson.h>

#include "clusterd/core/core.h"
#include "clusterd/core/vm/settings/field.h"

json_t *cd_setting_json(const struct core_state *st, const struct core_field *f,
			const void *object);
json_t *cd_setting_default(const struct core_field *f);
/* An object with the fields in `set`. */
json_t *cd_fields_json(const struct core_state *st, enum core_scope scope, const void *object,
		       uint64_t set);
/* 0, or -EINVAL or -ENOENT with a message; the field is then undefined. */
int cd_setting_read(const struct core_state *st, const struct core_field *f, const json_t *value,
		    void *object, char *error, size_t cap_bytes);
/* As cd_type_cause(), for a value of this field. */
const char *cd_setting_cause(const struct core_field *f, const json_t *value);
/* Copies a text of several lines, with LF in place of CR LF.  False: the text does not fit. */
bool cd_prose_copy(const char *text, char *out, size_t cap_bytes);
json_t *cd_field_describe(const char *scope, const struct core_field *f);
/* The table itself, for forms and schemas: the rows and choices that the functional level has. */
json_t *cd_fields_describe(uint32_t level);

#endif
