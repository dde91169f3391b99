/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requests on the files of a volume. */
#ifndef CD_FILES_H
#define CD_FILES_H

#include "clusterd/daemon.h"
#include "clusterd/system/ipc_qb.h"

void cd_request_volume_files(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_volume_upload(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_volume_mkdir(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_volume_file_delete(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
