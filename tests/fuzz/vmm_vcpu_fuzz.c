/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state of a VM and its vCPU, as a hostile stream has it.  Input: the length of the VM's part (u16), that part, then the vCPU's.
 * KVM is replaced by an ioctl() that reads all that the kernel would; vcpu_state_test has the real one.
 *
 * fuzz-sources: vmm/cpu/vcpu_load_kvm.c vmm/cpu/vcpu_state_kvm.c vmm/cpu/cpuid_kvm.c vmm/cpu/model_kvm.c vmm/cpu/tsc.c vmm/cpu/hyperv_kvm.c
 * fuzz-sources: common/cl_cpu.c common/cl_types.c common/cl_wire.c
 * fuzz-flags: -Wl,--wrap=ioctl
 */
#include "vmm/cpu/vcpu_state_int_kvm.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);
int __wrap_ioctl(int fd, unsigned long request, void *arg);

int __wrap_ioctl(int fd, unsigned long request, void *arg)
{
	static uint8_t kernel[XSAVE_BYTES_MAX];
	const struct kvm_msrs *msrs = arg;
	size_t len = _IOC_SIZE(request);
	int taken = 0;

	if (request == KVM_SET_CPUID2)
		len += ((const struct kvm_cpuid2 *)arg)->nent * sizeof(struct kvm_cpuid_entry2);
	if (request == KVM_SET_NESTED_STATE)
		len = ((const struct kvm_nested_state *)arg)->size;
	if (request == KVM_SET_MSRS || request == KVM_GET_MSRS) {
		len += msrs->nmsrs * sizeof(msrs->entries[0]);
		while (taken < (int)msrs->nmsrs && msrs->entries[taken].data % 7 != 3) /* some are refused */
			taken++;
	}
	if (len)
		memcpy(kernel, arg, len);
	return taken;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const struct kvm_cpuid2 plain;
	const struct kvm_cpuid2 *cpuid = &plain;
	struct vmm_kvm_load load = { .vcpu_fds = (const int[]){ 0 }, .cpuids = &cpuid, .n_vcpus = 1 };
	struct vmm_kvm_state *st;
	const void *vcpu;
	uint32_t vcpu_bytes;
	char *error = NULL;

	if (len < 2 || (size_t)(data[0] | data[1] << 8) > len - 2)
		return 0;
	load.vm = data + 2;
	load.vm_bytes = (uint32_t)(data[0] | data[1] << 8);
	vcpu = data + 2 + load.vm_bytes;
	vcpu_bytes = (uint32_t)len - 2 - load.vm_bytes;
	load.vcpus = &vcpu;
	load.vcpu_bytes = &vcpu_bytes;
	st = malloc(sizeof(*st));
	*st = (struct vmm_kvm_state){ .sregs2 = true, .nested = true, .xsave_bytes = sizeof(struct kvm_xsave) };
	if (vmm_kvm_load(st, &load, &error) < 0 && !error)
		abort();
	vmm_kvm_state_free(st);
	free(error);
	return 0;
}
