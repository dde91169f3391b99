/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The contents of `status` in replies whose size does not depend on the number of VMs. */
#ifndef CD_REQUEST_LISTING_H
#define CD_REQUEST_LISTING_H

#include "clusterd/daemon.h"
#include "clusterd/system/ipc_qb.h"

/* `status` with an empty `vms`, and the bridges that VMs use. */
json_t *cd_listing_summary(struct cd *cd);
void cd_request_summary(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* The brief row of the VM in that slot. Members that are false or empty are left out. */
json_t *cd_listing_row(struct cd *cd, uint16_t index);
/* One page of brief rows. */
void cd_request_vm_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* One VM as in `status`. */
void cd_request_vm_show(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
