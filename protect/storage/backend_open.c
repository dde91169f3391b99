/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Selects the backend for a location. */
#include "protect/storage/directory.h"
#include "protect/storage/s3/s3.h"

bool pr_location_is_s3(const char *location)
{
	return !strncasecmp(location, "s3:", 3);
}

int pr_backend_open(const struct pr_backend_config *config, struct pr_backend **ret_backend)
{
	*ret_backend = NULL;
	if (pr_location_is_s3(config->location))
		return s3_backend_open(config, ret_backend);
	if (config->location[0] == '/')
		return pr_directory_backend_open(config, ret_backend);
	return pr_fail(-EINVAL, "location '%s': expected an absolute directory or s3:HOST/BUCKET",
		       config->location);
}
