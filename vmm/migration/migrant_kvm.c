/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Dirty log, pause, and state of a real VM, for migration.
 *
 * A page is dirty if KVM's log says so (vCPUs, kvmclock) or the VMM's own bitmap does (devices).
 * With KVM_CAP_MANUAL_DIRTY_LOG_PROTECT2 the log is read without write-protecting again, which is
 * done in small ranges right before they are read; without it, reading does both.
 * Dirty rings (cpu/dirty_ring.h) take the same two steps.
 * INITIALLY_SET is not used: the first pass sends only what memory has allocated, and pages beyond that
 * must not appear as dirty.
 */
#include "vmm/migration/migrant_kvm.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/kvm.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "vmm/cpu/dirty_ring.h"
#include "vmm/cpu/vcpu_state_kvm.h"
#include "vmm/devices/vga.h"
#include "vmm/error.h"
#include "vmm/hotplug/hotplug.h"
#include "vmm/machine.h"
#include "vmm/migration/memfd.h"
#include "vmm/vm_config.h"
#include "vmm/vmm.h"

#define SWITCH_PAUSE_MS 5000

struct vmm_migrant {
	struct vmm *vm;
	struct vmm_mig_machine port;
	struct vmm_kvm_state *state;
	struct kvm_cpuid2 *cpuids[CL_VM_CPUS_MAX]; /* as set on each vCPU */
	uint64_t *scratch; /* one slot's bitmap */
	bool manual;	   /* log is cleared by KVM_CLEAR_DIRTY_LOG */
};

static uint64_t hole(void *arg, uint64_t page)
{
	struct vmm_migrant *migrant = arg;
	off_t at = (off_t)page * VMM_PAGE_SIZE, data;

	if (!vmm_mem_was_released(&migrant->vm->mem, page))
		return page;
	data = lseek(migrant->vm->mem_fd, at, SEEK_DATA);
	if (data < 0)
		return errno == ENXIO ? migrant->port.pages : page;
	return (uint64_t)data / VMM_PAGE_SIZE;
}

static bool is_zero(void *arg, uint64_t page)
{
	return vmm_memfd_page_is_zero(((struct vmm_migrant *)arg)->vm->mem_fd, page);
}

/* What the display's file covers in the guest's memory. */
static int unshared(void *arg, uint64_t *bitmap)
{
	const struct vmm *vm = ((struct vmm_migrant *)arg)->vm;
	const struct vmm_mem_region *video = vmm_mem_video(&vm->mem);
	int r;

	if (!video)
		return 0;
	r = vmm_memfd_read_data(vm->video_fd, 0, VMM_VIDEO_BYTES / VMM_PAGE_SIZE, video->file_offset / VMM_PAGE_SIZE, bitmap);
	return r ? r : vmm_memfd_read_data(vm->video_fd, VMM_VIDEO_VGA_AT / VMM_PAGE_SIZE, VMM_VGA_BYTES / VMM_PAGE_SIZE,
					   VMM_GPA_VGA / VMM_PAGE_SIZE, bitmap);
}

static bool overlaps(uint64_t page, uint64_t pages, uint64_t offset_bytes, uint64_t len_bytes)
{
	return page * VMM_PAGE_SIZE < offset_bytes + len_bytes && offset_bytes < (page + pages) * VMM_PAGE_SIZE;
}

static bool lendable(void *arg, uint64_t page, uint64_t pages)
{
	const struct vmm *vm = ((struct vmm_migrant *)arg)->vm;
	const struct vmm_mem_region *video = vmm_mem_video(&vm->mem);

	if (vmm_paged_bytes(vm))
		return false;
	return !video || (!overlaps(page, pages, video->file_offset, VMM_VIDEO_BYTES) && !overlaps(page, pages, VMM_GPA_VGA, VMM_VGA_BYTES));
}

/* Before the sandbox, which has no /proc.  A failure leaves the slower way through the stream. */
static void lending_prepare(struct vmm_mig_machine *port, const struct vmm *vm)
{
	char path[40];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", vm->mem_fd);
	port->memory_fd = vm->mem_fd;
	port->readonly_fd = open(path, O_RDONLY | O_CLOEXEC);
	if (port->readonly_fd >= 0)
		port->lendable = lendable;
	else
		cl_warning("%s: %s; live migration will be slower", path, strerror(errno));
}

static int allocated(void *arg, uint64_t *bitmap)
{
	const struct vmm *vm = ((struct vmm_migrant *)arg)->vm;
	int r = vmm_memfd_data(vm->mem_fd, vm->mem.total_bytes / VMM_PAGE_SIZE, bitmap);

	return r ? r : unshared(arg, bitmap);
}

static void word_drop(void *arg, size_t word, uint64_t bits)
{
}

static int log_start(void *arg)
{
	struct vmm_migrant *migrant = arg;
	struct vmm *vm = migrant->vm;
	int offered = ioctl(vm->vm_fd, KVM_CHECK_EXTENSION, KVM_CAP_MANUAL_DIRTY_LOG_PROTECT2);
	struct kvm_enable_cap cap = { .cap = KVM_CAP_MANUAL_DIRTY_LOG_PROTECT2,
				      .args = { KVM_DIRTY_LOG_MANUAL_PROTECT_ENABLE } };
	int r = 0;

	if (vm->dirty_rings) { /* an earlier log may have left entries */
		vmm_dirty_rings_collect(vm);
		r = vmm_dirty_rings_reset(vm);
	} else if (!migrant->manual && offered > 0 && (offered & KVM_DIRTY_LOG_MANUAL_PROTECT_ENABLE)) {
		migrant->manual = ioctl(vm->vm_fd, KVM_ENABLE_CAP, &cap) == 0;
	}
	if (r < 0)
		return r;
	vmm_net_logged(vm, true);
	vmm_mem_dirty_visit(&vm->mem, word_drop, NULL);
	return vmm_mem_slot_flags(vm, KVM_MEM_LOG_DIRTY_PAGES);
}

static void log_stop(void *arg)
{
	struct vmm_migrant *migrant = arg;

	(void)vmm_mem_slot_flags(migrant->vm, 0);
	vmm_net_logged(migrant->vm, false);
}

/* 1 when done, 0 when the guest does not see that region, -errno. */
static int slot_ioctl(struct vmm *vm, unsigned region, unsigned long request, void *data)
{
	const bool moves = vm->mem.regions[region].video || vm->mem.regions[region].rom;
	int r = 0;

	if (moves)
		pthread_mutex_lock(&vm->dev_lock);
	if (vmm_mem_seen(vm, region))
		r = ioctl(vm->vm_fd, request, data) < 0 ? -errno : 1;
	if (moves)
		pthread_mutex_unlock(&vm->dev_lock);
	return r;
}

static uint64_t slot_first_page(const struct vmm_migrant *migrant, unsigned region)
{
	return migrant->port.regions[region].first_page + vmm_mem_slot_offset(migrant->vm, region) / VMM_PAGE_SIZE;
}

static int bitmaps_visit(struct vmm_migrant *migrant, vmm_dirty_fn *fn, void *fn_arg)
{
	struct vmm *vm = migrant->vm;
	const int r = vmm_mem_extra_logs_take(vm, migrant->manual, migrant->scratch);

	if (r < 0)
		return r;
	for (unsigned i = 0; i < vm->mem.n_regions; i++) {
		const uint64_t slot_first = slot_first_page(migrant, i);
		struct kvm_dirty_log log = { .slot = i, .dirty_bitmap = migrant->scratch };
		int rc = slot_ioctl(vm, i, KVM_GET_DIRTY_LOG, &log);

		if (rc < 0)
			return rc;
		if (rc == 0)
			continue;
		/* A region starts at a multiple of 64 pages, see region_init(). */
		VMM_MIG_EACH_WORD(w, migrant->scratch, vmm_mig_words(vmm_mem_slot_bytes(vm, i) / VMM_PAGE_SIZE))
			fn(fn_arg, slot_first / 64 + w, migrant->scratch[w]);
	}
	return 0;
}

static int log_visit(void *arg, vmm_dirty_fn *fn, void *fn_arg)
{
	struct vmm_migrant *migrant = arg;
	int r = 0;

	if (migrant->vm->dirty_rings)
		vmm_dirty_rings_collect(migrant->vm);
	else
		r = bitmaps_visit(migrant, fn, fn_arg);
	if (r == 0)
		vmm_mem_dirty_visit(&migrant->vm->mem, fn, fn_arg);
	return r;
}

static void word_add(void *bitmap, size_t word, uint64_t bits)
{
	((uint64_t *)bitmap)[word] |= bits;
}

static int log_fetch(void *arg, uint64_t *bitmap)
{
	return log_visit(arg, word_add, bitmap);
}

static int log_clear(void *arg, uint64_t first, uint64_t count, const uint64_t *bitmap)
{
	struct vmm_migrant *migrant = arg;

	if (migrant->vm->dirty_rings)
		return vmm_dirty_rings_reset(migrant->vm);
	if (!migrant->manual)
		return 0;
	for (unsigned i = 0; i < migrant->port.n_regions; i++) {
		const uint64_t slot_first = slot_first_page(migrant, i);
		uint64_t from = first > slot_first ? first : slot_first;
		uint64_t end = slot_first + vmm_mem_slot_bytes(migrant->vm, i) / VMM_PAGE_SIZE;
		uint64_t to = first + count < end ? first + count : end;
		struct kvm_clear_dirty_log clear = {
			.slot = i,
			.first_page = from - slot_first,
			.num_pages = (uint32_t)(to - from),
			.dirty_bitmap = (void *)(uintptr_t)(bitmap + (from - first) / 64),
		};

		int rc = from < to ? slot_ioctl(migrant->vm, i, KVM_CLEAR_DIRTY_LOG, &clear) : 0;

		if (rc < 0)
			return rc;
	}
	return 0;
}

int vmm_migrant_pause(struct vmm_migrant *migrant, int timeout_ms, char **ret_error)
{
	struct vmm_disk *const *disks = migrant->vm->disks;
	char space[400];
	int r;

	for (unsigned i = 0; i < migrant->vm->n_disks; i++)
		if (disks[i]->ops->settle_ahead)
			disks[i]->ops->settle_ahead(disks[i]);
	r = vmm_pause(migrant->vm, timeout_ms);
	if (r) {
		vmm_resume(migrant->vm);
		return vmm_error(ret_error, -r, "the VM cannot be stopped: %s",
				 vmm_no_space(migrant->vm, space, sizeof(space)) ? space
				 : r == -ETIMEDOUT ? "a disk does not respond"
						   : strerror(-r));
	}
	r = vmm_kvm_clock_read(migrant->state, ret_error);
	if (r == 0)
		r = vmm_disks_settle(migrant->vm, ret_error);
	if (r)
		vmm_resume(migrant->vm);
	return r;
}

int vmm_migrant_clock(struct vmm_migrant *migrant)
{
	char *error = NULL;
	int r = vmm_kvm_clock_read(migrant->state, &error);

	free(error);
	return r;
}

void vmm_migrant_resume(struct vmm_migrant *migrant)
{
	for (unsigned i = 0; i < migrant->vm->n_vcpus; i++)
		vmm_kvm_vcpu_was_paused(migrant->vm->vcpus[i].fd);
	vmm_resume(migrant->vm);
}

static int port_pause(void *arg, char **ret_error)
{
	return vmm_migrant_pause(arg, SWITCH_PAUSE_MS, ret_error);
}

static void port_resume(void *arg)
{
	vmm_migrant_resume(arg);
}

static void port_hold(void *arg, bool on)
{
	struct vmm_migrant *migrant = arg;

	vmm_vcpus_hold(migrant->vm, on);
}

static int port_save(void *arg, unsigned type, unsigned instance, struct cl_writer *w,
		     char **ret_error)
{
	struct vmm_migrant *migrant = arg;
	struct vmm *vm = migrant->vm;
	struct vmm_dev *dev;

	switch (type) {
	case VMM_SECTION_VM:
		return vmm_kvm_vm_save(migrant->state, w, ret_error);
	case VMM_SECTION_VCPU:
		return vmm_kvm_vcpu_save(migrant->state, vm->vcpus[instance].fd, instance,
					 migrant->cpuids[instance], w, ret_error);
	default:
		dev = vm->devs[instance];
		cl_write_str(w, dev->name);
		pthread_mutex_lock(&vm->dev_lock);
		dev->ops->save(dev, w);
		pthread_mutex_unlock(&vm->dev_lock);
		return 0;
	}
}

static uint64_t port_clock_read_ns(void *arg)
{
	struct vmm_migrant *migrant = arg;

	return vmm_kvm_clock_read_ns(migrant->state);
}

static void warn(const char *text)
{
	cl_warning("%s", text);
}

static int device_load(struct vmm *vm, unsigned i, const struct vmm_mig_blob *blob, char **ret_error)
{
	struct vmm_dev *dev = vm->devs[i];
	char name[VMM_DEV_NAME_MAX];
	struct cl_reader r;
	int rc = -EBADMSG;

	cl_reader_init(&r, blob->data, blob->len_bytes);
	cl_read_str(&r, name, sizeof(name));
	if (!r.bad && strcmp(name, dev->name) == 0) {
		pthread_mutex_lock(&vm->dev_lock);
		rc = dev->ops->restore(dev, &r);
		pthread_mutex_unlock(&vm->dev_lock);
		rc = rc ? rc : cl_reader_done(&r);
	}
	if (rc == -EOPNOTSUPP)
		return vmm_error(ret_error, -rc, "device %s: the guest uses %s, which this node "
						 "does not provide", dev->name,
				 dev->lacks);
	return rc ? vmm_error(ret_error, -rc, "state of device %s is malformed", dev->name) : 0;
}

static int port_load(void *arg, const struct vmm_mig_state *s, char **ret_error)
{
	struct vmm_migrant *migrant = arg;
	struct vmm *vm = migrant->vm;
	const void *data[CL_VM_CPUS_MAX];
	uint32_t bytes[CL_VM_CPUS_MAX];
	int fds[CL_VM_CPUS_MAX], r;
	struct vmm_kvm_load load = {
		.vcpu_fds = fds,
		.cpuids = (const struct kvm_cpuid2 *const *)migrant->cpuids,
		.n_vcpus = vm->n_vcpus,
		.vm = s->vm.data,
		.vm_bytes = s->vm.len_bytes,
		.vcpus = data,
		.vcpu_bytes = bytes,
		.age_ns = s->age_ns,
		.received_ns = s->received_ns,
		.again = s->again,
		.trial = s->trial,
		.warn = warn,
	};

	for (unsigned i = 0; i < vm->n_vcpus; i++) {
		fds[i] = vm->vcpus[i].fd;
		data[i] = s->vcpus[i].data;
		bytes[i] = s->vcpus[i].len_bytes;
	}
	r = vmm_kvm_load(migrant->state, &load, ret_error);
	if (s->trial)
		return r;
	/* Devices last: they may raise interrupts, which loading the controllers would wipe out. */
	for (unsigned i = 0; i < vm->n_devs && !r; i++)
		r = device_load(vm, i, &s->devices[i], ret_error);
	if (!r && vm->config->slots)
		r = vmm_resize_announce(vm, ret_error);
	return r ? r : vmm_disks_fit(vm, ret_error);
}

static int hex(char c)
{
	return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 :
	       c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

static void uuid_parse(const char *text, uint8_t *out)
{
	unsigned n = 0;

	for (; *text && n < 2 * CL_UUID_BYTES; text++)
		if (hex(*text) >= 0) {
			out[n / 2] = (uint8_t)(out[n / 2] << 4 | hex(*text));
			n++;
		}
}

static uint64_t digest(const struct vmm *vm)
{
	uint64_t h = 1; /* version of the machine's layout */

	for (unsigned i = 0; i < vm->n_devs; i++)
		h = vmm_stream_hash(h, vm->devs[i]->name, strlen(vm->devs[i]->name));
	for (unsigned i = 0; i < vm->machine->n_nics; i++) /* one may have come since the VM was started */
		h = vmm_stream_hash(h, vm->machine->nics[i]->net.mac, 6);
	return h;
}

int vmm_migrant_new(struct vmm *vm, const char *source, struct vmm_migrant **ret_migrant,
		    char **ret_error)
{
	struct vmm_migrant *migrant = calloc(1, sizeof(*migrant));
	struct vmm_mig_machine *port;
	uint64_t most = 0;
	int r;

	if (!migrant)
		return -ENOMEM;
	port = &migrant->port;
	migrant->vm = vm;
	*port = (struct vmm_mig_machine){
		.arg = migrant,
		.n_regions = vm->mem.n_regions,
		.pages = vm->mem.total_bytes / VMM_PAGE_SIZE,
		.allocated = allocated,
		.unshared = unshared,
		.hole = hole,
		.is_zero = is_zero,
		.discard = vm->mem.discard,
		.log_start = log_start,
		.log_fetch = log_fetch,
		.log_visit = log_visit,
		.log_clear = log_clear,
		.log_stop = log_stop,
		.pause = port_pause,
		.resume = port_resume,
		.hold = port_hold,
		.save = port_save,
		.clock_read_ns = port_clock_read_ns,
		.load = port_load,
	};
	lending_prepare(port, vm);
	for (unsigned i = 0; i < vm->mem.n_regions; i++) {
		const struct vmm_mem_region *reg = &vm->mem.regions[i];

		port->regions[i] = (struct vmm_mig_region){
			.gpa = reg->gpa,
			.first_page = reg->file_offset / VMM_PAGE_SIZE,
			.pages = reg->len_bytes / VMM_PAGE_SIZE,
			.host = reg->host,
		};
		if (port->regions[i].pages > most)
			most = port->regions[i].pages;
	}
	snprintf(port->config.name, sizeof(port->config.name), "%s", vm->config->name);
	snprintf(port->config.source, sizeof(port->config.source), "%s", source);
	snprintf(port->config.machine, sizeof(port->config.machine), "%s", vm->config->machine);
	uuid_parse(vm->config->uuid, port->config.uuid);
	port->config.generation = vm->generation;
	port->config.memory_bytes = vm->mem.total_bytes;
	port->config.cpus = vm->n_vcpus;
	port->config.devices = vm->n_devs;
	port->config.machine_digest = digest(vm);
	migrant->scratch = calloc(vmm_mig_words(most), sizeof(*migrant->scratch));
	for (unsigned i = 0; i < vm->n_vcpus; i++) {
		migrant->cpuids[i] = vmm_cpuid_of(vm, i);
		if (!migrant->cpuids[i]) {
			vmm_migrant_free(migrant);
			return -ENOMEM;
		}
	}
	r = migrant->scratch ? vmm_kvm_state_new(vm->kvm_fd, vm->vm_fd, &migrant->state, ret_error) :
			       -ENOMEM;
	if (r) {
		vmm_migrant_free(migrant);
		return r;
	}
	if (vm->config->enlightenments)
		vmm_kvm_state_hyperv(migrant->state);
	if (vm->config->machine_version >= 3)
		vmm_kvm_state_mtrrs(migrant->state);
	if (vm->config->machine_version >= 6)
		vmm_kvm_state_tsc_adjust(migrant->state);
	*ret_migrant = migrant;
	return 0;
}

void vmm_migrant_free(struct vmm_migrant *migrant)
{
	if (!migrant)
		return;
	vmm_kvm_state_free(migrant->state);
	for (unsigned i = 0; i < CL_VM_CPUS_MAX; i++)
		free(migrant->cpuids[i]);
	if (migrant->port.lendable)
		close(migrant->port.readonly_fd);
	free(migrant->scratch);
	free(migrant);
}

const struct vmm_mig_machine *vmm_migrant_port(const struct vmm_migrant *migrant)
{
	return &migrant->port;
}

void vmm_migrant_devices(struct vmm_migrant *migrant)
{
	migrant->port.config.machine_digest = digest(migrant->vm);
}

void vmm_migrant_generation(struct vmm_migrant *migrant, uint64_t generation)
{
	migrant->port.config.generation = generation;
}
