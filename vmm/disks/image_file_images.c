/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes by system calls what io_uring does while a guest runs.  A volume's path may
 * change meanwhile: an error is tried again for a while, on the descriptor that is there then. Only
 * EBADE is final: this node was fenced.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "common/cl_time.h"
#include "vmm/disks/image_file.h"

#define PIECE_BYTES (1u << 20)
#define PATIENCE_MS 30000u
#define LOOK_MS	    50u
#define EXTEND_MS   120000u
#define EXTEND_LOOK_US 2000u

static int failed(struct img_file *file, const char *what, uint64_t offset_bytes, int code)
{
	(void)snprintf(file->error, sizeof(file->error), "%s at %llu: %s", what,
		       (unsigned long long)offset_bytes, strerror(code));
	return -code;
}

static int fd_of(struct vmm_image_file *f)
{
	int fd;

	pthread_mutex_lock(f->lock);
	fd = f->disk->fd;
	pthread_mutex_unlock(f->lock);
	return fd;
}

/* All is aligned.  A plain file's errors are its own. */
static int transfer(struct vmm_image_file *f, bool write, void *data, size_t len_bytes,
		    uint64_t offset_bytes)
{
	uint64_t end_ms = cl_now_ms() + (f->disk->hold_errors ? PATIENCE_MS : 0);
	size_t done = 0;

	while (done < len_bytes) {
		uint8_t *at = (uint8_t *)data + done;
		off_t offset = (off_t)(offset_bytes + done);
		ssize_t n = write ? pwrite(fd_of(f), at, len_bytes - done, offset)
				  : pread(fd_of(f), at, len_bytes - done, offset);
		int code = n < 0 ? errno : EIO;

		if (n > 0)
			done += (size_t)n;
		else if (code != EINTR && (code == EBADE || cl_now_ms() >= end_ms))
			return failed(&f->file, write ? "write" : "read", offset_bytes, code);
		else if (code != EINTR)
			(void)usleep(LOOK_MS * 1000);
	}
	pthread_mutex_lock(f->lock);
	if (write && f->disk->disk.watch)
		f->disk->disk.watch->changed(f->disk->disk.watch, offset_bytes, len_bytes);
	pthread_mutex_unlock(f->lock);
	return 0;
}

/* In whole blocks of the file, through memory that direct I/O takes. */
static int moved(struct vmm_image_file *f, bool write, uint8_t *data, size_t len_bytes,
		 uint64_t offset_bytes)
{
	unsigned align = f->disk->disk.align_bytes;
	uint8_t *buf;
	int r = 0;

	if ((uintptr_t)data % 4096 == 0 && (offset_bytes | len_bytes) % align == 0)
		return transfer(f, write, data, len_bytes, offset_bytes);
	if (posix_memalign((void **)&buf, 4096, PIECE_BYTES + 2 * 4096))
		return failed(&f->file, "read", offset_bytes, ENOMEM);
	while (len_bytes && r == 0) {
		uint64_t first = offset_bytes / align * align, in = offset_bytes - first;
		size_t n = len_bytes < PIECE_BYTES ? len_bytes : PIECE_BYTES,
		       all = (in + n + align - 1) / align * align;

		if (!write || in || all != n)
			r = transfer(f, false, buf, all, first);
		if (r == 0 && write) {
			memcpy(buf + in, data, n);
			r = transfer(f, true, buf, all, first);
		} else if (r == 0) {
			memcpy(data, buf + in, n);
		}
		data += n;
		offset_bytes += n;
		len_bytes -= n;
	}
	free(buf);
	return r;
}

static int file_read(struct img_file *file, void *data, size_t len_bytes, uint64_t offset_bytes)
{
	return moved((struct vmm_image_file *)file, false, data, len_bytes, offset_bytes);
}

static int file_write(struct img_file *file, const void *data, size_t len_bytes,
		      uint64_t offset_bytes)
{
	/* It is only copied from. */
	return moved((struct vmm_image_file *)file, true, (uint8_t *)(uintptr_t)data, len_bytes,
		     offset_bytes);
}

static int file_zero(struct img_file *file, uint64_t len_bytes, uint64_t offset_bytes)
{
	uint8_t *zeros = calloc(1, PIECE_BYTES);
	int r = zeros ? 0 : failed(file, "write zeros", offset_bytes, ENOMEM);

	while (len_bytes && r == 0) {
		size_t n = len_bytes < PIECE_BYTES ? (size_t)len_bytes : PIECE_BYTES;

		r = file_write(file, zeros, n, offset_bytes);
		offset_bytes += n;
		len_bytes -= n;
	}
	free(zeros);
	return r;
}

static int file_flush(struct img_file *file)
{
	struct vmm_image_file *f = (struct vmm_image_file *)file;
	uint64_t end_ms = cl_now_ms() + (f->disk->hold_errors ? PATIENCE_MS : 0);

	while (fdatasync(fd_of(f)) < 0) {
		if (errno == EBADE || cl_now_ms() >= end_ms)
			return failed(file, "flush", 0, errno);
		(void)usleep(LOOK_MS * 1000);
	}
	return 0;
}

static int file_resize(struct img_file *file, uint64_t size_bytes)
{
	if (ftruncate(fd_of((struct vmm_image_file *)file), (off_t)size_bytes) < 0)
		return failed(file, "set the file size", size_bytes, errno);
	file->size_bytes = size_bytes;
	return 0;
}

struct extension {
	struct vmm_disk_waiter waiter; /* first */
	int res;
};

static void on_extended(struct vmm_disk_waiter *waiter, int res)
{
	((struct extension *)waiter)->res = res;
}

static int file_extend(struct img_file *file, uint64_t size_bytes)
{
	struct vmm_image_file *f = (struct vmm_image_file *)file;
	struct vmm_disk *disk = &f->disk->disk;
	struct extension e = { .waiter.done = on_extended };
	uint64_t end_ms = cl_now_ms() + EXTEND_MS;

	if (size_bytes <= file->size_bytes)
		return 0;
	pthread_mutex_lock(f->lock);
	e.res = disk->ops->extend(disk, size_bytes, &e.waiter);
	while (e.res == -EINPROGRESS && cl_now_ms() < end_ms) {
		pthread_mutex_unlock(f->lock);
		(void)usleep(EXTEND_LOOK_US);
		pthread_mutex_lock(f->lock);
	}
	(void)disk->ops->extend(disk, 0, NULL);
	if (e.res == 0)
		file->size_bytes = disk->size_bytes;
	pthread_mutex_unlock(f->lock);
	return e.res == 0 ? 0 : failed(file, "extend the file", size_bytes, e.res == -EINPROGRESS ? ETIMEDOUT : -e.res);
}

void vmm_image_file_extendable(struct vmm_image_file *f)
{
	if (f->disk->disk.ops->extend)
		f->file.resize = file_extend;
}

/* io_uring writes these buffers without a copy. */
static void *aligned(size_t n, size_t size_bytes)
{
	size_t len;
	void *p;

	if (__builtin_mul_overflow(n, size_bytes, &len) || len % 512)
		return calloc(n, size_bytes); /* no buffer for I/O */
	if (posix_memalign(&p, 4096, len))
		return NULL;
	return memset(p, 0, len);
}

static void file_random(void *data, size_t len_bytes)
{
	/* Up to 256 bytes cannot fail. */
	(void)!getrandom(data, len_bytes, 0);
}

void vmm_image_file_init(struct vmm_image_file *f, struct vmm_disk *disk, bool grows,
			 pthread_mutex_t *lock)
{
	f->file = (struct img_file){ .read = file_read,
				     .write = file_write,
				     .zero = file_zero,
				     .flush = file_flush,
				     .resize = grows ? file_resize : NULL,
				     .alloc = aligned,
				     .free = free,
				     .random = file_random,
				     .size_bytes = disk->size_bytes };
	f->disk = (struct vmm_udisk *)disk;
	f->lock = lock;
	f->grows = grows;
}
