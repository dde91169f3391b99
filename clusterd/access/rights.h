/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a user or a token may do: a role in the whole cluster, and roles on the VMs with a tag. */
#ifndef CD_RIGHTS_H
#define CD_RIGHTS_H

#include "clusterd/access/role.h"
#include "clusterd/core/core.h"

#define CD_RIGHTS_TAGS 1024u
#define CD_RIGHTS_TEXT (2 * CD_RIGHTS_TAGS + 16)

/* All zero: no right at all. */
struct cd_rights {
	bool global; /* `role` applies to everything */
	enum cd_role role;
	char viewed[CD_RIGHTS_TAGS], operated[CD_RIGHTS_TAGS]; /* tags, separated by commas */
};

/* tags "": for everything. False: the tags do not fit. */
bool cd_rights_add(struct cd_rights *rights, enum cd_role role, const char *tags);
bool cd_rights_any(const struct cd_rights *rights);
bool cd_rights_cover(const struct cd_rights *have, const struct cd_rights *wanted);
/* Whether there is at least this role on the VM. Only a global role applies to an unknown name. */
bool cd_rights_reach(const struct cd_rights *rights, enum cd_role role, const struct core_state *st,
		     const char *vm);

/* The form in which the console keeps a session's rights. A malformed text gives no right. */
void cd_rights_print(const struct cd_rights *rights, char ret_text[CD_RIGHTS_TEXT]);
void cd_rights_parse(const char *text, struct cd_rights *ret_rights);

#endif
