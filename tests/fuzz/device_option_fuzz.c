/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The values of --disk and --net.  Accepted values are in range, and a refusal has a message.
 *
 * fuzz-sources: clusterd/ctl/settings/device.c clusterd/ctl/parse.c clusterd/core/explain/text.c
 * fuzz-sources: clusterd/core/protect/syntax.c clusterd/core/network/storage_syntax.c
 * fuzz-sources: clusterd/core/vm/settings/field.c common/cl_types.c common/cl_text.c
 * fuzz-sources: common/cl_units.c clusterd/core/network/syntax.c
 */
#include <stdlib.h>
#include <string.h>

#include "clusterd/ctl/settings/device.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), volume[CL_NAME_MAX], why[CTL_WHY_MAX] = "";
	struct core_disk disk;
	struct core_net nic;

	if (!text)
		abort();
	if (ctl_disk_parse(text, volume, &disk, why) < 0
		    ? !why[0]
		    : !cl_name_valid(volume) || disk.iops > CORE_IOPS_MAX)
		abort();
	why[0] = '\0';
	if (ctl_net_parse(text, &nic, why) < 0 ? !why[0]
					       : nic.queues > CL_NET_QUEUES_MAX || nic.mac[0] & 1)
		abort();
	free(text);
	return 0;
}
