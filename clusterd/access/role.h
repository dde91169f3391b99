/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The roles of console users and API tokens, and the changes that each role may request. */
#ifndef CD_ROLE_H
#define CD_ROLE_H

#include <stdbool.h>

enum cd_role { CD_ROLE_VIEWER, CD_ROLE_OPERATOR, CD_ROLE_ADMIN };

/* "viewer", "operator" or "admin". Returns 0 or -EINVAL. */
int cd_role_parse(const char *name, enum cd_role *ret_role);
const char *cd_role_name(enum cd_role role);
bool cd_role_may_change(enum cd_role role, const char *verb);

#endif
