/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Higher limits of the control protocol (cl_ctl.h) for trusted daemons whose messages grow with
 * the cluster.  A connection to a vmm keeps the default limits: a guest may control that process.
 */
#ifndef CL_CTL_LIMITS_H
#define CL_CTL_LIMITS_H

#include "common/cl_ctl.h"

#define CL_CTL_LARGE_LINE_MAX  (256u << 20)
#define CL_CTL_LARGE_REPLY_MAX (64u << 20)
#define CL_CTL_LARGE_CONNS_MAX 1024u

/* Call before the first cl_ctl_server_service().  0 or -errno. */
int cl_ctl_server_limits_raise(struct cl_ctl_server *server);
void cl_ctl_client_limits_raise(struct cl_ctl_client *client);
/* For unprivileged clients: allows large replies, but no large requests. */
void cl_ctl_server_replies_raise(struct cl_ctl_server *server);

#endif
