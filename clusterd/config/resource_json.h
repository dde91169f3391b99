/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A resource as JSON (docs/formats/ipc.md): in requests, in the status, in exported configurations. */
#ifndef CD_RESOURCE_JSON_H
#define CD_RESOURCE_JSON_H

#include <jansson.h>
#include <stddef.h>

#include "clusterd/core/core.h"

/* {name, agent, parameters{}, with, after[], possible[], start_ms, stop_ms, monitor_ms, every_ms} */
json_t *cd_resource_json(const struct core_state *st, const struct core_service_config *config);
/* 0, or -EINVAL and -ENOENT with one line of what is wrong and what is allowed.  Other members are passed over. */
int cd_resource_read(const struct core_state *st, const json_t *json, struct core_service_config *ret, char *error,
		     size_t cap_bytes);
/*
 * The resources of st so that each comes behind those that it runs after.  Returns how many; the others come after themselves,
 * by way of each other, and *ret_circle is one such.
 */
unsigned cd_resource_order(const struct core_state *st, uint16_t ret_order[CORE_SERVICES_MAX], uint16_t *ret_circle);
/* For a plan that does not ask the agent: a timeout or interval that is left out becomes 20 s. */
void cd_resource_times_assume(struct core_service_config *config);

#endif
