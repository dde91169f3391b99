// SPDX-License-Identifier: GPL-2.0-or-later
#include "tests/lab/guest/load.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_time.h"

#define DEPTH_MAX  32u
#define SPAN_BYTES (64u << 20) /* of a disk */
#define MIB	   (1u << 20)
#define STRIDE_BYTES (20011ull << 16) /* a prime number of QEMU's clusters */
#define TICK_MS	   20

static void line_read(int fd, char *out, size_t cap_bytes)
{
	size_t n = 0;

	while (n + 1 < cap_bytes && read(fd, out + n, 1) == 1 && out[n] != '\n')
		n++;
	out[n] = '\0';
}

/* With disk_bytes, no place is used twice, in later runs either. */
static uint64_t offset_next(uint64_t bytes, uint64_t sent, uint64_t disk_bytes)
{
	static uint64_t used;

	if (disk_bytes)
		return used++ * STRIDE_BYTES % disk_bytes;
	return (bytes < MIB ? (uint64_t)random() : sent) % (SPAN_BYTES / bytes) * bytes;
}

/* Keeps the requests in flight for that long.  Requests a second, or -errno.  First writes include their flush. */
static double requests_run(struct iocb *cbs, unsigned depth, unsigned ms, uint64_t disk_bytes, uint64_t *ret_requests)
{
	const uint64_t bytes = cbs[0].aio_nbytes, begin_ns = cl_now_ns();
	struct io_event events[DEPTH_MAX];
	struct iocb *free_ones[DEPTH_MAX];
	uint64_t done = 0, sent = 0, took_ns = 0;
	aio_context_t context = 0;
	long n = depth;
	int err = 0;

	if (syscall(SYS_io_setup, depth, &context) < 0)
		return -errno;
	for (unsigned i = 0; i < depth; i++)
		free_ones[i] = &cbs[i];
	while (!err && took_ns < ms * 1000000ull) {
		for (long i = 0; i < n; i++, sent++)
			free_ones[i]->aio_offset = (int64_t)offset_next(bytes, sent, disk_bytes);
		if (syscall(SYS_io_submit, context, n, free_ones) != n || (n = syscall(SYS_io_getevents, context, 1, depth, events, NULL)) < 0)
			err = EIO;
		for (long i = 0; !err && i < n; i++, done++) {
			free_ones[i] = (struct iocb *)(uintptr_t)events[i].obj;
			err = events[i].res == (int64_t)bytes ? 0 : EIO;
		}
		took_ns = cl_now_ns() - begin_ns;
	}
	(void)syscall(SYS_io_destroy, context);
	if (disk_bytes && !err) {
		err = fdatasync((int)cbs[0].aio_fildes) < 0 ? errno : 0;
		took_ns = cl_now_ns() - begin_ns;
		done = sent;
	}
	*ret_requests = done;
	return err ? -err : (double)done * 1e9 / (double)took_ns;
}

void load_disk(int fd)
{
	struct iocb cbs[DEPTH_MAX];
	char line[128], path[32], way;
	unsigned bytes, depth, ms;
	uint64_t requests = 0;
	double rate;
	CL_CLEANUP_FREE char *data = NULL;
	CL_CLEANUP_CLOSE int disk = -1;

	line_read(fd, line, sizeof(line));
	if (sscanf(line, "%31s %c %u %u %u", path, &way, &bytes, &depth, &ms) != 5 || !bytes || bytes > MIB || !depth || depth > DEPTH_MAX)
		return;
	disk = open(path, O_RDWR | O_DIRECT);
	data = aligned_alloc(4096, (size_t)bytes * depth);
	if (disk < 0 || !data)
		return;
	memset(data, 0x5a, (size_t)bytes * depth);
	for (unsigned i = 0; i < depth; i++)
		cbs[i] = (struct iocb){ .aio_fildes = (uint32_t)disk, .aio_lio_opcode = way != 'r' ? IOCB_CMD_PWRITE : IOCB_CMD_PREAD,
					.aio_buf = (uintptr_t)(data + (size_t)i * bytes), .aio_nbytes = bytes };
	rate = requests_run(cbs, depth, ms, way == 'f' ? (uint64_t)lseek(disk, 0, SEEK_END) : 0, &requests);
	dprintf(fd, way == 'f' ? "%.1f %llu\n" : "%.1f\n", rate, (unsigned long long)requests);
}

void load_memory(int fd)
{
	struct pollfd asker = { .fd = fd, .events = POLLIN };
	unsigned mib, mib_s;
	size_t at = 0, bytes;
	char line[64];
	uint8_t *data;

	line_read(fd, line, sizeof(line));
	if (sscanf(line, "%u %u", &mib, &mib_s) != 2 || !mib)
		return;
	bytes = (size_t)mib * MIB;
	data = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (data == MAP_FAILED)
		return;
	(void)!getrandom(data, MIB, GRND_INSECURE);
	for (size_t i = MIB; i < bytes; i += MIB)
		memcpy(data + i, data, MIB);
	dprintf(fd, "filled\n");
	while (poll(&asker, 1, mib_s ? TICK_MS : -1) == 0)
		for (unsigned pages = mib_s * 256 * TICK_MS / 1000; pages; pages--, at = (at + 4096) % bytes)
			data[at]++;
	munmap(data, bytes);
}
