/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm nmi NAME`. */
#include <stdio.h>

#include "clusterd/ctl/ctl.h"

#define ASK_MS 30000

int ctl_vm_nmi(struct ctl *ctl)
{
	const char *name = ctl_name_arg(ctl, 0);
	json_t *reply = NULL;
	int rc;

	if (!name)
		return CTL_USAGE;
	rc = ctl_call(ctl, json_pack("{s:s s:s}", "do", "vm-nmi", "name", name), ASK_MS, &reply);
	if (rc != CTL_OK)
		return rc;
	if (ctl->json)
		return ctl_json(reply);
	json_decref(reply);
	(void)printf("VM %s: NMI sent\n", name);
	return CTL_OK;
}
