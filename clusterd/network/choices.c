/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See choices.h. */
#include "clusterd/network/choices.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <unistd.h>

#include "clusterd/network/node_int.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define PCI_IDS_MAX	 (16u << 20)
#define PCI_CLASS_BRIDGE 0x06

static json_t *text_or_null(const char *text)
{
	return text[0] ? json_string(text) : NULL;
}

static json_t *nic_view(const json_t *link)
{
	const char *kind = cd_field_text(link, "kind");
	const int speed = net_number(link, "speed");
	json_t *addresses = json_array();

	NET_EACH(link, "addresses", address, unused)
	json_array_append_new(addresses, json_string(address));
	if (!core_list_has("bond vlan bridge", kind))
		kind = kind[0] ? "other" : "physical";
	return json_pack("{s:s s:s s:s s:o? s:o s:o? s:s s:i}", "name", cd_field_text(link, "name"),
			 "mac", cd_field_text(link, "mac"), "state",
			 net_flag(link, "up") && net_flag(link, "carrier") ? "up" : "down",
			 "speed_mbit", speed > 0 ? json_integer(speed) : NULL, "addresses",
			 addresses, "master", text_or_null(cd_field_text(link, "master")), "kind",
			 kind, "mtu", net_number(link, "mtu"));
}

json_t *cd_network_nics(void)
{
	json_auto_t *observed = net_observe();
	json_t *nics = observed ? json_array() : NULL;

	NET_EACH(observed, "links", name, link)
	if (name[0] && strcmp(name, "lo") != 0 && !net_is(link, "kind", "tun") && !net_is_own(name))
		json_array_append_new(nics, nic_view(link));
	return nics;
}

static int attribute_number(const char *device, const char *name)
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[CD_PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", device, name);
	return cd_file_read(path, 4096, &text, NULL) < 0 ? 0 : (int)strtol(text, NULL, 0);
}

/* The last part of a symbolic link, or NULL. */
static json_t *attribute_link(const char *device, const char *name)
{
	char path[CD_PATH_MAX], target[CD_PATH_MAX] = "";

	snprintf(path, sizeof(path), "%s/%s", device, name);
	return readlink(path, target, sizeof(target) - 1) < 0 ? NULL
							      : json_string(basename(target));
}

/* pci.ids has a line "VENDOR  name", and below it a line "\tDEVICE  name" for each device. */
static json_t *pci_name(const char *ids, int vendor, int device)
{
	const char *maker, *line;
	json_t *name = NULL;
	char key[16];

	snprintf(key, sizeof(key), "\n%04x  ", vendor & 0xffff);
	maker = strstr(ids, key);
	maker = maker ? maker + strlen(key) : NULL;
	snprintf(key, sizeof(key), "\n\t%04x  ", device & 0xffff);
	line = maker ? strchr(maker, '\n') : NULL;
	while (line && (line[1] == '\t' || line[1] == '#') && strncmp(line, key, strlen(key)) != 0)
		line = strchr(line + 1, '\n');
	if (line && line[1] == '\t')
		name = json_sprintf("%.*s %.*s", (int)strcspn(maker, "\n"), maker,
				    (int)strcspn(line + strlen(key), "\n"), line + strlen(key));
	else if (maker)
		name = json_sprintf("%.*s device %04x", (int)strcspn(maker, "\n"), maker, device);
	return name ? name : json_sprintf("device %04x:%04x", vendor, device);
}

/* By the base class of the PCI Code and ID Assignment Specification. */
static const char *pci_class(int class)
{
	switch (class >> 16) {
	case 0x01:
		return "storage";
	case 0x02:
		return "network";
	case 0x03:
		return "display";
	case 0x04:
		return "multimedia";
	case 0x0c:
		return class >> 8 == 0x0c03 ? "usb" : class >> 8 == 0x0c04 ? "storage" : "other";
	case 0x12:
		return "accelerator";
	default:
		return "other";
	}
}

static json_t *pci_view(const char *device, const char *ids)
{
	return json_pack("{s:s s:o s:s s:o? s:i s:o? s:o?}", "address", basename(device), "name",
			 pci_name(ids, attribute_number(device, "vendor"),
				  attribute_number(device, "device")),
			 "class", pci_class(attribute_number(device, "class")), "driver",
			 attribute_link(device, "driver"), "vfs_max",
			 attribute_number(device, "sriov_totalvfs"), "iommu_group",
			 attribute_link(device, "iommu_group"), "physical_function",
			 attribute_link(device, "physfn"));
}

json_t *cd_network_pci_devices(const char *root)
{
	CL_CLEANUP_FREE char *ids = NULL;
	char path[CD_PATH_MAX];
	json_t *devices;
	glob_t found;
	int rc;

	snprintf(path, sizeof(path), "%s/usr/share/misc/pci.ids", root);
	(void)cd_file_read(path, PCI_IDS_MAX, &ids, NULL);
	snprintf(path, sizeof(path), "%s/sys/bus/pci/devices/*", root);
	rc = glob(path, GLOB_ERR, NULL, &found);
	if (rc != 0)
		return rc == GLOB_NOMATCH || errno == ENOENT ? json_array() : NULL;
	devices = json_array();
	for (size_t i = 0; i < found.gl_pathc; i++)
		if (attribute_number(found.gl_pathv[i], "class") >> 16 != PCI_CLASS_BRIDGE)
			json_array_append_new(devices, pci_view(found.gl_pathv[i], ids ? ids : ""));
	globfree(&found);
	return devices;
}
