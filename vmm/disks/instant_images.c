/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See instant.h. */
#include "vmm/disks/instant.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "vmm/disks/disk_image.h"
#include "vmm/disks/refill.h"
#include "vmm/disks/requests_images.h"
#include "vmm/error.h"
#include "vmm/machine.h"

/* One page of a block table is read at a time, which only happens after a migration. */
struct page_read {
	struct vmm_disk_waiter waiter; /* first */
	const struct vmm_disk *disk;
	uint64_t offset_bytes;
	int res; /* -EINPROGRESS, or the result for the next question about that block */
};

struct vmm_instant {
	struct vmm_refill refill; /* first */
	struct vmm *vm;
	struct page_read page;
	uint64_t backup;
	int fd;
	struct vmm_io_item *item; /* NULL: no connection */
	uint32_t events;
	bool readable;
};

bool vmm_instant_is_incomplete(const struct vmm_disk *disk)
{
	const struct image_disk *d = (const struct image_disk *)disk;

	return disk->file && d->img && img_facts(d->img)->incomplete;
}

bool vmm_instant_is_active(const struct vmm *vm)
{
	for (unsigned i = 0; i < vm->n_disks; i++)
		if (vmm_instant_is_incomplete(vm->disks[i]))
			return true;
	return false;
}

static uint32_t key_of(struct vmm_refill *r, const struct vmm_disk *disk)
{
	const struct image_disk *d = (const struct image_disk *)disk;

	if (!vmm_instant_is_incomplete(disk))
		return 0;
	return cl_refill_id_key(img_facts(d->img)->parent_id, ((struct vmm_instant *)r)->backup);
}

static struct vmm_disk *disk_of(struct vmm_refill *r, uint32_t key)
{
	const struct vmm *vm = ((struct vmm_instant *)r)->vm;

	for (unsigned i = 0; i < vm->n_disks; i++)
		if (key_of(r, vm->disks[i]) == key)
			return vm->disks[i];
	return NULL;
}

static void on_page(struct vmm_disk_waiter *waiter, int res)
{
	((struct page_read *)waiter)->res = res;
}

static int is_absent(struct vmm_refill *r, struct vmm_disk *disk, uint64_t offset_bytes)
{
	struct page_read *page = &((struct vmm_instant *)r)->page;
	struct img_extent e;
	int rc = vmm_disk_image_map(disk, offset_bytes, disk->align_bytes, &e, NULL);

	if (rc != -EAGAIN)
		return rc < 0 ? rc : e.where == IMG_PARENT;
	if (page->res == -EINPROGRESS)
		return -EINPROGRESS;
	if (page->res < 0 && page->disk == disk && page->offset_bytes == offset_bytes) {
		page->res = 0;
		return -EIO;
	}
	*page = (struct page_read){ { on_page }, disk, offset_bytes, 0 };
	rc = vmm_image_tables_need((struct image_disk *)disk, offset_bytes, false, &page->waiter);
	if (rc != -EINPROGRESS)
		return -EIO;
	return page->res = -EINPROGRESS;
}

static bool is_dropping(const struct vmm_disk *disk)
{
	return ((const struct image_disk *)disk)->drops;
}

static int image_submit(struct vmm_disk *disk, struct vmm_disk_req *req)
{
	struct image_disk *d = (struct image_disk *)disk;

	d->unmetered = &d->vm->instant->refill.store;
	return vmm_image_submit(disk, req);
}

static void request_fail(struct vmm_disk *disk, struct vmm_disk_req *req, int res)
{
	vmm_udisk_error_note((struct vmm_udisk *)disk->file, req, res);
	vmm_image_wake((struct image_disk *)disk); /* a pause may wait for this request */
	req->done(req, res);
}

static long socket_receive(struct vmm_refill *r, void *data, size_t cap_bytes)
{
	struct vmm_instant *in = (struct vmm_instant *)r;
	ssize_t count;

	if (!in->readable)
		return 0;
	count = recv(in->fd, data, cap_bytes, MSG_DONTWAIT);
	if (count >= 0)
		return count ? count : -ECONNRESET;
	in->readable = false;
	return errno == EAGAIN ? 0 : -errno;
}

static long socket_send(struct vmm_refill *r, const void *data, size_t len_bytes)
{
	const ssize_t count =
		send(((struct vmm_instant *)r)->fd, data, len_bytes, MSG_DONTWAIT | MSG_NOSIGNAL);

	return count >= 0 ? count : errno == EAGAIN ? 0 : -errno;
}

static const struct vmm_refill_host host = {
	.disk_of = disk_of,
	.key_of = key_of,
	.is_absent = is_absent,
	.is_dropping = is_dropping,
	.submit = image_submit,
	.fail = request_fail,
	.receive = socket_receive,
	.send = socket_send,
};

int vmm_instant_submit(struct vmm_disk *disk, struct vmm_disk_req *req)
{
	struct image_disk *d = (struct image_disk *)disk;
	int rc;

	if (!vmm_instant_is_incomplete(disk))
		return vmm_image_submit(disk, req);
	rc = vmm_refill_submit(&d->vm->instant->refill, disk, req);
	if (rc > 0) /* this round's after_round() may be over */
		vmm_image_wake(d);
	return rc < 0 ? rc : 0;
}

static void disconnect(struct vmm_instant *in)
{
	if (in->item) {
		vmm_io_del(cl_steal_ptr(in->item));
		close(in->fd);
	}
	vmm_refill_connect(&in->refill, false);
}

/* A guest that has just migrated here runs before its disks are open, which a watch shows. */
static enum vmm_refill_mode mode_of(struct vmm *vm)
{
	if (vm->devs_frozen)
		return VMM_REFILL_FROZEN;
	for (unsigned i = 0; i < vm->n_disks; i++)
		if (vm->disks[i]->watch)
			return VMM_REFILL_QUIET;
	return vm->quiesced || vmm_state_get(vm) != VMM_RUNNING ? VMM_REFILL_QUIET
								: VMM_REFILL_RUNNING;
}

static void after_round(void *arg)
{
	struct vmm_instant *in = arg;
	struct vmm_refill *r = &in->refill;
	uint32_t events;
	int rc;

	if (!in->item && TAILQ_EMPTY(&r->waiters))
		return;
	rc = vmm_refill_run(r, mode_of(in->vm));
	if (rc < 0) {
		cl_warning("instant restore: the worker is disconnected: %s", strerror(-rc));
		disconnect(in);
	}
	events = (vmm_refill_receives(r) ? EPOLLIN : 0) | (r->output_bytes ? EPOLLOUT : 0);
	if (in->item && events != in->events)
		vmm_io_mod(in->item, in->events = events);
}

static void on_socket(void *arg, uint32_t events)
{
	struct vmm_instant *in = arg;

	in->readable = events & EPOLLIN;
	if (events & (EPOLLHUP | EPOLLERR))
		disconnect(in);
}

int vmm_instant_connect(struct vmm_instant *in, int fd, uint64_t backup)
{
	int rc;

	if (!in->refill.block && posix_memalign((void **)&in->refill.block, 4096, CL_REFILL_BLOCK))
		return -ENOMEM;
	disconnect(in);
	in->events = EPOLLIN | EPOLLOUT; /* the first round asks for the blocks that are awaited */
	rc = vmm_io_add(in->vm->io, fd, in->events, on_socket, in, &in->item);
	if (rc < 0)
		return rc;
	in->fd = fd;
	in->backup = backup;
	vmm_refill_connect(&in->refill, true);
	return 0;
}

bool vmm_instant_waits(const struct vmm_instant *in, uint64_t *ret_progress)
{
	*ret_progress = in ? in->refill.progress : 0;
	return in && !TAILQ_EMPTY(&in->refill.waiters);
}

int vmm_instant_new(struct vmm *vm, char **ret_error)
{
	struct vmm_instant *in = vm->instant = calloc(1, sizeof(*in));
	int rc = -ENOMEM;

	if (in) {
		in->vm = vm;
		vmm_refill_init(&in->refill, &host, CL_REFILL_BLOCK);
		rc = vmm_io_after(vm->io, after_round, in);
	}
	return rc < 0 ? vmm_error(ret_error, -rc, "instant restore: %s", strerror(-rc)) : 0;
}

void vmm_instant_free(struct vmm_instant *in)
{
	if (!in)
		return;
	disconnect(in);
	vmm_refill_free(&in->refill);
	free(in->refill.block);
	free(in);
}
