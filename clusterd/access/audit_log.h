/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This node's recent changes and logins, one JSON object per line in audit.log and audit.log.1.
 * The files serve the `audit` request; the system log has the full record.
 */
#ifndef CD_AUDIT_LOG_H
#define CD_AUDIT_LOG_H

#include "clusterd/daemon.h"
#include "clusterd/system/ipc_qb.h"

/* Entries are stored from this call on, while the node is in a cluster. */
void cd_audit_log_start(struct cd *cd);
void cd_audit_log_add(const char *user, const char *command, const char *name, const char *text);
/* Worker. {ok, audit: {node, entries, damaged}}, latest entry first, or an error reply. */
json_t *cd_audit_log_read(const char *node);
/* A job with this pool key reads every entry that was added before the job was submitted. */
uint64_t cd_audit_log_key(void);

/* In clusterd/requests/request_audit.c. */
void cd_request_audit(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
