/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vCPU threads.  A vCPU parks only after KVM_RUN has returned -EINTR: with immediate_exit
 * set that call first completes the port or memory access of the exit before, so that a
 * parked vCPU's registers are whole and may be saved.
 */
#include <errno.h>
#include <linux/kvm.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/cpu/cpuid_kvm.h"
#include "vmm/cpu/dirty_ring.h"
#include "vmm/cpu/hyperv_kvm.h"
#include "vmm/cpu/model_kvm.h"
#include "vmm/error.h"
#include "vmm/disks/cd_prompt.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"
#include "vmm/watch/probe.h"

static void on_kick(int signal)
{
	/* Only to interrupt KVM_RUN. */
}

/* run_lock held. */
static bool may_run(const struct vmm *vm)
{
	return !vmm_vcpus_stand(vm) && !vm->vcpus_held && !vm->standstill && !vm->congested && !vm->quit;
}

/* Waits until the vCPU may run (true) or the end. */
static bool park(struct vmm_vcpu *v)
{
	struct vmm *vm = v->vm;
	bool go, stalled = false;

	pthread_mutex_lock(&vm->run_lock);
	while ((!may_run(vm) || v->index >= vm->n_vcpus - vm->n_absent) && !vm->quit) {
		stalled |= vm->stalled;
		if (!v->parked) {
			v->parked = true;
			pthread_cond_broadcast(&vm->park_cond);
		}
		pthread_cond_wait(&vm->run_cond, &vm->run_lock);
	}
	go = !vm->quit;
	v->parked = !go;
	if (go)
		__atomic_store_n(&v->run->immediate_exit, 0, __ATOMIC_SEQ_CST);
	else
		pthread_cond_broadcast(&vm->park_cond);
	pthread_mutex_unlock(&vm->run_lock);
	/* So that the guest does not take the jump of its clock for a lockup.  Fails without kvmclock. */
	if (go && stalled)
		(void)ioctl(v->fd, KVM_KVMCLOCK_CTRL, 0);
	return go;
}

static void trace(const char *space, uint64_t address, const void *data, unsigned len_bytes, bool write)
{
	uint64_t value = 0;

	memcpy(&value, data, len_bytes < sizeof(value) ? len_bytes : sizeof(value));
	cl_info("%s %s 0x%llx size %u value 0x%llx", space, write ? "write" : "read", (unsigned long long)address, len_bytes,
		(unsigned long long)value);
}

static void exit_io(struct vmm_vcpu *v, struct kvm_run *run)
{
	struct vmm *vm = v->vm;
	enum vmm_boot_message message = VMM_MESSAGE_NONE;
	uint8_t *data = (uint8_t *)run + run->io.data_offset;
	bool write = run->io.direction == KVM_EXIT_IO_OUT;

	pthread_mutex_lock(&vm->dev_lock);
	vm->machine->port = run->io.port;
	for (uint32_t i = 0; i < run->io.count; i++, data += run->io.size) {
		/* Here, because the output of a fault-tolerant VM leaves the device later, and on another thread. */
		if (write && run->io.port == VMM_PORT_COM1 && vm->config->firmware[0] && !message)
			message = vmm_message_scan(&vm->machine->serial_scanner, *data);
		vmm_bus_pio(&vm->machine->bus, run->io.port, data, run->io.size, write);
		if (vm->trace)
			trace("port", run->io.port, data, run->io.size, write);
	}
	if (message)
		vmm_cd_prompt_message(vm->machine->cd_prompt, message);
	pthread_mutex_unlock(&vm->dev_lock);
	if (message)
		vmm_probe_message(v, message);
}

static void exit_mmio(struct vmm *vm, struct kvm_run *run)
{
	pthread_mutex_lock(&vm->dev_lock);
	vm->machine->bus.in_smm = run->flags & KVM_RUN_X86_SMM;
	vmm_bus_mmio(&vm->machine->bus, run->mmio.phys_addr, run->mmio.data, run->mmio.len,
		     run->mmio.is_write);
	if (vm->trace)
		trace("memory", run->mmio.phys_addr, run->mmio.data, run->mmio.len, run->mmio.is_write);
	pthread_mutex_unlock(&vm->dev_lock);
}

static void log_registers(const struct vmm_vcpu *v, enum cl_log_level level)
{
	struct kvm_regs r;
	struct kvm_sregs s;

	if (ioctl(v->fd, KVM_GET_REGS, &r) < 0 || ioctl(v->fd, KVM_GET_SREGS, &s) < 0)
		return;
	/* On AMD the state after a triple fault is undefined, and KVM has put the vCPU at the reset vector. */
	if (v->run->exit_reason == KVM_EXIT_SHUTDOWN && s.cs.base + r.rip == 0xfffffff0 && !(s.cr0 & 1))
		return;
	cl_log(level,
	       "vCPU %u: cs %#x rip %#llx rsp %#llx rflags %#llx cr0 %#llx cr2 %#llx cr3 %#llx "
	       "cr4 %#llx efer %#llx idt %#llx limit %#x",
	       v->index, s.cs.selector, r.rip, r.rsp, r.rflags, s.cr0, s.cr2, s.cr3, s.cr4, s.efer, s.idt.base, s.idt.limit);
}

static void exit_handle(struct vmm_vcpu *v)
{
	struct kvm_run *run = v->run;
	struct vmm *vm = v->vm;

	switch (run->exit_reason) {
	case KVM_EXIT_IO:
		exit_io(v, run);
		break;
	case KVM_EXIT_MMIO:
		exit_mmio(vm, run);
		break;
	case KVM_EXIT_INTR:
	case KVM_EXIT_IRQ_WINDOW_OPEN:
		break;
	case KVM_EXIT_DIRTY_RING_FULL:
		vmm_dirty_rings_collect(vm);
		if (vmm_dirty_rings_reset(vm) < 0) {
			cl_error("vCPU %u: its dirty ring cannot be reset", v->index);
			vmm_stop(vm, VMM_EXIT_ERROR);
		}
		break;
	case KVM_EXIT_HYPERV:
		/* The guest set its interrupt controller up, or calls a host that is none. */
		if (run->hyperv.type == KVM_EXIT_HYPERV_HCALL)
			run->hyperv.u.hcall.result = VMM_HYPERV_NO_CALL;
		break;
	case KVM_EXIT_SHUTDOWN: /* some guests reboot this way on purpose */
		log_registers(v, CL_LOG_NOTICE);
		vmm_guest_reset(vm, CL_BOOT_TRIPLE_FAULT);
		break;
	case KVM_EXIT_SYSTEM_EVENT:
		vmm_guest_reset(vm, CL_BOOT_OTHER_RESET);
		break;
	case KVM_EXIT_INTERNAL_ERROR:
		cl_error("vCPU %u: KVM internal error %u", v->index, run->internal.suberror);
		log_registers(v, CL_LOG_ERROR);
		vmm_stop(vm, VMM_EXIT_ERROR);
		break;
	case KVM_EXIT_FAIL_ENTRY:
		cl_error("vCPU %u: entry failed, hardware reason %#llx", v->index,
			 (unsigned long long)run->fail_entry.hardware_entry_failure_reason);
		vmm_stop(vm, VMM_EXIT_ERROR);
		break;
	default:
		cl_error("vCPU %u: exit %u is not handled", v->index, run->exit_reason);
		vmm_stop(vm, VMM_EXIT_ERROR);
		break;
	}
}

static void *vcpu_main(void *arg)
{
	struct vmm_vcpu *v = arg;
	char name[16];

	(void)snprintf(name, sizeof(name), "vmm-vcpu%u", v->index);
	pthread_setname_np(pthread_self(), name);
	if (v->vm->confine)
		v->vm->confine(VMM_THREAD_VCPU);
	while (park(v)) {
		/* EAGAIN: the processor was waiting for its start-up IPI and got it. */
		for (;;) {
			if (ioctl(v->fd, KVM_RUN, 0) == 0)
				exit_handle(v);
			else if (errno != EAGAIN)
				break;
		}
		if (errno != EINTR) {
			cl_error("vCPU %u: KVM_RUN: %s", v->index, strerror(errno));
			log_registers(v, CL_LOG_ERROR);
			vmm_stop(v->vm, VMM_EXIT_ERROR);
		}
		vmm_probe_sample(v);
	}
	return NULL;
}

struct one_msr { /* struct kvm_msrs with one entry */
	uint32_t nmsrs, pad;
	struct kvm_msr_entry entry;
};

static bool msr_read(int fd, uint32_t index, uint64_t *ret_value)
{
	struct one_msr call = { .nmsrs = 1, .entry.index = index };
	bool ok = ioctl(fd, KVM_GET_MSRS, &call) == 1;

	*ret_value = ok ? call.entry.data : 0;
	return ok;
}

static bool msr_change(int fd, uint32_t index, uint64_t from, uint64_t to)
{
	struct one_msr call = { .nmsrs = 1, .entry = { .index = index, .data = to } };

	return from == to || ioctl(fd, KVM_SET_MSRS, &call) == 1;
}

/* The machine-check banks, and the microcode revision that belongs to the host's signature in leaf 1. */
static int version6_msrs_init(const struct vmm *vm, const struct vmm_vcpu *v, char **ret_error)
{
	uint64_t capabilities = VMM_MODEL_MCG_CAP, revision;

	if (ioctl(v->fd, KVM_X86_SETUP_MCE, &capabilities) < 0)
		return vmm_error(ret_error, errno, "KVM_X86_SETUP_MCE of vCPU %u: %s", v->index, strerror(errno));
	/* A host that is itself a VM may report none; KVM's default then stays. */
	if (msr_read(vm->kvm_fd, VMM_MSR_MICROCODE, &revision) && !msr_change(v->fd, VMM_MSR_MICROCODE, 0, revision))
		return vmm_error(ret_error, EIO, "the microcode revision of vCPU %u cannot be set", v->index);
	/* KVM_CAP_HYPERV_SYNIC2 enables the controller; on Hyper-V and QEMU the guest does. */
	if (vm->config->enlightenments && !msr_change(v->fd, VMM_HYPERV_MSR_SCONTROL, 1, 0))
		return vmm_error(ret_error, EIO, "SCONTROL of vCPU %u cannot be set", v->index);
	return 0;
}

/* Power-on values that differ from KVM's.  A reboot restores the state that is saved after this. */
static int msrs_init(const struct vmm *vm, const struct vmm_vcpu *v, char **ret_error)
{
	uint64_t value;

	if (msr_read(v->fd, MSR_ARCH_CAPABILITIES, &value) &&
	    !msr_change(v->fd, MSR_ARCH_CAPABILITIES, value, vmm_model_arch_capabilities(value, &vm->config->processor)))
		return vmm_error(ret_error, EIO, "IA32_ARCH_CAPABILITIES of vCPU %u cannot be set", v->index);
	/* A saved exception must not have changed CR2 or DR6 yet: the guest's hypervisor may intercept it. */
	if (vm->config->nested && ioctl(vm->vm_fd, KVM_ENABLE_CAP, &(struct kvm_enable_cap){ .cap = KVM_CAP_EXCEPTION_PAYLOAD, .args = { 1 } }) < 0)
		return vmm_error(ret_error, errno, "KVM_CAP_EXCEPTION_PAYLOAD: %s", strerror(errno));
	if (vmm_model_nesting(vm->cpuid).vmx && !msr_change(v->fd, VMM_MSR_FEATURE_CONTROL, 0, 5)) /* locked, VMX on */
		return vmm_error(ret_error, EIO, "IA32_FEATURE_CONTROL of vCPU %u cannot be set", v->index);
	(void)msr_read(v->fd, VMM_MSR_MISC_ENABLE, &value);
	if (!msr_change(v->fd, VMM_MSR_MISC_ENABLE, value, vmm_model_misc_enable(value, vm->config->machine_version)))
		return vmm_error(ret_error, EIO, "IA32_MISC_ENABLE of vCPU %u cannot be set", v->index);
	return vm->config->machine_version >= 6 ? version6_msrs_init(vm, v, ret_error) : 0;
}

static int vcpu_new(struct vmm *vm, unsigned index, int run_bytes, char **ret_error)
{
	struct vmm_vcpu *v = &vm->vcpus[index];
	struct kvm_enable_cap synic = { .cap = KVM_CAP_HYPERV_SYNIC2 };
	struct kvm_cpuid2 *cpuid;
	int r;

	v->vm = vm;
	v->index = index;
	v->parked = true;
	v->fd = ioctl(vm->vm_fd, KVM_CREATE_VCPU, (unsigned long)vmm_topology_apic(&vm->topology, index));
	if (v->fd < 0)
		return vmm_error(ret_error, errno, "KVM_CREATE_VCPU %u: %s", index,
				 strerror(errno));
	v->run = mmap(NULL, (size_t)run_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, v->fd, 0);
	if (v->run == MAP_FAILED) {
		v->run = NULL;
		return vmm_error(ret_error, errno, "map of vCPU %u: %s", index, strerror(errno));
	}
	v->run_bytes = (size_t)run_bytes;
	cpuid = vmm_cpuid_of(vm, index);
	if (!cpuid)
		return vmm_error(ret_error, ENOMEM, "vCPU %u: out of memory", index);
	r = ioctl(v->fd, KVM_SET_CPUID2, cpuid) < 0 ? errno : 0;
	free(cpuid);
	if (r)
		return vmm_error(ret_error, r, "KVM_SET_CPUID2: %s", strerror(r));
	if (vm->config->enlightenments && ioctl(v->fd, KVM_ENABLE_CAP, &synic) < 0)
		return vmm_error(ret_error, errno, "KVM_CAP_HYPERV_SYNIC2 of vCPU %u: %s", index, strerror(errno));
	return msrs_init(vm, v, ret_error);
}

int vmm_vcpus_new(struct vmm *vm, char **ret_error)
{
	int run_bytes = ioctl(vm->kvm_fd, KVM_GET_VCPU_MMAP_SIZE, 0);

	if (run_bytes < (int)sizeof(struct kvm_run))
		return vmm_error(ret_error, EIO, "KVM_GET_VCPU_MMAP_SIZE: %d", run_bytes);
	for (unsigned i = 0; i < vm->n_vcpus; i++) {
		int r = vcpu_new(vm, i, run_bytes, ret_error);

		if (r < 0)
			return r;
	}
	return 0;
}

int vmm_vcpus_start(struct vmm *vm, char **ret_error)
{
	struct sigaction sa = { .sa_handler = on_kick };
	int r;

	sigemptyset(&sa.sa_mask);
	if (sigaction(VMM_KICK_SIGNAL, &sa, NULL) < 0)
		return vmm_error(ret_error, errno, "sigaction: %s", strerror(errno));
	for (unsigned i = 0; i < vm->n_vcpus; i++) {
		struct vmm_vcpu *v = &vm->vcpus[i];

		r = pthread_create(&v->thread, NULL, vcpu_main, v);
		if (r)
			return vmm_error(ret_error, r, "thread of vCPU %u: %s", i, strerror(r));
		(void)pthread_getcpuclockid(v->thread, &v->cpu_clock);
		v->thread_made = true;
	}
	return 0;
}

void vmm_vcpus_join(struct vmm *vm)
{
	for (unsigned i = 0; i < vm->n_vcpus; i++) {
		if (!vm->vcpus[i].thread_made)
			continue;
		pthread_mutex_lock(&vm->run_lock);
		vmm_vcpus_kick(vm);
		pthread_cond_broadcast(&vm->run_cond);
		pthread_mutex_unlock(&vm->run_lock);
		pthread_join(vm->vcpus[i].thread, NULL);
		vm->vcpus[i].thread_made = false;
	}
}

void vmm_vcpus_free(struct vmm *vm)
{
	for (unsigned i = 0; i < vm->n_vcpus; i++) {
		struct vmm_vcpu *v = &vm->vcpus[i];

		if (v->run)
			munmap(v->run, v->run_bytes);
		v->run = NULL;
		if (v->fd >= 0)
			close(v->fd);
		v->fd = -1;
	}
}

struct kvm_cpuid2 *vmm_cpuid_of(const struct vmm *vm, unsigned index)
{
	size_t len = sizeof(*vm->cpuid) + vm->cpuid->nent * sizeof(vm->cpuid->entries[0]);
	struct kvm_cpuid2 *copy = malloc(len);

	if (copy) {
		memcpy(copy, vm->cpuid, len);
		vmm_cpuid_topology(copy, &vm->topology, index);
		vmm_model_package(copy, &vm->topology, vm->config->machine_version);
	}
	return copy;
}
