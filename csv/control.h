/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The verbs of clusterd (docs/man/csvd.8). */
#ifndef CSV_CONTROL_H
#define CSV_CONTROL_H

#include "common/cl_ctl.h"

/* For cl_ctl_server_new(); arg is the struct csvd. */
void csvd_control(void *arg, struct cl_ctl_request req, const char *verb, const json_t *msg,
		  uid_t uid, pid_t pid);

#endif
