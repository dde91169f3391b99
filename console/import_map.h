/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets a browser keep the pages' modules.  An import map in the start page gives each module an
 * address with the hash of its content, so a reload requests no module that has not changed.
 */
#ifndef CON_IMPORT_MAP_H
#define CON_IMPORT_MAP_H

#include <stdbool.h>

#include "console/files.h"

#define CON_SCRIPT_HASH_TEXT 64u

/*
 * Inserts the map of the modules in files before the start page's first script.  ret_hash is the
 * source that a content security policy must allow, or "" without such a script.  0 or -ENOMEM.
 */
int con_import_map_add(struct con_files *files, char ret_hash[CON_SCRIPT_HASH_TEXT]);
/* Whether the argument `v` of an address names this content of the file. */
bool con_file_has_version(const struct con_file *file, const char *version);

#endif
