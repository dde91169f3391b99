/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A consistent point of a VM and its changed blocks, for other backup products. */
#ifndef PROTECT_EXPORT_EXPORT_H
#define PROTECT_EXPORT_EXPORT_H

#include "protect/export/server.h"
#include "protect/worker/source.h"

#define PR_EXPORT_MOVED "the VM has moved to another node; start the export again"

/* export_task.c */
int pr_nbd_export_run(const char *name, const json_t *request);

/* point_changes.c */
struct pr_changes {
	struct pr_source source; /* first */
	struct pr_ranges ranges;
};
/*
 * Of an open source: makes a cut, and collects the ranges that have changed since `since`. These
 * are all ranges if the map cannot say. *ret_now is the cut.
 */
int pr_changes_collect(struct pr_changes *c, struct pr_position since, struct pr_position *ret_now);

/* point_serve.c. Serves the checkpoint under the source's active overlay until end_ms. */
struct pr_point {
	struct pr_changes *changes;
	const char *checkpoint, *token;
	json_t *manifest; /* gets "disks" */
	int listener;
	uint64_t end_ms;
};
int pr_point_serve(const struct pr_point *point);

/* psk_gnutls.c. For the process's one connection. token: hexadecimal, borrowed. */
const struct pr_nbd_tls *pr_nbd_psk(const char *token);

#endif
