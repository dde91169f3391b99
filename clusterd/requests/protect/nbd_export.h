/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The requests of NBD exports (docs/formats/ipc.md). */
#ifndef CD_REQUESTS_PROTECT_NBD_EXPORT_H
#define CD_REQUESTS_PROTECT_NBD_EXPORT_H

#include "clusterd/requests/request.h"

void cd_request_export_start(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_export_stop(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_export_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* For the worker. */
void cd_request_export_token(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
