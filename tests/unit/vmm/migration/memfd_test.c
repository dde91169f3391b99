/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A real memfd.  lseek() is wrapped: it hides pages, as the kernel does while it copies them. */
#include "vmm/migration/memfd.h"
#include "tests/unit/unit.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "vmm/migration/mig_machine.h"

#define PAGE	  ((off_t)VMM_STREAM_PAGE_BYTES)
#define PAGES	  4096u
#define WORDS	  (PAGES / 64)
#define RUN	  512u
#define FIRST	  0u
#define HIDDEN	  1024u
#define UNTOUCHED 2048u
#define LAST	  (PAGES - 1)
#define MERGES	  40u
#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25
#endif

off_t __real_lseek64(int fd, off_t at, int whence);
off_t __wrap_lseek64(int fd, off_t at, int whence);
ssize_t __real_pread64(int fd, void *buf, size_t len_bytes, off_t at);
ssize_t __wrap_pread64(int fd, void *buf, size_t len_bytes, off_t at);

static int memory_fd;
static uint8_t *memory;
static unsigned hidden_scans;	/* so many scans miss the run at HIDDEN */
static void (*meanwhile)(void); /* called when a scan misses that run */
static size_t read_bytes;

off_t __wrap_lseek64(int fd, off_t at, int whence)
{
	const off_t found = __real_lseek64(fd, at, whence);

	if (whence != SEEK_DATA || found != HIDDEN * PAGE || !hidden_scans)
		return found;
	hidden_scans--;
	if (meanwhile)
		meanwhile();
	return __real_lseek64(fd, (HIDDEN + RUN) * PAGE, SEEK_DATA);
}

ssize_t __wrap_pread64(int fd, void *buf, size_t len_bytes, off_t at)
{
	read_bytes += len_bytes;
	return __real_pread64(fd, buf, len_bytes, at);
}

static void fill(unsigned page, unsigned pages)
{
	for (unsigned i = page; i < page + pages; i++)
		memory[(i + 1) * PAGE - 1] = 1;
}

static blkcnt_t blocks(void)
{
	struct stat st;

	CU_ASSERT_EQUAL_FATAL(fstat(memory_fd, &st), 0);
	return st.st_blocks;
}

static void begin(unsigned scans, void (*action)(void))
{
	memory_fd = memfd_create("test", MFD_CLOEXEC);
	CU_ASSERT_EQUAL_FATAL(ftruncate(memory_fd, PAGES * PAGE), 0);
	memory = mmap(NULL, PAGES * PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, memory_fd, 0);
	CU_ASSERT_FATAL(memory != MAP_FAILED);
	(void)madvise(memory, PAGES * PAGE, MADV_NOHUGEPAGE);
	fill(FIRST, RUN);
	fill(HIDDEN, RUN);
	fill(LAST, 1);
	hidden_scans = scans;
	meanwhile = action;
	read_bytes = 0;
}

/* Exactly the written pages are found, and no hole is allocated. */
static void check(void)
{
	const blkcnt_t before = blocks();
	uint64_t bitmap[WORDS];

	memset(bitmap, 0xff, sizeof(bitmap));
	CU_ASSERT_EQUAL(vmm_memfd_data(memory_fd, PAGES, bitmap), 0);
	CU_ASSERT_EQUAL(vmm_mig_count(bitmap + HIDDEN / 64, RUN), RUN);
	CU_ASSERT_EQUAL(bitmap[WORDS - 1], 1ull << 63);
	if (!meanwhile) {
		CU_ASSERT_EQUAL(vmm_mig_count(bitmap, PAGES), 2 * RUN + 1);
		CU_ASSERT_EQUAL(blocks(), before);
	}
	munmap(memory, PAGES * PAGE);
	close(memory_fd);
}

static void holes_are_not_read(void)
{
	begin(0, NULL);
	check();
	CU_ASSERT_EQUAL(read_bytes, 0);
}

static void hidden_for_a_moment(void)
{
	begin(2, NULL);
	check();
	CU_ASSERT_EQUAL(read_bytes, 0);
}

static void hidden_from_every_scan(void)
{
	begin(1000, NULL);
	check();
}

static void allocate(void)
{
	fill(UNTOUCHED, RUN);
}

static void discard(void)
{
	CU_ASSERT(vmm_memfd_discard(memory + FIRST * PAGE, RUN * PAGE));
}

static void exchange(void)
{
	discard();
	allocate();
}

static void other_pages_do_not_make_up_for_hidden_ones(void)
{
	void (*const actions[])(void) = { allocate, discard, exchange };

	for (unsigned i = 0; i < 3; i++) {
		begin(1, actions[i]);
		check();
	}
}

static void pages_are_read(void)
{
	uint64_t bitmap[2] = { 0 };

	begin(0, NULL);
	CU_ASSERT(vmm_memfd_page_is_zero(memory_fd, UNTOUCHED));
	CU_ASSERT(!vmm_memfd_page_is_zero(memory_fd, HIDDEN));
	CU_ASSERT(!vmm_memfd_page_is_zero(memory_fd, PAGES));
	CU_ASSERT_EQUAL(vmm_memfd_read_data(memory_fd, HIDDEN - 100, 102, 4, bitmap), 0);
	CU_ASSERT(bitmap[0] == 0 && bitmap[1] == 3ull << 40);
	CU_ASSERT(vmm_memfd_read_data(memory_fd, LAST, 2, 0, bitmap) < 0);
	check();
}

static atomic_uint merges_tried, merges_done;

/* Splits the huge page by giving its last small page back, and has the kernel merge it again. */
static void *merge(void *huge)
{
	for (; merges_tried < MERGES; merges_tried++) {
		vmm_memfd_discard((uint8_t *)huge + (RUN - 1) * PAGE, PAGE);
		((uint8_t *)huge)[RUN * PAGE - 1] = 1;
		merges_done += madvise(huge, RUN * PAGE, MADV_COLLAPSE) == 0;
	}
	return NULL;
}

/* Before Linux 6.4, a third of these scans miss pages with SEEK_DATA alone. t-migrate runs this on
 * a node. */
static void while_the_kernel_merges(void)
{
	uint8_t *space =
		mmap(NULL, 2 * (RUN * PAGE), PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	uint8_t *huge = space + (RUN * PAGE - (uintptr_t)space % (RUN * PAGE));
	uint64_t bitmap[WORDS];
	pthread_t thread;

	begin(0, NULL);
	CU_ASSERT_FATAL(space != MAP_FAILED && mmap(huge, RUN * PAGE, PROT_READ | PROT_WRITE,
						    MAP_SHARED | MAP_FIXED, memory_fd, 0) == huge);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, merge, huge), 0);
	while (merges_tried < MERGES) {
		usleep(3000);
		CU_ASSERT_EQUAL(vmm_memfd_data(memory_fd, PAGES, bitmap), 0);
		CU_ASSERT(vmm_mig_count(bitmap, RUN) >= RUN - 1);
	}
	pthread_join(thread, NULL);
	CU_ASSERT(merges_done || !getenv("MERGES_NEEDED"));
	munmap(space, 2 * (RUN * PAGE));
	fill(FIRST, RUN);
	check();
}

UNIT_MAIN("memfd", { "holes are not read", holes_are_not_read },
	  { "hidden for a moment", hidden_for_a_moment },
	  { "hidden from every scan", hidden_from_every_scan },
	  { "other pages do not make up for hidden ones",
	    other_pages_do_not_make_up_for_hidden_ones },
	  { "pages are read", pages_are_read },
	  { "while the kernel merges", while_the_kernel_merges })
