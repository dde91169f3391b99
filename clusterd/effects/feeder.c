/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "clusterd/effects/feeder.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "clusterd/system/clock.h"
#include "clusterd/vms/vmproc.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define CALL_MS	     15000
#define FILL_MS	     600000
#define FILL_POLL_MS 100
#define FEED_POLL_MS 500

static void file_give(const struct cd_feeder *feeder)
{
	CL_CLEANUP_CLOSE int fd = -1;

	for (unsigned i = 0; fd < 0 && i < CL_ARRAY_LEN(feeder->paths) && feeder->paths[i]; i++)
		fd = open(feeder->paths[i], O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	if (fd >= 0)
		cd_vmproc_file_offer(feeder->vm, fd, CALL_MS);
}

/* Without asking whether the vmm needs the file: its answer may wait for a page too. */
static void *feed(void *arg)
{
	const struct cd_feeder *feeder = arg;

	while (poll(&(struct pollfd){ .fd = feeder->end_fd, .events = POLLIN }, 1, FEED_POLL_MS) <= 0)
		file_give(feeder);
	return NULL;
}

void cd_feeder_start(struct cd_feeder *feeder, const struct cd_effect *fx, const char *path, const char *other_path)
{
	int err;

	*feeder = (struct cd_feeder){ .vm = fx->vm.name, .paths = { path, other_path }, .end_fd = eventfd(0, EFD_CLOEXEC) };
	err = feeder->end_fd < 0 ? errno : pthread_create(&feeder->thread, NULL, feed, feeder);
	feeder->runs = !err;
	if (!err)
		return;
	cl_warning("VM %s will reboot if csvd exits before the saved memory is read: cannot create a thread: %s", feeder->vm, strerror(err));
	if (feeder->end_fd >= 0)
		close(feeder->end_fd);
}

void cd_feeder_stop(struct cd_feeder *feeder)
{
	if (!feeder->runs)
		return;
	(void)eventfd_write(feeder->end_fd, 1);
	pthread_join(feeder->thread, NULL);
	close(feeder->end_fd);
	feeder->runs = false;
}

bool cd_feeder_filled(struct cd_effect *fx)
{
	uint64_t end = cd_now_ms() + FILL_MS;
	struct cd_vm_status status;

	for (; cd_now_ms() < end && !atomic_load(&fx->cancelled); poll(NULL, 0, FILL_POLL_MS))
		if (cd_vmproc_status(fx->vm.name, CALL_MS, &status) == 0 ? !status.unread : cd_vmproc_look(fx->vm.name) == 0)
			return true;
	return false;
}

bool cd_feeder_follow(struct cd_effect *fx, const char *path)
{
	CD_CLEANUP_FEEDER struct cd_feeder feeder = { 0 };

	cd_feeder_start(&feeder, fx, path, NULL);
	return cd_feeder_filled(fx);
}
