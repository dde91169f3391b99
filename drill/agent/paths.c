/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage paths.  A path is an iSCSI portal or a pair of Fibre Channel ports, with all the
 * cluster's LUNs behind it.  It is dropped by taking its SCSI devices offline.
 */
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/cl_file.h"
#include "drill/agent/agent.h"
#include "scsi3pr/scsi3pr.h"

#define DROP_MIN_MS 4000 /* writes after this time show that another path serves */
#define DROP_MAX_MS 60000
#define LABEL_MAX   64u

/* Reads an attribute without its line feed. */
static bool attribute(char out[LABEL_MAX], const char *class, const char *object, const char *name)
{
	(void)cl_attribute_read(out, LABEL_MAX, "/sys/class/%s/%s/%s", class, object, name);
	out[strcspn(out, "\n")] = 0;
	return out[0];
}

/* Copies the component of a sysfs path that begins with `prefix`, without the slash. */
static bool component(const char *path, const char *prefix, char out[LABEL_MAX])
{
	const char *at = strstr(path, prefix);

	(void)snprintf(out, LABEL_MAX, "%.*s", at ? (int)strcspn(at + 1, "/") : 0,
		       at ? at + 1 : "");
	return at;
}

static json_t *route_of(const char *device)
{
	char link[PATH_MAX], path[PATH_MAX] = "", object[LABEL_MAX], connection[2 * LABEL_MAX];
	char near[LABEL_MAX] = "", far[LABEL_MAX];

	(void)snprintf(link, sizeof(link), "/sys/block/%s/device", device);
	if (!realpath(link, path))
		return json_string(device);
	if (component(path, "/session", object)) {
		(void)snprintf(connection, sizeof(connection), "connection%s:0",
			       object + strlen("session"));
		if (attribute(near, "iscsi_session", object, "ifacename") &&
		    !strcmp(near, "default"))
			near[0] = 0;
		if (attribute(far, "iscsi_connection", connection, "persistent_address"))
			return json_sprintf("%.39s%s%.20s", far, near[0] ? " on " : "", near);
	}
	if (component(path, "/rport-", object) &&
	    attribute(far, "fc_remote_ports", object, "port_name") &&
	    component(path, "/host", object) && attribute(near, "fc_host", object, "port_name"))
		return json_sprintf("%.20s to %.20s", near, far);
	return json_string(component(path, "/target", object) ? object : "direct");
}

json_t *paths_list(const json_t *view)
{
	static struct scsi3pr_lun lun;
	json_t *paths = json_array();
	const json_t *volume;

	for (size_t i = 0; (volume = json_array_get(json_object_get(view, "volumes"), i)); i++) {
		if (ctl_flag(volume, "share") ||
		    scsi3pr_lun_find(ctl_text(volume, "lun"), &lun) < 0)
			continue;
		for (unsigned k = 0; k < lun.n_paths; k++)
			json_array_append_new(paths, json_pack("{s:o* s:s s:s}", "path",
							       route_of(basename(lun.path[k])),
							       "device", basename(lun.path[k]),
							       "lun", ctl_text(volume, "lun")));
	}
	return paths;
}

static int state_set(const json_t *devices, const char *path, const char *state)
{
	const json_t *device;
	int failure = 0;

	for (size_t i = 0; (device = json_array_get(devices, i)); i++) {
		char file[PATH_MAX];
		int rc;

		(void)snprintf(file, sizeof(file), "/sys/block/%s/device/state",
			       ctl_text(device, "device"));
		rc = ctl_is(device, "path", path) ? cl_attribute_write(file, state) : 0;
		failure = rc < 0 ? rc : failure;
	}
	return failure;
}

void path_drop(const json_t *view, const char *path, const json_t *guests)
{
	json_auto_t *devices = paths_list(view);
	const uint64_t end_ms = cl_now_ms() + DROP_MAX_MS;
	const int rc = state_set(devices, path, "offline\n");
	const json_int_t since_ms = wall_ms() + DROP_MIN_MS;

	while (rc == 0 && !listener_all_wrote(guests, since_ms) && cl_now_ms() < end_ms)
		(void)poll(NULL, 0, 200);
	if (rc < 0)
		journal_note("error", json_string(strerror(-rc)));
	journal_note("continued", json_boolean(listener_all_wrote(guests, since_ms)));
	(void)state_set(devices, path, "running\n");
}

void path_restore(const json_t *view, const char *path)
{
	json_auto_t *devices = paths_list(view);

	(void)state_set(devices, path, "running\n");
}
