/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file locks of this node, for `clusterctl volume locks`. */
#ifndef CSV_LOCK_REPORT_H
#define CSV_LOCK_REPORT_H

#include <jansson.h>

#include "csv/vol.h"

/* {locks, more}, or NULL without memory. Needs no owner. */
json_t *csv_lock_report(struct csvd *d);
/* Adds the numbers of locks and waiters to the status of a volume. */
void csv_lock_status(struct csv_vol *v, json_t *status);

#endif
