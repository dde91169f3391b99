/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The devices of a VM and what connects each with the host: private to the files that
 * build and run the machine.
 */
#ifndef VMM_MACHINE_H
#define VMM_MACHINE_H

#include "vmm/boot/firmware.h"
#include "vmm/bus.h"
#include "vmm/devices/ahci.h"
#include "vmm/devices/balloon.h"
#include "vmm/devices/blk.h"
#include "vmm/devices/console.h"
#include "vmm/devices/e1000e/e1000e.h"
#include "vmm/devices/net.h"
#include "vmm/devices/panic.h"
#include "vmm/devices/rng.h"
#include "vmm/devices/tablet.h"
#include "vmm/devices/usb/xhci.h"
#include "vmm/devices/watchdog.h"
#include "vmm/disks/disk_uring.h"
#include "vmm/io.h"
#include "vmm/control/tty.h"
#include "vmm/net/irqfd.h"
#include "vmm/vmm.h"

struct vmm_agent_line;
struct vmm_csv;
struct vmm_limits;
struct vmm_screen;
struct vmm_nvram;
struct cl_meter;
struct cl_meters;

struct vmm_vhost;
struct vmm_nic;

/* One queue of a pair, for vhost-net. */
struct vmm_nic_ring {
	struct vmm_nic_pair *pair;
	struct vmm_io_item *call_item;
	bool tx;
	bool given;  /* the kernel serves the queue */
	bool direct; /* ... and interrupts the guest by itself */
};

/* A pair of queues of a network interface, and its end of the tap. */
struct vmm_nic_pair {
	struct vmm_nic *nic;
	int tap_fd;
	struct vmm_io_item *item;
	uint32_t events;
	struct vmm_vhost *vhost; /* NULL: the vmm receives by itself */
	struct vmm_nic_ring rings[2];
	bool refused;	 /* by vhost-net */
	size_t n_packet; /* received, but it found no buffer */
	uint8_t packet[VMM_NET_PACKET_MAX];
};

/* A network interface: the device and its tap. */
struct vmm_nic {
	union { /* first */
		struct vmm_net net;
		struct vmm_e1000e e1000e;
	};
	bool is_e1000e;
	struct vmm *vm;
	struct vmm_nic_pair pairs[VMM_NET_PAIRS_MAX];
	unsigned n_pairs, n_used;
	bool lent;		 /* another vmm uses the tap still: it is neither read nor set */
	bool logged;		 /* what is written to the VM's memory must be known: the vmm receives */
	struct cl_meter *meters; /* in and out, of the machine's */
	unsigned n_given[2];	 /* receive and transmit queues, as in the next two */
	int counter_fds[2][2];	 /* the tap's packets and bytes; files of /sys */
	uint64_t counted[2][2];
	int timer_fd;
	struct vmm_io_item *timer_item;
	bool gated; /* the tap has the lease filter */
};

/* An interrupt as a device sends it. */
struct vmm_message {
	uint64_t address; /* 0: none */
	uint32_t data;
};

struct vmm_queue_ref {
	struct vmm_dev *dev;
	unsigned queue;
};

struct vmm_machine {
	struct vmm_bus bus;
	unsigned port; /* that a vCPU accesses now */
	struct vmm_serial serial;
	struct vmm_message_scanner serial_scanner;
	struct vmm_pm pm;
	struct vmm_pci_bus pci;
	struct vmm_q35 q35; /* with firmware only, as the next four */
	struct vmm_fixed fixed;
	struct vmm_fwcfg fwcfg;
	struct vmm_firmware_data firmware; /* what fwcfg shows */
	struct vmm_cmos cmos;
	struct vmm_smm smm; /* with vmm.smm_capable */
	struct vmm_rtc rtc; /* from machine version 4, as the next three */
	struct vmm_hpet hpet;
	struct vmm_smbios smbios;
	struct vmm_xhci xhci; /* instead of the tablet */
	struct vmm_bays bays; /* with a configuration that has them */
	struct vmm_hotplug hotplug; /* with slots, as the next four */
	struct vmm_dev vacant; /* in vm->devs for each empty slot */
	uint8_t slot_devs[VMM_SLOTS]; /* index in vm->devs */
	struct vmm_ahci drives[VMM_DRIVES_MAX];
	char boot_order[VMM_SLOTS * 64];
	uint8_t e1000e_rom[VMM_PCI_ROM_BYTES];
	uint8_t large_net_rom[VMM_NET_ROM_MAX_BYTES]; /* one that exceeds its space in guest memory */
	struct vmm_console console;
	struct vmm_rng rng;
	struct vmm_panic panic;	      /* with config.panic only */
	struct vmm_genid genid;	      /* with config.generation_id only */
	struct vmm_watchdog watchdog; /* with config.watchdog only, as the next three */
	int watchdog_fd;	      /* timerfd */
	struct vmm_io_item *watchdog_item;
	unsigned watchdog_stalls; /* vm->n_stalls when it was armed */
	struct vmm_agent_line *agent; /* NULL without a port for an agent */
	struct vmm_balloon balloon; /* where the configuration has one */
	struct vmm_blk *blks[VMM_DISKS_MAX];
	struct vmm_nic *nics[VMM_NETS_MAX];
	unsigned n_nics;
	struct vmm_gate *gate; /* net/gate.h; or NULL */
	_Atomic bool one_clock; /* the lease depends only on the clock that the gate reads */
	struct vmm_vfio *vfio; /* or NULL, as the next */
	void (*freeze_changed)(struct vmm *vm); /* dev_lock held */
	struct vmm_vga vga; /* with a display only, as the next three */
	struct vmm_ps2 ps2;
	struct vmm_tablet tablet;
	struct vmm_screen *screen;
	uint64_t viewer_input_ms; /* of the last key or pointer movement; 0: none yet */
	struct vmm_message messages[VMM_IRQFDS_MAX]; /* that the kernel sends */
	struct vmm_ahci ahci; /* with a CD */
	uint8_t *ahci_buffer; /* malloc'ed */
	struct vmm_blk *scsi_cdrom; /* instead; malloc'ed */
	struct vmm_flash flash; /* with a UEFI whose variables are kept */
	struct vmm_nvram *nvram;
	struct vmm_cd_prompt *cd_prompt; /* or NULL */
	struct vmm_tpm *tpm; /* security/security.h, as the next */
	struct vmm_keys *keys;
	struct vmm_firmware_state *uefi; /* security/firmware.h; malloc'ed, or NULL */
	struct vmm_tty *serial_tty;
	struct vmm_tty *console_tty;
	struct vmm_uring *uring;
	struct cl_meters *meters; /* what the devices move: dev_lock held */
	int memory_fd; /* timer */
	struct vmm_io_item *memory_item;
	uint64_t stats_seen; /* balloon.stats_count at the last look */
	struct vmm_limits *limits;
	struct vmm_copier *copiers[VMM_DISKS_MAX]; /* one for each of blks */
	struct vmm_csv *csv; /* connection to the cluster's volumes, NULL without one */
	struct vmm_queue_ref queue_refs[VMM_DEVS_MAX][VMM_VIRTIO_QUEUES_MAX];
	struct vmm_io_item *queue_items[VMM_DEVS_MAX][VMM_VIRTIO_QUEUES_MAX];
};

/* machine_devices.c: devices, taps, sockets. vm->io and vm->host are there. */
int vmm_devices_new(struct vmm *vm, char **ret_error);
void vmm_devices_free(struct vmm *vm);
/* Appends a device to vm->devs, or replaces an entry.  Each queue gets an eventfd. */
int vmm_dev_add(struct vmm *vm, struct vmm_dev *dev, char **ret_error);
void vmm_queues_close(struct vmm *vm, unsigned index);
void vmm_on_fenced(struct vmm_udisk *d);
int vmm_dev_replace(struct vmm *vm, unsigned index, struct vmm_dev *dev, char **ret_error);
/* For disk i, on its configured bus; NULL: out of memory. */
struct vmm_blk *vmm_controller_new(struct vmm *vm, unsigned i);

/* numa.c: before the memory is touched.  As root. */
void vmm_numa_bind(const struct vmm *vm);
/* paging.c: after the memory was made.  As root. */
int vmm_paging_new(struct vmm *vm, char **ret_error);

/* memory_use.c: after the counters were made. */
int vmm_memory_use_new(struct vmm *vm, char **ret_error);
void vmm_memory_use_free(struct vmm_machine *m);

/* faults.c: after the ring was made, before the disks. */
int vmm_faults_new(struct vmm *vm, char **ret_error);
void vmm_faults_free(struct vmm *vm);

/* limits.c: after the disks were made. */
int vmm_limits_new(struct vmm *vm, char **ret_error);
void vmm_limits_free(struct vmm_limits *limits);

/* display/start.c: maps the registers, starts the process that draws, and takes what people type and point at. */
int vmm_screen_new(struct vmm *vm, struct vmm_vga_regs **ret_regs, char **ret_error);
void vmm_screen_free(struct vmm_screen *screen);

/* bays.c: the guest has let go of that bay, from 0.  dev_lock held. */
void vmm_bay_ejected(void *arg, unsigned bay);

/* disks/nvram.c: keeps the firmware's variables on disk (borrowed). */
int vmm_nvram_new(struct vmm *vm, unsigned number, char **ret_error);
void vmm_nvram_free(struct vmm_nvram *nvram);

/* nic.c */
/* taps: the open queues of a hot-plugged NIC, or NULL. */
int vmm_nic_new(struct vmm *vm, unsigned index, struct vmm_inherited *taps, char **ret_error);
void vmm_nic_free(struct vmm_nic *nic);
/* As root, once the VM has its guard. */
void vmm_nics_gate(struct vmm *vm);
/* Before the system calls are restricted: lets the kernel serve the queues where it can. */
void vmm_nics_start(struct vmm *vm);
/* dev_lock held, the devices are quiesced: the kernel leaves the VM's memory alone. */
void vmm_nics_take(struct vmm *vm);
/* dev_lock held: sends the RARP. */
void vmm_nic_announce(struct vmm_nic *nic);

/* vcpu_kvm.c */
int vmm_vcpus_new(struct vmm *vm, char **ret_error);
int vmm_vcpus_start(struct vmm *vm, char **ret_error);
/* Waits until all threads have ended; vm->quit is set. */
void vmm_vcpus_join(struct vmm *vm);
void vmm_vcpus_free(struct vmm *vm);

/* run_kvm.c */
/* Stops all vCPUs and waits until they are parked. */
void vmm_vcpus_park(struct vmm *vm);
void vmm_vcpus_run(struct vmm *vm);
/* On: parks them and waits for that.  They stay parked until off, whatever vcpus_run says. */
void vmm_vcpus_freeze(struct vmm *vm, bool on);
/* Parks them, or lets them run if nothing else holds them; does not wait.  dev_lock may be held. */
void vmm_vcpus_stall(struct vmm *vm, bool on);
/* The same, until the firmware's variables are stored. */
void vmm_vcpus_store(struct vmm *vm, bool on);
/* run_lock held. */
void vmm_vcpus_kick(struct vmm *vm);
/* After each round of the I/O thread, dev_lock held: runs the hold, and wakes vmm_pause() when no request is in flight. */
void vmm_idle_look(void *vm);

/* slots_kvm.c: the guest has moved its framebuffer.  dev_lock held. */
void vmm_video_move(void *vm, uint64_t gpa);
void vmm_vga_trap(void *vm, bool on);
void vmm_flash_hide(void *vm, bool on);
void vmm_smram_hide(void *vm, enum vmm_smram which, bool on);

/* host_kvm.c: vm->host over KVM. */
void vmm_host_init(struct vmm *vm);

#endif
