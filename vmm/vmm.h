/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One virtual machine and its threads.
 *
 *   control thread  main(): signals, control socket, exit.  Never blocks on disks.
 *   vCPU threads    KVM_RUN; register accesses of devices.
 *   guard           freezes the VM when the node's lease is over.
 *   I/O thread      queues, disk completions, tap, sockets (vmm/io.h).
 *   worker          at most one at a time: start, save, migration.  Only workers (and main()
 *                   before the control loop runs) may call what is marked "blocking".
 *
 * States.  What may run in each:
 *
 *   starting ──> running <──> paused ──> saved          (save: a worker, then quit)
 *      │            │  └──> migrating ──> switched ──> stopped (committed)
 *      │            │           │ cancel, failure └──> running  (aborted)
 *      │            │           └────────────────────> running
 *      ├──> incoming ──> ready ──> running                (resume with the generation)
 *      ├──> incoming ──> running                          (taken over from a vmm on this host)
 *      └──> ready   (restored from a file)
 *   any ──> stopped  (guest shut down or reset, fenced, quit, error)
 *
 *   starting, incoming, ready, paused, switched, saved, stopped: no vCPU is in KVM_RUN and no
 *     request is in flight (paused: once vmm_pause() returned).
 *   running, migrating: vCPUs run, unless the switch-over has paused them.
 *
 * In any state the VM may also be frozen (guard.c): no vCPU is in KVM_RUN and devices start nothing
 * new.  When it is thawed it continues in the state that it has then.
 *
 * Locks, in the order in which they may be taken:
 *   op_lock    one blocking operation at a time (pause, resume, save, migrate); taken by the caller.
 *   dev_lock   all device state, disks' in-flight counts, devs[].  Never held across anything that blocks.
 *              Recursive, only so that the machine can be saved during vmm_standstill_begin().
 *   run_lock   vcpus_run, vcpus_held, frozen, quit, parked counts, state, exit_reason, generation.
 */
#ifndef VMM_VMM_H
#define VMM_VMM_H

#include <linux/kvm.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cl_cpu.h"
#include "common/cl_types.h"
#include "vmm/boot/acpi.h"
#include "vmm/cpu/topology.h"
#include "vmm/dev.h"
#include "vmm/disks/disk.h"
#include "vmm/layout.h"
#include "vmm/mem.h"
#include "vmm/sandbox/thread.h"
#include "vmm/vm_config.h"
#include "vmm/watch/boot_watch.h"

struct vmm_config;
struct vmm_rundir;
struct vmm_inherited;
struct vmm_io;
struct vmm_machine;
struct vmm_guard;
struct kvm_cpuid2;
struct cl_memory;

enum vmm_state {
	VMM_STARTING,
	VMM_RUNNING,
	VMM_PAUSED,
	VMM_INCOMING,
	VMM_READY,
	VMM_MIGRATING,
	VMM_SWITCHED,
	VMM_SAVING, /* running, and paused for the last part */
	VMM_SAVED,
	VMM_STOPPED,
	VMM_STANDBY, /* between incoming and ready: receives checkpoints (tolerance/standby.h) */
};

const char *vmm_state_name(enum vmm_state state);
const char *vmm_exit_reason_name(enum vmm_exit_reason reason);

#define VMM_KICK_SIGNAL SIGUSR1
#define MSR_ARCH_CAPABILITIES 0x10au
#define VMM_DEVS_MAX	(VMM_DISKS_MAX + VMM_NETS_MAX + 32u)

struct vmm_vcpu {
	struct vmm *vm;
	unsigned index; /* the ACPI processor id; KVM's vCPU id is the APIC id, see topology.h */
	int fd;
	struct kvm_run *run;
	size_t run_bytes;
	pthread_t thread;
	clockid_t cpu_clock; /* the thread's CPU time; reading fails once the thread has ended */
	bool thread_made;
	bool parked; /* run_lock: outside KVM_RUN, its pending I/O completed */
};

struct vmm {
	const struct vmm_config *config; /* borrowed from main() */
	const struct vmm_rundir *run_dir; /* likewise */
	struct vmm_inherited *inherited;  /* likewise, during vmm_new(); NULL: it takes over from no vmm */

	/* Fixed after vmm_new(). */
	int kvm_fd;
	int vm_fd;
	int mem_fd; /* memfd: low RAM, then high RAM */
	int video_fd; /* memfd of the display (vmm/devices/vga.h), mapped over its places in the guest's memory; -1: none */
	uint64_t video_gpa; /* dev_lock: where the guest has the framebuffer; 0: nowhere */
	int boot_fds[3]; /* kernel and initrd; or firmware, video_rom or vars, and net_rom or smm_firmware; -1: none */
	bool rom_hidden;    /* dev_lock: the guest asks the flash chip for its status */
	bool smm_capable;   /* the slots are laid out for system management mode; the firmware decides whether it is on */
	bool smram_hidden[VMM_SMRAMS]; /* dev_lock */
	bool vga_capable, vga_trapped; /* the VGA's window has a slot of its own; dev_lock: that slot is gone */
	uint32_t vars_bytes; /* of the firmware's memory: its variables, which are first; 0: none */
	struct vmm_mem mem; /* mem.regions[i] is memslot i */
	int paged_fd;	      /* paging.c: the file in which a part of it lies, or -1 */
	uint64_t paged_from;  /* ... from this offset of the memfd on */
	uint64_t paged_bytes; /* ... so much; 0: all of it is memory.  Atomic */
	struct vmm_dirty_rings *dirty_rings; /* NULL: KVM logs into bitmaps */
	uint32_t slot_flags; /* dev_lock: KVM_MEM_* of every slot, see vmm_mem_slot_flags() */
	uint64_t added_bytes; /* of the region for DIMMs; the worker's */
	unsigned n_vcpus;
	unsigned n_absent; /* run_lock: the last vCPUs, which stay parked until they are added */
	struct vmm_topology topology; /* of n_vcpus */
	struct vmm_vcpu vcpus[CL_VM_CPUS_MAX];
	struct kvm_cpuid2 *cpuid; /* before the per-vCPU topology is filled in; malloc'ed */
	struct cl_cpu offer; /* what this host's KVM offers, whatever of it the guest gets */

	/* Devices in a fixed order made from the configuration; state is saved in this order. */
	pthread_mutex_t dev_lock;
	struct vmm_dev *devs[VMM_DEVS_MAX];
	unsigned n_devs;
	struct vmm_disk *disks[VMM_DISKS_MAX];
	unsigned n_disks;
	struct vmm_track *track;
	struct vmm_instant *instant;
	pthread_cond_t idle_cond; /* dev_lock: something in flight completed */
	bool quiesced;		  /* dev_lock: by vmm_pause() */
	bool devs_frozen;	  /* dev_lock: by vmm_freeze() */
	struct vmm_hold *hold;	  /* dev_lock: NULL unless output waits for a standby */
	void (*hold_run)(struct vmm *vm); /* likewise; called after each round of the I/O thread */
	struct vmm_host host;
	struct vmm_io *io;
	struct vmm_guard *guard;     /* NULL: no lease is needed */
	struct vmm_faults *faults;   /* disks' errors and full file systems, see faults.c */
	struct vmm_machine *machine; /* the devices themselves, private to the machine */

	pthread_mutex_t op_lock;

	pthread_mutex_t run_lock;
	pthread_cond_t run_cond;  /* vcpus_run or quit changed */
	pthread_cond_t park_cond; /* a vCPU parked */
	bool vcpus_run;
	bool vcpus_held; /* parked for a moment, whatever vcpus_run says */
	bool standstill;  /* parked for a checkpoint */
	bool congested;	  /* parked until the queue of held output has room */
	bool defers_stop; /* the guest's power-off or reset only parks it, and is noted in the next */
	enum vmm_exit_reason deferred_stop;
	bool stalled;	 /* parked as long as a disk has no space or does not respond */
	unsigned n_stalls; /* how often */
	bool reboots;	 /* a reset of the guest's does not end this process */
	bool resetting;	 /* parked until the machine is as new */
	bool reset_counted; /* several vCPUs may ask for one reset */
	struct vmm_boot_watch boot_watch; /* parked while it has a delay */
	bool probe_wanted;		  /* atomic; watch/probe.h */
	bool screen_gave_up;		  /* of the first vCPU's thread */
	bool crashed;	 /* parked for good: the guest's kernel panicked */
	int wake_fd;	 /* eventfd: a reservation command or a firmware's message waits for the control thread */
	int news_fd;	 /* eventfd: the guest has panicked, or resets */
	bool trace;	 /* --trace; set before any thread runs */
	bool storing;	 /* parked until the firmware's variables are stored */
	bool frozen;	 /* parked as long as the lease is over */
	bool quit;
	enum vmm_state state;
	enum vmm_exit_reason exit_reason; /* the first one stays */
	uint64_t generation;
	uint64_t started_ms; /* CLOCK_MONOTONIC */
	vmm_confine_fn confine; /* set before the threads start; NULL: no confinement */
	int exit_fd;	     /* eventfd: readable once exit_reason is set */
	/* Called on state changes from any thread, no lock held.  May be NULL. */
	void (*on_state)(void *arg, enum vmm_state state, const char *reason);
	/* The guard froze or thawed it.  As on_state. */
	void (*on_frozen)(void *arg, bool frozen, const char *reason);
	/* What the VM waits for before it can run, in words; NULL when that is over.  As on_state. */
	void (*on_waits)(void *arg, const char *what);
	void *on_state_arg;
};

/*
 * Makes the machine with its memory, vCPUs and devices, stopped, in state
 * `starting`; opens tap devices and sockets (needs root, before the sandbox), not disks.
 * With inherited (may be NULL), memory and taps are those of a vmm that still runs the VM: it leaves them alone until
 * vmm_net_own() and vmm_resume().  ret_error (malloc'ed) is one line for people.  Blocking.
 */
int vmm_new(const struct vmm_config *config, const struct vmm_rundir *run_dir, struct vmm_inherited *inherited,
	    struct vmm **ret_vm, char **ret_error);
/* What this host's processors offer to any guest, without one.  Blocking. */
int vmm_processor_look(struct cl_cpu *ret_cpu, char **ret_error);
/* Stops every thread first.  NULL is fine. */
void vmm_free(struct vmm *vm);

/* Opens what the VM boots from, a kernel and its initrd or a firmware, and keeps it open.  As root, before the sandbox. */
int vmm_boot_open(struct vmm *vm, char **ret_error);
/* Room for option ROMs before the firmware; where that of the network is, if there is one. */
uint64_t vmm_option_roms_bytes(const struct vmm_config *config);
uint8_t *vmm_net_rom(const struct vmm *vm);
/*
 * Loads it, command line and ACPI tables; sets the boot vCPU's registers.  Again for each reboot, which a UEFI's variables outlive: -ESTALE if
 * one of the files has been replaced since.  Blocking.
 */
int vmm_boot_load(struct vmm *vm, bool again, char **ret_error);
/* Starts the vCPU threads (parked), the I/O thread and the guard.  After the sandbox's change of user. */
int vmm_threads_start(struct vmm *vm, char **ret_error);
/* For all mappings but the guest's memory.  Once the threads have their stacks. */
void vmm_own_huge_pages_forbid(const struct vmm *vm);

/* With the disks open, before the first start: takes the firmware's variables from their file.  Blocking.  (disks/nvram.c) */
int vmm_nvram_load(struct vmm *vm, char **ret_error);
/* Opens all disks with that generation (again, if they are open with a lower one).  Blocking. */
int vmm_disks_open(struct vmm *vm, uint64_t generation, char **ret_error);
/* Does what can be done ahead of vmm_disks_open() without disturbing another user.  Blocking. */
int vmm_disks_prepare(struct vmm *vm, char **ret_error);
/*
 * What the guest may ask of that disk from now on: requests a second, and 10^6 bytes a second; 0: as much as it likes.  False: more
 * than can be counted.  Any thread without dev_lock.
 */
bool vmm_disk_limit(struct vmm *vm, unsigned disk, uint64_t iops, uint64_t mbps);
void vmm_disk_limit_get(struct vmm *vm, unsigned disk, uint32_t *ret_iops, uint32_t *ret_mbps);
/* After vmm_pause(), before the VM may go on elsewhere: the disks are on their files as the guest has them.  Blocking. */
int vmm_disks_settle(struct vmm *vm, char **ret_error);
/*
 * The file of that disk has grown to size_bytes or more: the disk takes its size, and the guest is told, while it runs.  Asked
 * again it changes nothing.  Blocking.
 */
int vmm_disk_grow(struct vmm *vm, unsigned disk, uint64_t size_bytes, char **ret_error);
/*
 * bays.c: a disk comes into bay c->bay, or leaves it, while the guest runs and helps.  Asked again it changes nothing.  -errno: it is
 * as before.  Blocking.
 */
int vmm_bay_plug(struct vmm *vm, const struct vmm_config_disk *c, char **ret_error);
int vmm_bay_unplug(struct vmm *vm, unsigned bay, char **ret_error);
int vmm_bay_net_plug(struct vmm *vm, const uint8_t mac[6], uint16_t mtu, char **ret_error);
int vmm_bay_net_unplug(struct vmm *vm, char **ret_error);
/*
 * Checks the disks whose size is known against what a restored guest was told.  0 or -errno.  Called
 * before a migration is ready, so that on failure the VM runs on at the source.
 */
int vmm_disks_fit(struct vmm *vm, char **ret_error);

/*
 * Stops the vCPUs, completes their pending I/O, stops the devices and waits for every request in
 * flight.  -ETIMEDOUT: the vCPUs are stopped but a disk does not answer; nothing is lost, call it again or
 * vmm_resume().  Does not change vm->state.  Blocking.
 */
int vmm_pause(struct vmm *vm, int timeout_ms);
/* Lets devices look at every queue, raises each interrupt once, runs the vCPUs.  Does not change vm->state. */
void vmm_resume(struct vmm *vm);
/*
 * Parks the vCPUs without touching devices, or lets them go (if vcpus_run); does not wait.  A
 * migration slows a guest down with it.  Independent of vmm_pause(). Any thread.
 */
void vmm_vcpus_hold(struct vmm *vm, bool on);
/* The same while output that waits for a standby fills its queue.  dev_lock may be held. */
void vmm_vcpus_congest(struct vmm *vm, bool on);
/*
 * Parks the vCPUs, takes dev_lock, and waits for the devices' requests; false: some are still in flight.  Unlike a pause, this is
 * invisible to the devices: they raise no interrupts afterwards, lose no input, and background I/O continues.  Blocking.
 */
bool vmm_standstill_begin(struct vmm *vm, int timeout_ms);
void vmm_standstill_end(struct vmm *vm);
/* The guest's requests that the devices have taken and not completed.  dev_lock held. */
unsigned vmm_devices_in_flight(const struct vmm *vm);
/*
 * On: stops vCPUs and devices, whatever else is going on, and returns when no vCPU executes any more; does not
 * wait for requests in flight.  Off: lets them run if nothing else holds them.
 * Called by the guard's thread, with neither dev_lock nor run_lock held.
 */
void vmm_freeze(struct vmm *vm, bool on);
/* Any thread. */
bool vmm_frozen(struct vmm *vm);
/*
 * Reports of the disks.  vmm_faults_fd() is readable when there are new ones: the control thread then
 * calls vmm_faults_take().  While the file system under a disk is full, the VM is stalled, whatever
 * its state.  Its writes are retried with growing pauses, and at once on vmm_space_retry().  Any
 * thread.
 */
enum vmm_fault {
	VMM_FAULT_ERROR,    /* the guest was given an I/O error; of a series the first, then at most
			       one in 5 minutes */
	VMM_FAULT_NO_SPACE, /* the VM is stalled */
	VMM_FAULT_ROOM,	    /* the VM goes on */
	VMM_FAULT_STORAGE,  /* the VM is stalled: a disk does not respond, or its sanlock lease is lost */
};
/* Calls fn for each report; text is one line, disk the disk's index. */
void vmm_faults_take(struct vmm *vm,
		     void (*fn)(void *arg, enum vmm_fault fault, unsigned disk, const char *text),
		     void *arg);
int vmm_faults_fd(const struct vmm *vm);
/* True if the VM is stalled; text says why. */
bool vmm_no_space(struct vmm *vm, char *text, size_t cap_bytes);
/* The same for VMM_FAULT_STORAGE. */
bool vmm_storage_wait(struct vmm *vm, char *text, size_t cap_bytes);
void vmm_space_retry(struct vmm *vm);
/* As people name a disk: "vol1/a.img" or its path. */
const char *vmm_disk_name(const struct vmm *vm, unsigned disk, char *out, size_t cap_bytes);
/* Any thread. */
void vmm_state_set(struct vmm *vm, enum vmm_state state, const char *reason);
enum vmm_state vmm_state_get(struct vmm *vm);
/*
 * Ends the VM: vCPUs are kicked out and never enter again, exit_fd becomes readable.  Does not wait and
 * does not call on_state.  Any thread; dev_lock may be held, run_lock must not.
 */
void vmm_stop(struct vmm *vm, enum vmm_exit_reason reason);
/* The guest's kernel panicked: nothing of it runs any more, or (dumps) its crash kernel does.  Any thread; dev_lock may be held. */
void vmm_crash(struct vmm *vm, bool dumps);
/* The guest has powered off or reset its machine, or the watchdog has expired.  Any thread; dev_lock may be held. */
void vmm_guest_stop(struct vmm *vm, enum vmm_exit_reason reason);
/* The same for a reset of that kind, which is counted. */
void vmm_guest_reset(struct vmm *vm, enum cl_boot_cause kind);
/* While this is on, such a stop only parks the guest.  Off carries the stop out. */
void vmm_guest_stops_defer(struct vmm *vm, bool on);
bool vmm_guest_has_stopped(struct vmm *vm);
/* The machine is as new and may run. */
void vmm_reset_over(struct vmm *vm);
/* The guest's real-time clock less UTC; from machine version 4.  Any thread. */
int64_t vmm_clock_offset_s(const struct vmm *vm);
/* ACPI power button.  Any thread without dev_lock. */
void vmm_power_button(struct vmm *vm);
/* A non-maskable interrupt for the boot processor.  Likewise. */
void vmm_nmi(struct vmm *vm);
/* The taps that it inherited are its own now.  Any thread without dev_lock. */
void vmm_net_own(struct vmm *vm);
/*
 * Sends a RARP of each interface's address, so that switches learn the new port.  Any thread without dev_lock.  False: a device
 * keeps that lock, as one does that waits for a page of a restored guest; nothing was sent.
 */
bool vmm_net_announce(struct vmm *vm);
/* Asks the guest to use no more than so much; false: it has no balloon, or not so much memory.  Any thread without dev_lock. */
bool vmm_memory_limit(struct vmm *vm, uint64_t mib);
/* How much of its memory lies in a file; then it is neither saved nor moved.  Any thread. */
uint64_t vmm_paged_bytes(const struct vmm *vm);
/* It comes back; the VM is paused.  Blocking. */
int vmm_paging_end(struct vmm *vm, char **ret_error);
/* How its memory is used now.  Any thread without dev_lock. */
void vmm_memory_used(struct vmm *vm, struct cl_memory *ret_memory);
/* On: from here on all that networks write to the VM's memory is in mem.dirty.  Any thread without dev_lock. */
void vmm_net_logged(struct vmm *vm, bool on);
/* Puts flags (KVM_MEM_LOG_DIRTY_PAGES or 0) on every RAM slot.  0 or -errno.  Without dev_lock. */
int vmm_mem_slot_flags(struct vmm *vm, uint32_t flags);
/* Whether the guest sees that region now: framebuffer and firmware can be nowhere.  dev_lock held. */
bool vmm_mem_seen(const struct vmm *vm, unsigned region);

/* Slot numbers from here on are free for assigned devices. */
#define VMM_MEM_SLOTS (VMM_MEM_REGIONS_MAX + 5)
/* Which part of that region is in the slot of the same number.  The offset is a multiple of 64 pages. */
uint64_t vmm_mem_slot_offset(const struct vmm *vm, unsigned region);
uint64_t vmm_mem_slot_bytes(const struct vmm *vm, unsigned region);
/*
 * Moves the dirty logs of the slots that SMM and the VGA add to mem.dirty.  manual: reading a log does not clear it.  scratch: a bitmap for the
 * largest region.  0 or -errno.  Without dev_lock.
 */
int vmm_mem_extra_logs_take(struct vmm *vm, bool manual, uint64_t *scratch);
/* Marks a page of a slot, both as a dirty ring names them, in mem.dirty.  Any thread. */
void vmm_mem_slot_dirty(const struct vmm *vm, uint32_t slot, uint64_t page);
/* Sets added_bytes, while the VM is paused.  0 or -errno. */
int vmm_mem_added_set(struct vmm *vm, uint64_t len_bytes);

/* Something holds the guest up, and for more than a moment (vcpus_held).  run_lock held. */
static inline bool vmm_vcpus_stand(const struct vmm *vm)
{
	return !vm->vcpus_run || vm->stalled || vm->crashed || vm->resetting || vm->storing || vm->frozen || vm->deferred_stop ||
	       vm->boot_watch.delay_ms;
}

/* CPUID leaf 1: EAX, and EDX in the upper half. */
uint64_t vmm_processor_id(const struct vmm *vm);

/* What its ACPI tables say. */
static inline struct vmm_acpi_machine vmm_acpi_machine_of(const struct vmm *vm, enum vmm_platform platform)
{
	const struct vmm_config *c = vm->config;
	const struct vmm_mem_region *dimms = vmm_mem_dimms(&vm->mem);

	return (struct vmm_acpi_machine){ .platform = platform, .topology = vm->topology, .version = c->machine_version,
					  .bays = c->n_disks && c->disks[c->n_disks - 1].bay,
					  .slots = c->slots, .tpm = c->tpm, .absent_cpus = vm->n_absent,
					  .processor_id = vmm_processor_id(vm),
					  .dimms_gpa = dimms ? dimms->gpa : 0, .dimms_bytes = dimms ? dimms->len_bytes : 0,
					  .low_bytes = vm->mem.regions[0].len_bytes, .high_bytes = vmm_mem_high_bytes(&vm->mem) };
}

/* One vCPU's CPUID as it is set: vm->cpuid with the topology of vCPU index (malloc'ed). */
struct kvm_cpuid2 *vmm_cpuid_of(const struct vmm *vm, unsigned index);

#endif
