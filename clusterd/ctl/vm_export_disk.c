/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts one disk of a stopped VM, with all of its checkpoint layers, to a VMDK. */
#include "clusterd/ctl/vm_export.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/core/vm/checkpoint.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "images/image.h"

#define MERGE_MS 86400000

/* chain holds file numbers from the base upwards; 0 is the base. */
static int layers_merge(const char *base, const json_t *chain, const char *copy, char *why,
			size_t cap_bytes)
{
	enum img_format format = img_format_named(base);
	const char *name = format == IMG_VHDX ? "vhdx" : format == IMG_VHD ? "vhd" : "raw";
	char layer[PATH_MAX];
	const char *const argv[] = { "hfimg",	"layer-merge", layer, copy,
				     "--force", "--to",	       name,  NULL };

	for (size_t i = 1; i < json_array_size(chain); i++) {
		int rc;

		(void)snprintf(layer, sizeof(layer), "%.4000s.%lld" CORE_LAYER_END, base,
			       (long long)json_integer_value(json_array_get(chain, i)));
		rc = cd_exec_run(argv, MERGE_MS, why, cap_bytes);
		why[strcspn(why, "\n")] = '\0';
		if (rc < 0)
			(void)snprintf(why, cap_bytes, "hfimg: %s", strerror(-rc));
		if (rc != 0)
			return -EIO;
	}
	return 0;
}

static int vmdk_write(const struct ctl *ctl, enum img_format format, const char *from,
		      const char *to)
{
	const char *name = format == IMG_VHDX ? "vhdx" : format == IMG_VHD ? "vpc" : "raw";
	const char *const argv[] = { "qemu-img", "convert", "-p",
				     "-f",	 name,	    "-O",
				     "vmdk",	 "-o",	    "subformat=streamOptimized",
				     "--",	 from,	    to,
				     NULL };

	return ctl_convert(ctl, argv);
}

/* Merging layers and replaying the log of a VHDX both write, so they work on a copy. */
static int copy_convert(const struct ctl *ctl, const char *from, const json_t *chain,
			const char *to, char *why, size_t cap_bytes)
{
	enum img_format format = img_format_named(from);
	char part[PATH_MAX];
	const char *const copy[] = { "qemu-img", "convert", "-p", "-f", "raw", "-O",
				     "raw",	 "--",	    from, part, NULL };
	const char *const replay[] = { "qemu-img", "check", "-q", "-r", "all",
				       "-f",	   "vhdx",  "--", part, NULL };
	int rc;

	(void)snprintf(part, sizeof(part), "%s%.4000s.part", to[0] == '/' ? "" : "./", to);
	rc = ctl_convert(ctl, copy);
	if (rc == 0)
		rc = layers_merge(from, chain, part, why, cap_bytes);
	if (rc == 0 && format == IMG_VHDX)
		rc = ctl_convert(ctl, replay);
	if (rc == 0)
		rc = vmdk_write(ctl, format, part, to);
	(void)unlink(part);
	return rc;
}

int ctl_export_disk(const struct ctl *ctl, const char *from, const json_t *chain, const char *to,
		    char *why, size_t cap_bytes)
{
	enum img_format format = img_format_named(from);
	int rc;

	why[0] = '\0';
	if (format == IMG_VHDX || json_array_size(chain) > 1)
		rc = copy_convert(ctl, from, chain, to, why, cap_bytes);
	else
		rc = vmdk_write(ctl, format, from, to);
	if (rc < 0 && !why[0])
		(void)snprintf(why, cap_bytes, "qemu-img failed");
	return rc;
}
