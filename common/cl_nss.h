/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where a node's accounts come from, for login-check and clusterd. */
#ifndef CL_NSS_H
#define CL_NSS_H

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { CL_NSS_SSSD = 1u << 0, CL_NSS_WINBIND = 1u << 1, CL_NSS_LDAP = 1u << 2 };

/* The CL_NSS_ flags of the directories that an nsswitch.conf asks for users, or -errno. */
static inline int cl_nss_directories(const char *path)
{
	FILE *file = fopen(path, "re");
	char line[512];
	int found = 0;

	if (!file)
		return errno == ENOENT ? 0 : -errno;
	while (fgets(line, sizeof(line), file)) {
		line[strcspn(line, "#")] = '\0';
		if (strncmp(line, "passwd:", strlen("passwd:")) == 0)
			found |= (strstr(line, "sss") ? CL_NSS_SSSD : 0) |
				 (strstr(line, "winbind") ? CL_NSS_WINBIND : 0) |
				 (strstr(line, "ldap") ? CL_NSS_LDAP : 0);
	}
	found = ferror(file) ? -EIO : found;
	fclose(file);
	return found;
}

#endif
