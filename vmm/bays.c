/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk or a network comes into a bay, or leaves it, while the guest runs.  On the worker.
 *
 *   plug     opened -> on the bus -> the guest is told -> its driver is ready: done.  It does not come: off the bus, closed
 *   unplug   the guest is asked -> it lets go (_EJ0): off the bus -> nothing in flight: closed.  It does not: nothing has changed
 *
 * The bays' devices are there from the start, with their queues and their place in a saved VM; an empty one is only not on the bus.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/disks/chain.h"
#include "vmm/disks/disk_image.h"
#include "vmm/error.h"
#include "vmm/hotplug/hotplug.h"
#include "vmm/machine.h"
#include "vmm/track/track.h"
#include "vmm/vm_config.h"

#define TAKE_MS 60000u /* for a guest to find it and load a driver */
#define LET_MS	60000u /* ... to stop using it */
#define DRAIN_MS 10000u /* for requests in flight */
#define LOOK_MS 50

/* The disk's number, or n_disks: this VM has no such bay. */
static unsigned disk_of(const struct vmm *vm, unsigned bay)
{
	unsigned i = 0;

	while (i < vm->n_disks && vm->config->disks[i].bay != bay)
		i++;
	return bay ? i : vm->n_disks;
}

static unsigned slot_of(unsigned bay)
{
	return VMM_PCI_SLOT_BAY + bay - 1;
}

/* Of the bay, whether it is on the bus or not. */
static struct vmm_dev *device_of(const struct vmm *vm, unsigned bay)
{
	return bay == VMM_BAY_NET ? &vm->machine->nics[vm->machine->n_nics - 1]->net.dev : &vm->machine->blks[disk_of(vm, bay)]->dev;
}

static struct vmm_pci_func *function_of(const struct vmm *vm, unsigned bay)
{
	return bay == VMM_BAY_NET ? &((struct vmm_net *)device_of(vm, bay))->pci : &((struct vmm_blk *)device_of(vm, bay))->pci;
}

/* dev_lock held. */
static void off_the_bus(struct vmm *vm, unsigned bay)
{
	vmm_pci_bus_unplug(&vm->machine->pci, slot_of(bay));
	device_of(vm, bay)->ops->reset(device_of(vm, bay));
}

void vmm_bay_ejected(void *arg, unsigned bay)
{
	struct vmm *vm = arg;

	if (vm->machine->pci.funcs[slot_of(bay + 1)])
		off_the_bus(vm, bay + 1);
}

/* Off the bus, and nothing of it in flight: what is behind it may change. */
static bool gone(const struct vmm *vm, unsigned bay)
{
	const struct vmm_dev *dev = device_of(vm, bay);

	return !vm->machine->pci.funcs[slot_of(bay)] && !(dev->ops->in_flight && dev->ops->in_flight(dev));
}

/* Whether the guest has done its part in time. */
static bool await(struct vmm *vm, unsigned bay, bool plugged, unsigned timeout_ms)
{
	uint64_t end_ms = cl_now_ms() + timeout_ms;
	bool is;

	for (;;) {
		pthread_mutex_lock(&vm->dev_lock);
		is = plugged ? device_of(vm, bay)->ops->driven(device_of(vm, bay)) : gone(vm, bay);
		pthread_mutex_unlock(&vm->dev_lock);
		if (is || cl_now_ms() >= end_ms || vmm_state_get(vm) != VMM_RUNNING)
			return is;
		(void)usleep(LOOK_MS * 1000);
	}
}

/*
 * What is in the bay now is shown to the guest.  0: it uses it; -ENODEV: it does not take it, and the bay is off the bus again; -EAGAIN:
 * so it is, but something that the guest has asked of it is still in flight.
 */
static int comes(struct vmm *vm, unsigned bay)
{
	bool free, drained;

	pthread_mutex_lock(&vm->dev_lock);
	free = !vm->machine->pci.funcs[slot_of(bay)];
	drained = gone(vm, bay);
	if (drained)
		vmm_pci_bus_plug(&vm->machine->pci, function_of(vm, bay), slot_of(bay));
	if (drained || !free)
		vmm_bays_tell(&vm->machine->bays, VMM_BAYS_EVENT_LOOK(bay - 1));
	pthread_mutex_unlock(&vm->dev_lock);
	if (free && !drained)
		return -EAGAIN;
	if (await(vm, bay, true, TAKE_MS))
		return 0;
	pthread_mutex_lock(&vm->dev_lock);
	off_the_bus(vm, bay);
	vmm_bays_tell(&vm->machine->bays, VMM_BAYS_EVENT_LOOK(bay - 1));
	pthread_mutex_unlock(&vm->dev_lock);
	return await(vm, bay, false, DRAIN_MS) ? -ENODEV : -EAGAIN;
}

/* 0: the guest has let go; -EBUSY: it does not; -EAGAIN: it has, but something of it is in flight. */
static int leaves(struct vmm *vm, unsigned bay)
{
	bool on_bus;

	pthread_mutex_lock(&vm->dev_lock);
	on_bus = vm->machine->pci.funcs[slot_of(bay)];
	if (on_bus)
		vmm_bays_tell(&vm->machine->bays, VMM_BAYS_EVENT_EJECT(bay - 1));
	pthread_mutex_unlock(&vm->dev_lock);
	if (await(vm, bay, false, on_bus ? LET_MS : DRAIN_MS))
		return 0;
	pthread_mutex_lock(&vm->dev_lock);
	on_bus = vm->machine->pci.funcs[slot_of(bay)];
	pthread_mutex_unlock(&vm->dev_lock);
	return on_bus ? -EBUSY : -EAGAIN;
}

static int in_flight(const char *what, char **ret_error)
{
	return vmm_error(ret_error, EAGAIN, "%s: a request is still in flight", what);
}

/* ---- a disk --------------------------------------------------------------------------------- */

int vmm_disk_replace(struct vmm *vm, unsigned i, const struct vmm_config_disk *c, char **ret_error)
{
	struct vmm_config_disk *config = (struct vmm_config_disk *)&vm->config->disks[i];
	struct vmm_disk *disk, *old = vm->disks[i];
	int r;

	if (vmm_disk_image_named(c) && vm->config->machine_version < 3)
		return vmm_error(ret_error, EOPNOTSUPP, "disk %s/%s: only raw images can be hot-plugged below machine version 3", c->volume, c->path);
	r = vmm_chain_open(vm, c, &disk, ret_error);
	if (r < 0)
		return r;
	pthread_mutex_lock(&vm->dev_lock);
	disk->may_discard = old->may_discard;
	disk->meters = old->meters;
	disk->gate = old->gate;
	vm->disks[i] = disk;
	vmm_track_replaced(vm->track, i);
	memcpy(config->volume, c->volume, sizeof(c->volume));
	memcpy(config->path, c->path, sizeof(c->path));
	config->readonly = c->readonly;
	config->sectors_512 = c->sectors_512;
	if (vm->machine->blks[i]) {
		vm->machine->blks[i]->disk = disk;
		vmm_blk_serial_set(vm->machine->blks[i], c->serial);
		vmm_blk_disk_changed(vm->machine->blks[i]);
	}
	pthread_mutex_unlock(&vm->dev_lock);
	(void)vmm_disk_limit(vm, i, c->iops, c->mbps);
	vmm_chain_close(vm, old, true);
	return 0;
}

void vmm_disk_vacate(struct vmm *vm, unsigned i)
{
	static const struct vmm_config_disk none;
	char *error = NULL;

	if (vmm_disk_replace(vm, i, &none, &error) < 0) {
		cl_error("%s", error);
		vmm_stop(vm, VMM_EXIT_ERROR); /* the file may become another VM's */
	}
	free(error);
}

int vmm_bay_plug(struct vmm *vm, const struct vmm_config_disk *c, char **ret_error)
{
	unsigned i = disk_of(vm, c->bay);
	const struct vmm_config_disk *now;
	char name[CL_NAME_MAX + PATH_MAX];
	int r;

	if (i == vm->n_disks)
		return vmm_error(ret_error, EOPNOTSUPP, "the VM was started without hotplug slots; stop the VM to add a disk");
	now = &vm->config->disks[i];
	if (!vm->disks[i]->empty && (strcmp(now->volume, c->volume) != 0 || strcmp(now->path, c->path) != 0))
		return vmm_error(ret_error, EBUSY, "hotplug slot %u is in use by disk %s/%s", c->bay, now->volume, now->path);
	if (!vm->disks[i]->empty && await(vm, c->bay, true, 0))
		return 0; /* asked again */
	r = vm->disks[i]->empty ? vmm_disk_replace(vm, i, c, ret_error) : 0;
	if (r < 0)
		return r;
	(void)vmm_disk_name(vm, i, name, sizeof(name));
	r = comes(vm, c->bay);
	if (r == 0)
		cl_notice("disk %s attached in hotplug slot %u", name, c->bay);
	if (r == 0 || r == -EAGAIN)
		return r == 0 ? 0 : in_flight(name, ret_error);
	vmm_disk_vacate(vm, i);
	return vmm_error(ret_error, ENODEV, "the guest did not accept disk %s; hotplug needs a "
					    "running OS with ACPI hotplug and a driver", name);
}

int vmm_bay_unplug(struct vmm *vm, unsigned bay, char **ret_error)
{
	unsigned i = disk_of(vm, bay);
	char name[CL_NAME_MAX + PATH_MAX];
	int r;

	if (i == vm->n_disks || vm->disks[i]->empty)
		return 0; /* asked again */
	(void)vmm_disk_name(vm, i, name, sizeof(name));
	r = leaves(vm, bay);
	if (r < 0)
		return r == -EAGAIN ? in_flight(name, ret_error) : vmm_error(ret_error, EBUSY, "the guest does not let go of disk %s", name);
	vmm_disk_vacate(vm, i);
	cl_notice("disk %s detached from hotplug slot %u", name, bay);
	return 0;
}

/* ---- a network ------------------------------------------------------------------------------ */

/* Its tap is there from the start, and clusterd joins it to a bridge. */
static struct vmm_net *net_of(const struct vmm *vm)
{
	unsigned n = vm->config->n_nets;

	return n && vm->config->nets[n - 1].bay ? &vm->machine->nics[n - 1]->net : NULL;
}

static void net_change(struct vmm *vm, struct vmm_net *net, const uint8_t mac[6], uint16_t mtu)
{
	pthread_mutex_lock(&vm->dev_lock);
	vmm_net_change(net, mac, mtu);
	net->dev.ops->reset(&net->dev); /* an e1000e loads its address */
	pthread_mutex_unlock(&vm->dev_lock);
}

int vmm_bay_net_plug(struct vmm *vm, const uint8_t mac[6], uint16_t mtu, char **ret_error)
{
	struct vmm_net *net = net_of(vm);
	int r;

	if (!net)
		return vmm_error(ret_error, EOPNOTSUPP, "the VM was started without a NIC hotplug slot; stop the VM to add a NIC");
	if (vmm_net_is(net) && memcmp(net->mac, mac, 6) != 0)
		return vmm_error(ret_error, EBUSY, "the NIC hotplug slot is in use by another NIC");
	if (vmm_net_is(net) && await(vm, VMM_BAY_NET, true, 0))
		return 0; /* asked again */
	if (!vmm_net_is(net))
		net_change(vm, net, mac, mtu);
	r = comes(vm, VMM_BAY_NET);
	if (r == 0)
		cl_notice("NIC attached");
	if (r == 0 || r == -EAGAIN)
		return r == 0 ? 0 : in_flight("the NIC", ret_error);
	net_change(vm, net, (const uint8_t[6]){ 0 }, 0);
	return vmm_error(ret_error, ENODEV, "the guest did not accept the NIC; hotplug needs a "
					    "running OS with ACPI hotplug and a driver");
}

int vmm_bay_net_unplug(struct vmm *vm, char **ret_error)
{
	struct vmm_net *net = net_of(vm);
	int r;

	if (!net || !vmm_net_is(net))
		return 0; /* asked again */
	r = leaves(vm, VMM_BAY_NET);
	if (r < 0)
		return r == -EAGAIN ? in_flight("the NIC", ret_error) : vmm_error(ret_error, EBUSY, "the guest does not let go of the NIC");
	net_change(vm, net, (const uint8_t[6]){ 0 }, 0);
	cl_notice("NIC detached");
	return 0;
}
