/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See buf.h. */
#include "csv/rpc/buf.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>

#define BUF_BYTES (CSV_BUF_BYTES + CSV_RPC_HEADER_BYTES)
#define HUGE_PAGE (2u << 20)

_Static_assert(BUF_BYTES <= HUGE_PAGE, "a buffer fits one huge page");

static __thread void *bufs[CSV_BUF_COUNT];
static pthread_key_t bufs_key;
static pthread_once_t bufs_once = PTHREAD_ONCE_INIT;

static void bufs_free(void *arg __attribute__((unused)))
{
	for (unsigned i = 0; i < CSV_BUF_COUNT; i++) {
		free(bufs[i]);
		bufs[i] = NULL;
	}
}

static void bufs_init(void)
{
	if (pthread_key_create(&bufs_key, bufs_free))
		abort();
}

/* A write from a huge page is pinned in one step, and reaches the block layer as one segment. */
static void *buf_new(bool huge)
{
	void *buf;

	if (posix_memalign(&buf, huge ? HUGE_PAGE : 4096, huge ? HUGE_PAGE : BUF_BYTES))
		abort();
	if (huge)
		(void)madvise(buf, HUGE_PAGE, MADV_HUGEPAGE);
	return buf;
}

void *csv_thread_buf(enum csv_buf which)
{
	if (!bufs[which]) {
		pthread_once(&bufs_once, bufs_init);
		bufs[which] = buf_new(which == CSV_BUF_FUSE);
		pthread_setspecific(bufs_key, bufs);
	}
	return bufs[which];
}
