/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What an agent says about itself, and whether parameters fit to it. */
#ifndef FENCING_METADATA_H
#define FENCING_METADATA_H

#include "fencing/agent/agent.h"

#define METADATA_PARAMETERS_MAX 128u
#define METADATA_NAME_MAX	64u
#define METADATA_TEXT_MAX	160u

enum metadata_type {
	METADATA_STRING,
	METADATA_INTEGER,
	METADATA_SECOND,
	METADATA_BOOLEAN,
	METADATA_SELECT
};

struct metadata_parameter {
	char name[METADATA_NAME_MAX];
	char obsoletes[METADATA_NAME_MAX]; /* its earlier name, which does as well */
	enum metadata_type type;
	bool required;
	char values[METADATA_TEXT_MAX]; /* of SELECT: "|a|b|" */
	char initial[METADATA_TEXT_MAX], about[METADATA_TEXT_MAX];
};

struct metadata {
	char about[METADATA_TEXT_MAX];
	bool has_off, has_status, has_validate;
	bool cuts_only; /* its off cuts storage or network: the machine runs on */
	unsigned n;
	struct metadata_parameter parameters[METADATA_PARAMETERS_MAX];
};

/* From XML of len_bytes: 0 or -EBADMSG with one line in error. */
int metadata_parse(const char *xml, size_t len_bytes, struct metadata *ret,
		   char error[FENCING_LINE_MAX]);
const char *metadata_type_name(enum metadata_type type);
/*
 * 0, or -EINVAL with the first thing that does not fit.  plug: whether the node is one of several
 * of the device.  Secrets' values are not shown.
 */
int metadata_check(const struct metadata *metadata, const struct agent *agent, bool plug,
		   char error[FENCING_LINE_MAX]);

/* Whether a fence device may have the parameter: Holdfast neither sets nor refuses it. */
bool metadata_is_settable(const struct metadata_parameter *parameter);
/* Whether a parameter with a newer name replaces this one. */
bool metadata_is_deprecated(const struct metadata *metadata,
			    const struct metadata_parameter *parameter);

/* By libstonithd, in a process of its own.  0, -ENOENT: no such agent, or -errno; each with one
 * line in error. */
int metadata_read(const char *agent, unsigned timeout_ms, struct metadata *ret,
		  char error[FENCING_LINE_MAX]);
/* Names of the agents that are installed, each with a newline: malloc'ed, or NULL with errno. */
char *metadata_agents(void);

#endif
