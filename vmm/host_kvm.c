/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What devices ask of the world, over KVM.  Messages go by KVM_SIGNAL_MSI straight from the
 * device's own table (no routing table to keep in step, nothing to save), notifications
 * come by ioeventfd.
 */
#include <errno.h>
#include <linux/kvm.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "vmm/cpu/guard.h"
#include "vmm/machine.h"

static void on_msi(void *arg, uint64_t address, uint32_t data)
{
	struct vmm *vm = arg;
	struct kvm_msi msi = { .address_lo = (uint32_t)address,
			       .address_hi = (uint32_t)(address >> 32),
			       .data = data };

	/* A message to a processor that does not exist is lost, as on a bus. */
	(void)ioctl(vm->vm_fd, KVM_SIGNAL_MSI, &msi);
}

static void on_irq(void *arg, unsigned gsi, bool level)
{
	struct vmm *vm = arg;
	struct kvm_irq_level irq = { .irq = gsi, .level = level };

	/* On pc-6 the PCI functions share pins with the HPET, and KVM keeps one level for both. */
	if (gsi >= VMM_GSI_PCI)
		irq.level |= (vm->machine->pci.lines | vm->machine->hpet.lines) >> gsi & 1;
	(void)ioctl(vm->vm_fd, KVM_IRQ_LINE, &irq);
}

static void on_notify_area(void *arg, struct vmm_dev *dev, unsigned queue, uint64_t gpa, bool on)
{
	struct vmm *vm = arg;
	struct kvm_ioeventfd e = { .addr = gpa,
				   .len = 0, /* a write of any width */
				   .fd = dev->notify_fd[queue],
				   .flags = on ? 0 : KVM_IOEVENTFD_FLAG_DEASSIGN };

	/* A BAR that the guest puts over the flash chip must not swallow the firmware's writes. */
	if (vm->mem.has_smram && gpa + VMM_PAGE_SIZE > vm->machine->flash.gpa)
		return;
	/* Without an ioeventfd the write reaches the BAR, which kicks the queue. */
	if (ioctl(vm->vm_fd, KVM_IOEVENTFD, &e) < 0 && on)
		cl_warning("%s: KVM_IOEVENTFD: %s", dev->name, strerror(errno));
}

static void on_kick(void *arg, struct vmm_dev *dev, unsigned queue)
{
	uint64_t one = 1;

	(void)!write(dev->notify_fd[queue], &one, sizeof(one));
}

static void on_kick_after(void *arg, struct vmm_dev *dev, uint64_t after_ns)
{
	const struct itimerspec t = { .it_value = { (time_t)(after_ns / 1000000000), (long)(after_ns % 1000000000) } };

	(void)timerfd_settime(dev->notify_fd[0], 0, &t, NULL);
}

static bool on_may_act(void *arg)
{
	struct vmm *vm = arg;

	return !vm->guard || vmm_guard_holds(vm->guard);
}

/* Every device that resets the machine does so during a write to one of its ports. */
static enum cl_boot_cause reset_kind(unsigned port)
{
	if (port == VMM_PORT_RESET)
		return CL_BOOT_RESET_PORT;
	if (port == 0x60 || port == 0x64)
		return CL_BOOT_KEYBOARD_CONTROLLER;
	return port == VMM_PORT_PM + VMM_PM_RESET ? CL_BOOT_ACPI_REGISTER : CL_BOOT_OTHER_RESET;
}

static void on_stop(void *arg, enum vmm_exit_reason reason)
{
	struct vmm *vm = arg;

	if (reason == VMM_EXIT_GUEST_RESET)
		vmm_guest_reset(vm, reset_kind(vm->machine->port));
	else
		vmm_guest_stop(vm, reason);
}

void vmm_host_init(struct vmm *vm)
{
	vm->host = (struct vmm_host){ .arg = vm,
				      .mem = &vm->mem,
				      .machine_version = vm->config->machine_version,
				      .msi = on_msi,
				      .irq = on_irq,
				      .notify_area = on_notify_area,
				      .kick = on_kick,
				      .kick_after = on_kick_after,
				      .may_act = on_may_act,
				      .stop = on_stop,
				      .video_move = vmm_video_move,
				      .vga_trap = vmm_vga_trap,
				      .flash_hide = vmm_flash_hide };
}
