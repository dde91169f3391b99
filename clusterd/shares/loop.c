/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See loop.h. */
#include "clusterd/shares/loop.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <stdalign.h>
#include <stdio.h>
#include <sys/ioctl.h>

#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "csv/lun/map.h"
#include "scsi3pr/disk.h"

/* Other programs take the lowest free number.  These are rarely reused, so a stale name fails. */
#define FIRST_NUMBER   1000u
#define NUMBERS	       3000u
#define DETACH_TRIES   30
#define DETACH_POLL_US 100000

static int control(unsigned long request, uint64_t number)
{
	CL_CLEANUP_CLOSE int fd = open("/dev/loop-control", O_RDWR | O_CLOEXEC);

	if (fd < 0 && errno == ENOENT)
		return -ENOPKG;
	return fd < 0 || ioctl(fd, request, number) < 0 ? -errno : 0;
}

static int configure(int file_fd, struct cd_loop *loop)
{
	struct loop_config config = { .fd = (uint32_t)file_fd,
				      .block_size = 512,
				      .info.lo_flags = LO_FLAGS_DIRECT_IO | LO_FLAGS_AUTOCLEAR };
	CL_CLEANUP_CLOSE int fd = open(loop->device, O_RDWR | O_DIRECT | O_CLOEXEC);

	if (fd < 0 || ioctl(fd, LOOP_CONFIGURE, &config) < 0 ||
	    ioctl(fd, LOOP_GET_STATUS64, &config.info) < 0 ||
	    ioctl(fd, BLKGETDISKSEQ, &loop->sequence) < 0)
		return -errno;
	/* The kernel silently falls back to the page cache, which other nodes do not see. */
	return config.info.lo_flags & LO_FLAGS_DIRECT_IO ? cl_steal_fd(&fd) : -EOPNOTSUPP;
}

int cd_loop_create(int file_fd, struct cd_loop *ret_loop)
{
	uint64_t first = cl_now_ms() / 1000;
	int rc = -EEXIST;

	for (unsigned i = 0; i < NUMBERS && rc == -EEXIST; i++) {
		ret_loop->number = FIRST_NUMBER + (first + i) % NUMBERS;
		rc = control(LOOP_CTL_ADD, ret_loop->number);
	}
	if (rc < 0)
		return rc;
	(void)snprintf(ret_loop->device, sizeof(ret_loop->device), "/dev/loop%u",
		       (unsigned)ret_loop->number);
	rc = configure(file_fd, ret_loop);
	if (rc < 0)
		(void)control(LOOP_CTL_REMOVE, ret_loop->number);
	return rc;
}

int cd_loop_keep(int loop_fd)
{
	struct loop_info64 info = { 0 };

	if (ioctl(loop_fd, LOOP_GET_STATUS64, &info) < 0)
		return -errno;
	info.lo_flags &= ~(uint32_t)LO_FLAGS_AUTOCLEAR;
	return ioctl(loop_fd, LOOP_SET_STATUS64, &info) < 0 ? -errno : 0;
}

/* -ENXIO: the device is gone, or has another file.  The descriptor prevents a detach. */
static int device_open(const struct cd_loop *loop)
{
	CL_CLEANUP_CLOSE int fd = open(loop->device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	uint64_t sequence = 0;

	if (fd < 0 || ioctl(fd, BLKGETDISKSEQ, &sequence) < 0)
		return errno == ENOENT ? -ENXIO : -errno;
	return sequence == loop->sequence ? cl_steal_fd(&fd) : -ENXIO;
}

static int attribute_read(const struct cd_loop *loop, const char *name, char **ret_text)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "/sys/block/loop%u/%s", (unsigned)loop->number, name);
	return cd_file_read(path, 4096, ret_text, NULL);
}

int cd_loop_exists(const struct cd_loop *loop)
{
	CL_CLEANUP_FREE char *text = NULL;
	int rc = attribute_read(loop, "diskseq", &text);

	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	return strtoull(text, NULL, 10) == loop->sequence;
}

int cd_loop_completed(const struct cd_loop *loop, uint64_t *ret_requests)
{
	enum { READS = 0, WRITES = 4 }; /* columns of the file */
	uint64_t columns[WRITES + 1];
	CL_CLEANUP_FREE char *text = NULL;
	int rc = attribute_read(loop, "stat", &text);
	char *at = text;

	if (rc < 0)
		return rc;
	for (unsigned i = 0; i <= WRITES; i++)
		columns[i] = strtoull(at, &at, 10);
	*ret_requests = columns[READS] + columns[WRITES];
	return 0;
}

int cd_loop_maps(const struct cd_loop *loop)
{
	struct scsi3pr_holder holder;
	int n = 0, rc;

	while ((rc = scsi3pr_disk_holder(loop->device, (unsigned)n, &holder)) > 0)
		n++;
	return rc < 0 ? rc : n;
}

int cd_loop_read(const struct cd_loop *loop)
{
	CL_CLEANUP_CLOSE int fd = device_open(loop);
	alignas(4096) char block[4096];
	ssize_t n;

	if (fd < 0)
		return fd;
	n = pread(fd, block, sizeof(block), 0);
	return n < 0 ? -errno : n == 0 ? -ENXIO : 0;
}

int cd_loop_resize(const struct cd_loop *loop, uint64_t *ret_bytes)
{
	CL_CLEANUP_CLOSE int fd = device_open(loop);

	if (fd < 0)
		return fd;
	return ioctl(fd, LOOP_SET_CAPACITY, 0) < 0 || ioctl(fd, BLKGETSIZE64, ret_bytes) < 0
		       ? -errno
		       : 0;
}

static void detach_request(const struct cd_loop *loop)
{
	CL_CLEANUP_CLOSE int fd = device_open(loop);
	struct scsi3pr_holder holder;

	if (fd < 0)
		return;
	for (int n = cd_loop_maps(loop); n-- > 0;)
		if (scsi3pr_disk_holder(loop->device, (unsigned)n, &holder) > 0)
			(void)csv_map_down(holder.name);
	(void)ioctl(fd, LOOP_CLR_FD, 0); /* takes effect at the last close */
}

int cd_loop_remove(const struct cd_loop *loop)
{
	int rc;

	detach_request(loop);
	for (int i = 0; (rc = cd_loop_exists(loop)) > 0 && i < DETACH_TRIES; i++)
		usleep(DETACH_POLL_US);
	if (rc == 0)
		(void)control(LOOP_CTL_REMOVE, loop->number); /* refused if it has another file */
	return rc > 0 ? -EBUSY : rc;
}
