/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requests for administrators that each member answers for itself: {nodes, silent}. */
#ifndef CD_EACH_NODE_H
#define CD_EACH_NODE_H

#include "clusterd/requests/request.h"

void cd_request_volume_locks(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_node_inventory(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_directory_show(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
