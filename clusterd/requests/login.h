/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The verbs `login` and `recheck` of the console's socket (docs/formats/ipc.md). */
#ifndef CD_LOGIN_H
#define CD_LOGIN_H

#include "clusterd/requests/request.h"
#include "common/cl_ctl.h"

/* recheck: no password or code is needed; succeeds if the user still has the session's rights. */
void cd_login(struct cd *cd, struct cl_ctl_server *server, struct cl_ctl_request req,
	      const json_t *msg, bool recheck);

#endif
