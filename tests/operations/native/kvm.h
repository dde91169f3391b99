/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A stand-in for KVM that runs only the tiny guests (../guest/machine.h). */
#ifndef TESTS_OPERATIONS_NATIVE_KVM_H
#define TESTS_OPERATIONS_NATIVE_KVM_H

#include <linux/kvm.h>
#include <stdbool.h>
#include <stdint.h>

/*
 * The guest's code, stack and data are from GUEST_FIRST to GUEST_END.  The guest may read what the
 * boot loader has put below, and write once, when it boots, to memory up to FILLER_END.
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
/* Sets the bits of the pages that the guest may have changed. */
void kvm_standin_dirty_pages(uint64_t *bitmap);

#endif
