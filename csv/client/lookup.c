/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See lookup.h. csv_call() fills the cache from every reply. */
#include "csv/client/lookup.h"

#include <errno.h>
#include <stdio.h>

#include "common/cl_time.h"
#include "csv/client/cache.h"
#include "csv/client/client.h"

static int owner_ask(struct csv_vol *v, struct csv_fh fh, const char *name, bool list,
		     struct csv_attr *ret_attr)
{
	struct csv_rpc_msg m = { .fh = fh, .len = CSV_RPC_DATA_MAX }, r;
	int rc;

	/* With all names known, the creation of a file needs no lookup at the owner. */
	if (list)
		(void)csv_call(v, CSV_OP_READDIR, &m, &r);
	(void)snprintf(m.name, sizeof(m.name), "%s", name ? name : "");
	rc = csv_call(v, name ? CSV_OP_LOOKUP : CSV_OP_GETATTR, &m, &r);
	if (!rc)
		*ret_attr = r.attr;
	return rc;
}

int csv_lookup(struct csv_vol *v, struct csv_fh fh, const char *name, struct csv_attr *ret_attr)
{
	enum csv_cached cached = CSV_CACHED_UNKNOWN;

	pthread_mutex_lock(&v->lock);
	if (csv_state_active(&v->state))
		cached = csv_cache_find(v->cache, fh, name, cl_clock_ms(CLOCK_BOOTTIME), ret_attr);
	pthread_mutex_unlock(&v->lock);
	if (cached != CSV_CACHED_FOUND && cached != CSV_CACHED_ABSENT)
		return owner_ask(v, fh, name, cached == CSV_CACHED_UNLISTED, ret_attr);
	v->counts.cache_hits++;
	return cached == CSV_CACHED_FOUND ? 0 : -ENOENT;
}
