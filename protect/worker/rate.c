/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Bandwidth limits. The workers share the time until which the link is booked. */
#include <stdatomic.h>
#include <sys/mman.h>

#include "clusterd/core/protect/syntax.h"
#include "protect/worker/worker.h"

#define BURST_US 100000u

static _Atomic uint64_t *booked_us;
static uint64_t bytes_per_s;

int pr_rate_open(const char *kind, const char *name)
{
	const char *directory = pr_format("%s/protect", cd_path_dir(CD_DIR_RUN));
	CL_CLEANUP_CLOSE int fd = cd_path_mkdirs(directory, 0700) < 0
					  ? -1
					  : open(pr_format("%s/rate:%s:%s", directory, kind, name),
						 O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	void *page =
		fd < 0 || ftruncate(fd, sizeof(*booked_us)) < 0
			? MAP_FAILED
			: mmap(NULL, sizeof(*booked_us), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	if (page == MAP_FAILED)
		return pr_errno(directory);
	booked_us = page;
	return 0;
}

void pr_rate_set(const char *limits, uint64_t nodes)
{
	const time_t now = time(NULL);
	struct tm local;
	const int64_t rate =
		localtime_r(&now, &local) ? core_rate_at(limits, (unsigned)local.tm_hour) : 0;

	bytes_per_s = rate > 0 ? (uint64_t)rate / MAX(nodes, 1) + 1 : 0;
}

void pr_rate_wait(size_t bytes)
{
	const uint64_t now_us = cl_now_ms() * 1000;
	uint64_t from_us = 0, until_us;

	if (!bytes_per_s || !booked_us)
		return;
	do
		until_us = MAX(from_us, now_us - BURST_US) + bytes * 1000000 / bytes_per_s;
	while (!atomic_compare_exchange_weak(booked_us, &from_us, until_us));
	if (until_us > now_us)
		poll(NULL, 0, (int)((until_us - now_us) / 1000));
}
