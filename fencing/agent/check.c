/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parameters against an agent's metadata; see metadata.h.  Pure. */
#include "fencing/agent/metadata.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/cl_types.h"

static const char booleans[] = "|0|1|no|yes|off|on|false|true|";

/* No fence agent needs them from us: we give them in each call. */
static bool is_ours(const char *name)
{
	return strcmp(name, "action") == 0 || strcmp(name, "option") == 0 ||
	       strcmp(name, "plug") == 0 || strcmp(name, "port") == 0 ||
	       strcmp(name, "nodename") == 0;
}

bool metadata_is_settable(const struct metadata_parameter *parameter)
{
	const struct fencing_parameter sample = { parameter->name, "1" };
	char error[FENCING_LINE_MAX];

	return !is_ours(parameter->name) && fencing_parameter_valid(&sample, error) == 0;
}

bool metadata_is_deprecated(const struct metadata *metadata,
			    const struct metadata_parameter *parameter)
{
	for (unsigned i = 0; i < metadata->n; i++)
		if (strcmp(metadata->parameters[i].obsoletes, parameter->name) == 0)
			return true;
	return false;
}

static bool among(const char *values, const char *value)
{
	size_t len = strcspn(value, "|");

	for (const char *at = values; (at = strchr(at, '|')) && at[1]; at++)
		if (!value[len] && strncmp(at + 1, value, len) == 0 && at[1 + len] == '|')
			return true;
	return false;
}

static bool is_number(const char *value, bool fraction)
{
	unsigned digits = 0, dots = 0;

	for (; *value; value++)
		if (*value >= '0' && *value <= '9')
			digits++;
		else if (*value != '.' || !fraction || dots++)
			return false;
	return digits > 0;
}

static bool fits(const struct metadata_parameter *p, const char *value, const char **ret_allowed)
{
	switch (p->type) {
	case METADATA_STRING:
		return true;
	case METADATA_INTEGER:
		*ret_allowed = "a whole number";
		return is_number(value + (*value == '-'), false);
	case METADATA_SECOND:
		*ret_allowed = "seconds";
		return is_number(value, true);
	case METADATA_BOOLEAN:
		*ret_allowed = booleans;
		return among(booleans, value);
	case METADATA_SELECT:
		*ret_allowed = p->values;
		return among(p->values, value);
	}
	return false;
}

static const struct metadata_parameter *find(const struct metadata *metadata, const char *name)
{
	for (unsigned i = 0; i < metadata->n; i++)
		if (strcmp(metadata->parameters[i].name, name) == 0)
			return &metadata->parameters[i];
	return NULL;
}

static int one_check(const struct metadata *metadata, const struct agent *agent,
		     const struct agent_parameter *parameter, char error[FENCING_LINE_MAX])
{
	const struct metadata_parameter *p = find(metadata, parameter->name);
	const char *allowed = "";

	if (!p)
		snprintf(error, FENCING_LINE_MAX, "%s has no parameter '%s'", agent->name,
			 parameter->name);
	else if (is_ours(parameter->name))
		snprintf(error, FENCING_LINE_MAX,
			 "parameter '%s' is set automatically; omit it", parameter->name);
	else if (!fits(p, parameter->value, &allowed))
		snprintf(error, FENCING_LINE_MAX, "parameter '%s' is '%.60s'; allowed: %s",
			 parameter->name, parameter->secret ? "(secret)" : parameter->value,
			 allowed);
	else
		return 0;
	return -EINVAL;
}

static const char *value_of(const struct agent *agent, const char *name)
{
	for (unsigned i = 0; *name && i < agent->n; i++)
		if (strcmp(agent->parameters[i].name, name) == 0)
			return agent->parameters[i].value;
	return NULL;
}

/*
 * An agent that does not know plugs ignores them, and switches the one machine that it has,
 * whichever node is meant.  The agents for BMCs have the parameter, but read it only with
 * port_as_ip, as the BMC's address.
 */
static int plug_check(const struct metadata *metadata, const struct agent *agent,
		      char error[FENCING_LINE_MAX])
{
	const char *as_ip = value_of(agent, "port_as_ip");

	if (find(metadata, "plug") || find(metadata, "port")) {
		if (!find(metadata, "port_as_ip") || (as_ip && among("|1|yes|on|true|", as_ip)))
			return 0;
		snprintf(error, FENCING_LINE_MAX,
			 "%s ignores plugs unless port_as_ip is 1; give each node a fence device "
			 "of its own",
			 agent->name);
	} else {
		snprintf(error, FENCING_LINE_MAX,
			 "%s has no plugs; give each node a fence device of its own", agent->name);
	}
	return -EINVAL;
}

int metadata_check(const struct metadata *metadata, const struct agent *agent, bool plug,
		   char error[FENCING_LINE_MAX])
{
	if (!metadata->has_off || !metadata->has_status || metadata->cuts_only) {
		snprintf(error, FENCING_LINE_MAX, "%s %s; an agent that powers the node off is required",
			 agent->name,
			 metadata->cuts_only ? "cuts storage or network and leaves the node running"
			 : metadata->has_off
				 ? "has no status action, so a power-off cannot be confirmed"
				 : "has no off action");
		return -EINVAL;
	}
	if (plug && plug_check(metadata, agent, error) < 0)
		return -EINVAL;
	for (unsigned i = 0; i < agent->n; i++)
		if (one_check(metadata, agent, &agent->parameters[i], error) < 0)
			return -EINVAL;
	for (unsigned i = 0; i < metadata->n; i++) {
		const struct metadata_parameter *p = &metadata->parameters[i];

		if (p->required && !is_ours(p->name) && !value_of(agent, p->name) &&
		    !value_of(agent, p->obsoletes)) {
			snprintf(error, FENCING_LINE_MAX, "%s needs parameter '%s' (%.100s)",
				 agent->name, p->name, p->about);
			return -EINVAL;
		}
	}
	return 0;
}
