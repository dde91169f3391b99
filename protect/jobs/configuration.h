/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cluster's configuration on a backup target (docs/formats/backup.md). A point of it has "id",
 * "time_ms", "cluster", the cluster's "uuid" and "job"; and "file", or the members of
 * snapshot_points.h.
 */
#ifndef PROTECT_CONFIGURATION_H
#define PROTECT_CONFIGURATION_H

#include "protect/backup/target.h"

/* configuration_store.c. These open the target. */
/* Appends the points of all clusters, oldest first. */
int pr_configurations_read(struct pr_target *target, json_t *points);
/* Only those of one cluster's job that are not deleted. */
int pr_configuration_series_read(struct pr_target *target, const char *uuid, const char *job,
				 json_t *points);
/* Deletes the surplus points, and takes them out of the array. */
int pr_configurations_remove(struct pr_target *target, json_t *points);
/* Adds "configurations" to the reply of `backup-target show`. */
int pr_configurations_show(struct pr_target *target, json_t *reply);
int pr_configuration_save(struct pr_target *target, const json_t *point, json_t *document);
int pr_configuration_load(struct pr_target *target, const json_t *point, json_t **ret_document);

/* configuration.c */
int pr_configuration_run(const char *job, const json_t *request);
/*
 * For `clusterctl restore`, without a cluster. Standard input has the target's "settings" and
 * secrets, and perhaps "cluster" and "point". The reply gets "document" and "point".
 */
int pr_configuration_fetch(const char *unused, const char *location, json_t *reply);

#endif
