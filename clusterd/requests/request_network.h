/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The `network-*` requests. */
#ifndef CD_REQUEST_NETWORK_H
#define CD_REQUEST_NETWORK_H

#include "clusterd/requests/request.h"

void cd_request_network_define(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_network_delete(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_network_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* The command for the request's definition, to free(). NULL or false: the client has its error. */
struct core_command *cd_netdef_command(struct cd *cd, struct cd_ipc_call *call,
				       const json_t *request, enum core_command_kind kind,
				       bool create);
bool cd_netdef_valid(const struct cd *cd, struct cd_ipc_call *call, const struct core_netdef *def);
/* The reply to `network-list`, from the nodes' descriptions of themselves. */
json_t *cd_network_view(const struct core_state *st, const json_t *nodes);

#endif
