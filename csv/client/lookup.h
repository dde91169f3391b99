/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Attributes and names: from the cache where a lease allows it, and otherwise from the owner. */
#ifndef CSV_CLIENT_LOOKUP_H
#define CSV_CLIENT_LOOKUP_H

#include "csv/vol.h"

/* name NULL: the attributes of fh itself. Returns as csv_call(). */
int csv_lookup(struct csv_vol *v, struct csv_fh fh, const char *name, struct csv_attr *ret_attr);

#endif
