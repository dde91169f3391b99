/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Power off a node by the distribution's fence agents.
 *
 * Any thread that may block: each call waits for a program of ours, fence-agent, that runs the
 * agent in a process tree of its own, limited in time and bytes (docs/design/fencing.md#agents).
 * Nothing is kept between calls, nothing is logged.  What is passed in is borrowed for the call.
 */
#ifndef FENCING_H
#define FENCING_H

#include <stdbool.h>
#include <stddef.h>

#include "common/cl_types.h"

#define FENCING_DEVICES_MAX    32u  /* of a cluster */
#define FENCING_PARAMETERS_MAX 64u  /* of a device, secrets included */
#define FENCING_VALUE_MAX      512u /* bytes of a parameter's value with its NUL */
#define FENCING_LEVELS_MAX     9u
#define FENCING_TIMEOUT_MS_MIN 1000u
#define FENCING_TIMEOUT_MS_MAX 300000u
#define FENCING_DELAY_MS_MAX   60000u
#define FENCING_LINE_MAX       256u

struct fencing_parameter {
	const char *name, *value;
};

struct fencing_plug {
	const char *node;
	const char *plug; /* what the device calls the node's outlet; NULL if it switches only one
			     machine */
	/*
	 * fencing_test() has said ON while the node was known to run.  Without it an OFF is no
	 * proof: the device may be another machine's, and some agents say OFF when they do not
	 * understand an answer.
	 */
	bool seen_on;
};

struct fencing_device {
	const char *name;
	const char *agent; /* fence_ipmilan */
	const struct fencing_parameter
		*parameters; /* no secrets: those are in a file, see secrets.h */
	unsigned n_parameters;
	const struct fencing_plug *nodes; /* that it can power off */
	unsigned n_nodes;
	unsigned level;	     /* 1 is tried first; all devices of a node's level must succeed */
	unsigned timeout_ms; /* for the off, and again for the status after it */
	unsigned delay_ms;   /* before the off, so that of two halves one is first */
};

enum fencing_power { FENCING_POWER_UNKNOWN, FENCING_POWER_ON, FENCING_POWER_OFF };

struct fencing_result {
	enum cl_outcome outcome;
	enum fencing_power power;	 /* what the last status said */
	char evidence[FENCING_LINE_MAX]; /* one line of plain ASCII, without secrets */
};

/* How this node reaches agents. */
struct fencing_way {
	const char *program;	 /* path of fence-agent */
	const char *secrets_dir; /* DEVICE.secret is there for a device that has secrets */
	int cancel_fd;		 /* when it is readable the call ends early, UNKNOWN; -1: none */
};

/*
 * Names, numbers and characters.  0, or -EINVAL with one line in error: what, seen, allowed.  Pure:
 * the agent is not asked, see fencing_check().
 */
int fencing_device_valid(const struct fencing_device *device, char error[FENCING_LINE_MAX]);
/*
 * All devices of a cluster together: each one is valid, has a name of its own, and no two nodes
 * have the same plug of the same device.  Else the off of one would be taken for the other's, while
 * that one runs on.
 */
int fencing_devices_valid(const struct fencing_device *devices, unsigned n,
			  char error[FENCING_LINE_MAX]);
/* One parameter, also a secret, whose value is never shown. */
int fencing_parameter_valid(const struct fencing_parameter *parameter,
			    char error[FENCING_LINE_MAX]);
/* The device's entry for node, or NULL. */
const struct fencing_plug *fencing_device_plug(const struct fencing_device *device,
					       const char *node);
/* True for parameters that hold passwords, tokens or keys: they belong into the file. */
bool fencing_name_is_secret(const char *name);

/*
 * Powers node off with the devices that are for it, level by level.
 *
 *   DONE     every device of one level said "off" when asked after its off, and has said "on"
 * before (seen_on).  This is proof. FAILED   the node has power, or nothing was tried. UNKNOWN
 * anything else.
 *
 * Only for devices that fencing_check() passed: it refuses agents whose "off" cuts a cable or a
 * switch port and leaves the VMs running.
 */
void fencing_off(const struct fencing_way *way, const struct fencing_device *devices, unsigned n,
		 const char *node, struct fencing_result *ret);

/* Switches each device of the node on.  DONE: all report power. */
void fencing_on(const struct fencing_way *way, const struct fencing_device *devices, unsigned n,
		const char *node, struct fencing_result *ret);

/* Asks the device for the node's power: DONE if it answered, with ret->power. */
void fencing_test(const struct fencing_way *way, const struct fencing_device *device,
		  const char *node, struct fencing_result *ret);

/*
 * Is the agent there, can it power off, and does it take these parameters?  DONE: yes.  FAILED:
 * evidence is the first thing that is wrong.  UNKNOWN: the agent could not be asked.
 */
void fencing_check(const struct fencing_way *way, const struct fencing_device *device,
		   struct fencing_result *ret);

/*
 * JSON text (malloc'ed) for people and programs.  agent NULL: {"agents":[NAME...]}; else {"agent",
 * "about", "power", "parameters":
 * [{"name", "type", "required", "default", "about", "values"}...]}.  0, or -errno with one line in
 * error.
 */
int fencing_describe(const struct fencing_way *way, const char *agent, char **ret_json,
		     char error[FENCING_LINE_MAX]);

#endif
