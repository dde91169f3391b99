/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fence devices for fencing/, and their secrets; see power.h. */
#include "clusterd/system/power.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "fencing/secrets.h"

#define SECRETS_MAX (FENCING_PARAMETERS_MAX * (CL_NAME_MAX + FENCING_VALUE_MAX))

/* Lines NAME=VALUE of the copy, which is cut up for it. */
static unsigned parameters_cut(char *text, struct fencing_parameter *list)
{
	unsigned n = 0;

	for (char *line = strsep(&text, "\n"); line; line = strsep(&text, "\n")) {
		char *value = strchr(line, '=');

		if (!value || n == FENCING_PARAMETERS_MAX)
			continue;
		*value++ = '\0';
		list[n++] = (struct fencing_parameter){ line, value };
	}
	return n;
}

void cd_power_add(struct cd_power *power, const struct core_device_config *config, core_nodes seen_on)
{
	unsigned i = power->n++;
	struct core_device_config *c = &power->configs[i];
	unsigned plugs = 0;

	*c = *config;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (c->nodes & CORE_NODE_BIT(id))
			power->plugs[i][plugs++] = (struct fencing_plug){
				.node = power->names[id],
				.plug = c->plugs[id - 1][0] ? c->plugs[id - 1] : NULL,
				.seen_on = (seen_on & CORE_NODE_BIT(id)) != 0,
			};
	power->devices[i] = (struct fencing_device){
		.name = c->name,
		.agent = c->agent,
		.parameters = power->parameters[i],
		.n_parameters = parameters_cut(c->parameters, power->parameters[i]),
		.nodes = power->plugs[i],
		.n_nodes = plugs,
		.level = c->level,
		.timeout_ms = c->timeout_ms,
		.delay_ms = c->delay_ms,
	};
}

struct cd_power *cd_power_copy(const struct core_state *st, uint8_t self, core_nodes nodes)
{
	struct cd_power *power = calloc(1, sizeof(*power));

	if (!power)
		abort();
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		memcpy(power->names[id], st->nodes[id].name, CL_NAME_MAX);
		if (id != self && (st->members & CORE_NODE_BIT(id)))
			memcpy(power->addresses[id], st->nodes[id].address, CORE_ADDRESS_MAX);
	}
	for (uint8_t i = 0; i < st->device_count; i++) {
		const struct core_device *d = &st->devices[i];

		if (d->config.name[0] && (d->config.nodes & nodes))
			cd_power_add(power, &d->config, d->seen_on);
	}
	cd_path_program(power->program, sizeof(power->program), "fence-agent");
	cd_path(power->secrets_dir, sizeof(power->secrets_dir), CD_DIR_STATE, "fence");
	power->cancel_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	power->way = (struct fencing_way){ power->program, power->secrets_dir, power->cancel_fd };
	return power;
}

void cd_power_call_off(struct cd_power *power)
{
	if (power->cancel_fd >= 0)
		(void)eventfd_write(power->cancel_fd, 1);
}

void cd_power_free(struct cd_power *power)
{
	if (power && power->cancel_fd >= 0)
		close(power->cancel_fd);
	free(power);
}

/* ---- secrets -------------------------------------------------------------------------------- */

static void secret_path(char path[CD_PATH_MAX], const char *device, const char *kind)
{
	cd_path(path, CD_PATH_MAX, CD_DIR_STATE, "fence/%s.%s", device, kind);
}

static bool is_there(const char *device, uint64_t id)
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[CD_PATH_MAX];
	uint64_t found = 0;

	if (!cl_name_valid(device))
		return false;
	secret_path(path, device, "id");
	return cd_file_read(path, 32, &text, NULL) == 0 && sscanf(text, "%" SCNx64, &found) == 1 && found == id;
}

bool cd_power_secrets_there(const struct core_device_config *config)
{
	return !config->secrets || is_there(config->name, config->secrets);
}

void cd_power_secrets_remove(const char *device)
{
	char path[CD_PATH_MAX];

	secret_path(path, device, "id");
	unlink(path);
	secret_path(path, device, "secret");
	unlink(path);
}

/* The id last: where it is, the secrets are. */
int cd_power_secrets_write(const struct core_device_config *config, const struct fencing_parameter *list,
			   unsigned n, char error[FENCING_LINE_MAX])
{
	char dir[CD_PATH_MAX], path[CD_PATH_MAX], id[32];
	int rc;

	cd_path(dir, sizeof(dir), CD_DIR_STATE, "fence");
	rc = cd_path_mkdirs(dir, 0700);
	if (rc < 0) {
		snprintf(error, FENCING_LINE_MAX, "cannot create %.150s: %s", dir, strerror(-rc));
		return rc;
	}
	cd_power_secrets_remove(config->name);
	rc = fencing_secrets_write(dir, config->name, list, n, error);
	if (rc < 0)
		return rc;
	snprintf(id, sizeof(id), "%016" PRIx64 "\n", config->secrets);
	secret_path(path, config->name, "id");
	rc = cd_file_write(path, 0600, id, strlen(id));
	if (rc < 0)
		snprintf(error, FENCING_LINE_MAX, "cannot write %.150s: %s", path, strerror(-rc));
	return rc;
}

int cd_power_secrets_give(const char *device, uint64_t id, char **ret_text)
{
	char path[CD_PATH_MAX];

	if (!id || !is_there(device, id))
		return -ENOENT;
	secret_path(path, device, "secret");
	return cd_file_read(path, SECRETS_MAX, ret_text, NULL);
}

int cd_power_secrets_take(const struct core_device_config *config, const char *text,
			  char error[FENCING_LINE_MAX])
{
	struct fencing_parameter list[FENCING_PARAMETERS_MAX];
	char *copy = strdup(text);
	int rc;

	if (!copy)
		abort();
	rc = cd_power_secrets_write(config, list, parameters_cut(copy, list), error);
	explicit_bzero(copy, strlen(text));
	free(copy);
	return rc;
}
