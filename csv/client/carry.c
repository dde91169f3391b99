/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See carry.h. */
#include "csv/client/carry.h"

#include "common/cl_time.h"

#define OFFER_MS 5u

bool csv_carry_offer(struct csv_vol *v, const struct csv_inode *inode)
{
	const struct timespec until = cl_now_after_ms(OFFER_MS);
	struct csv_carried carried = { .fh = inode->fh };

	pthread_mutex_lock(&v->lock);
	/* Only the connection to a remote owner at level 10 has a cache. */
	if (!v->cache || v->carried) {
		pthread_mutex_unlock(&v->lock);
		return false;
	}
	v->carried = &carried;
	/* A new open of the file waits for this close, and sends no request meanwhile. */
	while (v->carried == &carried && inode->opens == 1 &&
	       pthread_cond_timedwait(&v->cond, &v->lock, &until) == 0)
		;
	if (v->carried == &carried) {
		v->carried = NULL;
		carried.ended = true;
	}
	while (!carried.ended)
		pthread_cond_wait(&v->cond, &v->lock);
	pthread_mutex_unlock(&v->lock);
	return carried.closed;
}

struct csv_carried *csv_carry_take(struct csv_vol *v, enum csv_rpc_op op)
{
	struct csv_carried *carried;

	if (!csv_op_carries_close(op))
		return NULL;
	pthread_mutex_lock(&v->lock);
	carried = v->carried;
	v->carried = NULL;
	pthread_mutex_unlock(&v->lock);
	return carried;
}

void csv_carry_end(struct csv_vol *v, struct csv_carried *carried, bool closed)
{
	pthread_mutex_lock(&v->lock);
	carried->closed = closed;
	carried->ended = true;
	pthread_cond_broadcast(&v->cond);
	pthread_mutex_unlock(&v->lock);
}
