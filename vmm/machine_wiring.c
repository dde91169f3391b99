/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects devices to the I/O thread and to their disks, at the start and for hot-plug. */
#include <errno.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "vmm/devices/storage/nvme.h"
#include "vmm/devices/storage/sata.h"
#include "vmm/disks/shared.h"
#include "vmm/error.h"
#include "vmm/machine.h"

void vmm_on_fenced(struct vmm_udisk *d)
{
	struct vmm *vm = d->arg;

	cl_error("reservation conflict on a disk's LUN: this node was fenced; stopping the VM");
	vmm_stop(vm, VMM_EXIT_FENCED);
}

/* Edge-triggered: each write to the eventfd wakes us, so it is never read. */
static void on_queue(void *arg, uint32_t events)
{
	struct vmm_queue_ref *ref = arg;

	ref->dev->ops->queue(ref->dev, ref->queue);
}

void vmm_queues_close(struct vmm *vm, unsigned index)
{
	for (unsigned q = 0; vm->devs[index] && q < vm->devs[index]->n_notify; q++) {
		vmm_io_del(cl_steal_ptr(vm->machine->queue_items[index][q]));
		if (vm->devs[index]->notify_fd[q] >= 0)
			close(vm->devs[index]->notify_fd[q]);
	}
}

int vmm_dev_replace(struct vmm *vm, unsigned index, struct vmm_dev *dev, char **ret_error)
{
	vmm_queues_close(vm, index);
	vm->devs[index] = dev;
	for (unsigned i = 0; i < dev->n_notify; i++)
		dev->notify_fd[i] = -1;
	for (unsigned i = 0; i < dev->n_notify; i++) {
		struct vmm_queue_ref *ref = &vm->machine->queue_refs[index][i];
		int r;

		dev->notify_fd[i] =
			dev->timed ? timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK)
				   : eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
		if (dev->notify_fd[i] < 0)
			return vmm_error(ret_error, errno, "eventfd: %s", strerror(errno));
		*ref = (struct vmm_queue_ref){ dev, i };
		r = vmm_io_add(vm->io, dev->notify_fd[i], EPOLLIN | EPOLLET, on_queue, ref,
			       &vm->machine->queue_items[index][i]);
		if (r < 0)
			return vmm_error(ret_error, -r, "%s: %s", dev->name, strerror(-r));
	}
	return 0;
}

int vmm_dev_add(struct vmm *vm, struct vmm_dev *dev, char **ret_error)
{
	return vmm_dev_replace(vm, vm->n_devs++, dev, ret_error);
}

struct vmm_blk *vmm_controller_new(struct vmm *vm, unsigned i)
{
	char name[VMM_DEV_NAME_MAX] = { 'b', 'l', 'k', (char)('0' + i) };
	const int bus = vm->config->disks[i].bus;
	void *blk = calloc(1, bus == VMM_BUS_NVME   ? sizeof(struct vmm_nvme)
			      : bus == VMM_BUS_SATA ? sizeof(struct vmm_sata)
						    : sizeof(struct vmm_shared));

	if (!blk)
		return NULL;
	if (vm->config->slots)
		(void)snprintf(name, sizeof(name), "blk%u", i);
	if (bus == VMM_BUS_NVME)
		vmm_nvme_init(blk, &vm->host, name, vm->disks[i]);
	else if (bus == VMM_BUS_SATA)
		vmm_sata_init(blk, &vm->host, name, vm->disks[i]);
	else if (bus == VMM_BUS_SCSI)
		vmm_blk_scsi_init(blk, &vm->host, name, vm->disks[i]);
	else
		vmm_blk_init(blk, &vm->host, name, vm->disks[i], &vm->generation);
	if (bus == VMM_BUS_SCSI && vm->config->machine_version >= 4)
		vmm_blk_scsi_counts_set(blk);
	if (vm->config->machine_version >= 5)
		vmm_blk_geometry_set(blk, vm->config->disks[i].sectors_512);
	if (vm->config->disks[i].shared)
		vmm_shared_init(blk, vm, vmm_on_fenced);
	return blk;
}
