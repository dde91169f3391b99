/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See trim.h. */
#include "csv/trim.h"

#include <errno.h>
#include <string.h>

#include "common/cl_log.h"
#include "common/cl_time.h"
#include "csv/owner/owner.h"

#define FREED_BYTES (64u << 20) /* start a pass */
#define EVERY_MS    86400000u	/* for space that was freed and allocated between two calls */
#define REST_FACTOR 100u /* allocations in a group wait for its discard: 1% of the time at most */

void csv_trim_step(struct csv_vol *v, struct csv_trim *trim, uint64_t free_bytes)
{
	uint64_t now_ms = cl_now_ms();
	int rc;

	if (!trim->began_ms)
		trim->began_ms = now_ms;
	else if (free_bytes > trim->free_bytes)
		trim->freed_bytes += free_bytes - trim->free_bytes;
	trim->free_bytes = free_bytes;
	if (!v->d->posix || now_ms < trim->rest_until_ms) /* from functional level 9 */
		return;
	if (!trim->running &&
	    (trim->freed_bytes >= FREED_BYTES || now_ms - trim->began_ms >= EVERY_MS))
		*trim = (struct csv_trim){ .free_bytes = free_bytes,
					   .began_ms = now_ms,
					   .running = true };
	if (!trim->running)
		return;
	pthread_rwlock_rdlock(&v->owner_lock);
	rc = v->owner ? csv_owner_trim(v->owner, trim->part) : -ERANGE;
	pthread_rwlock_unlock(&v->owner_lock);
	trim->rest_until_ms = now_ms + (cl_now_ms() - now_ms) * REST_FACTOR;
	trim->part += rc == 0;
	trim->running = rc == 0 || rc == -EAGAIN;
	if (!trim->running && rc != -ERANGE && rc != -EOPNOTSUPP)
		cl_warning("volume %s: cannot discard the free space: %s", v->name, strerror(-rc));
}
