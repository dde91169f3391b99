/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Evidence that the operator has done something: lost carriers, errors and new ALUA states. */
#include <net/if.h>
#include <stdio.h>

#include "common/cl_file.h"
#include "drill/agent/agent.h"

static void sign_add(json_t *signs, const char *kind, const char *name, const char *directory,
		     const char *object, const char *attribute)
{
	char key[128], value[64];

	(void)snprintf(key, sizeof(key), "%s %s", kind, name);
	(void)cl_attribute_read(value, sizeof(value), "%s/%s/%s", directory, object, attribute);
	json_object_set_new(signs, key, json_sprintf("%s%s", ctl_text(signs, key), value));
}

json_t *signs_read(const json_t *paths)
{
	static const char *const attributes[] = { "device/state", "device/access_state",
						  "device/ioerr_cnt" };
	struct if_nameindex *nics = if_nameindex();
	json_t *signs = json_object();
	const json_t *path;
	char vendor[16];

	for (const struct if_nameindex *nic = nics; nic && nic->if_name; nic++)
		if (cl_attribute_read(vendor, sizeof(vendor), "/sys/class/net/%s/device/vendor",
				      nic->if_name) >= 0)
			sign_add(signs, "NIC", nic->if_name, "/sys/class/net", nic->if_name,
				 "carrier_changes");
	if (nics)
		if_freenameindex(nics);
	for (size_t i = 0; (path = json_array_get(paths, i)); i++)
		for (size_t k = 0; k < sizeof(attributes) / sizeof(attributes[0]); k++)
			sign_add(signs, "path", ctl_text(path, "path"), "/sys/block",
				 ctl_text(path, "device"), attributes[k]);
	return signs;
}
