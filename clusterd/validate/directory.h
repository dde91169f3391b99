/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state of the directory (LDAP, Active Directory) that this node takes accounts from. NSS may
 * hang, so only child processes with a time limit ask it. Workers only.
 */
#ifndef CD_DIRECTORY_H
#define CD_DIRECTORY_H

#include <jansson.h>

#define CD_DIRECTORY_MS 20000u /* for all programs together */

/* One of `nodes` in the reply to `directory-show`. root is "", or a test's tree. */
json_t *cd_directory_read(const char *root, const char *node, unsigned timeout_ms);
/* The answer to the members' question "directory". */
json_t *cd_directory_describe(const char *node);

#endif
