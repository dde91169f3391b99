/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See device.h. */
#include "clusterd/ctl/settings/device.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/core/vm/settings/field.h"
#include "clusterd/core/vm/settings/fields.h"
#include "clusterd/ctl/parse.h"
#include "common/cl_units.h"

#define TEXT_MAX    1024u
#define BLOCK_BYTES 4096u

static int refuse(char why[CTL_WHY_MAX], const char *text)
{
	(void)snprintf(why, CTL_WHY_MAX, "%s", text);
	return -EINVAL;
}

/* The row of "NAME=VALUE", or of a flag's "NAME"; NULL if there is none. */
static const struct core_field *option_find(enum core_scope scope, const char *text)
{
	for (const struct core_field *f = core_fields(scope); f->tag; f++)
		if (f->option && !strncmp(text, f->option, strlen(f->option)) &&
		    text[strlen(f->option)] == (f->type == CORE_FIELD_BOOL ? '\0' : '='))
			return f;
	return NULL;
}

static bool is_size(const struct core_field *f)
{
	return f->unit && !strcmp(f->unit, "bytes");
}

static bool value_read(const struct core_field *f, const char *text, void *device)
{
	uint8_t *at = core_field_at(f, device);
	uint64_t n = 1;

	if (core_field_is_text(f))
		return snprintf((char *)at, f->size, "%s", text) < f->size &&
		       core_field_valid(f, device);
	if (f->type == CORE_FIELD_MAC)
		return cl_mac_parse(text, at) >= 0 && !(at[0] & 1);
	if (f->type == CORE_FIELD_CHOICE)
		return core_field_choose(f, text, device);
	if (is_size(f) && (ctl_size_parse(text, &n) < 0 || !n || n % BLOCK_BYTES))
		return false;
	if (f->type == CORE_FIELD_NUMBER && !is_size(f) &&
	    ctl_quantity_parse(text, f->unit ? f->unit : "", f->min, f->max, &n) < 0)
		return false;
	core_field_put(f, device, n);
	return true;
}

static int option_read(const struct core_field *row, const char *text, void *device,
		       char why[CTL_WHY_MAX])
{
	const char *value = text + strlen(row->option);
	char allowed[128] = "a multiple of 4096 bytes with k, M, G or T, as size=1G";
	struct core_field f = *row;

	/* An option is left out, not set to 0. */
	f.nullable = true;
	f.min += !f.min && !f.value;
	if (value_read(&f, value + (*value == '='), device))
		return 0;
	if (!is_size(&f))
		core_field_allowed(&f, allowed, sizeof(allowed));
	(void)snprintf(why, CTL_WHY_MAX, "%s: expected %s", f.option, allowed);
	return -EINVAL;
}

int ctl_disk_parse(const char *text, char volume[CL_NAME_MAX], struct core_disk *disk,
		   char why[CTL_WHY_MAX])
{
	static const char mount[] = "/clusterstorage/";
	char copy[TEXT_MAX], *path = copy, *comma;

	memset(disk, 0, sizeof(*disk));
	core_fields_default(CORE_SCOPE_DISK, disk);
	if (!strncmp(text, mount, strlen(mount)))
		text += strlen(mount);
	if (snprintf(copy, sizeof(copy), "%s", text) >= (int)sizeof(copy) || !strchr(copy, '/'))
		return refuse(why, "expected " CORE_DISK_USAGE);
	if (!cl_name_valid(strsep(&path, "/")))
		return refuse(why, "invalid volume name");
	/* From the right: of a repeated option, the first value counts. */
	while ((comma = strrchr(path, ','))) {
		const struct core_field *f = option_find(CORE_SCOPE_DISK, comma + 1);

		if (!strcmp(comma + 1, "nvram"))
			disk->role = CORE_DISK_NVRAM;
		else if (!f)
			return refuse(why, "unknown option; expected " CORE_DISK_USAGE);
		else if (option_read(f, comma + 1, disk, why) < 0)
			return -EINVAL;
		*comma = '\0';
	}
	if (disk->readonly && disk->size_bytes)
		return refuse(why, "readonly: not allowed with size, because a new disk is empty");
	if (!path[0] || strlen(path) >= sizeof(disk->path))
		return refuse(why, "the path is empty or too long (255 bytes)");
	memcpy(volume, copy, strlen(copy) + 1);
	memcpy(disk->path, path, strlen(path) + 1);
	return 0;
}

int ctl_net_parse(const char *text, struct core_net *nic, char why[CTL_WHY_MAX])
{
	char copy[TEXT_MAX], *rest = copy;

	memset(nic, 0, sizeof(*nic));
	core_fields_default(CORE_SCOPE_NIC, nic);
	if (snprintf(copy, sizeof(copy), "%s", text) >= (int)sizeof(copy))
		return refuse(why, "expected " CORE_NIC_USAGE);
	if (!cl_name_valid(strsep(&rest, ",")) || strlen(copy) >= sizeof(nic->network))
		return refuse(why, "invalid bridge name");
	memcpy(nic->network, copy, strlen(copy) + 1);
	while (rest) {
		const char *option = strsep(&rest, ",");
		const struct core_field *f = option_find(CORE_SCOPE_NIC, option);

		if (!f || !core_field_is_default(f, nic))
			return refuse(why, "unknown or repeated option; expected " CORE_NIC_USAGE);
		if (option_read(f, option, nic, why) < 0)
			return -EINVAL;
	}
	return 0;
}
