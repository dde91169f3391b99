/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See page.h. A writer fills the slot that is not current, and then increments the version. */
#include "clusterd/pulse/page.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

/* A release with another layout must use another name: its pulsed starts after its clusterd. */
#define NAME "pulse.1"

struct pulse_page {
	_Atomic uint64_t config_version, view_version;
	struct pulse_config configs[2];
	struct pulse_view views[2];
};

int pulse_page_open(struct pulse_page **ret_page)
{
	CL_CLEANUP_CLOSE int fd = -1;
	char path[CD_PATH_MAX];
	void *page;
	int error;

	cd_path(path, sizeof(path), CD_DIR_RUN, NAME);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return -errno;
	error = posix_fallocate(fd, 0, sizeof(struct pulse_page)); /* no SIGBUS on a full /run */
	if (error)
		return -error;
	page = mmap(NULL, sizeof(struct pulse_page), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (page == MAP_FAILED)
		return -errno;
	*ret_page = page;
	return 0;
}

static void slot_write(_Atomic uint64_t *version, void *slots, const void *record, size_t bytes)
{
	memcpy((char *)slots + (atomic_load(version) + 1) % 2 * bytes, record, bytes);
	atomic_fetch_add(version, 1);
}

static void slot_read(const _Atomic uint64_t *version, const void *slots, void *ret, size_t bytes)
{
	uint64_t before;

	do {
		before = atomic_load(version);
		memcpy(ret, (const char *)slots + before % 2 * bytes, bytes);
		atomic_thread_fence(memory_order_acquire);
	} while (atomic_load(version) != before);
}

void pulse_config_write(struct pulse_page *page, const struct pulse_config *config)
{
	slot_write(&page->config_version, page->configs, config, sizeof(*config));
}

void pulse_config_read(const struct pulse_page *page, struct pulse_config *ret_config)
{
	slot_read(&page->config_version, page->configs, ret_config, sizeof(*ret_config));
}

void pulse_view_write(struct pulse_page *page, const struct pulse_view *view)
{
	slot_write(&page->view_version, page->views, view, sizeof(*view));
}

void pulse_view_read(const struct pulse_page *page, struct pulse_view *ret_view)
{
	slot_read(&page->view_version, page->views, ret_view, sizeof(*ret_view));
}
