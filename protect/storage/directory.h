/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The backend for a directory, local or on a share. Callers use pr_backend_open(). */
#ifndef PROTECT_DIRECTORY_H
#define PROTECT_DIRECTORY_H

#include "protect/storage/backend.h"

int pr_directory_backend_open(const struct pr_backend_config *config,
			      struct pr_backend **ret_backend);

#endif
