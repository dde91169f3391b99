/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The requests for iSCSI targets and shares. */
#ifndef CD_REQUEST_CONNECTIONS_H
#define CD_REQUEST_CONNECTIONS_H

#include "clusterd/requests/request.h"

void cd_request_storage_define(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_storage_remove(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_storage_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_lun_rescan(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
