/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides when an effect on a disk's file is given up instead of repeated. */
#ifndef CLUSTERD_CORE_FILE_ERROR_H
#define CLUSTERD_CORE_FILE_ERROR_H

#include <errno.h>

#include "clusterd/core/core.h"

/* The path or the image itself is wrong, so a later attempt would fail in the same way. */
static inline bool core_file_error_final(const struct core_state *st,
					 const struct core_result *result)
{
	uint16_t code = result->code;

	return st->level >= CORE_LEVEL_R3 && result->outcome == CL_FAILED &&
	       (code == ENOENT || code == EISDIR || code == ENOTDIR || code == ENAMETOOLONG ||
		code == EINVAL || code == EBADMSG || code == EOPNOTSUPP);
}

#endif
