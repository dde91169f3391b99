/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * LUN resets from several threads.  The kernel is a stand-in: like Linux, it refuses a reset with
 * EAGAIN while another one runs on the same SCSI host (scsi_ioctl_block_when_processing_errors()).
 */
#include "scsi3pr/disk.h"
#include "scsi3pr/transport.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <pthread.h>
#include <scsi/sg.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <unistd.h>

enum { LUNS = 8, HOSTS = 2 };

static _Thread_local int own_host;
static atomic_bool in_reset[HOSTS], host0_hangs;
static atomic_uint refusals, finished[HOSTS];

/* The linker's --wrap gives the name. */
int kernel_ioctl(int fd, unsigned long request, ...) __asm__("__wrap_ioctl");

int kernel_ioctl(int fd, unsigned long request, ...)
{
	va_list ap;

	if (request == SG_GET_VERSION_NUM) {
		va_start(ap, request);
		*va_arg(ap, int *) = 30527;
		va_end(ap);
		return 0;
	}
	if (atomic_exchange(&in_reset[own_host], true)) {
		refusals++;
		errno = EAGAIN;
		return -1;
	}
	do
		usleep(1000);
	while (own_host == 0 && host0_hangs);
	in_reset[own_host] = false;
	return 0;
}

int scsi3pr_disk_initiator(const char *path)
{
	return own_host;
}

static int reset(int host)
{
	const struct scsi3pr_transport *transport;
	char error[SCSI3PR_TEXT_MAX];
	void *ctx;
	int ret;

	own_host = host;
	ret = scsi3pr_sgio_open("/dev/null", &transport, &ctx, error);
	if (ret < 0)
		return ret;
	ret = transport->reset(ctx, 1000);
	transport->close(ctx);
	finished[host] += ret == 0;
	return ret;
}

static void *host0_reset(void *arg)
{
	(void)reset(0);
	return NULL;
}

static void test_turns(void)
{
	pthread_t threads[LUNS];

	host0_hangs = true;
	for (unsigned i = 0; i < LUNS; i++)
		CU_ASSERT_FATAL(pthread_create(&threads[i], NULL, host0_reset, NULL) == 0);
	while (!in_reset[0])
		usleep(1000);
	/* A reset that hangs does not hold up another host. */
	CU_ASSERT_EQUAL(reset(1), 0);
	host0_hangs = false;
	for (unsigned i = 0; i < LUNS; i++)
		pthread_join(threads[i], NULL);
	CU_ASSERT(finished[0] == LUNS && refusals == 0);
}

static void test_other_process(void)
{
	in_reset[1] = true;
	CU_ASSERT_EQUAL(reset(1), -EAGAIN);
	in_reset[1] = false;
	CU_ASSERT_EQUAL(reset(1), 0);
}

UNIT_MAIN("transport_sgio", { "the resets of a host take turns", test_turns },
	  { "a reset by another process", test_other_process })
