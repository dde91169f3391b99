/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See node_inventory.h. A list that is unreadable or cut is named in `problems`. */
#include "clusterd/validate/node_inventory.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/core/network/syntax.h"
#include "clusterd/network/choices.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/share_table.h"
#include "common/cl_types.h"

#define TEXT_MAX 1024u /* of a mount's directory or source */

static bool is_offered(const struct mntent *m)
{
	static const char *const tops[] = { "/mnt", "/media", "/srv", "/var/backups" };

	if (!strcmp(m->mnt_fsname, CD_SHARE_PLACEHOLDER) || strlen(m->mnt_dir) > TEXT_MAX ||
	    strlen(m->mnt_fsname) > TEXT_MAX)
		return false;
	for (size_t i = 0; i < CL_ARRAY_LEN(tops); i++)
		if (!strncmp(m->mnt_dir, tops[i], strlen(tops[i])) &&
		    strchr("/", m->mnt_dir[strlen(tops[i])]))
			return true;
	return core_list_has("nfs nfs4 cifs smb3", m->mnt_type);
}

static int by_text(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The values in the order of their keys, without those that are null. */
static json_t *values_sort(json_t *object)
{
	const char **keys = calloc(json_object_size(object) + 1, sizeof(*keys));
	json_t *list = json_array();
	size_t n = 0;

	if (!keys)
		abort();
	for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at))
		if (!json_is_null(json_object_iter_value(at)))
			keys[n++] = json_object_iter_key(at);
	qsort((void *)keys, n, sizeof(*keys), by_text);
	for (size_t i = 0; i < n; i++)
		json_array_append(list, json_object_get(object, keys[i]));
	free((void *)keys);
	return list;
}

/* A later line of the table covers an earlier one. */
static json_t *mounts_read(const char *root)
{
	json_auto_t *found = json_object();
	char line[3 * PATH_MAX];
	struct mntent m;
	FILE *table;

	snprintf(line, sizeof(line), "%s/proc/self/mounts", root);
	table = setmntent(line, "re");
	if (!table)
		return NULL;
	while (getmntent_r(table, &m, line, sizeof(line)))
		if (is_offered(&m))
			json_object_set_new(found, m.mnt_dir,
					    json_pack("{s:s s:s s:s}", "directory", m.mnt_dir,
						      "source", m.mnt_fsname, "type", m.mnt_type));
	endmntent(table);
	return values_sort(found);
}

static int glob_failed(const char *path, int error)
{
	return error != ENOENT && error != ENOTDIR;
}

/* The sorted names that `take` adds for the matching files; NULL: a directory is unreadable. */
static json_t *names_read(const char *root, const char *pattern,
			  void (*take)(json_t *names, char *path))
{
	json_auto_t *names = json_object();
	char path[CD_PATH_MAX];
	glob_t found = { 0 };
	int rc;

	snprintf(path, sizeof(path), "%s%s", root, pattern);
	rc = glob(path, GLOB_BRACE, glob_failed, &found);
	for (size_t i = 0; rc == 0 && i < found.gl_pathc; i++)
		take(names, found.gl_pathv[i]);
	globfree(&found);
	return rc == 0 || rc == GLOB_NOMATCH ? values_sort(names) : NULL;
}

static void agent_take(json_t *names, char *path)
{
	char *type = strrchr(path, '/'), name[2 * NAME_MAX + 8];
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISREG(st.st_mode) || !(st.st_mode & S_IXUSR))
		return;
	*type++ = '\0';
	snprintf(name, sizeof(name), "ocf:%s:%s", basename(path), type);
	json_object_set_new(names, name, json_string(name));
}

/* The first file of a name counts. A link to another name is a mask or an alias. */
static void unit_take(json_t *names, char *path)
{
	static const char *const own[] = { "systemd-", "holdfast-", "clusterd" };
	const char *name = basename(path);
	char target[PATH_MAX] = "";
	bool offered = !strstr(name, "@.") && (readlink(path, target, sizeof(target) - 1) < 0 ||
					       !strcmp(basename(target), name));

	for (size_t i = 0; i < CL_ARRAY_LEN(own); i++)
		offered &= strncmp(name, own[i], strlen(own[i])) != 0;
	if (!json_object_get(names, name))
		json_object_set_new(names, name, offered ? json_string(name) : json_null());
}

static void list_add(json_t *inventory, const char *key, const char *noun, json_t *list)
{
	json_t *problems = json_object_get(inventory, "problems");

	if (!list)
		json_array_append_new(problems, json_sprintf("the %s could not be read", noun));
	if (json_array_size(list) > CD_NODE_INVENTORY_MAX)
		json_array_append_new(problems, json_sprintf("only %u of %zu %s are listed",
							     CD_NODE_INVENTORY_MAX,
							     json_array_size(list), noun));
	while (json_array_size(list) > CD_NODE_INVENTORY_MAX)
		json_array_remove(list, json_array_size(list) - 1);
	json_object_set_new(inventory, key, list ? list : json_array());
}

json_t *cd_node_inventory_read(const char *root, const char *node)
{
	json_t *inventory = json_pack("{s:s s:[]}", "node", node, "problems");

	list_add(inventory, "nics", "NICs", cd_network_nics());
	list_add(inventory, "mounts", "mounts", mounts_read(root));
	list_add(inventory, "pci", "PCI devices", cd_network_pci_devices(root));
	list_add(inventory, "resource_agents", "resource agents",
		 names_read(root, "/usr/lib/ocf/resource.d/*/*", agent_take));
	list_add(inventory, "units", "systemd units",
		 names_read(root,
			    "/{{etc,run,usr/local/lib,lib,usr/lib}/systemd/system,"
			    "run/systemd/generator{,.late}}/*.service",
			    unit_take));
	return inventory;
}

json_t *cd_node_inventory_describe(const char *node)
{
	return json_pack("{s:b s:o}", "ok", 1, "node-inventory", cd_node_inventory_read("", node));
}
