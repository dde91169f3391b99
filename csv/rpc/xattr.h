/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The extended attributes that programs may use. The client and the owner both check. */
#ifndef CSV_RPC_XATTR_H
#define CSV_RPC_XATTR_H

#include <stdbool.h>
#include <string.h>

/* New files and directories inherit it from their directory. Its value has no meaning. */
#define CSV_XATTR_CACHED "user.holdfast.cached"

static inline bool csv_xattr_in(const char *name, const char *prefix)
{
	return strncmp(name, prefix, strlen(prefix)) == 0;
}

/* Not the VM records, and nothing that would be stored but not enforced: ACLs, labels,
 * capabilities. */
static inline bool csv_xattr_supported(const char *name)
{
	if (csv_xattr_in(name, "trusted."))
		return !csv_xattr_in(name, "trusted.holdfast.") &&
		       !csv_xattr_in(name, "trusted.SGI_");
	if (csv_xattr_in(name, "security."))
		return strcmp(name, "security.capability") != 0 &&
		       strcmp(name, "security.selinux") != 0;
	return csv_xattr_in(name, "user.");
}

#endif
