/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Adds the types of types.h and the VM settings to the OpenAPI document. Runs at build time. */
#ifndef CON_SCHEMA_H
#define CON_SCHEMA_H

#include <jansson.h>

/* Aborts on a malformed row of types.h. */
void con_schema_add(json_t *document);

#endif
