/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Translates what several hypervisors state in different words: the guest OS, controllers, the
 * SMBIOS identity, and settings that have no counterpart.  The readers find the values; this file
 * decides what they mean, so that each kind has one result and one message.
 */
#ifndef IMPORT_HARDWARE_H
#define IMPORT_HARDWARE_H

#include "clusterd/import/foreign.h"

#define FOREIGN_UNKNOWN_CONTROLLER "an unknown controller"

/* A setting of the source that is not imported.  A table ends with a row without a key. */
struct foreign_loss {
	const char *key;
	const char *what;    /* NULL: the setting needs no counterpart */
	const char *neutral; /* its defaults, joined by '|'; NULL: "0|false" */
	const char *option;  /* the nearest option of `vm set`, or NULL */
};

/* Lists the setting with its value, unless that is a default.  False: the table lacks the key. */
bool foreign_loss(struct foreign_vm *vm, const struct foreign_loss *table, const char *key,
		  const char *value);

/* "true", "1", "yes" or "on", and their opposites.  An empty text is neither. */
bool foreign_true(const char *text);
bool foreign_false(const char *text);
/* A whole number, or 0. */
uint64_t foreign_count(const char *text);

/* Takes a guest type or an architecture: sets vm->os if the name is known, and refuses ARM. */
int foreign_guest_os(struct foreign_vm *vm, const char *name);
/* Takes the firmware setting of a .vmx or .conf file, where "" means BIOS. */
int foreign_firmware(struct foreign_vm *vm, const char *value);
void foreign_tpm(struct foreign_vm *vm);
/* As foreign_platform(), with a unit such as "M" or "".  0 is ignored. */
void foreign_platform_number(struct foreign_vm *vm, const char *key, uint64_t value,
			     const char *unit);
/* Once the number of vCPUs is known. */
void foreign_cores(struct foreign_vm *vm, const char *per_socket);
/* Takes 32 hexadecimal digits with any separators.  table_order: they are the bytes of the SMBIOS
 * table, whose first three fields are little-endian. */
void foreign_uuid(struct foreign_vm *vm, const char *text, bool table_order);

/* A CPU allocation in the source's units.  Texts that are empty, negative or 0 state nothing. */
struct foreign_cpu {
	const char *weight, *reservation, *limit;
	enum {
		FOREIGN_CPU_MHZ,    /* vSphere: MHz, and shares of the whole VM */
		FOREIGN_CPU_HYPERV, /* 100000ths of the VM's vCPUs, and a weight for each */
	} units;
};

/* Once the number of vCPUs is known. */
void foreign_cpu(struct foreign_vm *vm, const struct foreign_cpu *cpu);

/* Takes the source's name of the disk's controller, and derives the bus. */
void foreign_disk_controller(struct foreign_disk *disk, const char *name);
/* The source discards the guest's writes to this disk at each power-off. */
void foreign_disk_transient(struct foreign_vm *vm, const char *disk, const char *setting);
/* Takes the source's name of the NIC's model. */
void foreign_nic_model(struct foreign_nic *nic, const char *model);

/* Returns the number of bytes in out; 0 if the text is not base64.  (encoding_gnutls.c) */
size_t foreign_base64(const char *text, void *out, size_t cap_bytes);

#endif
