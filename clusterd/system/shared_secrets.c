/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See shared_secrets.h. */
#include "clusterd/system/shared_secrets.h"

#include <stdio.h>

#include "common/cl_cleanup.h"

void cd_shared_secrets_name(uint64_t id, struct core_device_config *ret)
{
	memset(ret, 0, sizeof(*ret));
	snprintf(ret->name, sizeof(ret->name), CD_SHARED_SECRETS_PREFIX "%016lx", id);
	ret->secrets = id;
}

json_t *cd_shared_secrets_read(uint64_t id)
{
	struct core_device_config file;
	char *text = NULL;
	json_t *secrets;

	cd_shared_secrets_name(id, &file);
	if (cd_power_secrets_give(file.name, id, &text) < 0)
		return NULL;
	secrets = json_object();
	for (const char *line = text, *end; (end = strchr(line, '\n')); line = end + 1) {
		const char *sign = memchr(line, '=', (size_t)(end - line));

		if (sign)
			json_object_setn_new(secrets, line, (size_t)(sign - line),
					     json_stringn(sign + 1, (size_t)(end - sign - 1)));
	}
	cl_secret_free(text);
	return secrets;
}

int cd_shared_secrets_write(uint64_t id, json_t *secrets, char error[FENCING_LINE_MAX])
{
	struct fencing_parameter list[FENCING_PARAMETERS_MAX];
	struct core_device_config file;
	unsigned count = 0;

	for (void *at = json_object_iter(secrets); at && count < FENCING_PARAMETERS_MAX;
	     at = json_object_iter_next(secrets, at))
		list[count++] =
			(struct fencing_parameter){ json_object_iter_key(at),
						    json_string_value(json_object_iter_value(at)) };
	cd_shared_secrets_name(id, &file);
	return cd_power_secrets_write(&file, list, count, error);
}

void cd_shared_secrets_remove(uint64_t id)
{
	struct core_device_config file;

	cd_shared_secrets_name(id, &file);
	cd_power_secrets_remove(file.name);
}

uint64_t cd_target_secrets_new_id(const char *location)
{
	return CD_TARGET_SECRETS_NEW |
	       cl_hash64(0, location, strlen(location)) % CD_TARGET_SECRETS_NEW;
}
