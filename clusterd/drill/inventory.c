/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's server, adapters and arrays with their firmware, as the kernel shows them. */
#include <glob.h>
#include <limits.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/utsname.h>

#include "clusterd/drill/drill.h"
#include "clusterd/system/field.h"
#include "clusterd/system/watchdog.h"
#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "scsi3pr/scsi3pr.h"

#define VALUE_MAX 128u

/* Firmware pads its strings, and may put any byte into them. */
static json_t *cleaned(char *text)
{
	size_t len = strcspn(text, "\n");

	while (len && text[len - 1] == ' ')
		len--;
	for (size_t i = 0; i < len; i++)
		if (text[i] < ' ' || text[i] > '~')
			text[i] = '?';
	return json_stringn(text, len);
}

/* The first of the attributes that has a value; `names` ends with NULL. */
static json_t *first_of(const char *directory, const char *const names[])
{
	char value[VALUE_MAX] = "";

	for (; *names && !value[0]; names++)
		(void)cl_attribute_read(value, sizeof(value), "%s/%s", directory, *names);
	return cleaned(value);
}
#define ATTRIBUTE(directory, ...) first_of(directory, (const char *const[]){ __VA_ARGS__, NULL })

static json_t *cpuinfo_field(const char *text, const char *name)
{
	const char *line = strstr(text, name), *colon = line ? strchr(line, ':') : NULL;
	char value[VALUE_MAX];

	(void)snprintf(value, sizeof(value), "%s", colon && colon[1] ? colon + 2 : "");
	return cleaned(value);
}

static json_t *server_read(const char *root)
{
	char dmi[PATH_MAX], cpuinfo[1024];

	(void)snprintf(dmi, sizeof(dmi), "%s/sys/class/dmi/id", root);
	(void)cl_attribute_read(cpuinfo, sizeof(cpuinfo), "%s/proc/cpuinfo", root);
	return json_pack("{s:o s:o s:o s:o s:o s:o}", "vendor", ATTRIBUTE(dmi, "sys_vendor"),
			 "model", ATTRIBUTE(dmi, "product_name"), "serial",
			 ATTRIBUTE(dmi, "product_serial"), "firmware",
			 ATTRIBUTE(dmi, "bios_version"), "processor",
			 cpuinfo_field(cpuinfo, "\nmodel name"), "microcode",
			 cpuinfo_field(cpuinfo, "\nmicrocode"));
}

static json_t *nic_read(const char *directory)
{
	CL_CLEANUP_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ethtool_drvinfo info = { .cmd = ETHTOOL_GDRVINFO };
	struct ifreq request = { .ifr_data = (void *)&info };
	json_auto_t *vendor = ATTRIBUTE(directory, "device/vendor");
	json_auto_t *device = ATTRIBUTE(directory, "device/device");
	json_auto_t *parent = ATTRIBUTE(directory, "device/physfn/vendor");

	if (!json_string_length(vendor) || json_string_length(parent)) /* virtual, or a VF */
		return NULL;
	(void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", basename(directory));
	(void)ioctl(fd, SIOCETHTOOL, &request);
	return json_pack(
		"{s:s s:s s:o s:o s:o}", "kind", "NIC", "name", basename(directory), "model",
		json_sprintf("%s:%s", json_string_value(vendor), json_string_value(device)),
		"driver", cleaned(info.driver), "firmware", cleaned(info.fw_version));
}

/* Each driver has its own names for these attributes.  A software initiator has neither. */
static json_t *hba_read(const char *directory)
{
	json_auto_t *firmware = ATTRIBUTE(directory, "fw_version", "fwrev", "version_fw",
					  "firmware_revision", "fw_rev");

	if (!json_string_length(firmware))
		return NULL;
	return json_pack("{s:s s:s s:o s:o s:O}", "kind", "HBA", "name", basename(directory),
			 "model", ATTRIBUTE(directory, "model_name", "modelname", "board_name"),
			 "driver", ATTRIBUTE(directory, "proc_name"), "firmware", firmware);
}

static void adapters_add(json_t *adapters, const char *root, const char *class,
			 json_t *(*read)(const char *directory))
{
	char pattern[PATH_MAX];
	glob_t found;

	(void)snprintf(pattern, sizeof(pattern), "%s/sys/class/%s/*", root, class);
	if (glob(pattern, 0, NULL, &found) != 0)
		return;
	for (size_t i = 0; i < found.gl_pathc; i++)
		(void)json_array_append_new(adapters, read(found.gl_pathv[i]));
	globfree(&found);
}

/* False: the node does not see the LUN. */
static bool array_add(json_t *arrays, const char *root, const char *id)
{
	CL_CLEANUP_FREE struct scsi3pr_lun *lun = malloc(sizeof(*lun));
	char device[PATH_MAX];

	if (!lun || scsi3pr_lun_find(id, lun) < 0 || !lun->n_paths)
		return false;
	(void)snprintf(device, sizeof(device), "%s/sys/block/%s/device", root,
		       basename(lun->path[0]));
	json_array_append_new(arrays, json_pack("{s:s s:o s:o s:o s:i}", "lun", id, "vendor",
						ATTRIBUTE(device, "vendor"), "model",
						ATTRIBUTE(device, "model"), "firmware",
						ATTRIBUTE(device, "rev"), "paths", lun->n_paths));
	return true;
}

json_t *cd_inventory_luns(const struct core_state *st)
{
	json_t *luns = json_array();

	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		if (v->state != CORE_VOLUME_UNUSED && !core_is_share(v->lun))
			json_array_append_new(luns, json_string(v->lun));
	return luns;
}

json_t *cd_inventory_read(const char *root, const char *node, const json_t *luns)
{
	json_t *adapters = json_array(), *arrays = json_array();
	struct utsname host = { 0 };
	char sysfs[PATH_MAX];
	bool complete = true;

	adapters_add(adapters, root, "net", nic_read);
	adapters_add(adapters, root, "scsi_host", hba_read);
	for (size_t i = 0; i < json_array_size(luns); i++)
		complete &= array_add(arrays, root, json_string_value(json_array_get(luns, i)));
	(void)uname(&host);
	(void)snprintf(sysfs, sizeof(sysfs), "%s/sys", root);
	return json_pack("{s:s s:o s:s s:o s:o s:o* s:b}", "node", node, "server",
			 server_read(root), "kernel", host.release, "adapters", adapters, "luns",
			 arrays, "watchdogs", cd_watchdogs_read(sysfs), "complete", complete);
}

/* A set, so that neither a further LUN of the same array nor the order of names is a change. */
static void versions_add(json_t *versions, const json_t *part)
{
	json_auto_t *key =
		json_sprintf("%s %s %s", cd_field_text(part, "model"),
			     cd_field_text(part, "firmware"), cd_field_text(part, "microcode"));

	json_object_set_new(versions, json_string_value(key), json_true());
}

uint64_t cd_inventory_digest(const json_t *inventory)
{
	json_auto_t *versions = json_object();
	const json_t *part;
	const char *key;
	uint64_t sum = 0;

	versions_add(versions, json_object_get(inventory, "server"));
	for (size_t i = 0; (part = json_array_get(json_object_get(inventory, "adapters"), i)); i++)
		versions_add(versions, part);
	for (size_t i = 0; (part = json_array_get(json_object_get(inventory, "luns"), i)); i++)
		versions_add(versions, part);
	json_object_foreach(versions, key, part) sum += core_name_hash(key);
	return sum | 1;
}
