/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a UEFI's variables in a file of the VM, which is one of its disks but none that the guest sees.  The guest is held until
 * what it wrote is stable: a boot entry that an installer made is there after a power cut.
 *
 * A file of zeros is a new one: it gets the variables that come with the firmware.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "vmm/boot/bytes.h"
#include "vmm/boot/firmware.h"
#include "vmm/cpu/guard.h"
#include "vmm/error.h"
#include "vmm/machine.h"

struct vmm_nvram {
	struct vmm *vm;
	struct vmm_flash *flash;
	struct vmm_disk *disk;
	int work_fd;
	struct vmm_io_item *item;
	struct vmm_disk_req req;
	struct iovec iov;
	uint8_t *loaded; /* what the file holds, while it is read */
	int res;	 /* of reading: 1 not yet */
};

static void work(void *arg)
{
	const struct vmm_nvram *n = arg;
	uint64_t one = 1;

	(void)!write(n->work_fd, &one, sizeof(one));
}

/* In a vCPU's thread, at its write: it executes nothing more until this is stored. */
static void on_store(void *arg)
{
	struct vmm_nvram *n = arg;

	vmm_vcpus_store(n->vm, true);
	work(n);
}

static void submit(struct vmm_nvram *n, enum vmm_disk_op op, void *data, uint32_t first, uint32_t end,
		   void (*done)(struct vmm_disk_req *req, int res))
{
	int r;

	n->iov = (struct iovec){ data, end - first };
	n->req = (struct vmm_disk_req){
		.op = op, .offset_bytes = first, .iov = &n->iov, .n_iov = 1, .len_bytes = end - first, .durable = true, .done = done
	};
	n->flash->busy = true;
	r = n->disk->ops->submit(n->disk, &n->req);
	if (r < 0)
		done(&n->req, r);
}

static void on_stored(struct vmm_disk_req *req, int res)
{
	struct vmm_nvram *n = (struct vmm_nvram *)((char *)req - offsetof(struct vmm_nvram, req));

	n->flash->busy = false;
	if (res < 0)
		cl_error("cannot store the UEFI variables: %s", strerror(-res));
	if (n->flash->first != n->flash->end)
		work(n);
	else
		vmm_vcpus_store(n->vm, false);
}

static void on_loaded(struct vmm_disk_req *req, int res)
{
	struct vmm_nvram *n = (struct vmm_nvram *)((char *)req - offsetof(struct vmm_nvram, req));

	n->flash->busy = false;
	n->res = res;
	pthread_cond_broadcast(&n->vm->idle_cond);
}

static void on_work(void *arg, uint32_t events)
{
	struct vmm_nvram *n = arg;
	struct vmm_flash *f = n->flash;
	const struct vmm_host *host = f->dev.host;
	uint32_t first = f->first, end = f->end;
	uint64_t count;

	(void)!read(n->work_fd, &count, sizeof(count));
	if (f->busy)
		return;
	if (n->loaded) {
		submit(n, VMM_DISK_READ, n->loaded, 0, f->len_bytes, on_loaded);
	} else if (first != end && !f->dev.quiesced && host->may_act(host->arg)) {
		f->first = f->end = 0;
		submit(n, VMM_DISK_WRITE, f->data + first, first, end, on_stored);
	}
}

int vmm_nvram_load(struct vmm *vm, char **ret_error)
{
	struct vmm_nvram *n = vm->machine->nvram;
	CL_CLEANUP_FREE uint8_t *data = NULL;
	uint32_t len;
	int r;

	if (!n)
		return 0;
	len = n->flash->len_bytes;
	if (n->disk->size_bytes < len)
		return vmm_error(ret_error, EINVAL, "the UEFI variables file has %llu bytes; expected %u",
				 (unsigned long long)n->disk->size_bytes, len);
	data = aligned_alloc(VMM_PAGE_SIZE, len);
	if (!data)
		return vmm_error(ret_error, ENOMEM, "UEFI variables: out of memory");
	pthread_mutex_lock(&vm->dev_lock);
	n->loaded = data;
	n->res = 1;
	work(n);
	while (n->res > 0)
		pthread_cond_wait(&vm->idle_cond, &vm->dev_lock);
	n->loaded = NULL;
	r = n->res;
	if (r == 0 && vmm_firmware_vars_ok(data, len)) {
		memcpy(n->flash->data, data, len);
	} else if (r == 0 && data[0] == 0 && memcmp(data, data + 1, len - 1) == 0) {
		n->flash->first = 0;
		n->flash->end = len;
		work(n);
	} else if (r == 0) {
		r = vmm_error(ret_error, EINVAL, "the UEFI variables file has unknown contents; "
						 "allowed: zeros, or a variable store of %u bytes", len);
	} else {
		r = vmm_error(ret_error, -r, "UEFI variables: %s", strerror(-r));
	}
	pthread_mutex_unlock(&vm->dev_lock);
	return r;
}

int vmm_nvram_new(struct vmm *vm, struct vmm_disk *disk, char **ret_error)
{
	struct vmm_nvram *n = calloc(1, sizeof(*n));
	const struct vmm_mem_region *rom = &vm->mem.regions[vm->mem.n_regions - 1];
	int r;

	if (!n)
		return vmm_error(ret_error, ENOMEM, "UEFI variables: out of memory");
	vm->machine->nvram = n;
	n->vm = vm;
	n->disk = disk;
	n->flash = &vm->machine->flash;
	n->work_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (n->work_fd < 0)
		return vmm_error(ret_error, errno, "eventfd: %s", strerror(errno));
	vmm_flash_init(n->flash, &vm->host, rom->gpa, rom->host, vm->vars_bytes, on_store, n);
	vm->machine->bus.flash = n->flash;
	r = vmm_io_add(vm->io, n->work_fd, EPOLLIN, on_work, n, &n->item);
	return r < 0 ? vmm_error(ret_error, -r, "UEFI variables: %s", strerror(-r)) : 0;
}

void vmm_nvram_free(struct vmm_nvram *n)
{
	if (!n)
		return;
	vmm_io_del(n->item);
	if (n->work_fd >= 0)
		close(n->work_fd);
	free(n);
}
