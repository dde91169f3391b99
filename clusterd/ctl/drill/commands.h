/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill in clusterctl.  A command returns an exit code. */
#ifndef CTL_DRILL_COMMANDS_H
#define CTL_DRILL_COMMANDS_H

#include <stdio.h>

#include "clusterd/ctl/ctl.h"

/* commands.c */
int ctl_drill_run(struct ctl *ctl);
int ctl_drill_show(struct ctl *ctl);
int ctl_drill_report(struct ctl *ctl);
int ctl_drill_continue(struct ctl *ctl);
int ctl_drill_cancel(struct ctl *ctl);
int ctl_drill_schedule(struct ctl *ctl);

/* display.c.  summary: the member "drill" of `status`, which an older clusterd lacks. */
void ctl_drill_summary_print(const json_t *summary);
/* previous: the item on the line above, whose explanation is not repeated; or NULL. */
void ctl_drill_item_print(const json_t *step, const json_t *item, const json_t *previous);
void ctl_drill_plan_print(const json_t *plan);

/* metrics.c */
void ctl_drill_metrics_print(FILE *out, const json_t *summary);

/* worker.c: the drill's task. */
int ctl_drill_work(struct ctl *ctl);

#endif
