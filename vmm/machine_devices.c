/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the devices of a VM from its configuration, always in the same order
 * (a saved VM and a bus address depend on it), and wires each to its socket, tap
 * or disk.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_meters.h"
#include "common/cl_time.h"
#include "vmm/control/agent_line.h"
#include "vmm/devices/storage/nvme.h"
#include "vmm/devices/storage/sata.h"
#include "vmm/disks/cd_prompt.h"
#include "vmm/disks/copier.h"
#include "vmm/disks/disk_csv.h"
#include "vmm/disks/disk_image.h"
#include "vmm/disks/instant.h"
#include "vmm/disks/shared.h"
#include "vmm/error.h"
#include "vmm/hotplug/hotplug.h"
#include "vmm/machine.h"
#include "vmm/sandbox/rundir.h"
#include "vmm/security/security.h"
#include "vmm/track/track.h"
#include "vmm/vm_config.h"

_Static_assert(CL_METERS_DISKS >= VMM_DISKS_MAX && CL_METERS_NETS >= VMM_NETS_MAX, "one for each device");
_Static_assert((int)CL_METER_FLUSH == (int)VMM_DISK_FLUSH && (int)CL_METER_WRITE == (int)VMM_DISK_WRITE,
	       "a meter for each op");

static void on_serial_out(void *arg, const uint8_t *data, size_t len_bytes)
{
	struct vmm *vm = arg;

	vmm_tty_write(vm->machine->serial_tty, data, len_bytes);
}

static void on_serial_ready(void *arg)
{
	struct vmm *vm = arg;

	vmm_tty_input_ready(vm->machine->serial_tty);
}

static size_t on_serial_input(void *arg, const uint8_t *data, size_t len_bytes)
{
	struct vmm *vm = arg;

	return vmm_serial_input(&vm->machine->serial, data, len_bytes);
}

static void on_console_out(void *arg, const uint8_t *data, size_t len_bytes)
{
	struct vmm *vm = arg;

	vmm_tty_write(vm->machine->console_tty, data, len_bytes);
}

static void on_console_ready(void *arg)
{
	struct vmm *vm = arg;

	vmm_tty_input_ready(vm->machine->console_tty);
}

static size_t on_console_input(void *arg, const uint8_t *data, size_t len_bytes)
{
	struct vmm *vm = arg;

	return vmm_console_input(&vm->machine->console, data, len_bytes);
}

static void random_fill(void *out, size_t len_bytes)
{
	/* Up to 256 bytes cannot fail or block once the host's generator is up. */
	(void)!getrandom(out, len_bytes, 0);
}

static int pci_add(struct vmm *vm, struct vmm_dev *dev, struct vmm_pci_func *pci, char **ret_error)
{
	int r = vmm_pci_bus_add(&vm->machine->pci, pci);

	return r < 0 ? vmm_error(ret_error, -r, "%s: no PCI slot left", dev->name) : vmm_dev_add(vm, dev, ret_error);
}

/* Or a later type, with or without firmware. */
static bool is_pc4(const struct vmm *vm)
{
	return vm->config->machine_version >= 4;
}

static int virtio_add(struct vmm *vm, struct vmm_virtio *vd, char **ret_error)
{
	if (is_pc4(vm))
		vmm_pci_pc4_set(&vd->pci);
	return pci_add(vm, &vd->dev, &vd->pci, ret_error);
}

static void vacancy_free(struct vmm_disk *disk)
{
	free(disk);
}

/* An empty slot that no disk can fill, so that a VM without a disk on a volume does not need csvd. */
static int vacancy_new(struct vmm_disk **ret_disk, char **ret_error)
{
	static const struct vmm_disk_ops ops = { .free = vacancy_free };

	*ret_disk = calloc(1, sizeof(**ret_disk));
	if (!*ret_disk)
		return vmm_error(ret_error, ENOMEM, "disks: out of memory");
	**ret_disk = (struct vmm_disk){ .ops = &ops, .empty = true, .align_bytes = 512 };
	return 0;
}

static bool uses_volumes(const struct vmm_config *c)
{
	for (unsigned i = 0; i < c->n_disks; i++)
		if (c->disks[i].volume[0] || c->disks[i].bay)
			return true;
	return false;
}

static int disk_new(struct vmm *vm, unsigned i, char **ret_error)
{
	const struct vmm_config_disk *c = &vm->config->disks[i];
	struct vmm_machine *m = vm->machine;
	struct vmm_disk *disk = NULL;
	int r = 0;

	if (!c->file[0] && vm->config->machine_version >= 5 && !uses_volumes(vm->config))
		return vacancy_new(&vm->disks[i], ret_error);
	if (!c->file[0] && !m->csv)
		r = vmm_csv_new(vm, vmm_on_fenced, &m->csv, ret_error);
	if (r == 0)
		r = c->file[0] ? vmm_disk_file_new(m->uring, c, vmm_on_fenced, vm, &disk, ret_error) :
				 vmm_disk_csv_new(m->csv, m->uring, c, &disk, ret_error);
	if (r == 0 && vmm_disk_image_named(c))
		return vmm_disk_image_new(vm, m->uring, c, disk, vmm_on_fenced, &vm->disks[i], ret_error);
	vm->disks[i] = disk;
	return r;
}

static bool share(const struct vmm_disk *a, const struct vmm_disk *b)
{
	for (const struct vmm_disk *x = a; x; x = x->parent)
		for (const struct vmm_disk *y = b; y; y = y->parent)
			/* Two disks may have one parent. */
			if ((x == a || y == b) && vmm_disk_file_same(vmm_disk_io(x), vmm_disk_io(y)))
				return true;
	return false;
}

/* Two names of one file: what the guest writes to one disk it would read from the other. */
static int disk_unique(struct vmm *vm, unsigned i, char **ret_error)
{
	for (unsigned k = 0; k < i; k++)
		if (share(vm->disks[i], vm->disks[k]))
			return vmm_error(ret_error, EINVAL,
					 "disk %s: the same file as disk %s; allowed: each file "
					 "once in a VM",
					 vm->config->disks[i].file, vm->config->disks[k].file);
	return 0;
}

/* One that may not be there has its place in the list of devices all the same. */
static int bay_add(struct vmm *vm, struct vmm_virtio *vd, unsigned bay, bool there, char **ret_error)
{
	if (is_pc4(vm))
		vmm_pci_pc4_set(&vd->pci);
	vmm_pci_bus_plug(&vm->machine->pci, &vd->pci, VMM_PCI_SLOT_BAY + bay - 1);
	if (!there) /* from here on it is as one that has left */
		vmm_pci_bus_unplug(&vm->machine->pci, VMM_PCI_SLOT_BAY + bay - 1);
	return vmm_dev_add(vm, &vd->dev, ret_error);
}

/* Those that stay, or those in bays. */
static int disks_new(struct vmm *vm, bool bays, char **ret_error)
{
	for (unsigned i = vm->n_disks; i < vm->config->n_disks && (bays || !vm->config->disks[i].bay); i++) {
		struct vmm_blk *blk;
		int r = disk_new(vm, i, ret_error);

		if (r < 0)
			return r;
		vm->n_disks = i + 1;
		vm->disks[i]->may_discard |= vm->config->machine_version >= 2;
		vm->disks[i]->sectors_512 = vm->config->disks[i].sectors_512;
		vm->disks[i]->meters = CL_METERS_DISK(vm->machine->meters, i);
		r = disk_unique(vm, i, ret_error);
		if (r < 0)
			return r;
		if (vm->config->disks[i].nvram) {
			r = vmm_nvram_new(vm, i, ret_error);
			if (r < 0)
				return r;
			continue;
		}
		if (vm->config->disks[i].cdrom || vm->config->slots)
			continue; /* cdrom_new(), vmm_slots_new() */
		blk = vmm_controller_new(vm, i);
		if (!blk)
			return vmm_error(ret_error, ENOMEM, "disk %u: out of memory", i);
		vm->machine->blks[i] = blk;
		vmm_blk_serial_set(blk, vm->config->disks[i].serial);
		r = bays ? bay_add(vm, &blk->virtio, vm->config->disks[i].bay, !vm->disks[i]->empty, ret_error) :
			   virtio_add(vm, &blk->virtio, ret_error);
		if (r < 0)
			return r;
	}
	return 0;
}

static int nets_new(struct vmm *vm, bool bay, char **ret_error)
{
	struct vmm_machine *m = vm->machine;

	while (m->n_nics < vm->config->n_nets && (bay || !vm->config->nets[m->n_nics].bay)) {
		unsigned i = m->n_nics;
		int r = vmm_nic_new(vm, i, NULL, ret_error);
		struct vmm_net *net;

		if (r < 0)
			return r;
		net = &m->nics[i]->net;
		r = vm->config->slots ? 0 : bay ? bay_add(vm, &net->virtio, VMM_BAY_NET, vmm_net_is(net), ret_error) : virtio_add(vm, &net->virtio, ret_error);
		if (r < 0)
			return r;
		m->n_nics++;
	}
	return 0;
}

/* Last, and only where the configuration has them: a saved VM of before has none. */
static int bays_new(struct vmm *vm, char **ret_error)
{
	struct vmm_machine *m = vm->machine;
	int r;

	if (vm->n_disks == vm->config->n_disks && !vmm_config_has_pc_clocks(vm->config))
		return 0;
	vmm_bays_init(&m->bays, &vm->host, m->bus.fixed, VMM_GSI_BAYS, vmm_bay_ejected, vm);
	m->bays.gpes |= (uint8_t)(is_pc4(vm) << VMM_GENID_GPE);
	m->bus.bays = &m->bays;
	r = vmm_dev_add(vm, &m->bays.dev, ret_error);
	r = r < 0 ? r : disks_new(vm, true, ret_error);
	return r < 0 ? r : nets_new(vm, true, ret_error);
}

/* log_name may be NULL. */
static int tty_new(struct vmm *vm, const char *name, const char *log_name,
		   size_t (*input)(void *arg, const uint8_t *data, size_t len_bytes),
		   struct vmm_tty **ret_tty, char **ret_error)
{
	const struct vmm_rundir *dir = vm->run_dir;
	CL_CLEANUP_CLOSE int fd = vmm_rundir_socket(dir, name);
	int log_fd = -1, r;

	if (fd < 0)
		return vmm_error(ret_error, -fd, "%s/%s: %s", dir->path, name, strerror(-fd));
	if (log_name) {
		log_fd = vmm_rundir_file(dir, log_name);
		if (log_fd < 0)
			return vmm_error(ret_error, -log_fd, "%s/%s: %s", dir->path, log_name,
					 strerror(-log_fd));
	}
	r = vmm_tty_new(vm->io, cl_steal_fd(&fd), log_fd, input, vm, ret_tty);
	return r < 0 ? vmm_error(ret_error, -r, "%s/%s: %s", dir->path, name, strerror(-r)) : 0;
}

static int ttys_new(struct vmm *vm, char **ret_error)
{
	struct vmm_machine *m = vm->machine;
	int r = tty_new(vm, "serial.sock", "serial.log", on_serial_input, &m->serial_tty,
			ret_error);

	if (r < 0)
		return r;
	return tty_new(vm, "console.sock", NULL, on_console_input, &m->console_tty, ret_error);
}

/* Without the file the VM runs all the same: nobody can read what is counted. */
static struct cl_meters *meters_new(const struct vmm_rundir *dir, bool large)
{
	CL_CLEANUP_CLOSE int fd = vmm_rundir_page(dir, CL_METERS_FILE);
	struct cl_meters *meters = fd < 0 ? NULL : large ? cl_meters_new_large(fd) : cl_meters_new(fd);

	if (meters)
		return meters;
	cl_warning("%s/" CL_METERS_FILE ": %s", dir->path, strerror(fd < 0 ? -fd : errno));
	return cl_meters_new(-1);
}

static int64_t wall_clock(void)
{
	return (int64_t)time(NULL);
}

static uint64_t wall_ns(void)
{
	return cl_clock_ns(CLOCK_REALTIME);
}

static int pc4_devices_new(struct vmm *vm, const struct vmm_acpi_machine *acpi, char **ret_error)
{
	struct vmm_machine *m = vm->machine;
	int r = vmm_smbios_add(&m->fwcfg, &m->smbios, acpi, &vm->config->identity);

	if (r < 0)
		return vmm_error(ret_error, -r, "SMBIOS tables: %s", strerror(-r));
	vmm_rtc_init(&m->rtc, &vm->host, wall_ns, vm->config->clock_offset_s);
	vmm_hpet_init(&m->hpet, &vm->host, cl_now_ns);
	m->bus.rtc = &m->rtc;
	m->bus.hpet = &m->hpet;
	r = vmm_dev_add(vm, &m->rtc.dev, ret_error);
	return r < 0 ? r : vmm_dev_add(vm, &m->hpet.dev, ret_error);
}

/* Makes the chipset that of pc-6. */
static int q35_complete(struct vmm *vm, char **ret_error)
{
	struct vmm_machine *m = vm->machine;
	int r;

	vmm_q35_pc6_set(&m->q35);
	vmm_cmos_pc6_set(&m->cmos, vm->mem.regions[0].len_bytes);
	vmm_firmware_follow(&m->fwcfg, &m->firmware, &m->q35);
	m->fixed.s5_type = VMM_FIXED_S5_TYPE_PC6;
	m->fwcfg.irq0_override = true;
	r = vmm_irq_routes_set(vm);
	return r < 0 ? vmm_error(ret_error, -r, "KVM_SET_GSI_ROUTING: %s", strerror(-r)) : 0;
}

/* What a firmware needs besides. */
static int firmware_devices_new(struct vmm *vm, char **ret_error)
{
	const struct vmm_acpi_machine acpi = vmm_acpi_machine_of(
		vm, vm->config->display ? VMM_PLATFORM_DISPLAY : VMM_PLATFORM_FIRMWARE);
	struct vmm_machine *m = vm->machine;
	int r;

	vmm_q35_init(&m->q35, &vm->host, &m->pci);
	vmm_fixed_init(&m->fixed, &vm->host, VMM_GSI_SCI, cl_now_ns);
	vmm_fwcfg_init(&m->fwcfg, &vm->host, vm->n_vcpus - vm->n_absent);
	m->fwcfg.dma = vm->config->machine_version >= 2;
	vmm_cmos_init(&m->cmos, &vm->host, wall_clock);
	vmm_cmos_machine(&m->cmos, vm->mem.regions[0].len_bytes, vmm_mem_high_bytes(&vm->mem), vm->n_vcpus - vm->n_absent);
	if (vm->smm_capable) {
		m->smm = (struct vmm_smm){ .host = &vm->host, .fwcfg = &m->fwcfg, .topology = vm->topology, .hide = vmm_smram_hide };
		m->bus.smm = m->q35.smm = &m->smm;
	}
	m->bus.q35 = &m->q35;
	m->bus.fixed = &m->fixed;
	m->bus.fwcfg = &m->fwcfg;
	m->bus.cmos = &m->cmos;
	r = vmm_firmware_files(&m->fwcfg, &m->firmware, &acpi,
			       vm->config->video_rom[0] ? vm->mem.regions[vm->mem.n_regions - 1].host : NULL);
	if (r < 0)
		return vmm_error(ret_error, -r, "tables for the firmware: %s", strerror(-r));
	r = vmm_acpi_is_q35(&acpi) ? q35_complete(vm, ret_error) : 0;
	if (r == 0)
		r = vmm_dev_add(vm, &m->q35.dev, ret_error);
	if (r == 0)
		r = vmm_dev_add(vm, &m->fixed.dev, ret_error);
	if (r == 0)
		r = vmm_dev_add(vm, &m->fwcfg.dev, ret_error);
	if (r == 0 && is_pc4(vm))
		r = pc4_devices_new(vm, &acpi, ret_error);
	return r < 0 ? r : vmm_dev_add(vm, &m->cmos.dev, ret_error);
}

static int agent_new(struct vmm *vm, char **ret_error)
{
	int r = vmm_agent_line_new(vm, &vm->machine->agent);

	if (r < 0)
		return vmm_error(ret_error, -r, "the guest agent's port: %s", strerror(-r));
	return virtio_add(vm, vmm_agent_line_virtio(vm->machine->agent), ret_error);
}

/* Last of all devices: streams of VMs without a display stay as they are. */
static int display_devices_new(struct vmm *vm, char **ret_error)
{
	struct vmm_machine *m = vm->machine;
	struct vmm_vga_regs *regs;
	int r = vmm_screen_new(vm, &regs, ret_error);

	if (r < 0)
		return r;
	vmm_vga_init(&m->vga, &vm->host, regs);
	vmm_ps2_init(&m->ps2, &vm->host);
	vmm_tablet_init(&m->tablet, &vm->host);
	m->bus.vga = &m->vga;
	m->bus.ps2 = &m->ps2;
	r = pci_add(vm, &m->vga.dev, &m->vga.pci, ret_error);
	if (r == 0)
		r = vmm_dev_add(vm, &m->ps2.dev, ret_error);
	if (r == 0 && is_pc4(vm)) {
		vmm_xhci_init(&m->xhci, &vm->host, cl_now_ns);
		return pci_add(vm, &m->xhci.dev, &m->xhci.pci, ret_error);
	}
	return r < 0 ? r : virtio_add(vm, &m->tablet.virtio, ret_error);
}

static void on_panic(void *arg, bool dumps)
{
	vmm_crash(arg, dumps);
}

static int panic_new(struct vmm *vm, char **ret_error)
{
	struct vmm_panic *p = &vm->machine->panic;

	vmm_panic_init(p, &vm->host, on_panic, vm);
	if (is_pc4(vm))
		vmm_pci_subsystem_set(&p->pci);
	return pci_add(vm, &p->dev, &p->pci, ret_error);
}

/* A guest that its own node or its disks hold up is not at fault. */
static bool guest_runs(struct vmm *vm, unsigned *ret_stalls)
{
	bool runs;

	pthread_mutex_lock(&vm->run_lock);
	*ret_stalls = vm->n_stalls;
	runs = vm->state == VMM_RUNNING && !vmm_vcpus_stand(vm);
	pthread_mutex_unlock(&vm->run_lock);
	return runs;
}

static void on_watchdog_arm(void *arg, uint64_t after_ms)
{
	struct vmm *vm = arg;
	struct itimerspec t = { .it_value = { .tv_sec = (time_t)(after_ms / 1000), .tv_nsec = (long)(after_ms % 1000) * 1000000 } };

	(void)guest_runs(vm, &vm->machine->watchdog_stalls);
	(void)timerfd_settime(vm->machine->watchdog_fd, 0, &t, NULL);
}

static void on_watchdog_timer(void *arg, uint32_t events)
{
	struct vmm *vm = arg;
	uint64_t count;
	unsigned stalls;
	bool runs;

	(void)events;
	if (read(vm->machine->watchdog_fd, &count, sizeof(count)) < 0)
		return;
	runs = guest_runs(vm, &stalls);
	vmm_watchdog_expired(&vm->machine->watchdog, runs && stalls == vm->machine->watchdog_stalls);
}

static int watchdog_new(struct vmm *vm, char **ret_error)
{
	struct vmm_machine *m = vm->machine;
	int r;

	m->watchdog_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	r = m->watchdog_fd < 0 ? -errno : vmm_io_add(vm->io, m->watchdog_fd, EPOLLIN, on_watchdog_timer, vm, &m->watchdog_item);
	if (r < 0)
		return vmm_error(ret_error, -r, "the watchdog's timer: %s", strerror(-r));
	vmm_watchdog_init(&m->watchdog, &vm->host, on_watchdog_arm, vm);
	return pci_add(vm, &m->watchdog.dev, &m->watchdog.pci, ret_error);
}

/* pc-1 to pc-3 have no event for it: the guest sees the change when it looks. */
static void on_genid_changed(void *arg)
{
	struct vmm *vm = arg;

	if (vmm_config_has_pc_clocks(vm->config))
		vmm_bays_raise(&vm->machine->bays, VMM_GENID_GPE);
	else if (!vm->machine->bus.fixed)
		vmm_pm_genid_changed(&vm->machine->pm);
}

static int genid_new(struct vmm *vm, char **ret_error)
{
	struct vmm_machine *m = vm->machine;

	vmm_genid_init(&m->genid, &vm->host, vm->config->genid, on_genid_changed, vm);
	m->bus.genid = &m->genid;
	return vmm_dev_add(vm, &m->genid.dev, ret_error);
}

static unsigned slot_of(const struct vmm_pci_bus *bus, const struct vmm_pci_func *f)
{
	unsigned slot = 0;

	while (slot < VMM_PCI_SLOTS - 1 && bus->funcs[slot] != f)
		slot++;
	return slot;
}

static int cdrom_new(struct vmm *vm, unsigned disk, char **ret_error)
{
	struct vmm_machine *m = vm->machine;

	if (vm->config->scsi_cdrom) {
		m->scsi_cdrom = calloc(1, sizeof(*m->scsi_cdrom));
		if (!m->scsi_cdrom)
			return vmm_error(ret_error, ENOMEM, "disk %u: out of memory", disk);
		vmm_blk_cdrom_init(m->scsi_cdrom, &vm->host, "cdrom0", vm->disks[disk]);
		if (is_pc4(vm))
			vmm_blk_scsi_counts_set(m->scsi_cdrom);
		return virtio_add(vm, &m->scsi_cdrom->virtio, ret_error);
	}
	m->ahci_buffer = aligned_alloc(VMM_PAGE_SIZE, VMM_AHCI_PIECE);
	if (!m->ahci_buffer)
		return vmm_error(ret_error, ENOMEM, "disk %u: out of memory", disk);
	vmm_ahci_init(&m->ahci, &vm->host, vm->disks[disk], m->ahci_buffer);
	m->ahci.hba.signs = is_pc4(vm);
	if (is_pc4(vm))
		vmm_pci_pin_add(&m->ahci.pci);
	return pci_add(vm, &m->ahci.dev, &m->ahci.pci, ret_error);
}

/* Where nothing is asked for, the firmware has its own order. */
static int boot_order_set(struct vmm *vm, char **ret_error)
{
	struct vmm_machine *m = vm->machine;
	const int bus = vm->config->disks[0].bus;
	struct vmm_boot_order order = { .disk = m->blks[0] ? slot_of(&m->pci, &m->blks[0]->virtio.pci) : 0, .scsi = bus == VMM_BUS_SCSI,
					.sata = bus == VMM_BUS_SATA, .nvme = bus == VMM_BUS_NVME, .scsi_cdrom = m->scsi_cdrom != NULL };
	int r = 0;

	if (vm->config->netboot && m->n_nics)
		order.net = slot_of(&m->pci, &m->nics[0]->net.virtio.pci);
	for (unsigned i = 0; i < vm->n_disks; i++)
		if (vm->config->disks[i].first)
			order.cdrom = slot_of(&m->pci, m->scsi_cdrom ? &m->scsi_cdrom->virtio.pci : &m->ahci.pci);
	/* SeaBIOS would sort the disks by bus. */
	if (order.net || order.cdrom || (is_pc4(vm) && !m->nvram))
		r = vmm_firmware_boot_order(&m->fwcfg, &m->firmware, order);
	if (r == 0 && vm->config->net_rom[0])
		r = (vm->config->nets[0].e1000e ? vmm_firmware_e1000e_rom : vmm_firmware_net_rom)(&m->fwcfg, vmm_net_rom(vm));
	return r < 0 ? vmm_error(ret_error, -r, "the boot order: %s", strerror(-r)) : 0;
}

int vmm_devices_new(struct vmm *vm, char **ret_error)
{
	struct vmm_machine *m = calloc(1, sizeof(*m));
	int r;

	if (!m)
		return vmm_error(ret_error, ENOMEM, "devices: out of memory");
	vm->machine = m;
	m->watchdog_fd = -1;
	m->meters = meters_new(vm->run_dir, vm->config->slots);
	if (!m->meters)
		return vmm_error(ret_error, ENOMEM, "devices: out of memory");
	r = vmm_track_new(vm, ret_error);
	r = r < 0 ? r : vmm_instant_new(vm, ret_error);
	if (r < 0)
		return r;
	r = vmm_uring_new(vm->io, &m->uring);
	if (r < 0)
		return vmm_error(ret_error, -r, "io_uring: %s", strerror(-r));
	r = vmm_faults_new(vm, ret_error);
	if (r < 0)
		return r;
	r = ttys_new(vm, ret_error);
	if (r < 0)
		return r;
	vmm_pci_bus_init(&m->pci, &vm->host);
	m->pci.has_intx = is_pc4(vm);
	vmm_serial_init(&m->serial, &vm->host, VMM_GSI_COM1, on_serial_out, on_serial_ready, vm);
	vmm_pm_init(&m->pm, &vm->host, VMM_GSI_GED);
	m->bus = (struct vmm_bus){ .serial = &m->serial, .pm = &m->pm, .pci = &m->pci };
	if (vm->config->machine_version >= 3)
		m->bus.generation = &vm->generation;
	if (vmm_dev_add(vm, &m->pci.dev, ret_error) < 0 || vmm_dev_add(vm, &m->serial.dev, ret_error) < 0 ||
	    vmm_dev_add(vm, &m->pm.dev, ret_error) < 0)
		return -EIO;
	r = vm->config->firmware[0] ? firmware_devices_new(vm, ret_error) : 0;
	if (r == 0)
		r = disks_new(vm, false, ret_error);
	if (r == 0)
		r = nets_new(vm, false, ret_error);
	if (r < 0)
		return r;
	vmm_console_init(&m->console, &vm->host, on_console_out, on_console_ready, vm);
	vmm_rng_init(&m->rng, &vm->host, random_fill);
	/* FreeBSD uses MSI-X only if some function is PCI Express.  Every VM has this one, on the root bus. */
	if (vm->config->machine_version >= 5)
		vmm_pci_express_add(&m->rng.virtio.pci);
	r = virtio_add(vm, &m->console.virtio, ret_error);
	if (r == 0)
		r = virtio_add(vm, &m->rng.virtio, ret_error);
	if (r == 0 && vm->config->agent)
		r = agent_new(vm, ret_error);
	if (r == 0 && vm->config->balloon) {
		vmm_balloon_init(&m->balloon, &vm->host);
		vmm_balloon_target(&m->balloon, vm->config->lent_mib * ((1u << 20) / VMM_PAGE_SIZE));
		r = virtio_add(vm, &m->balloon.virtio, ret_error);
	}
	if (r == 0)
		r = vmm_memory_use_new(vm, ret_error);
	if (r == 0 && vm->config->panic)
		r = panic_new(vm, ret_error);
	if (r == 0 && vm->config->watchdog)
		r = watchdog_new(vm, ret_error);
	if (r == 0 && vm->config->has_genid)
		r = genid_new(vm, ret_error);
	if (r == 0 && m->nvram)
		r = vmm_dev_add(vm, &m->flash.dev, ret_error);
	for (unsigned i = 0; i < vm->n_disks && r == 0; i++)
		if (vm->config->disks[i].cdrom && !vm->config->slots)
			r = cdrom_new(vm, i, ret_error);
	if (r == 0 && m->bus.fwcfg && !vm->config->slots)
		r = boot_order_set(vm, ret_error);
	if (r == 0 && vm->config->display)
		r = display_devices_new(vm, ret_error);
	if (r == 0)
		r = bays_new(vm, ret_error);
	if (r == 0 && vm->config->slots)
		r = vmm_slots_new(vm, ret_error);
	r = r < 0 ? r : vmm_security_new(vm, ret_error);
	r = r < 0 ? r : vmm_cd_prompt_new(vm, ret_error);
	for (unsigned i = 0; i < vm->n_disks && r == 0; i++) {
		r = m->blks[i] || vm->config->slots ? vmm_copier_new(vm, i, &m->copiers[i]) : 0;
		r = r < 0 ? vmm_error(ret_error, -r, "disks: %s", strerror(-r)) : 0;
	}
	if (r == 0)
		r = vmm_limits_new(vm, ret_error);
	r = r < 0 ? r : vmm_track_configure(vm->track, ret_error);
	return r == 0 && m->csv ? vmm_csv_seal(m->csv, vm->config->generation, ret_error) : r;
}

void vmm_devices_free(struct vmm *vm)
{
	struct vmm_machine *m = vm->machine;

	if (!m)
		return;
	for (unsigned i = 0; i < vm->n_devs; i++)
		vmm_queues_close(vm, i);
	for (unsigned i = 0; i < VMM_NETS_MAX; i++)
		vmm_nic_free(m->nics[i]);
	vmm_uring_free(m->uring);
	vmm_track_free(cl_steal_ptr(vm->track));
	vmm_instant_free(cl_steal_ptr(vm->instant));
	for (unsigned i = 0; i < VMM_DISKS_MAX; i++) {
		if (vm->disks[i])
			vm->disks[i]->ops->free(vm->disks[i]);
		free(m->blks[i]);
		vmm_copier_free(m->copiers[i]);
	}
	vmm_memory_use_free(m);
	vmm_faults_free(vm);
	vmm_limits_free(m->limits);
	vmm_csv_free(m->csv);
	vmm_tty_free(m->serial_tty);
	vmm_tty_free(m->console_tty);
	vmm_agent_line_free(m->agent);
	vmm_screen_free(m->screen);
	vmm_io_del(m->watchdog_item);
	if (m->watchdog_fd >= 0)
		close(m->watchdog_fd);
	vmm_cd_prompt_free(m->cd_prompt);
	vmm_security_free(vm);
	vmm_nvram_free(m->nvram);
	free(m->ahci_buffer);
	free(m->scsi_cdrom);
	cl_meters_free(m->meters);
	free(m);
	vm->machine = NULL;
	vm->n_devs = 0;
}
