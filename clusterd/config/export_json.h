/* SPDX-License-Identifier: GPL-2.0-or-later */
/* NBD exports as `status` and `backup-export list` show them. */
#ifndef CD_EXPORT_JSON_H
#define CD_EXPORT_JSON_H

#include <jansson.h>

struct core_state;

json_t *cd_exports_json(const struct core_state *st);

#endif
