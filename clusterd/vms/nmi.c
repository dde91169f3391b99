/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See nmi.h.  The vmm's own text is not passed on, because its guest may have taken it over. */
#include "clusterd/vms/nmi.h"

#include <errno.h>
#include <string.h>

#include "clusterd/vms/vmproc.h"
#include "common/cl_cleanup.h"
#include "common/cl_ctl.h"

#define CALL_MS 15000

json_t *cd_nmi_send(const char *vm)
{
	CL_CLEANUP_FREE char *error = NULL;
	json_auto_t *result = NULL;
	const int rc = cd_vmproc_call(vm, "nmi", NULL, CALL_MS, &result, &error);
	const char *why = strerror(-rc);

	if (rc == 0)
		return json_pack("{s:b s:s}", "ok", 1, "name", vm);
	if (rc == -EOPNOTSUPP)
		why = "the vmm is from an older release; run `vm update` first";
	if (rc == -EINVAL)
		why = "the guest is not executing";
	return json_pack("{s:b s:s s:o}", "ok", 0, "code", cl_errno_name(-rc), "error",
			 json_sprintf("VM %s: NMI: %s", vm, why));
}
