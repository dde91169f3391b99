/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes a VM, starts its threads, opens its disks, and takes it apart.  cpu/run_kvm.c pauses and stops it.
 */
#include <cpuid.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kvm.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/boot/firmware.h"
#include "vmm/cpu/cpuid_kvm.h"
#include "vmm/cpu/dirty_ring.h"
#include "vmm/cpu/guard.h"
#include "vmm/cpu/hyperv_kvm.h"
#include "vmm/cpu/model_kvm.h"
#include "vmm/error.h"
#include "vmm/handover.h"
#include "vmm/machine.h"
#include "vmm/migration/memfd.h"
#include "vmm/track/track.h"
#include "vmm/vfio/vfio.h"
#include "vmm/vm_config.h"

#define HUGE_PAGE_BYTES   (2u << 20)
#define USER_SPACE_BYTES  (1ul << 47)
#define ANNOUNCE_WAIT_MS  50
#define CPUID_ENTRIES_MAX 256u
#define HYPERV_OFFER_MAX  64u
#define HYPERV_ENTRIES	  (VMM_HYPERV_LEAF_LAST - VMM_HYPERV_LEAF_FIRST + 1)
#define LEAF_ADDRESS	  0x80000008u

static const struct {
	long cap;
	const char *name;
} needed_caps[] = {
	{ KVM_CAP_IRQCHIP, "KVM_CAP_IRQCHIP" },
	{ KVM_CAP_PIT2, "KVM_CAP_PIT2" },
	{ KVM_CAP_USER_MEMORY, "KVM_CAP_USER_MEMORY" },
	{ KVM_CAP_SIGNAL_MSI, "KVM_CAP_SIGNAL_MSI" },
	{ KVM_CAP_IOEVENTFD, "KVM_CAP_IOEVENTFD" },
	{ KVM_CAP_IOEVENTFD_ANY_LENGTH, "KVM_CAP_IOEVENTFD_ANY_LENGTH" },
	{ KVM_CAP_IMMEDIATE_EXIT, "KVM_CAP_IMMEDIATE_EXIT" },
	{ KVM_CAP_EXT_CPUID, "KVM_CAP_EXT_CPUID" },
	{ KVM_CAP_ADJUST_CLOCK, "KVM_CAP_ADJUST_CLOCK" },
};

/*
 * A memfd gets huge pages only with shmem_enabled "advise"; the kernel's default is "never".  Without
 * them the guest exits at its first touch of every 4 KiB.  clusterd.service makes /sys/kernel read-only,
 * and has `holdfast-host prepare` do this beforehand.
 */
static void huge_pages_allow(void)
{
	static const char path[] = "/sys/kernel/mm/transparent_hugepage/shmem_enabled";
	char now[128];

	if (cl_attribute_read(now, sizeof(now), path) == 0 && strstr(now, "[never]") && cl_attribute_write(path, "advise") < 0)
		cl_warning("the guest gets no huge pages: %s: %s", path, strerror(errno));
}

/*
 * Stacks and buffers are large and hardly touched, and khugepaged would in time round each used page up to 2 MiB.  madvise() skips
 * the holes of a range.  The BARs of assigned devices profit from huge pages, and cannot be told apart here.
 */
void vmm_own_huge_pages_forbid(const struct vmm *vm)
{
	uint8_t *const guest = vm->mem.regions[0].host, *const after = guest + vm->mem.total_bytes;

	if (vm->config->n_pci)
		return;
	(void)madvise(NULL, (uintptr_t)guest, MADV_NOHUGEPAGE);
	(void)madvise(after, USER_SPACE_BYTES - (uintptr_t)after, MADV_NOHUGEPAGE);
}

/* 0: the host does not say. */
static uint64_t available_mib(void)
{
	char text[8192];
	uint64_t kib = 0;

	(void)cl_attribute_read(text, sizeof(text), "/proc/meminfo");
	return vmm_meminfo_available(text, &kib) ? kib / 1024 : 0;
}

/* Refuses more memory than the host can address or has free: later the error would say less. */
static int memory_check(const struct vmm *vm, char **ret_error)
{
	unsigned mib = vm->config->memory_mib + vm->config->added_mib, not_mib = vm->config->lent_mib, bits = 36;
	uint64_t available = available_mib(), most;

	if (not_mib < vm->config->paged_mib)
		not_mib = vm->config->paged_mib;
	for (unsigned i = 0; i < vm->cpuid->nent; i++)
		if (vm->cpuid->entries[i].function == LEAF_ADDRESS)
			bits = vm->cpuid->entries[i].eax & 0xff;
	most = vmm_mem_max_bytes(bits, vm->config->firmware[0] ? VMM_GPA_HOLE_FIRMWARE : VMM_GPA_HOLE) >> 20;
	if (vm->config->addable_mib && vm->config->memory_mib + vm->config->addable_mib + 4096 > most)
		return vmm_error(ret_error, EINVAL, "addable_mib: %u does not fit this host's physical addresses of %u bits", vm->config->addable_mib, bits);
	if (mib > most)
		return vmm_error(ret_error, EINVAL,
				 "memory_mib: %u; allowed on this host: at most %llu (physical "
				 "addresses of %u bits)",
				 mib, (unsigned long long)most, bits);
	if (!available)
		cl_warning("cannot read the available memory from /proc/meminfo");
	else if (mib - not_mib > available && !vm->inherited)
		return vmm_error(ret_error, ENOMEM,
				 "memory_mib: %u; allowed on this host now: at most %llu (memory "
				 "and swap that are free)",
				 mib - not_mib, (unsigned long long)available);
	return 0;
}

/*
 * A firmware lies in read-only memory behind the rest, and the BIOS of the display before it.  Its size is the file's; boot_kvm.c
 * says what is wrong with one.
 */
static int rom_size(struct vmm *vm, uint64_t *ret_bytes, char **ret_error)
{
	const char *path = vm->config->firmware;
	struct stat st;

	*ret_bytes = 0;
	if (!path[0])
		return 0;
	if (stat(path, &st) < 0)
		return vmm_error(ret_error, errno, "firmware %s: %s", path, strerror(errno));
	if (!S_ISREG(st.st_mode) || !vmm_firmware_size_ok((uint64_t)st.st_size))
		return vmm_error(ret_error, EINVAL, "firmware %s: invalid size; allowed: SeaBIOS or OVMF",
				 path);
	*ret_bytes = (uint64_t)st.st_size + vmm_option_roms_bytes(vm->config);
	if (!vm->config->vars[0])
		return 0;
	if (stat(vm->config->vars, &st) < 0)
		return vmm_error(ret_error, errno, "vars %s: %s", vm->config->vars, strerror(errno));
	if (!S_ISREG(st.st_mode) || !vmm_firmware_size_ok((uint64_t)st.st_size))
		return vmm_error(ret_error, EINVAL, "vars %s: invalid size; allowed: an OVMF variable store", vm->config->vars);
	vm->vars_bytes = (uint32_t)st.st_size;
	*ret_bytes += vm->vars_bytes;
	return 0;
}

/* Maps the display's file over its places, so that whoever draws sees nothing else of the guest. */
static int video_new(struct vmm *vm, char **ret_error)
{
	const struct vmm_mem_region *video = vmm_mem_video(&vm->mem);
	const struct {
		void *at;
		size_t len_bytes;
		off_t offset;
	} parts[] = { { video->host, VMM_VIDEO_BYTES, 0 }, { vm->mem.regions[0].host + VMM_GPA_VGA, VMM_VGA_BYTES, VMM_VIDEO_VGA_AT } };

	vm->video_fd = memfd_create("display", MFD_CLOEXEC);
	if (vm->video_fd < 0 || ftruncate(vm->video_fd, VMM_VIDEO_MEMFD_BYTES) < 0)
		return vmm_error(ret_error, errno, "display memory: %s", strerror(errno));
	for (unsigned i = 0; i < CL_ARRAY_LEN(parts); i++)
		if (mmap(parts[i].at, parts[i].len_bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, vm->video_fd,
			 parts[i].offset) == MAP_FAILED)
			return vmm_error(ret_error, errno, "display memory: %s", strerror(errno));
	return 0;
}

static int memory_new(struct vmm *vm, char **ret_error)
{
	uint64_t bytes = (uint64_t)vm->config->memory_mib << 20, rom_bytes, video_bytes = vm->config->display ? VMM_VIDEO_BYTES : 0;
	const uint64_t dimms_bytes = (uint64_t)vm->config->addable_mib << 20;
	int r = rom_size(vm, &rom_bytes, ret_error);
	uint64_t *dirty;
	void *host;

	if (r < 0)
		return r;
	bytes += rom_bytes + video_bytes + dimms_bytes;
	huge_pages_allow();
	vm->mem_fd = vm->inherited ? vmm_inherited_memory(vm->inherited, bytes, ret_error) : memfd_create("guest-memory", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (vm->mem_fd < 0 && vm->inherited)
		return vm->mem_fd;
	if (vm->mem_fd < 0 || (!vm->inherited && ftruncate(vm->mem_fd, (off_t)bytes) < 0))
		return vmm_error(ret_error, errno, "memory_mib: %u; guest memory: %s",
				 vm->config->memory_mib, strerror(errno));
	/* A tunnel borrows only sealed memory.  Memory inherited from an older vmm cannot be sealed. */
	(void)fcntl(vm->mem_fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL);
	host = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_NORESERVE, vm->mem_fd, 0);
	if (host == MAP_FAILED)
		return vmm_error(ret_error, errno, "guest memory of %u MiB: %s",
				 vm->config->memory_mib, strerror(errno));
	/* A huge page across the end of the file would spoil the block count that vmm_memfd_data() relies on. */
	(void)madvise(host, bytes - bytes % HUGE_PAGE_BYTES, MADV_HUGEPAGE);
	(void)madvise(host, bytes, MADV_DONTDUMP);
	dirty = calloc(vmm_mem_dirty_words(bytes), sizeof(*dirty));
	if (rom_bytes)
		vmm_mem_firmware_init(&vm->mem, host, bytes - dimms_bytes, rom_bytes, video_bytes, dirty);
	else
		vmm_mem_init(&vm->mem, host, bytes - dimms_bytes, dirty);
	if (dimms_bytes)
		vmm_mem_dimms_add(&vm->mem, dimms_bytes);
	vm->added_bytes = (uint64_t)vm->config->added_mib << 20;
	vm->mem.released = calloc(vmm_mem_dirty_words(bytes), sizeof(*vm->mem.released));
	vm->mem.summary = calloc(vmm_mem_dirty_words(bytes) / 64 + 1, sizeof(*vm->mem.summary));
	vm->mem.discard = vmm_memfd_discard;
	if (!dirty || !vm->mem.released || !vm->mem.summary)
		return vmm_error(ret_error, ENOMEM, "guest memory: out of memory");
	vmm_numa_bind(vm);
	r = vmm_paging_new(vm, ret_error);
	if (r < 0)
		return r;
	return video_bytes ? video_new(vm, ret_error) : 0;
}

static int kvm_open(struct vmm *vm, char **ret_error)
{
	int most;

	vm->kvm_fd = open("/dev/kvm", O_RDWR | O_CLOEXEC);
	if (vm->kvm_fd < 0)
		return vmm_error(ret_error, errno, "/dev/kvm: %s", strerror(errno));
	if (ioctl(vm->kvm_fd, KVM_GET_API_VERSION, 0) != KVM_API_VERSION)
		return vmm_error(ret_error, EPROTO, "/dev/kvm: API version is not %d",
				 KVM_API_VERSION);
	for (size_t i = 0; i < CL_ARRAY_LEN(needed_caps); i++)
		if (ioctl(vm->kvm_fd, KVM_CHECK_EXTENSION, needed_caps[i].cap) <= 0)
			return vmm_error(ret_error, ENOTSUP, "/dev/kvm: lacks %s",
					 needed_caps[i].name);
	most = ioctl(vm->kvm_fd, KVM_CHECK_EXTENSION, KVM_CAP_MAX_VCPUS);
	if (most > 0 && vm->n_vcpus > (unsigned)most)
		return vmm_error(ret_error, EINVAL, "cpus: %u; allowed on this host: at most %d", vm->n_vcpus, most);
	vm->vm_fd = ioctl(vm->kvm_fd, KVM_CREATE_VM, 0);
	return vm->vm_fd < 0 ? vmm_error(ret_error, errno, "KVM_CREATE_VM: %s", strerror(errno)) : 0;
}

/* 0 where this KVM has none. */
static uint64_t arch_capabilities(int kvm_fd)
{
	struct { /* struct kvm_msrs with one entry */
		uint32_t nmsrs, pad;
		struct kvm_msr_entry entry;
	} call = { .nmsrs = 1, .entry.index = MSR_ARCH_CAPABILITIES };

	return ioctl(kvm_fd, KVM_GET_MSRS, &call) == 1 ? call.entry.data : 0;
}

/* What KVM offers of Hyper-V's interface; on: the guest gets it. */
static int hyperv_get(struct vmm *vm, bool on, char **ret_error)
{
	CL_CLEANUP_FREE struct kvm_cpuid2 *offer = calloc(1, sizeof(*offer) + HYPERV_OFFER_MAX * sizeof(offer->entries[0]));
	CL_CLEANUP_FREE struct kvm_cpuid2 *spare = NULL;
	struct cl_cpu words;

	if (!offer)
		return vmm_error(ret_error, ENOMEM, "CPUID: out of memory");
	offer->nent = HYPERV_OFFER_MAX;
	if (ioctl(vm->kvm_fd, KVM_CHECK_EXTENSION, KVM_CAP_SYS_HYPERV_CPUID) <= 0 ||
	    ioctl(vm->kvm_fd, KVM_CHECK_EXTENSION, KVM_CAP_HYPERV_SYNIC2) <= 0 ||
	    ioctl(vm->kvm_fd, KVM_GET_SUPPORTED_HV_CPUID, offer) < 0)
		return on ? vmm_error(ret_error, ENOTSUP, "enlightenments: not supported by this host's KVM") : 0;
	spare = calloc(1, sizeof(*spare) + HYPERV_ENTRIES * sizeof(spare->entries[0]));
	if (!spare)
		return vmm_error(ret_error, ENOMEM, "CPUID: out of memory");
	vmm_hyperv_cpuid(spare, offer);
	vmm_cpuid_read(spare, 0, &words);
	if (on)
		vmm_hyperv_cpuid(vm->cpuid, offer);
	for (unsigned i = CL_CPU_HV_3_EAX; i <= CL_CPU_HV_4_EAX; i++)
		vm->offer.words[i] = words.words[i];
	return 0;
}

static int nesting_enable(struct vmm *vm, struct vmm_nesting nesting, char **ret_error)
{
	if (!vm->config || !vm->config->nested)
		return 0;
	if ((!nesting.vmx && !nesting.svm) || ioctl(vm->kvm_fd, KVM_CHECK_EXTENSION, KVM_CAP_NESTED_STATE) <= 0)
		return vmm_error(ret_error, EOPNOTSUPP, "nested: this host's KVM offers neither VMX nor SVM; load kvm_intel or kvm_amd with nested=1");
	vmm_model_nest(vm->cpuid, nesting);
	return 0;
}

/* What KVM offers here, without what no guest of ours gets; and without what this one does not. */
static int cpuid_get(struct vmm *vm, char **ret_error)
{
	const struct cl_cpu *limit = vm->config ? &vm->config->processor : NULL;
	struct vmm_nesting nesting;
	char missing[256];
	int r;

	vm->cpuid = calloc(1, sizeof(*vm->cpuid) +
				      (CPUID_ENTRIES_MAX + HYPERV_ENTRIES + VMM_MODEL_ENTRIES) * sizeof(vm->cpuid->entries[0]));
	if (!vm->cpuid)
		return vmm_error(ret_error, ENOMEM, "CPUID: out of memory");
	vm->cpuid->nent = CPUID_ENTRIES_MAX;
	if (ioctl(vm->kvm_fd, KVM_GET_SUPPORTED_CPUID, vm->cpuid) < 0)
		return vmm_error(ret_error, errno, "KVM_GET_SUPPORTED_CPUID: %s", strerror(errno));
	nesting = vmm_model_nesting(vm->cpuid);
	vmm_cpuid_filter(vm->cpuid, &vm->topology,
			 ioctl(vm->kvm_fd, KVM_CHECK_EXTENSION, KVM_CAP_TSC_DEADLINE_TIMER) > 0);
	vmm_cpuid_read(vm->cpuid, arch_capabilities(vm->kvm_fd), &vm->offer);
	r = hyperv_get(vm, vm->config && vm->config->enlightenments, ret_error);
	if (r < 0)
		return r;
	if (!limit || !limit->vendor)
		return nesting_enable(vm, nesting, ret_error);
	if (vm->offer.vendor != limit->vendor)
		return vmm_error(ret_error, EOPNOTSUPP, "processor: %s; the host CPU is %s", cl_cpu_vendor_name(limit->vendor),
				 cl_cpu_vendor_name(vm->offer.vendor));
	if (cl_cpu_missing(&vm->offer, limit, missing, sizeof(missing)))
		return vmm_error(ret_error, EOPNOTSUPP, "processor: this host lacks %s", missing);
	vmm_cpuid_limit(vm->cpuid, limit);
	return nesting_enable(vm, nesting, ret_error);
}

int vmm_processor_look(struct cl_cpu *ret_cpu, char **ret_error)
{
	struct vmm vm = { .kvm_fd = -1, .vm_fd = -1, .n_vcpus = 1, .topology = { .cpus = 1, .nodes = 1 } };
	int r = kvm_open(&vm, ret_error);

	if (r == 0)
		r = cpuid_get(&vm, ret_error);
	*ret_cpu = vm.offer;
	free(vm.cpuid);
	if (vm.vm_fd >= 0)
		close(vm.vm_fd);
	if (vm.kvm_fd >= 0)
		close(vm.kvm_fd);
	return r;
}

/* A VM that arrives here later keeps its source's values: they are part of each vCPU's state. */
static void model_apply(struct vmm *vm)
{
	struct vmm_host_leaves host = { 0 };

	for (unsigned i = 0; i < VMM_HOST_LEAVES; i++) {
		uint32_t *r = host.registers[i];

		(void)__get_cpuid(VMM_HOST_LEAF_FIRST + i, &r[0], &r[1], &r[2], &r[3]);
	}
	vmm_model_cpuid(vm->cpuid, vm->config->machine_version);
	vmm_model_host_leaves(vm->cpuid, &host, vm->config->machine_version);
}

static int vm_create(struct vmm *vm, char **ret_error)
{
	uint64_t identity = VMM_GPA_IDENTITY;
	struct kvm_pit_config pit = { .flags = KVM_PIT_SPEAKER_DUMMY };
	int r = kvm_open(vm, ret_error);

	if (r == 0)
		r = cpuid_get(vm, ret_error);
	if (r == 0)
		model_apply(vm);
	if (r == 0)
		r = memory_check(vm, ret_error);
	if (r == 0)
		r = memory_new(vm, ret_error);
	if (r < 0)
		return r;
	if (ioctl(vm->vm_fd, KVM_SET_IDENTITY_MAP_ADDR, &identity) < 0 ||
	    ioctl(vm->vm_fd, KVM_SET_TSS_ADDR, (unsigned long)VMM_GPA_TSS) < 0 ||
	    ioctl(vm->vm_fd, KVM_CREATE_IRQCHIP, 0) < 0 ||
	    ioctl(vm->vm_fd, KVM_CREATE_PIT2, &pit) < 0)
		return vmm_error(ret_error, errno, "interrupt controllers: %s", strerror(errno));
	vm->smm_capable = vm->config->smm_firmware[0] && vm->config->memory_mib >= VMM_SMM_MEMORY_MIB_MIN &&
			  ioctl(vm->vm_fd, KVM_CHECK_EXTENSION, KVM_CAP_X86_SMM) > 0;
	vm->vga_capable = vm->config->display && vm->config->machine_version >= 6;
	r = vm->config->dirty_ring ? vmm_dirty_rings_enable(vm) : 0;
	if (r < 0)
		return vmm_error(ret_error, -r, "dirty_ring: KVM_CAP_DIRTY_LOG_RING: %s", strerror(-r));
	r = vmm_mem_slot_flags(vm, 0);
	if (r < 0)
		return vmm_error(ret_error, -r, "memory_mib: %u; KVM_SET_USER_MEMORY_REGION: %s",
				 vm->config->memory_mib, strerror(-r));
	r = vmm_vcpus_new(vm, ret_error);
	if (r < 0)
		return r;
	r = vmm_dirty_rings_map(vm);
	return r < 0 ? vmm_error(ret_error, -r, "dirty_ring: cannot map a vCPU's ring: %s", strerror(-r)) : 0;
}

static void locks_init(struct vmm *vm)
{
	pthread_mutexattr_t inherit;
	pthread_condattr_t attr;

	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	vm->dev_lock = (pthread_mutex_t)PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP;
	pthread_mutex_init(&vm->op_lock, NULL);
	/* The guard must not wait for a vCPU that holds this lock and is throttled by a CPU limit or weight. */
	pthread_mutexattr_init(&inherit);
	pthread_mutexattr_setprotocol(&inherit, PTHREAD_PRIO_INHERIT);
	if (pthread_mutex_init(&vm->run_lock, &inherit) != 0)
		pthread_mutex_init(&vm->run_lock, NULL);
	pthread_mutexattr_destroy(&inherit);
	pthread_cond_init(&vm->idle_cond, &attr);
	pthread_cond_init(&vm->run_cond, &attr);
	pthread_cond_init(&vm->park_cond, &attr);
	pthread_condattr_destroy(&attr);
}

int vmm_new(const struct vmm_config *config, const struct vmm_rundir *run_dir, struct vmm_inherited *inherited,
	    struct vmm **ret_vm, char **ret_error)
{
	struct vmm *vm = calloc(1, sizeof(*vm));
	int r;

	if (!vm)
		return vmm_error(ret_error, ENOMEM, "out of memory");
	vm->config = config;
	vm->run_dir = run_dir;
	vm->inherited = inherited;
	vm->n_vcpus = config->cpus;
	vm->n_absent = config->absent_cpus;
	vm->topology = (struct vmm_topology){ config->cpus, config->numa, config->sockets, config->smt };
	vm->generation = config->generation;
	vm->kvm_fd = vm->vm_fd = vm->paged_fd = vm->mem_fd = vm->video_fd = vm->boot_fds[0] = vm->boot_fds[1] = vm->boot_fds[2] = -1;
	for (unsigned i = 0; i < CL_VM_CPUS_MAX; i++)
		vm->vcpus[i].fd = -1;
	vm->started_ms = cl_now_ms();
	vm->exit_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	vm->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	vm->news_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	locks_init(vm);
	vmm_host_init(vm);
	r = vm->exit_fd < 0 || vm->news_fd < 0 || vm->wake_fd < 0 ? -errno : vmm_io_new(&vm->dev_lock, &vm->io);
	if (r == 0)
		r = vmm_io_after(vm->io, vmm_idle_look, vm);
	if (r < 0)
		r = vmm_error(ret_error, -r, "event loop: %s", strerror(-r));
	if (r == 0)
		r = vm_create(vm, ret_error);
	if (r == 0)
		r = vmm_devices_new(vm, ret_error);
	if (r == 0)
		r = vmm_vfio_new(vm, ret_error);
	if (r == 0)
		r = vmm_guard_new(vm, config->lease, ret_error);
	if (r < 0) {
		vmm_free(vm);
		return r;
	}
	vmm_nics_gate(vm);
	vm->inherited = NULL;
	*ret_vm = vm;
	return 0;
}

void vmm_free(struct vmm *vm)
{
	if (!vm)
		return;
	vmm_stop(vm, VMM_EXIT_QUIT);
	vmm_guard_free(vm->guard);
	vmm_vcpus_join(vm);
	if (vm->io)
		vmm_io_stop(vm->io);
	vmm_vfio_free(vm);
	vmm_devices_free(vm);
	vmm_io_free(vm->io);
	vmm_dirty_rings_free(vm);
	vmm_vcpus_free(vm);
	if (vm->mem.n_regions)
		munmap(vm->mem.regions[0].host, vm->mem.total_bytes);
	free(vm->mem.dirty);
	free(vm->mem.summary);
	free(vm->mem.released);
	free(vm->cpuid);
	if (vm->mem_fd >= 0)
		close(vm->mem_fd);
	if (vm->paged_fd >= 0)
		close(vm->paged_fd);
	if (vm->video_fd >= 0)
		close(vm->video_fd);
	for (unsigned i = 0; i < CL_ARRAY_LEN(vm->boot_fds); i++)
		if (vm->boot_fds[i] >= 0)
			close(vm->boot_fds[i]);
	if (vm->vm_fd >= 0)
		close(vm->vm_fd);
	if (vm->kvm_fd >= 0)
		close(vm->kvm_fd);
	if (vm->exit_fd >= 0)
		close(vm->exit_fd);
	if (vm->wake_fd >= 0)
		close(vm->wake_fd);
	if (vm->news_fd >= 0)
		close(vm->news_fd);
	free(vm);
}

int vmm_threads_start(struct vmm *vm, char **ret_error)
{
	sigset_t all, old;
	int r;

	vmm_nics_start(vm);
	/* Signals go to the main thread, the kick to vCPUs. */
	sigfillset(&all);
	sigdelset(&all, VMM_KICK_SIGNAL);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	r = vmm_io_start(vm->io, vm->confine);
	if (r < 0)
		r = vmm_error(ret_error, -r, "I/O thread: %s", strerror(-r));
	else
		r = vmm_vcpus_start(vm, ret_error);
	if (r == 0)
		r = vmm_guard_start(vm->guard, ret_error);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	return r;
}

/* Tells the device the disk's size; refuses what contradicts what a restored guest was told. */
static int disk_fits(struct vmm *vm, unsigned i, char **ret_error)
{
	const struct vmm_disk *d = vm->disks[i];
	struct vmm_blk *blk = vm->machine->blks[i];
	bool fits;

	if (!blk) { /* a CD, or the firmware's variables */
		pthread_mutex_lock(&vm->dev_lock);
		if (i >= VMM_DISK_SLOTS)
			vmm_ahci_size_set(&vm->machine->drives[i - VMM_DISK_SLOTS], d->size_bytes);
		if (vm->machine->ahci.disk == d)
			vmm_ahci_size_set(&vm->machine->ahci, d->size_bytes);
		pthread_mutex_unlock(&vm->dev_lock);
		return 0;
	}
	pthread_mutex_lock(&vm->dev_lock);
	fits = vmm_blk_size_set(blk, d->size_bytes, vmm_disk_sector_bytes(d));
	pthread_mutex_unlock(&vm->dev_lock);
	if (!fits)
		return vmm_error(ret_error, EINVAL,
				 "disk %u: needs blocks of %u bytes, but the guest uses %u", i,
				 d->align_bytes, blk->block_promised);
	if (blk->size_promised > d->size_bytes)
		return vmm_error(
			ret_error, EINVAL, "disk %u: %llu bytes, but the guest expects %llu", i,
			(unsigned long long)d->size_bytes, (unsigned long long)blk->size_promised);
	return 0;
}

int vmm_disks_fit(struct vmm *vm, char **ret_error)
{
	int r = 0;

	for (unsigned i = 0; i < vm->n_disks && r == 0; i++)
		if (vm->disks[i]->size_bytes)
			r = disk_fits(vm, i, ret_error);
	return r;
}

int vmm_disks_open(struct vmm *vm, uint64_t generation, char **ret_error)
{
	int r;

	for (unsigned i = 0; i < vm->n_disks; i++) {
		struct vmm_disk *d = vm->disks[i];

		if (d->empty)
			continue;
		r = d->ops->open(d, generation, ret_error);
		if (r == 0)
			r = disk_fits(vm, i, ret_error);
		if (r < 0)
			return r;
	}
	r = vmm_track_open(vm->track, generation, ret_error);
	if (r < 0)
		return r;
	pthread_mutex_lock(&vm->run_lock);
	vm->generation = generation;
	pthread_mutex_unlock(&vm->run_lock);
	return 0;
}

int vmm_disk_grow(struct vmm *vm, unsigned disk, uint64_t size_bytes, char **ret_error)
{
	struct vmm_disk *d = vm->disks[disk];
	char name[CL_NAME_MAX + PATH_MAX];
	int r = 0;

	(void)vmm_disk_name(vm, disk, name, sizeof(name));
	if (!d->ops->grow)
		return vmm_error(ret_error, EOPNOTSUPP, "disk %s is not on a volume and cannot grow", name);
	if (d->file && d->size_bytes >= size_bytes && vm->config->machine_version >= 3) /* after disk-resize */
		return disk_fits(vm, disk, ret_error);
	/* It is the file that grows; an image in it keeps its disk, and has room for more blocks. */
	if (vmm_disk_io(d)->size_bytes < size_bytes)
		r = d->ops->grow(d, ret_error);
	if (r == 0 && vmm_disk_io(d)->size_bytes < size_bytes)
		r = vmm_error(ret_error, EAGAIN, "disk %s has %llu bytes and has not yet grown to %llu", name,
			      (unsigned long long)vmm_disk_io(d)->size_bytes, (unsigned long long)size_bytes);
	return r < 0 ? r : disk_fits(vm, disk, ret_error);
}

int vmm_disks_settle(struct vmm *vm, char **ret_error)
{
	int r = 0;

	for (unsigned i = 0; i < vm->n_disks && r == 0; i++)
		if (vm->disks[i]->ops->settle)
			r = vm->disks[i]->ops->settle(vm->disks[i], ret_error);
	return r;
}

int vmm_disks_prepare(struct vmm *vm, char **ret_error)
{
	int r = 0;

	for (unsigned i = 0; i < vm->n_disks && r == 0; i++)
		if (vm->disks[i]->ops->prepare && !vm->disks[i]->empty)
			r = vm->disks[i]->ops->prepare(vm->disks[i], ret_error);
	if (r == 0 && vm->track->file) {
		CL_CLEANUP_FREE char *ignored = NULL; /* the open decides */

		(void)vm->track->file->ops->prepare(vm->track->file, &ignored);
	}
	return r;
}

int64_t vmm_clock_offset_s(const struct vmm *vm)
{
	return __atomic_load_n(&vm->machine->rtc.s.offset_s, __ATOMIC_RELAXED);
}

void vmm_power_button(struct vmm *vm)
{
	pthread_mutex_lock(&vm->dev_lock);
	if (vm->machine->bus.fixed)
		vmm_fixed_power_button(&vm->machine->fixed);
	else
		vmm_pm_power_button(&vm->machine->pm);
	pthread_mutex_unlock(&vm->dev_lock);
}

void vmm_nmi(struct vmm *vm)
{
	/* An interrupt message with delivery mode NMI, to APIC 0 (Intel SDM volume 3, 11.11). */
	pthread_mutex_lock(&vm->dev_lock);
	vm->host.msi(vm->host.arg, VMM_GPA_LAPIC, 4u << 8);
	pthread_mutex_unlock(&vm->dev_lock);
}

bool vmm_net_announce(struct vmm *vm)
{
	const struct timespec until = cl_now_after_ms(ANNOUNCE_WAIT_MS);

	if (pthread_mutex_clocklock(&vm->dev_lock, CLOCK_MONOTONIC, &until) != 0)
		return false;
	/* A node that was paused must not tell switches that the VM is here. */
	for (unsigned i = 0; i < vm->machine->n_nics && (!vm->guard || vmm_guard_holds(vm->guard)); i++)
		vmm_nic_announce(vm->machine->nics[i]);
	pthread_mutex_unlock(&vm->dev_lock);
	return true;
}
