/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What Prometheus reads, in its text format 0.0.4: the status of the cluster, and what this node measured.  OpenMetrics 1.0
 * differs in a few lines.
 */
#ifndef CLUSTERCTL_METRICS_H
#define CLUSTERCTL_METRICS_H

#include <jansson.h>
#include <stdio.h>

/* Takes the reply to "status"; what is missing there has no sample. */
void ctl_metrics_print(FILE *out, const json_t *status);
/* Takes the reply to "meters". */
void ctl_metrics_meters_print(FILE *out, const json_t *meters);
/* The lines HELP and TYPE. */
void ctl_metric_begin(FILE *out, const char *name, const char *help, const char *type);

/* All that was printed, as OpenMetrics. */
void ctl_metrics_open(FILE *out, const char *text);

#endif
