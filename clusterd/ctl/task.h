/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The task commands.  Each returns an exit code. */
#ifndef CTL_TASK_H
#define CTL_TASK_H

#include <jansson.h>

struct ctl;

/* task.c */
int ctl_task_list(struct ctl *ctl);
int ctl_task_show(struct ctl *ctl);
int ctl_task_wait(struct ctl *ctl);
int ctl_task_cancel(struct ctl *ctl);
/* The first argument as a task ID. */
int ctl_task_id(const struct ctl *ctl, json_int_t *ret_id);

#endif
