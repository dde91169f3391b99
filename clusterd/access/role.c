/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See role.h. */
#include "clusterd/access/role.h"

#include <errno.h>
#include <string.h>

#include "common/cl_types.h"

/*
 * A verb belongs here only if no member selects a program, a file, a device or an address.
 * Defining a VM does not qualify: a kernel or a disk can expose a node's files to the guest.
 */
static const char *const operator_verbs[] = {
	"vm-start",
	"vm-stop",
	"vm-pause",
	"vm-resume",
	"vm-save",
	"vm-reboot",
	"vm-reset",
	"vm-nmi",
	"vm-migrate",
	"vm-cancel",
	"vm-agent",
	"vm-checkpoint-create",
	"vm-checkpoint-set",
	"vm-checkpoint-apply",
	"vm-checkpoint-delete",
	"vm-checkpoint-merge",
};

static const char *const names[] = { "viewer", "operator", "admin" };

const char *cd_role_name(enum cd_role role)
{
	return names[role];
}

int cd_role_parse(const char *name, enum cd_role *ret_role)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(names); i++)
		if (strcmp(names[i], name) == 0) {
			*ret_role = (enum cd_role)i;
			return 0;
		}
	return -EINVAL;
}

bool cd_role_may_change(enum cd_role role, const char *verb)
{
	for (unsigned i = 0; role == CD_ROLE_OPERATOR && i < CL_ARRAY_LEN(operator_verbs); i++)
		if (strcmp(operator_verbs[i], verb) == 0)
			return true;
	return role == CD_ROLE_ADMIN;
}
