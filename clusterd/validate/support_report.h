/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Makes a support archive on this node (conf/support-report), and hands it out in parts. */
#ifndef CD_SUPPORT_REPORT_H
#define CD_SUPPORT_REPORT_H

#include <jansson.h>
#include <stdbool.h>

/* The answer to the question `support-report` (docs/formats/join.md).  Worker. */
json_t *cd_support_report(const char *id, bool whole_cluster, json_int_t offset);

#endif
