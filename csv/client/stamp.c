/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See stamp.h. */
#include "csv/client/stamp.h"

#include "common/cl_time.h"
#include "csv/client/client.h"

#define PERIOD_MS 2000u

/* Under n->stamping. No layout has number 0, so the return only reports the write. */
static int stamp(struct csv_vol *v, struct csv_inode *n)
{
	struct csv_rpc_msg m = { .fh = n->fh, .flags = CSV_IO_WROTE }, r;
	int rc = csv_call(v, CSV_OP_LAYOUTRETURN, &m, &r);

	n->stamped_ms = rc ? 0 : cl_now_ms();
	return rc;
}

int csv_stamp_write(struct csv_vol *v, struct csv_inode *n)
{
	int rc = 0;

	if (v->d->level < CSVD_LEVEL_R4)
		return 0;
	if (!n->stamped_ms) {
		pthread_mutex_lock(&n->stamping);
		rc = n->stamped_ms ? 0 : stamp(v, n);
		pthread_mutex_unlock(&n->stamping);
	}
	n->unstamped = true;
	v->writes_seen = true;
	return rc;
}

bool csv_stamp_due(const struct csv_inode *n)
{
	const uint64_t stamped_ms = n->stamped_ms;

	return stamped_ms ? cl_now_ms() >= stamped_ms + PERIOD_MS : n->unstamped;
}

void csv_stamp_renew(struct csv_vol *v, struct csv_inode *n)
{
	pthread_mutex_lock(&n->stamping);
	if (atomic_exchange(&n->unstamped, false))
		(void)stamp(v, n);
	else
		n->stamped_ms = 0;
	pthread_mutex_unlock(&n->stamping);
}

int csv_stamp_setattr(struct csv_vol *v, struct csv_inode *n, const struct csv_rpc_msg *m,
		      struct csv_rpc_msg *ret_reply)
{
	int rc;

	if (!(m->flags & CSV_SET_MTIME))
		return csv_call(v, CSV_OP_SETATTR, m, ret_reply);
	pthread_mutex_lock(&n->stamping);
	pthread_rwlock_wrlock(&n->io);
	n->wrote = false;
	n->unstamped = false;
	n->stamped_ms = 0;
	pthread_rwlock_unlock(&n->io);
	rc = csv_call(v, CSV_OP_SETATTR, m, ret_reply);
	pthread_mutex_unlock(&n->stamping);
	return rc;
}
