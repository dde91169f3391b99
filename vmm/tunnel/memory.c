/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Access to borrowed guest memory; see memory.h. */
#include "vmm/tunnel/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "vmm/migration/stream.h"

#define PAGE_BYTES   ((size_t)VMM_STREAM_PAGE_BYTES)
#define HUGE_PAGES   512u /* pages in a huge page */
#define WINDOW_PAGES 8192u

uint64_t vmm_memory_pages(int fd, bool writable)
{
	const int needed = F_SEAL_SHRINK | F_SEAL_GROW, seals = fcntl(fd, F_GET_SEALS);
	struct stat st;

	/* The seals first: only then is the size final. */
	if (seals < 0 || (seals & needed) != needed || fstat(fd, &st) < 0 ||
	    (fcntl(fd, F_GETFL) & O_ACCMODE) != (writable ? O_RDWR : O_RDONLY))
		return 0;
	return (uint64_t)st.st_size / PAGE_BYTES;
}

void vmm_memory_unmap(struct vmm_memory *memory)
{
	if (memory->window)
		(void)munmap(memory->window, WINDOW_PAGES * PAGE_BYTES);
	memory->window = NULL;
}

uint8_t *vmm_memory_map(struct vmm_memory *memory, struct vmm_page_run run)
{
	uint8_t *at;

	if (!memory->window || run.first < memory->window_page ||
	    run.first + run.pages > memory->window_page + WINDOW_PAGES) {
		vmm_memory_unmap(memory);
		memory->window_page = run.first - run.first % HUGE_PAGES;
		at = mmap(NULL, WINDOW_PAGES * PAGE_BYTES,
			  PROT_READ | (memory->writable ? PROT_WRITE : 0), MAP_SHARED, memory->fd,
			  (off_t)(memory->window_page * PAGE_BYTES));
		if (at == MAP_FAILED)
			return NULL;
		(void)madvise(at, WINDOW_PAGES * PAGE_BYTES, MADV_DONTDUMP);
		memory->window = at;
	}
	at = memory->window + (run.first - memory->window_page) * PAGE_BYTES;
	/* A read fault also maps the neighbouring small pages, and a write fault does not. */
	if (memory->writable)
		(void)madvise(at, run.pages * PAGE_BYTES, MADV_POPULATE_READ);
	return at;
}

int vmm_memory_copy(const struct vmm_memory *memory, const struct vmm_page_list *list,
		    uint8_t *buffer)
{
	for (uint32_t i = 0; i < list->count; i++) {
		const size_t len_bytes = list->runs[i].pages * PAGE_BYTES;
		const off_t offset = (off_t)(list->runs[i].first * PAGE_BYTES);
		const ssize_t n = memory->writable ? pwrite(memory->fd, buffer, len_bytes, offset)
						   : pread(memory->fd, buffer, len_bytes, offset);

		if (n != (ssize_t)len_bytes)
			return n < 0 ? -errno : -EIO;
		buffer += len_bytes;
	}
	return 0;
}

int vmm_memory_send(const struct vmm_memory *memory, struct vmm_page_run run, int socket_fd)
{
	const off_t end = (off_t)((run.first + run.pages) * PAGE_BYTES);
	off_t at = (off_t)(run.first * PAGE_BYTES);

	while (at < end)
		if (TEMP_FAILURE_RETRY(sendfile(socket_fd, memory->fd, &at, (size_t)(end - at))) <=
		    0)
			return -EPIPE;
	return 0;
}
