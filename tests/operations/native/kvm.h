/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A stand-in for KVM that runs only the tiny guests (drill/guest/machine.h). */
#ifndef TESTS_OPERATIONS_NATIVE_KVM_H
#define TESTS_OPERATIONS_NATIVE_KVM_H

#include <linux/kvm.h>
#include <stdbool.h>
#include <stdint.h>

/*
 * The guest's code, stack and data are from GUEST_FIRST to GUEST_END.  The guest may read what the
 * boot loader has put below, and write to memory up to FILLER_END, unless it was restored from a
 * file.
 */
#define GUEST_FIRST 0x100000ul
#define GUEST_END   0x800000ul
#define FILLER_END  0x10000000ul

/* kvm.c: answers like ioctl(). */
int kvm_standin_ioctl(int fd, unsigned long request, void *argument);

/* kvm_cpu.c: the first vCPU. */
struct kvm_standin_cpu {
	struct kvm_run *run;
	struct kvm_regs *regs;
	struct kvm_sregs *sregs;
};

/* Both must be called before the vmm installs its system call filter. ram: guest address 0. */
void kvm_standin_cpu_init(void);
void kvm_standin_memory_map(uint8_t *ram, uint64_t size_bytes);
/* KVM_RUN. cpu->regs is NULL for another vCPU, which the guest never starts. */
int kvm_standin_cpu_run(const struct kvm_standin_cpu *cpu);
void kvm_standin_interrupt(void);
/* Whether the guest has executed anything since the last call. */
bool kvm_standin_has_run(void);

/* kvm_log.c: the dirty log of the guest's memory, as a bitmap or as the first vCPU's ring. */
#define RING_BYTES (8192 * sizeof(struct kvm_dirty_gfn))

void kvm_standin_log_init(const uint8_t *ram, uint64_t end);
void kvm_standin_log_enable(bool on);
void kvm_standin_log_get(uint64_t *bitmap);
/* The guest has faulted at that address.  True: it was the log's write protection. */
bool kvm_standin_log_fault(uint64_t address);
void kvm_standin_ring_init(struct kvm_dirty_gfn *gfns);
/* KVM_RUN has been interrupted. */
void kvm_standin_ring_flush(void);
bool kvm_standin_ring_is_full(void);
int kvm_standin_ring_reset(void);

#endif
