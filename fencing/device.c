/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a fence device may look like; see fencing.h.  Pure. */
#include "fencing/fencing.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static const char name_bytes[] =
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";

#define refuse(...) (snprintf(error, FENCING_LINE_MAX, __VA_ARGS__), -EINVAL)

const struct fencing_plug *fencing_device_plug(const struct fencing_device *device,
					       const char *node)
{
	for (unsigned i = 0; i < device->n_nodes; i++)
		if (strcmp(device->nodes[i].node, node) == 0)
			return &device->nodes[i];
	return NULL;
}

bool fencing_name_is_secret(const char *name)
{
	static const char *const secrets[] = { "community",  "hexadecimal_kg", "secret_key",
					       "access_key", "apikey",	       "token" };
	size_t len = strlen(name);

	if (len > 7 && strcmp(name + len - 7, "_script") == 0)
		return false; /* the path of a program that prints it */
	for (unsigned i = 0; i < CL_ARRAY_LEN(secrets); i++)
		if (strcmp(name, secrets[i]) == 0)
			return true;
	return strstr(name, "passw") != NULL;
}

int fencing_parameter_valid(const struct fencing_parameter *p, char error[FENCING_LINE_MAX])
{
	size_t len = strnlen(p->value, FENCING_VALUE_MAX), name_len = strlen(p->name);

	for (const char *c = p->name; *c; c++)
		if (!strchr(name_bytes, *c))
			name_len = 0;
	if (!name_len || name_len >= CL_NAME_MAX)
		return refuse(
			"'%.60s' is not a valid parameter name; allowed: 1 to 63 of a-z A-Z 0-9 _ . -",
			p->name);
	if (!len || len == FENCING_VALUE_MAX)
		return refuse("parameter '%s' has a value of %s; allowed: 1 to %u bytes", p->name,
			      len ? "too many bytes" : "0 bytes", FENCING_VALUE_MAX - 1);
	for (const char *c = p->value; *c; c++)
		if ((unsigned char)*c < ' ' || *c == 0x7f)
			return refuse("parameter '%s' has a control character in its value",
				      p->name);
	/* agents read lines and tidy them up */
	if (p->value[len - 1] == ' ' || (len > 1 && p->value[0] == '"' && p->value[len - 1] == '"'))
		return refuse("parameter '%s' ends with a blank or is in double quotes, which "
			      "fence agents strip",
			      p->name);
	if (strncmp(p->name, "verbose", 7) == 0 || strncmp(p->name, "debug", 5) == 0)
		return refuse(
			"parameter '%s' is refused: agents then log what they send, secrets too",
			p->name);
	if (strcmp(p->name, "missing_as_off") == 0)
		return refuse(
			"parameter 'missing_as_off' is refused: a plug that does not exist would "
			"count as off");
	if (strncmp(p->value, "lrm://", 6) == 0)
		return refuse("parameter '%s' begins with lrm://, which libcrmservice replaces",
			      p->name);
	return 0;
}

static int numbers_valid(const struct fencing_device *d, char error[FENCING_LINE_MAX])
{
	if (d->level < 1 || d->level > FENCING_LEVELS_MAX)
		return refuse("level is %u; allowed: 1 to %u", d->level, FENCING_LEVELS_MAX);
	if (d->timeout_ms < FENCING_TIMEOUT_MS_MIN || d->timeout_ms > FENCING_TIMEOUT_MS_MAX)
		return refuse("time limit is %u ms; allowed: %u to %u", d->timeout_ms,
			      FENCING_TIMEOUT_MS_MIN, FENCING_TIMEOUT_MS_MAX);
	if (d->delay_ms > FENCING_DELAY_MS_MAX)
		return refuse("delay is %u ms; allowed: 0 to %u", d->delay_ms,
			      FENCING_DELAY_MS_MAX);
	return 0;
}

static int nodes_valid(const struct fencing_device *d, char error[FENCING_LINE_MAX])
{
	if (d->n_nodes < 1 || d->n_nodes > CL_NODES_MAX)
		return refuse("fence device '%s' is for %u nodes; allowed: 1 to %u", d->name,
			      d->n_nodes, CL_NODES_MAX);
	for (unsigned i = 0; i < d->n_nodes; i++) {
		const struct fencing_plug *p = &d->nodes[i];
		struct fencing_parameter plug = { "plug", p->plug };

		if (!cl_name_valid(p->node))
			return refuse("'%.60s' is not a valid node name", p->node);
		if (fencing_device_plug(d, p->node) != p)
			return refuse("node '%s' is specified twice", p->node);
		if (p->plug && fencing_parameter_valid(&plug, error) < 0)
			return -EINVAL;
		if (!p->plug && d->n_nodes > 1)
			return refuse("fence device '%s' is for %u nodes; each needs its plug",
				      d->name, d->n_nodes);
		for (unsigned k = 0; k < i; k++)
			if (strcmp(d->nodes[k].plug, p->plug) == 0)
				return refuse("nodes '%s' and '%s' have the same plug '%.60s'",
					      d->nodes[k].node, p->node, p->plug);
	}
	return 0;
}

int fencing_device_valid(const struct fencing_device *d, char error[FENCING_LINE_MAX])
{
	if (!cl_name_valid(d->name))
		return refuse("'%.60s' is not a valid fence device name; allowed: 1 to 63 of a-z "
			      "A-Z 0-9 . _ -",
			      d->name);
	if (!cl_name_valid(d->agent) || strncmp(d->agent, "fence_", 6) != 0)
		return refuse("'%.60s' is not a fence agent; their names begin with fence_", d->agent);
	if (d->n_parameters > FENCING_PARAMETERS_MAX)
		return refuse("fence device '%s' has %u parameters; allowed: %u", d->name,
			      d->n_parameters, FENCING_PARAMETERS_MAX);
	for (unsigned i = 0; i < d->n_parameters; i++) {
		const struct fencing_parameter *p = &d->parameters[i];

		if (fencing_parameter_valid(p, error) < 0)
			return -EINVAL;
		if (fencing_name_is_secret(p->name))
			return refuse("parameter '%s' is a secret and does not belong in the "
				      "configuration",
				      p->name);
		for (unsigned k = 0; k < i; k++)
			if (strcmp(p->name, d->parameters[k].name) == 0)
				return refuse("parameter '%s' is given twice", p->name);
	}
	if (numbers_valid(d, error) < 0)
		return -EINVAL;
	return nodes_valid(d, error);
}

/* -- several devices -------------------------------------------------------------------- */

static const char *value_of(const struct fencing_device *d, const char *name)
{
	for (unsigned i = 0; i < d->n_parameters; i++)
		if (strcmp(d->parameters[i].name, name) == 0)
			return d->parameters[i].value;
	return NULL;
}

/* Every parameter of a is the same in b, but for who logs in. */
static bool same_parameters(const struct fencing_device *a, const struct fencing_device *b)
{
	for (unsigned i = 0; i < a->n_parameters; i++) {
		const char *name = a->parameters[i].name, *value = value_of(b, name);

		if (strcmp(name, "username") != 0 && strcmp(name, "login") != 0 &&
		    (!value || strcmp(value, a->parameters[i].value) != 0))
			return false;
	}
	return true;
}

static int pair_valid(const struct fencing_device *a, const struct fencing_device *b,
		      char error[FENCING_LINE_MAX])
{
	if (strcmp(a->name, b->name) == 0)
		return refuse("there are two fence devices '%s'", a->name);
	if (strcmp(a->agent, b->agent) != 0 || !same_parameters(a, b) || !same_parameters(b, a))
		return 0;
	for (unsigned i = 0; i < a->n_nodes; i++)
		for (unsigned k = 0; k < b->n_nodes; k++) {
			const struct fencing_plug *p = &a->nodes[i], *q = &b->nodes[k];

			if (strcmp(p->node, q->node) != 0 && !p->plug == !q->plug &&
			    (!p->plug || strcmp(p->plug, q->plug) == 0))
				return refuse(
					"fence devices '%.40s' and '%.40s' switch the same plug, "
					"one for node '%.40s', one for '%.40s'",
					a->name, b->name, p->node, q->node);
		}
	return 0;
}

int fencing_devices_valid(const struct fencing_device *devices, unsigned n,
			  char error[FENCING_LINE_MAX])
{
	if (n > FENCING_DEVICES_MAX)
		return refuse("%u fence devices; allowed: %u", n, FENCING_DEVICES_MAX);
	for (unsigned i = 0; i < n; i++) {
		if (fencing_device_valid(&devices[i], error) < 0)
			return -EINVAL;
		for (unsigned k = 0; k < i; k++)
			if (pair_valid(&devices[k], &devices[i], error) < 0)
				return -EINVAL;
	}
	return 0;
}
