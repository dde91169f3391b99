/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Turns another hypervisor's display name into a VM name, independently of the locale.  Pure. */
#ifndef CL_NAME_H
#define CL_NAME_H

#include "common/cl_types.h"

/* Writes a valid name.  If nothing is left of the text, `out` stays unchanged. */
void cl_name_derive(const char *text, char out[CL_NAME_MAX]);
/* The name for another system's object: derived from its title, else from its ID, else empty. */
void cl_name_suggest(const char *title, const char *id, char out[CL_NAME_MAX]);

#endif
