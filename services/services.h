/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A service on this node: its folder, which clusterd and the guard share.
 *
 *   config   what it is: written by clusterd before it starts the guard (below)
 *   lock     locked by the guard as long as it lives
 *   state    what the guard says: "STATE GENERATION WORDS"
 *   stop     made by clusterd: the guard is to stop the service and to end
 *   reset-record  a symbolic link, made by clusterd, to a file that survives a reset (guard/reset_record.h)
 *   log      of the guard and the agent
 *
 * config has lines KEY VALUE: name, agent, generation, start_ms, stop_ms, monitor_ms, every_ms, and one line
 * "parameter NAME=VALUE" for each parameter.
 */
#ifndef SERVICES_H
#define SERVICES_H

#include <stddef.h>
#include <stdint.h>

#include "common/cl_types.h"

#define SERVICE_AGENT_MAX      128u
#define SERVICE_PARAMETERS_MAX 64u
#define SERVICE_TEXT_MAX       2048u /* of all parameters */
#define SERVICE_WORDS_MAX      160u

enum service_state {
	SERVICE_NONE = 0, /* no guard has said anything */
	SERVICE_STARTING,
	SERVICE_RUNNING,
	SERVICE_FAILED, /* its monitor says so; what is left of it is still there */
	SERVICE_STOPPING,
	SERVICE_STOPPED, /* the guard ends, or has ended */
};

struct service_config {
	char name[CL_NAME_MAX];
	char agent[SERVICE_AGENT_MAX]; /* ocf:PROVIDER:TYPE or systemd:UNIT */
	uint64_t generation;
	uint32_t start_ms, stop_ms, monitor_ms, every_ms; /* 0: as its agent says */
	unsigned n;
	char *parameters[SERVICE_PARAMETERS_MAX]; /* NAME=VALUE, in text */
	char text[SERVICE_TEXT_MAX];
};

struct service_status {
	enum service_state state;
	uint64_t generation;
	char words[SERVICE_WORDS_MAX];
};

/* 0, -errno, or -EBADMSG; error says what is wrong. */
int service_config_read(const char *path, struct service_config *ret, char *error, size_t cap_bytes);
/* What the guard said last.  0, -ENOENT: nothing; -EBADMSG or -errno. */
int service_status_read(const char *dir, struct service_status *ret);
int service_status_write(const char *dir, const struct service_status *status);
/* 1: a guard lives there, 0: none does, -errno: not known. */
int service_guarded(const char *dir);

#endif
