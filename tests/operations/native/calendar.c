/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Preloaded where a test moves the nodes' wall clock (Native.date_set).  The offset is in a shared
 * mapping, because the vmm's sandbox forbids opening a file later, as libfaketime would.
 * The monotonic clocks and the kernel's file times keep their pace.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define WALL_MIN_S 1000000000 /* no monotonic clock is this far */

static const int64_t none;
static const volatile int64_t *offset_s = &none;
static int (*libc_clock_gettime)(clockid_t, struct timespec *);

__attribute__((constructor)) static void calendar_open(void)
{
	const int fd = open("/usr/lib/operations-calendar", O_RDONLY | O_CLOEXEC);
	const void *map = mmap(NULL, sizeof(*offset_s), PROT_READ, MAP_SHARED, fd, 0);

	if (map != MAP_FAILED)
		offset_s = map;
	if (fd >= 0)
		close(fd);
	libc_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t id, struct timespec *tp)
{
	const int rc = libc_clock_gettime ? libc_clock_gettime(id, tp)
					  : (int)syscall(SYS_clock_gettime, id, tp);

	if (rc == 0 && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE))
		tp->tv_sec += *offset_s;
	return rc;
}

int gettimeofday(struct timeval *tv, void *tz)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	TIMESPEC_TO_TIMEVAL(tv, &now);
	return 0;
}

time_t time(time_t *timer)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	if (timer)
		*timer = now.tv_sec;
	return now.tv_sec;
}

/* The kernel compares a deadline with its own wall clock. */
static struct timespec for_kernel(const struct timespec *deadline)
{
	return (struct timespec){ deadline->tv_sec - *offset_s, deadline->tv_nsec };
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
			   const struct timespec *abstime)
{
	const struct timespec wall = for_kernel(abstime);

	if (abstime->tv_sec < WALL_MIN_S)
		return pthread_cond_clockwait(cond, mutex, CLOCK_MONOTONIC, abstime);
	return pthread_cond_clockwait(cond, mutex, CLOCK_REALTIME, &wall);
}

int sem_timedwait(sem_t *sem, const struct timespec *abstime)
{
	const struct timespec wall = for_kernel(abstime);

	return sem_clockwait(sem, CLOCK_REALTIME, &wall);
}
