/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See watchdog.h. */
#include "clusterd/system/watchdog.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define VALUE_MAX 128u

static const char *attribute(const char *directory, const char *name, const char *key,
			     char out[VALUE_MAX])
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[CD_PATH_MAX];

	out[0] = '\0';
	(void)snprintf(path, sizeof(path), "%.250s/%.100s/%s", directory, name, key);
	if (cd_file_read(path, 4096, &text, NULL) == 0)
		(void)snprintf(out, VALUE_MAX, "%.*s", (int)strcspn(text, "\n"), text);
	return out;
}

static void add(json_t *list, const char *name, const char *identity, const char *timeout,
		bool active)
{
	json_array_append_new(list, json_pack("{s:s s:s s:i s:b}", "name", name, "identity",
					      identity, "timeout_s", (int)strtol(timeout, NULL, 10),
					      "active", active));
}

/*
 * ipmi_watchdog is a misc device outside the watchdog class, and does not show whether it runs.
 * Its parameter `timeout` follows what wdmd sets.  The module also loads without a BMC.
 */
static void ipmi_add(json_t *list, const char *sysfs)
{
	char action[VALUE_MAX], value[VALUE_MAX];

	if (!attribute(sysfs, "module/ipmi_watchdog/parameters", "action", action)[0] ||
	    strcmp(action, "none") == 0 ||
	    !attribute(sysfs, "class/misc/watchdog", "dev", value)[0])
		return;
	add(list, "watchdog", "IPMI",
	    attribute(sysfs, "module/ipmi_watchdog/parameters", "timeout", value), true);
}

json_t *cd_watchdogs_read(const char *sysfs)
{
	char directory[CD_PATH_MAX], identity[VALUE_MAX], state[VALUE_MAX], timeout[VALUE_MAX];
	const struct dirent *entry;
	bool first = false;
	json_t *list;
	DIR *dir;

	(void)snprintf(directory, sizeof(directory), "%s/class/watchdog", sysfs);
	dir = opendir(directory);
	if (!dir && errno != ENOENT)
		return json_null();
	list = json_array();
	while (dir && (entry = readdir(dir))) {
		const char *name = entry->d_name;

		if (strncmp(name, "watchdog", 8) != 0)
			continue;
		first |= strcmp(name, "watchdog0") == 0;
		add(list, name, attribute(directory, name, "identity", identity),
		    attribute(directory, name, "timeout", timeout),
		    strcmp(attribute(directory, name, "state", state), "active") == 0);
	}
	if (dir)
		closedir(dir);
	if (!first) /* watchdog0 would own /dev/watchdog */
		ipmi_add(list, sysfs);
	return list;
}

const char *cd_watchdog_problem(const json_t *watchdog, int reset_s)
{
	const char *identity = cd_field_text(watchdog, "identity");
	const json_int_t timeout_s = json_integer_value(json_object_get(watchdog, "timeout_s"));

	if (!identity[0])
		return "the watchdog's driver is not known";
	if (strcmp(identity, CD_WATCHDOG_SOFTWARE) == 0)
		return "softdog cannot reset a kernel that has stopped";
	if (!json_is_true(json_object_get(watchdog, "active")))
		return NULL;
	if (timeout_s <= 0)
		return "the watchdog's timeout is not known";
	/*
	 * The chip resets at its second expiry, which the driver allows for only on TCO v1 (kernel
	 * bug 213809).  wdmd 3.9.5 asks for half the time; 3.8.5, in Debian 12, does not.
	 */
	if (strcmp(identity, "iTCO_wdt") == 0 && timeout_s > reset_s / 2)
		return "iTCO_wdt resets only after twice its timeout, which this wdmd ignores";
	return timeout_s > reset_s ? "the watchdog's timeout is longer than wdmd assumes" : NULL;
}

const char *cd_watchdogs_proof_problem(const json_t *watchdogs, int reset_s)
{
	const char *problem = "no watchdog is known to be running";
	const json_t *watchdog;
	size_t i;

	json_array_foreach(watchdogs, i, watchdog)
	{
		if (!json_is_true(json_object_get(watchdog, "active")))
			continue;
		problem = cd_watchdog_problem(watchdog, reset_s);
		if (problem)
			break;
	}
	return problem;
}
