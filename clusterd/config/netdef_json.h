/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Switches, networks, ACLs and host networks as {"kind", "name", "settings"}. */
#ifndef CD_NETDEF_JSON_H
#define CD_NETDEF_JSON_H

#include <jansson.h>

#include "clusterd/core/core.h"

/* Only the settings that differ from their defaults. */
json_t *cd_netdef_json(const struct core_netdef *def);
/* All of them, switches first. */
json_t *cd_netdefs_json(const struct core_state *st, unsigned kinds);
/* The rows of their settings, for forms. */
json_t *cd_netdef_settings_describe(unsigned kinds);
/* The settings change those of `base`, or the defaults if that is NULL. 0 or -EINVAL. */
int cd_netdef_read(const json_t *json, const struct core_netdef *base, struct core_netdef *ret,
		   char *error, size_t cap_bytes);

#endif
