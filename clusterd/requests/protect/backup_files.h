/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The requests `backup-file-*`. They count as changes: only the admin role, and always audited. */
#ifndef CD_REQUESTS_BACKUP_FILES_H
#define CD_REQUESTS_BACKUP_FILES_H

#include "clusterd/requests/request.h"

void cd_request_backup_files(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* For root: the reply names the session's socket, from which clusterctl reads the files. */
void cd_request_backup_extract(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* Workers only: {open, requests, failures}. */
json_t *cd_backup_files_meters(void);

#endif
