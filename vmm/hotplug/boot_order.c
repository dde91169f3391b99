/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The firmware's boot order for devices in slots, as Open Firmware paths. */
#include <stdio.h>
#include <string.h>

#include "vmm/error.h"
#include "vmm/hotplug/hotplug.h"

static int line_write(const struct vmm *vm, unsigned slot, char *out, size_t cap_bytes)
{
	static const struct node {
		const char *device, *child;
	} nic = { "ethernet", "ethernet-phy@0" }, disks[] = {
		[VMM_BUS_VIRTIO] = { "scsi", "disk@0,0" },
		[VMM_BUS_SCSI] = { "scsi", "channel@0/disk@0,0" },
		[VMM_BUS_SATA] = { "pci8086,2922", "drive@0/disk@0" },
		[VMM_BUS_NVME] = { "pci8086,5845", "namespace@1,0" },
	};
	const struct vmm_config *c = vm->config;
	const unsigned on_root = vmm_pci_root_number(&vm->machine->pci, VMM_PCI_SLOTS + slot);
	const struct node *node = slot < VMM_DISK_SLOTS ? &disks[c->disks[slot].bus] : &nic;

	if (slot >= VMM_DISK_SLOTS && slot < VMM_SLOT_NIC)
		return snprintf(out, cap_bytes, "/pci@i0cf8/pci8086,2922@%x/drive@0/disk@0\n",
				VMM_PCI_SLOT_DRIVE + slot - VMM_DISK_SLOTS);
	if (on_root)
		return snprintf(out, cap_bytes, "/pci@i0cf8/%s@%x/%s\n", node->device, on_root,
				node->child);
	return snprintf(out, cap_bytes, "/pci@i0cf8/pci-bridge@%x/%s@%x/%s\n",
			VMM_PCI_SLOT_BAY + slot / VMM_PCI_SLOTS, node->device, slot % VMM_PCI_SLOTS,
			node->child);
}

int vmm_slots_boot_order(struct vmm *vm, char **ret_error)
{
	const struct vmm_config *c = vm->config;
	const struct vmm_config_net *net = NULL;
	struct vmm_machine *m = vm->machine;
	uint32_t len = 0;
	int r = 0;

	for (unsigned i = 0; i < c->n_boot; i++) {
		len += (uint32_t)line_write(vm, c->boot_order[i], m->boot_order + len,
					    sizeof(m->boot_order) - len);
		if (!net && c->boot_order[i] >= VMM_SLOT_NIC)
			net = &c->nets[c->boot_order[i] - VMM_SLOT_NIC];
	}
	if (net && c->net_rom[0])
		r = (net->e1000e ? vmm_firmware_e1000e_rom : vmm_firmware_net_rom)(&m->fwcfg,
										   vmm_net_rom(vm));
	if (r == 0 && len)
		r = vmm_fwcfg_add(&m->fwcfg, "bootorder", m->boot_order, len + 1);
	return r < 0 ? vmm_error(ret_error, -r, "the boot order: %s", strerror(-r)) : 0;
}
