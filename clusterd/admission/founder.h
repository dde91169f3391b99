/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The founder is the account that creates or joins a cluster in the web console
 * (docs/design/security.md#first-run). clusterctl's requests come from root, and have no founder.
 */
#ifndef CD_FOUNDER_H
#define CD_FOUNDER_H

#include "clusterd/access/sessions.h"
#include "clusterd/system/ipc_qb.h"

struct cd_founder {
	char user[64]; /* "": none */
	char session[CD_SESSION_ID_TEXT];
	bool lacks_group;  /* holdfast-admin */
	char warning[600]; /* why cd_founder_promote() has failed, or "" */
};

/* From the request being dispatched. False: the caller is not allowed, and the error was sent. */
bool cd_founder_take(struct cd_ipc_call *call, struct cd_founder *ret_founder);
/* Worker. Adds the account to holdfast-admin, which keeps the admin role in the cluster. */
void cd_founder_promote(struct cd_founder *founder);
/* Audits the promotion, and adds the members for a browser to the reply. certificate: PEM. */
void cd_founder_report(const struct cd_founder *founder, const struct cd_ipc_call *call,
		       const char *certificate, json_t *reply);

#endif
