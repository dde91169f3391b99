/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See extend.h. */
#include "vmm/disks/extend.h"

#include <errno.h>

#include "common/cl_time.h"
#include "csv/lib/libcsv.h"

#define RETRY_MS 1000u

int vmm_extender_set(struct vmm_extender *e, const struct vmm_disk *disk,
		     const struct csv_disk *handle, uint64_t size_bytes,
		     struct vmm_disk_waiter *waiter)
{
	*e = (struct vmm_extender){ 0 };
	if (size_bytes <= disk->size_bytes)
		return 0;
	if (!handle)
		return -EBADF;
	/* A redirected disk is a regular file, which a write beyond its end extends. */
	if (waiter->will_write && csv_disk_mode_get(handle) == CSV_DISK_REDIRECTED)
		return 0;
	e->wanted_bytes = size_bytes;
	e->waiter = waiter;
	return -EINPROGRESS;
}

/* Other errors end by themselves: csvd restarts, the owner changes, the LUN returns. */
static bool is_refusal(int rc)
{
	return rc == -ENOSPC || rc == -EDQUOT || rc == -EFBIG || rc == -E2BIG || rc == -EPERM ||
	       rc == -EINVAL || rc == -EOPNOTSUPP;
}

static void finish(struct vmm_extender *e, int rc)
{
	struct vmm_disk_waiter *waiter = e->waiter;

	e->asked = false;
	e->retry_ms = cl_now_ms() + RETRY_MS;
	if (rc < 0 && !is_refusal(rc))
		return;
	if (rc == 0)
		e->wanted_bytes = 0;
	e->waiter = NULL;
	if (waiter)
		waiter->done(waiter, rc);
}

void vmm_extender_poll(struct vmm_extender *e, struct vmm_disk *disk, struct csv_disk *handle)
{
	int rc;

	if (!e->wanted_bytes || !handle)
		return;
	if (!e->asked) {
		if (cl_now_ms() >= e->retry_ms)
			e->asked = csv_disk_extend(handle, e->wanted_bytes) == 0;
		return;
	}
	rc = csv_disk_grown(handle);
	if (rc == -EINPROGRESS)
		return;
	if (csv_disk_size(handle) > disk->size_bytes)
		disk->size_bytes = csv_disk_size(handle);
	/* A csvd of an older release only reports the current size. */
	if (rc == 0 && disk->size_bytes < e->wanted_bytes)
		rc = -EOPNOTSUPP;
	finish(e, rc);
}
