/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The metrics and periods of the usage history, and the records that carry them. */
#ifndef CD_HISTORY_SERIES_H
#define CD_HISTORY_SERIES_H

#include <stdint.h>

#include "common/cl_types.h"

#define CD_PERIOD_COUNT 4u

/* The order is that of the columns in history.db. */
enum cd_metric {
	CD_METRIC_CPU,	     /* host CPUs in use */
	CD_METRIC_MEMORY,    /* bytes */
	CD_METRIC_DISK_READ, /* this and the following: bytes per second */
	CD_METRIC_DISK_WRITE,
	CD_METRIC_NET_IN,
	CD_METRIC_NET_OUT,
	CD_METRIC_COUNT,
};

struct cd_period {
	const char *name;
	unsigned step_s; /* also identifies the period in history.db */
	unsigned steps;
};

/* A VM or a node, copied from the cluster's state for a worker. */
struct cd_subject {
	char name[CL_NAME_MAX];
	char node[CL_NAME_MAX]; /* where the VM runs */
	int64_t id;		/* unchanged by a migration or a rename */
	uint64_t generation;	/* a node's incarnation */
};

/* The averages of one subject between two polls.  NAN: not measured. */
struct cd_sample {
	int64_t id;
	int64_t span_ms;
	double value[CD_METRIC_COUNT];
};

/* Samples added up.  A metric without measured time is a gap. */
struct cd_bucket {
	double integral[CD_METRIC_COUNT]; /* value times seconds */
	double measured_ms[CD_METRIC_COUNT];
};

extern const struct cd_period cd_periods[CD_PERIOD_COUNT];

/* NULL if there is no such period. */
const struct cd_period *cd_period_find(const char *name);
/* Unix time of the period's first step.  The last step contains now_s. */
int64_t cd_period_start_s(const struct cd_period *period, int64_t now_s);
void cd_bucket_add(struct cd_bucket *sum, const struct cd_bucket *part);

#endif
