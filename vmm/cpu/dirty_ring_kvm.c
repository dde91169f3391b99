/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See dirty_ring.h, and KVM_CAP_DIRTY_LOG_RING in the kernel's api.rst. */
#include "vmm/cpu/dirty_ring.h"

#include <errno.h>
#include <linux/kvm.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "vmm/layout.h"
#include "vmm/vmm.h"

#define RING_MAX_BYTES (1 << 20) /* 256 MiB of pages; a vCPU whose ring is full exits */

struct vmm_dirty_rings {
	size_t entries;	      /* of each ring; a power of two */
	pthread_mutex_t lock; /* guards what follows; no other lock is taken under it */
	bool collected;	      /* since the last reset */
	struct ring {
		struct kvm_dirty_gfn *gfns;
		size_t next;
	} of[CL_VM_CPUS_MAX];
};

int vmm_dirty_rings_enable(struct vmm *vm)
{
	const int offered = ioctl(vm->vm_fd, KVM_CHECK_EXTENSION, KVM_CAP_DIRTY_LOG_RING);
	struct kvm_enable_cap cap = { .cap = KVM_CAP_DIRTY_LOG_RING };

	if (offered <= 0)
		return 0;
	cap.args[0] = (uint64_t)MIN(offered, RING_MAX_BYTES);
	if (ioctl(vm->vm_fd, KVM_ENABLE_CAP, &cap) < 0)
		return -errno;
	vm->dirty_rings = calloc(1, sizeof(*vm->dirty_rings));
	if (!vm->dirty_rings)
		return -ENOMEM;
	vm->dirty_rings->entries = cap.args[0] / sizeof(struct kvm_dirty_gfn);
	pthread_mutex_init(&vm->dirty_rings->lock, NULL);
	return 0;
}

int vmm_dirty_rings_map(struct vmm *vm)
{
	struct vmm_dirty_rings *rings = vm->dirty_rings;

	for (unsigned i = 0; rings && i < vm->n_vcpus; i++) {
		void *gfns = mmap(NULL, rings->entries * sizeof(struct kvm_dirty_gfn),
				  PROT_READ | PROT_WRITE, MAP_SHARED, vm->vcpus[i].fd,
				  (off_t)KVM_DIRTY_LOG_PAGE_OFFSET * VMM_PAGE_SIZE);

		if (gfns == MAP_FAILED)
			return -errno;
		rings->of[i].gfns = gfns;
	}
	return 0;
}

void vmm_dirty_rings_free(struct vmm *vm)
{
	struct vmm_dirty_rings *rings = vm->dirty_rings;

	for (unsigned i = 0; rings && i < vm->n_vcpus && rings->of[i].gfns; i++)
		munmap(rings->of[i].gfns, rings->entries * sizeof(struct kvm_dirty_gfn));
	free(rings);
	vm->dirty_rings = NULL;
}

void vmm_dirty_rings_collect(struct vmm *vm)
{
	struct vmm_dirty_rings *rings = vm->dirty_rings;

	pthread_mutex_lock(&rings->lock);
	for (struct ring *r = rings->of; r < rings->of + vm->n_vcpus; r++) {
		struct kvm_dirty_gfn *gfn = &r->gfns[r->next];

		while (__atomic_load_n(&gfn->flags, __ATOMIC_ACQUIRE) == KVM_DIRTY_GFN_F_DIRTY) {
			vmm_mem_slot_dirty(vm, gfn->slot, gfn->offset);
			__atomic_store_n(&gfn->flags, KVM_DIRTY_GFN_F_RESET, __ATOMIC_RELEASE);
			rings->collected = true;
			r->next = (r->next + 1) & (rings->entries - 1);
			gfn = &r->gfns[r->next];
		}
	}
	pthread_mutex_unlock(&rings->lock);
}

/*
 * The lock makes a caller wait for another thread's reset.  Some kernels end a reset early, and
 * report success, when a signal is pending; so it is repeated until each ring's last entry is free.
 */
int vmm_dirty_rings_reset(struct vmm *vm)
{
	struct vmm_dirty_rings *rings = vm->dirty_rings;
	int r = 0;

	pthread_mutex_lock(&rings->lock);
	while (rings->collected && !r) {
		if (ioctl(vm->vm_fd, KVM_RESET_DIRTY_RINGS, 0) < 0 && errno != EINTR)
			r = -errno;
		rings->collected = false;
		for (const struct ring *ring = rings->of; ring < rings->of + vm->n_vcpus; ring++) {
			const size_t last = (ring->next - 1) & (rings->entries - 1);

			rings->collected |=
				__atomic_load_n(&ring->gfns[last].flags, __ATOMIC_ACQUIRE) ==
				KVM_DIRTY_GFN_F_RESET;
		}
	}
	pthread_mutex_unlock(&rings->lock);
	return r;
}
