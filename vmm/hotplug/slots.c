/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The devices in the slots, and the CD drives.  See hotplug.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "vmm/error.h"
#include "vmm/hotplug/hotplug.h"

#define EJECT_MS 60000u
#define POLL_US	 10000

static void vacant_save(struct vmm_dev *dev, struct cl_writer *w)
{
}

static int vacant_restore(struct vmm_dev *dev, struct cl_reader *r)
{
	return 0;
}

/* The functions down to vmm_slots_new() need dev_lock, once the threads run. */

static void slot_vacate(struct vmm *vm, unsigned slot)
{
	(void)vmm_dev_replace(vm, vm->machine->slot_devs[slot], &vm->machine->vacant, NULL);
}

static int slot_fill(struct vmm *vm, unsigned slot, struct vmm_dev *dev, struct vmm_pci_func *pci,
		     char **ret_error)
{
	int r = vmm_dev_replace(vm, vm->machine->slot_devs[slot], dev, ret_error);

	if (r < 0) {
		slot_vacate(vm, slot);
		return r;
	}
	dev->quiesced = vm->quiesced || vm->devs_frozen;
	vmm_pci_pc4_set(pci);
	vmm_pci_bus_plug(&vm->machine->pci, pci, VMM_PCI_SLOTS + slot);
	return 0;
}

static int controller_add(struct vmm *vm, unsigned i, const char *serial, char **ret_error)
{
	CL_CLEANUP_FREE struct vmm_blk *blk = vmm_controller_new(vm, i);
	int r;

	if (!blk)
		return vmm_error(ret_error, ENOMEM, "disk %u: out of memory", i);
	vmm_blk_serial_set(blk, serial);
	r = slot_fill(vm, i, &blk->dev, &blk->pci, ret_error);
	if (r == 0)
		vm->machine->blks[i] = cl_steal_ptr(blk);
	return r;
}

static int nic_add(struct vmm *vm, unsigned i, char **ret_error)
{
	struct vmm_net *net = &vm->machine->nics[i]->net;

	return slot_fill(vm, VMM_SLOT_NIC + i, &net->dev, &net->pci, ret_error);
}

static int nic_replace(struct vmm *vm, unsigned i, const struct vmm_config_net *c,
		       struct vmm_inherited *taps, char **ret_error)
{
	struct vmm_nic *old = vm->machine->nics[i];
	int r;

	*(struct vmm_config_net *)&vm->config->nets[i] = *c;
	r = vmm_nic_new(vm, i, taps, ret_error);
	if (vm->machine->nics[i] != old)
		vmm_nic_free(old);
	return r;
}

static void nic_vacate(struct vmm *vm, unsigned i)
{
	CL_CLEANUP_FREE char *error = NULL;

	if (nic_replace(vm, i, &(struct vmm_config_net){ 0 }, NULL, &error) < 0)
		vmm_stop(vm, VMM_EXIT_ERROR);
}

/* Releases the lock for a moment.  False: the time is over. */
static bool wait_more(struct vmm *vm, uint64_t end_ms)
{
	const enum vmm_state state = vmm_state_get(vm);

	if (cl_now_ms() >= end_ms ||
	    (state != VMM_RUNNING && state != VMM_MIGRATING && state != VMM_SAVING))
		return false;
	pthread_mutex_unlock(&vm->dev_lock);
	(void)usleep(POLL_US);
	pthread_mutex_lock(&vm->dev_lock);
	return true;
}

static int drain(struct vmm *vm, const struct vmm_dev *dev, uint64_t end_ms, char **ret_error)
{
	while (dev->ops->in_flight && dev->ops->in_flight(dev))
		if (!wait_more(vm, end_ms))
			return vmm_error(ret_error, EAGAIN, "%s: a request is still in flight",
					 dev->name);
	return 0;
}

bool vmm_slot_release(struct vmm *vm, unsigned slot)
{
	struct vmm_machine *m = vm->machine;
	const uint64_t end_ms = cl_now_ms() + EJECT_MS;

	m->hotplug.leaving = slot;
	vmm_hotplug_notify(&m->hotplug, slot, VMM_HOTPLUG_EJECT);
	while (m->pci.funcs[VMM_PCI_SLOTS + slot] && wait_more(vm, end_ms))
		;
	m->hotplug.leaving = VMM_SLOTS;
	m->hotplug.s.events[slot] = 0;
	return !m->pci.funcs[VMM_PCI_SLOTS + slot];
}

static int eject(struct vmm *vm, unsigned slot, char **ret_error)
{
	struct vmm_dev *dev = vm->devs[vm->machine->slot_devs[slot]];
	const uint64_t end_ms = cl_now_ms() + EJECT_MS;
	int r;

	if (!vmm_slot_release(vm, slot))
		return vmm_error(ret_error, ETXTBSY, "the guest does not release the %s",
				 slot < VMM_SLOT_NIC ? "disk" : "NIC");
	dev->ops->reset(dev);
	r = drain(vm, dev, end_ms, ret_error);
	if (r == 0)
		slot_vacate(vm, slot);
	return r;
}

/* disk: NULL for none. */
static void disc_set(struct vmm_ahci *drive, struct vmm_disk *disk)
{
	drive->disk = disk;
	drive->drive.news = VMM_CDROM_ATTENTION | VMM_CDROM_EVENT;
	vmm_ahci_size_set(drive, disk ? disk->size_bytes : 0);
}

static int drives_new(struct vmm *vm, char **ret_error)
{
	struct vmm_machine *m = vm->machine;
	int r = 0;

	m->ahci_buffer = aligned_alloc(VMM_PAGE_SIZE, (size_t)VMM_DRIVES_MAX * VMM_AHCI_PIECE);
	if (!m->ahci_buffer)
		return vmm_error(ret_error, ENOMEM, "CD drives: out of memory");
	for (size_t i = 0; r == 0 && i < vm->config->cd_drives; i++) {
		struct vmm_ahci *a = &m->drives[i];

		vmm_ahci_init(a, &vm->host, vm->disks[VMM_DISK_SLOTS + i],
			      m->ahci_buffer + i * VMM_AHCI_PIECE);
		a->dev.name[5] = (char)('0' + i);
		a->hba.signs = a->drive.changeable = true;
		vmm_pci_pin_add(&a->pci);
		vmm_pci_bus_plug(&m->pci, &a->pci, VMM_PCI_SLOT_DRIVE + (unsigned)i);
		r = vmm_dev_add(vm, &a->dev, ret_error);
	}
	return r;
}

int vmm_slots_new(struct vmm *vm, char **ret_error)
{
	static const struct vmm_dev_ops vacant_ops = { .save = vacant_save,
						       .restore = vacant_restore };
	struct vmm_machine *m = vm->machine;
	int r;

	m->vacant = (struct vmm_dev){ .ops = &vacant_ops, .name = "vacant" };
	vmm_hotplug_init(&m->hotplug, &m->pci, m->bus.bays);
	m->hotplug.ged = &m->pm;
	m->hotplug.s.cpus = vm->n_vcpus - vm->n_absent;
	m->hotplug.s.dimm_mib[0] = vm->config->added_mib;
	m->bus.hotplug = &m->hotplug;
	r = vmm_dev_add(vm, &m->hotplug.dev, ret_error);
	for (unsigned i = 0; r == 0 && i < VMM_DISK_SLOTS; i++) {
		m->slot_devs[i] = (uint8_t)vm->n_devs;
		vm->devs[vm->n_devs++] = &m->vacant;
		if (!vm->disks[i]->empty && !vm->config->disks[i].nvram)
			r = controller_add(vm, i, vm->config->disks[i].serial, ret_error);
	}
	for (unsigned i = 0; r == 0 && i < VMM_NETS_MAX; i++) {
		m->slot_devs[VMM_SLOT_NIC + i] = (uint8_t)vm->n_devs;
		vm->devs[vm->n_devs++] = &m->vacant;
		if (m->nics[i]->n_pairs)
			r = nic_add(vm, i, ret_error);
	}
	r = r < 0 ? r : drives_new(vm, ret_error);
	if (r < 0)
		return r;
	if (vm->config->firmware[0])
		return vmm_slots_boot_order(vm, ret_error);
	vmm_hotplug_enumerate(&m->hotplug);
	return 0;
}

int vmm_slot_disk_add(struct vmm *vm, unsigned i, const struct vmm_config_disk *c, char **ret_error)
{
	struct vmm_config_disk *now = (struct vmm_config_disk *)&vm->config->disks[i];
	int r;

	if (!vm->disks[i]->empty && strcmp(now->volume, c->volume) == 0 &&
	    strcmp(now->path, c->path) == 0)
		return 0;
	if (!vm->disks[i]->empty)
		return vmm_error(ret_error, EBUSY, "slot %u holds disk %s/%s", i, now->volume,
				 now->path);
	if (!vm->machine->csv)
		return vmm_error(ret_error, EOPNOTSUPP,
				 "the VM was started without a disk on a volume; stop it first");
	r = vmm_disk_replace(vm, i, c, ret_error);
	if (r < 0)
		return r;
	pthread_mutex_lock(&vm->dev_lock);
	now->bus = c->bus;
	now->shared = c->shared;
	if (i >= VMM_DISK_SLOTS)
		disc_set(&vm->machine->drives[i - VMM_DISK_SLOTS], vm->disks[i]);
	else if ((r = controller_add(vm, i, c->serial, ret_error)) == 0)
		vmm_hotplug_notify(&vm->machine->hotplug, i, VMM_HOTPLUG_CHECK);
	pthread_mutex_unlock(&vm->dev_lock);
	if (r < 0)
		vmm_disk_vacate(vm, i);
	return r;
}

int vmm_slot_disk_remove(struct vmm *vm, unsigned i, char **ret_error)
{
	struct vmm_ahci *drive =
		i >= VMM_DISK_SLOTS ? &vm->machine->drives[i - VMM_DISK_SLOTS] : NULL;
	int r;

	if (vm->disks[i]->empty)
		return 0;
	if (vm->config->disks[i].nvram || vm->config->disks[i].shared ||
	    vm->config->disks[i].file[0])
		return vmm_error(ret_error, EOPNOTSUPP,
				 "disk %u can be removed only while the VM is stopped", i);
	pthread_mutex_lock(&vm->dev_lock);
	r = drive ? drain(vm, &drive->dev, cl_now_ms() + EJECT_MS, ret_error)
		  : eject(vm, i, ret_error);
	if (r == 0 && drive)
		disc_set(drive, NULL);
	if (r == 0)
		free(cl_steal_ptr(vm->machine->blks[i]));
	pthread_mutex_unlock(&vm->dev_lock);
	if (r == 0)
		vmm_disk_vacate(vm, i);
	return r;
}

int vmm_slot_nic_add(struct vmm *vm, unsigned i, const struct vmm_config_net *c,
		     struct vmm_inherited *taps, char **ret_error)
{
	int r;

	if (memcmp(vm->config->nets[i].mac, c->mac, sizeof(c->mac)) == 0)
		return 0;
	if (vm->config->nets[i].tap[0])
		return vmm_error(ret_error, EBUSY, "NIC slot %u is in use", i);
	if (taps->count - taps->taken != (c->queues ? c->queues : 1))
		return vmm_error(ret_error, EBADF, "tap %s: net-tap must pass each queue first",
				 c->tap);
	pthread_mutex_lock(&vm->dev_lock);
	r = nic_replace(vm, i, c, taps, ret_error);
	r = r < 0 ? r : nic_add(vm, i, ret_error);
	if (r < 0)
		nic_vacate(vm, i);
	else
		vmm_hotplug_notify(&vm->machine->hotplug, VMM_SLOT_NIC + i, VMM_HOTPLUG_CHECK);
	pthread_mutex_unlock(&vm->dev_lock);
	return r;
}

int vmm_slot_nic_remove(struct vmm *vm, unsigned i, char **ret_error)
{
	int r;

	if (!vm->config->nets[i].tap[0])
		return 0;
	pthread_mutex_lock(&vm->dev_lock);
	r = eject(vm, VMM_SLOT_NIC + i, ret_error);
	if (r == 0)
		nic_vacate(vm, i);
	pthread_mutex_unlock(&vm->dev_lock);
	return r;
}
