/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A VM's description as an OVF file (DSP0243), which other hypervisors and `vm import` read. */
#ifndef CTL_OVF_H
#define CTL_OVF_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define CTL_OVF_NAME_MAX 128u
#define CTL_OVF_VMDK	 "http://www.vmware.com/interfaces/specifications/vmdk.html#streamOptimized"
#define CTL_OVF_QCOW2	 "http://www.gnome.org/~markmc/qcow-image-format.html"

struct ctl_ovf_disk {
	char file[CTL_OVF_NAME_MAX]; /* beside the OVF file; of letters that XML leaves alone */
	const char *format;
	const json_t *source; /* the VM's disk; NULL: unknown */
	uint64_t size_bytes; /* as the guest sees it */
};

/*
 * vm: as `status` shows it.  path is absolute or has a directory, and is not there yet.  0 when it is stable; or -errno, and nothing is left.
 * saved: NULL, or the saved state as vm_export.h describes it.
 */
int ctl_ovf_write(const char *path, const json_t *vm, const struct ctl_ovf_disk *disks, unsigned n_disks, const json_t *saved);
bool ctl_vm_has_os(const json_t *vm);
/* Whether checkpoints give an exported or transferred disk overlays. */
bool ctl_disk_is_layered(const json_t *disk);
/* Whether backups and exports include the disk.  A VM with a guest OS keeps its UEFI variables. */
bool ctl_ovf_includes(const json_t *vm, const json_t *disk);
/* The n-th of those disks in the vmm's order, or NULL. */
const json_t *ctl_ovf_source(const json_t *vm, unsigned n);
/* Prints a line for each thing of the VM that has no place in it. */
void ctl_ovf_left_out(const json_t *vm);

#endif
