/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd's part of the drill (core/drill/drill.h): schedule, agent, views and report. */
#ifndef CD_DRILL_H
#define CD_DRILL_H

#include <jansson.h>
#include <stdio.h>

#include "clusterd/core/core.h"

#define CD_DRILL_JOURNAL     "drill.json"	/* the agent's, in the state directory */
#define CD_DRILL_LOCK	     "drill-agent.lock" /* in the run directory; the agent holds it */
#define CD_DRILL_INTERVAL_MS 250		/* between a guest's writes */
#define CD_DRILL_GUEST_MIB   64u

struct cd;

/* drill_keeper.c */
/* From the timer. */
void cd_drill_keep(struct cd *cd);
/* Blocks.  The answer to the question "drill". */
json_t *cd_drill_journal(void);

/* drill_options.c */
/* A CORE_CMD_DRILL of this node; free() it. */
struct core_command *cd_drill_command(const struct cd *cd, enum core_drill_action action);
/* 0, or -errno with one line in error.  Leaves `occupied` empty. */
int cd_drill_options_read(const struct core_state *st, const json_t *request,
			  struct core_drill_options *ret, char *error, size_t cap_bytes);
/* Blocks.  Whether the directory has a file that is not the cluster's own, or cannot be read. */
bool cd_drill_directory_is_occupied(int fd);

/* drill_results.c */
json_t *cd_drill_options_json(const struct core_drill_options *options);
/* The member "drill" of `status`. */
json_t *cd_drill_summary(const struct core_state *st);
/* The same with all steps and their newest results. */
json_t *cd_drill_results(const struct core_state *st);
json_t *cd_drill_plan(const struct core_state *st, const struct core_drill_options *options);

/* drill_state.c: for the worker and, if brief, the agents. */
json_t *cd_drill_state(const struct core_state *st, uint8_t self, bool brief);

/* disk_check.c.  A request is {name, from, acks: [{seq, hash}]}. */
/* Copies the requests, each with the `path` of its guest's disk. */
json_t *cd_drill_disks_resolve(const struct core_state *st, const json_t *disks);
/* These block.  A verdict is {finding, text, last}; the second answers the question "drill-check".
 */
json_t *cd_drill_disk_check(const json_t *request);
json_t *cd_drill_disks_check(const json_t *disks);

/* inventory.c.  Blocks.  root: "" for this host.  luns: [ID] of the cluster's volumes. */
json_t *cd_inventory_read(const char *root, const char *node, const json_t *luns);
json_t *cd_inventory_luns(const struct core_state *st);
/* Of the firmware versions; never 0. */
uint64_t cd_inventory_digest(const json_t *inventory);

/* drill_report.c: a copy of the report without names, addresses, serial numbers and free text. */
json_t *cd_drill_report_anonymous(const json_t *report);

/* drill_page.c */
void cd_drill_page_write(FILE *out, const json_t *report);
/* "restart 7.2 s, predicted 6.6 s" */
void cd_drill_figures_text(const json_t *figures, char *out, size_t cap_bytes);

#endif
