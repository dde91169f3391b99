/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The line that reports a completed change, such as "VM web created". */
#ifndef CTL_RESULT_H
#define CTL_RESULT_H

#include "clusterd/ctl/ctl.h"

/* request is the request's verb; name and text (the cluster's own result) may be empty. */
void ctl_result_print(const char *request, const char *name, const char *text);

/* call.c */
/* Waits for the job of a request with that verb and name, and shows the result. */
int ctl_result_wait(struct ctl *ctl, json_int_t job, const char *verb, const char *name);
/* Shows the error in a reply; returns its exit code. */
int ctl_reply_error(const struct ctl *ctl, const json_t *reply);

#endif
