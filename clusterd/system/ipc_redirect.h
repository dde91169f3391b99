/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Another transport for the clients of ipc_qb.h, in a process that may not connect to clusterd. */
#ifndef CD_IPC_REDIRECT_H
#define CD_IPC_REDIRECT_H

#include <jansson.h>

/* As cd_ipc_client_call(). */
typedef int (*cd_ipc_transport)(const json_t *request, int timeout_ms, json_t **ret_reply);

/* For every later client of this process. */
void cd_ipc_client_redirect(cd_ipc_transport transport);

#endif
