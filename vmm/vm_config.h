/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The VM's configuration file, checked: what vmm(8) and docs/design/vmm.md
 * describe.  Every refusal names the file, the field, what was seen and what is
 * allowed.  Read-only after loading, so any thread may look.
 */
#ifndef VMM_VM_CONFIG_H
#define VMM_VM_CONFIG_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/cl_boot.h"
#include "common/cl_cpu.h"
#include "common/cl_types.h"
#include "common/track/layout.h"
#include "vmm/boot/smbios.h"
#include "vmm/layout.h"
#include "vmm/cpu/topology.h"

struct vmm_config_disk {
	/* Either volume and path on it, or file. */
	char volume[CL_NAME_MAX];
	char path[PATH_MAX];
	char file[PATH_MAX];
	char serial[VMM_DISK_SERIAL_MAX + 1]; /* empty: the default of its bus (devices/blk.h) */
	bool readonly;
	bool formatted; /* the file has had an image, so it is never taken for a new one */
	int bus; /* enum vmm_disk_bus */
	char **parents; /* paths on the volume: what the image has not is in the first of them, and so on */
	unsigned n_parents;
	char **spares; /* paths of files that it may get while it runs, for checkpoints */
	unsigned n_spares;
	uint32_t iops, mbps; /* what its guest may ask of it; 0: no limit */
	uint8_t bay; /* 1 to VMM_BAYS: it may come and go while the guest runs, and is perhaps not there (no name); 0: it stays */
	bool nvram; /* for the firmware's variables: the guest does not see it as a disk */
	bool tracked; /* ... but checkpoints and backups include it */
	bool shared; /* read-only here; writes go through a gate (disks/shared.h) */
	bool sectors_512; /* even on storage with larger blocks */
	bool cdrom; /* read-only, in a drive */
	bool first; /* ... from which a firmware boots before all else */
};

struct vmm_config_net {
	char tap[16];
	char bridge[16]; /* may be empty: the tap is left alone */
	uint8_t mac[6];
	uint16_t mtu; /* what the guest is told; 0: nothing */
	unsigned queues; /* pairs; 0: one, and no control queue, as in older releases */
	bool link_down, standby;
	uint64_t trunk[64]; /* a bit for each VLAN that the guest tags itself */
	bool e1000e;  /* otherwise virtio */
	bool offload; /* the guest may leave checksums and segmentation to the host */
	bool bay;     /* it may come and go while the guest runs, and is perhaps not there (no MAC) */
};

struct vmm_config_pci {
	char address[16];
	unsigned group; /* of the IOMMU */
	bool optional;	/* the guest can do without it, and does while the VM is copied */
};

struct vmm_config_track {
	struct vmm_config_disk file; /* of the change map; without a volume: none */
	uint64_t seq;
	uint32_t keys[CL_TRACK_DISKS]; /* by disk number */
};

struct vmm_config {
	char name[CL_NAME_MAX];
	char uuid[37];
	uint64_t generation;
	unsigned memory_mib;
	unsigned cpus;
	bool slots; /* every disk and NIC is hot-pluggable; disks and nets have an entry for each slot.  Needed by the next five */
	unsigned absent_cpus; /* of cpus */
	unsigned addable_mib, added_mib; /* above memory_mib */
	unsigned cd_drives;
	uint8_t boot_order[VMM_SLOTS]; /* disk numbers, or VMM_SLOT_NIC + a NIC's */
	unsigned n_boot;
	bool answer_cd_prompt; /* disks/cd_prompt.h */
	struct vmm_config_pci pci[VMM_ASSIGNED_MAX];
	unsigned n_pci;
	bool tpm;
	uint64_t tpm_id; /* a TPM state with another id is replaced; 0: any is used */
	char secure_boot[PATH_MAX]; /* the variable store with the initial keys; empty: off */
	char smm_firmware[PATH_MAX]; /* preferred for Secure Boot, and may be missing; empty: no system management mode */
	bool nested;
	bool dirty_ring; /* where KVM has it; the guest sees no difference */
	unsigned numa; /* nodes that processors and memory are divided into; divides cpus */
	bool bound;    /* host_nodes is given */
	uint8_t host_nodes[VMM_NODES_MAX];
	unsigned sockets; /* 0: one for each node */
	bool smt;
	struct vmm_identity identity; /* from machine version 4, as the next */
	int64_t clock_offset_s;
	struct cl_cpu processor; /* the guest gets no more than these features; vendor UNKNOWN: all that migrate */
	char machine[CL_NAME_MAX]; /* its type (docs/formats/machines.md); empty: not named, so version 1 */
	unsigned machine_version;
	char firmware[PATH_MAX]; /* a BIOS; empty: boots the kernel itself */
	char vars[PATH_MAX];	 /* the variables that come with a UEFI; empty: a BIOS, or none are kept */
	bool display;		 /* with firmware only */
	char video_rom[PATH_MAX]; /* the display's own BIOS; empty: none, as with UEFI */
	bool netboot;		  /* its firmware tries the first network before all else */
	char e1000e_rom[PATH_MAX]; /* the expansion ROM of each e1000e; empty: none */
	char net_rom[PATH_MAX];	  /* ... a BIOS by this option ROM; empty: none, as with UEFI */
	char kernel[PATH_MAX];
	char initrd[PATH_MAX]; /* empty: none */
	char append[VMM_CMDLINE_MAX];
	uid_t uid;
	struct vmm_config_disk disks[VMM_DISKS_MAX];
	unsigned n_disks;
	struct vmm_config_track track;
	struct vmm_config_net nets[VMM_NETS_MAX];
	unsigned n_nets;
	char run_dir[PATH_MAX - 32];
	unsigned downtime_ms;
	uint64_t stopped_since_ms; /* --restore: CLOCK_MONOTONIC before which it cannot have stopped; 0: unknown */
	struct cl_boot boot; /* as the VM's previous vmm has reported it */
	bool paused;
	bool scsi;  /* its disks are on virtio-scsi, not virtio-blk */
	bool scsi_cdrom; /* ... and its CD is, not on AHCI */
	bool agent; /* a port for the guest's agent */
	bool balloon; /* the guest has one */
	unsigned paged_mib; /* so much of memory_mib lies in a file in paging_dir until its guest needs less */
	char paging_dir[PATH_MAX];
	unsigned lent_mib; /* ... and shall lend so much of memory_mib from the beginning */
	bool watchdog;
	bool has_genid;
	uint8_t genid[16]; /* VM generation ID, as the guest reads it */
	bool panic; /* a device by which its kernel says that it panics */
	bool enlightenments; /* the guest sees Hyper-V's interface, and not KVM's */
	char lease[PATH_MAX]; /* page of the node's lease; empty: runs without */
};

/* The settable real-time clock, the HPET and ACPI's general-purpose events.  direct-5 has none of them. */
static inline bool vmm_config_has_pc_clocks(const struct vmm_config *c)
{
	return c->machine_version >= 4 && c->firmware[0];
}

/* True for a disk serial number that a guest can use in a device name, and for "". */
bool vmm_config_serial_valid(const char *serial);
/* A unicast address as 52:54:00:12:34:56, not all zeros. */
bool vmm_config_mac(const char *text, uint8_t mac[6]);
/* 0 or -errno with *ret_error (malloc'ed).  Free with vmm_config_free(). */
int vmm_config_load(const char *path, struct vmm_config **ret_config, char **ret_error);
void vmm_config_free(struct vmm_config *config);

struct json_t;

/* False: a member is invalid. */
bool vmm_config_track_read(const struct json_t *object, struct vmm_config_track *t);
/* Takes "parents" from a request, if it has them.  False: they are not a list of paths. */
bool vmm_config_parents_read(const struct json_t *request, struct vmm_config_disk *d);
void vmm_config_parents_free(struct vmm_config_disk *d);
/* One member of "disks" or "nets", from a request.  0 or -errno with *ret_error. */
int vmm_config_disk_read(const struct json_t *object, struct vmm_config_disk *d, char **ret_error);
int vmm_config_net_read(const struct json_t *object, struct vmm_config_net *n, char **ret_error);

#endif
