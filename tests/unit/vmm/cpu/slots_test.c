/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vmm/slots_kvm.c: starting and stopping the dirty log does not block devices while KVM works on
 * RAM. */
#include <linux/kvm.h>

#include "tests/unit/unit.h"
#include "vmm/machine.h"

static struct vmm vm = { .dev_lock = PTHREAD_MUTEX_INITIALIZER };
static unsigned calls;
static uint32_t expected_flags;

int slot_ioctl(int fd, unsigned long request, void *arg) __asm__("__wrap_ioctl");

int slot_ioctl(int fd, unsigned long request, void *arg)
{
	const struct kvm_userspace_memory_region *slot = arg;
	const struct vmm_mem_region *region = &vm.mem.regions[slot->slot];
	bool unlocked = pthread_mutex_trylock(&vm.dev_lock) == 0;

	if (unlocked)
		pthread_mutex_unlock(&vm.dev_lock);
	CU_ASSERT_EQUAL(request, KVM_SET_USER_MEMORY_REGION);
	CU_ASSERT_EQUAL(slot->flags & KVM_MEM_LOG_DIRTY_PAGES, expected_flags);
	/* A guest can move the framebuffer and hide the firmware at any time. */
	CU_ASSERT_EQUAL(unlocked, !region->video && !region->rom);
	calls++;
	return 0;
}

static void devices_keep_running(void)
{
	vm.mem.n_regions = 4;
	vm.mem.regions[2].video = true;
	vm.mem.regions[3].rom = true;
	vm.video_gpa = VMM_GPA_VIDEO;
	expected_flags = KVM_MEM_LOG_DIRTY_PAGES;
	CU_ASSERT_EQUAL(vmm_mem_slot_flags(&vm, expected_flags), 0);
	expected_flags = 0;
	CU_ASSERT_EQUAL(vmm_mem_slot_flags(&vm, expected_flags), 0);
	CU_ASSERT_EQUAL(calls, 8);
}

UNIT_MAIN("memory slots", { "devices keep running", devices_keep_running })
