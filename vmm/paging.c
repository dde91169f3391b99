/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM that had to boot on a host with too little free memory: a part of its RAM lies in an unnamed file on the host's disk, as
 * if it were in the page cache.  The kernel keeps in memory what there is room for.  Once its guest keeps to what it was
 * granted, the rest of the file is copied to memory, and the file is gone.
 *
 * The file is allocated in full: on a full disk a guest's write would end the vmm.  While there is one, the VM is neither saved
 * nor moved.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"

static uint8_t *paged_host(const struct vmm *vm)
{
	return vm->mem.regions[0].host + vm->paged_from;
}

int vmm_paging_new(struct vmm *vm, char **ret_error)
{
	const char *dir = vm->config->paging_dir;
	uint64_t bytes = (uint64_t)vm->config->paged_mib << 20;
	void *at;

	vm->paged_fd = -1;
	if (!bytes)
		return 0;
	vm->paged_from = ((uint64_t)vm->config->memory_mib << 20) - bytes;
	vm->paged_fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	if (vm->paged_fd < 0 || fallocate(vm->paged_fd, 0, 0, (off_t)bytes) < 0)
		return vmm_error(ret_error, errno, "%s: cannot create a paging file of %u MiB: %s", dir, vm->config->paged_mib,
				 strerror(errno));
	at = mmap(paged_host(vm), bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, vm->paged_fd, 0);
	if (at == MAP_FAILED)
		return vmm_error(ret_error, errno, "%s: %s", dir, strerror(errno));
	(void)madvise(at, bytes, MADV_DONTDUMP);
	__atomic_store_n(&vm->paged_bytes, bytes, __ATOMIC_RELEASE);
	return 0;
}

uint64_t vmm_paged_bytes(const struct vmm *vm)
{
	return __atomic_load_n(&vm->paged_bytes, __ATOMIC_ACQUIRE);
}

/*
 * Like SEEK_DATA.  In allocated but unwritten space lseek() asks the page cache, and misses a page that the kernel is just moving
 * (migration/memfd.h).  Such a page is dirty, so writing the seeming hole back turns it into data.
 */
static off_t data_seek(int fd, off_t at, off_t end)
{
	const off_t data = lseek(fd, at, SEEK_DATA);
	off_t again;

	if (data == at || (data < 0 && errno != ENXIO))
		return data;
	if (sync_file_range(fd, at, (data < 0 ? end : data) - at, SYNC_FILE_RANGE_WRITE_AND_WAIT) < 0)
		return -1;
	again = lseek(fd, at, SEEK_DATA);
	if (again < 0 && errno != ENXIO)
		return -1;
	/* The page at data was not written back, so the second search can miss that one. */
	return data >= 0 && (again < 0 || again > data) ? data : again;
}

/* What the file holds; its holes were never written, or given back. */
static int copy(int fd, uint8_t *to, const uint8_t *from, uint64_t bytes)
{
	for (off_t at = 0, hole; at < (off_t)bytes; at = hole) {
		at = data_seek(fd, at, (off_t)bytes);
		if (at < 0)
			return errno == ENXIO ? 0 : -errno;
		hole = lseek(fd, at, SEEK_HOLE);
		if (hole < 0)
			return -errno;
		memcpy(to + at, from + at, (size_t)(hole - at));
	}
	return 0;
}

int vmm_paging_end(struct vmm *vm, char **ret_error)
{
	uint64_t bytes = vmm_paged_bytes(vm), begin_ns = cl_now_ns();
	uint8_t *host = paged_host(vm), *to;
	int r;

	if (!bytes)
		return 0;
	to = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_NORESERVE, vm->mem_fd, (off_t)vm->paged_from);
	if (to == MAP_FAILED)
		return vmm_error(ret_error, errno, "memory: %s", strerror(errno));
	r = copy(vm->paged_fd, to, host, bytes);
	(void)munmap(to, bytes);
	if (r == 0 && mmap(host, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED | MAP_NORESERVE, vm->mem_fd,
			   (off_t)vm->paged_from) == MAP_FAILED)
		r = -errno;
	if (r < 0)
		return vmm_error(ret_error, -r, "cannot read the paging file: %s", strerror(-r));
	(void)madvise(host, bytes, MADV_HUGEPAGE);
	(void)madvise(host, bytes, MADV_DONTDUMP);
	__atomic_store_n(&vm->paged_bytes, 0, __ATOMIC_RELEASE);
	close(cl_steal_fd(&vm->paged_fd));
	cl_notice("all guest memory is back in RAM; the guest was paused for %llu ms",
		  (unsigned long long)(cl_now_ns() - begin_ns) / 1000000);
	return 0;
}
