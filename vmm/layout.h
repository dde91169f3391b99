/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where things are in the guest: physical memory, I/O ports, interrupt lines.
 * All of it is visible to guests and so frozen once a VM may migrate between
 * versions.
 */
#ifndef VMM_LAYOUT_H
#define VMM_LAYOUT_H

#define VMM_MACHINE_VERSION_MAX 6u /* docs/formats/machines.md */

#define VMM_DISK_SLOTS 67u /* with "slots"; the CD drives follow */
#define VMM_DRIVES_MAX 4u
#define VMM_DISKS_MAX (VMM_DISK_SLOTS + VMM_DRIVES_MAX)
#define VMM_UNSLOTTED_DISKS_MAX 13u
#define VMM_UNSLOTTED_NETS_MAX 4u
#define VMM_DIMM_MIB 128u /* memory is added in multiples of this */
#define VMM_DISK_SERIAL_MAX 20u /* characters; virtio 1.2, 5.2.6 */
#define VMM_PARENTS_MAX 65u /* of an image on a volume: 64 checkpoints and an unmerged overlay */
#define VMM_FILES_MAX 4672u /* on volumes, of all disks: as many as csvd gives a VM */
#define VMM_NETS_MAX 16u
#define VMM_BAYS 2u	/* slots for disks that come and go while the guest runs */
#define VMM_BAY_NET 3u	/* the next is for a network */
#define VMM_MEMORY_MIB_MIN 32u
#define VMM_MEMORY_MIB_MAX (1u << 20)

#define VMM_PAGE_SIZE 4096u

/* Low memory, filled by the loader. */
#define VMM_GPA_GDT	   0x500u
#define VMM_GPA_BOOTPARAMS 0x7000u
#define VMM_GPA_STACK	   0x8ff0u
#define VMM_GPA_PAGETABLES 0x9000u /* PML4, PDPT, 4 PD: to 0xf000 */
#define VMM_GPA_CMDLINE	   0x20000u
#define VMM_CMDLINE_MAX	   2048u /* with the NUL; the x86 kernel's COMMAND_LINE_SIZE */
#define VMM_GPA_EBDA	   0x9fc00u
#define VMM_GPA_VGA	   0xa0000u /* text and old graphics, with a display */
#define VMM_VGA_BYTES	   0x20000u
#define VMM_GPA_ACPI	   0xe0000u /* RSDP and tables; reserved in e820 */
#define VMM_ACPI_MAX	   0x10000u
#define VMM_GPA_SMBIOS	   0xf0000u /* of direct-5; reserved in e820 */
#define VMM_GPA_HIGH_LOAD  0x100000u

/* SMRAM, in a machine with system management mode. */
#define VMM_GPA_SMBASE	 0x30000u /* where a new vCPU takes its first SMI */
#define VMM_SMBASE_BYTES 0x20000u
#define VMM_TSEG_BYTES	 (16u << 20) /* the end of RAM below 4 GiB */
#define VMM_SMM_MEMORY_MIB_MIN 128u

/* RAM: [0, 3 GiB) and what is left from 4 GiB up. */
#define VMM_GPA_HOLE	 0xc0000000ull
#define VMM_GPA_HOLE_END 0x100000000ull
#define VMM_GPA_HOLE_FIRMWARE 0x80000000ull /* with firmware: it puts configuration space at 0xb0000000 */

/* PCI memory window, bus 0 only. */
#define VMM_GPA_PCI	 0xc0000000u
#define VMM_GPA_PCI_SIZE 0x20000000u
/* Where firmware maps PCI configuration space (ECAM): SeaBIOS and OVMF up to 2022, and newer OVMF. */
#define VMM_GPA_ECAM_LOW  0xb0000000u
#define VMM_GPA_ECAM_HIGH 0xe0000000u
#define VMM_GPA_ECAM_SIZE 0x10000000u
/* In pc-6's tables.  Linux probes each device number of each bus up to this one, with two exits for each. */
#define VMM_PCI_LAST_BUS 15u
/* What the vmm and a migration call the framebuffer; the guest puts it where it likes. */
#define VMM_GPA_VIDEO	 0xd0000000u
#define VMM_GPA_IOAPIC	 0xfec00000u
#define VMM_GPA_HPET	 0xfed00000u
#define VMM_GPA_TPM	 0xfed40000u
#define VMM_GPA_LAPIC	 0xfee00000u
#define VMM_GPA_MSI_LAST 0xfeefffffu
#define VMM_GPA_GENID	 0xfeffb000u /* a page: the VM generation ID */
#define VMM_GPA_IDENTITY 0xfeffc000u /* below where a firmware may lie */
#define VMM_GPA_TSS	 0xfeffd000u

/* I/O ports. */
#define VMM_PORT_COM1	  0x3f8u
#define VMM_PORT_PM	  0x600u /* sleep control, sleep status, reset, event; with firmware the fixed hardware */
#define VMM_PORT_PM_LEN	  8u
#define VMM_PORT_GPE	  0x620u /* pc-6: the general-purpose events; status, then enable */
#define VMM_PORT_GPE_LEN  16u
#define VMM_PORT_PCI_ADDR 0xcf8u
#define VMM_PORT_PCI_DATA 0xcfcu
#define VMM_PORT_RESET	  0xcf9u
#define VMM_RESET_VALUE	  0x06u

#define VMM_PORT_BAYS	  0xae00u
#define VMM_PORT_BAYS_LEN 4u

#define VMM_PORT_GENERATION	0xae20u /* machine version 3: the VM's generation, read-only, little-endian */
#define VMM_PORT_GENERATION_LEN 8u

#define VMM_PORT_HOTPLUG     0xae40u
#define VMM_PORT_HOTPLUG_LEN 24u

#define VMM_PCI_SLOT_BAY 24u /* of the first bay, or of the first bridge */
/* Hot-plug slot N is device N % 32 behind bridge N / 32.  Disks have the first slots, NICs the last. */
#define VMM_PCI_BRIDGES 3u
#define VMM_PCI_SLOT_DRIVE (VMM_PCI_SLOT_BAY + VMM_PCI_BRIDGES)
#define VMM_SLOTS	(32u * VMM_PCI_BRIDGES)
#define VMM_ASSIGNED_MAX 8u /* PCI functions of the host */
#define VMM_SLOT_ASSIGNED (VMM_SLOT_NIC - VMM_ASSIGNED_MAX)
#define VMM_PCI_SLOT_ASSIGNED (VMM_PCI_SLOT_BAY - VMM_ASSIGNED_MAX) /* pc-6 has their slots on bus 0, from here on */
#define VMM_SLOT_NIC	(VMM_SLOTS - VMM_NETS_MAX)
#define VMM_PCI_SLOT_NIC 9u /* pc-6 has the first NICs on bus 0, after at most eight built-in devices */
#define VMM_ROOT_NICS (VMM_PCI_SLOT_ASSIGNED - VMM_PCI_SLOT_NIC)

/* Global system interrupts (I/O APIC pins). */
#define VMM_GSI_KEYBOARD 1u
#define VMM_GSI_COM1 4u
#define VMM_GSI_GED  9u
#define VMM_GSI_BAYS 10u /* where there is no firmware */
#define VMM_GSI_SCI  9u /* with firmware, instead */
#define VMM_GSI_MOUSE 12u
/* From machine version 4. */
#define VMM_GSI_RTC	  8u
#define VMM_GSI_PCI	  16u
#define VMM_GSI_PCI_COUNT 4u
#define VMM_GSI_OF_SLOT(slot) (VMM_GSI_PCI + (slot) % VMM_GSI_PCI_COUNT)
#define VMM_PIRQS	  8u /* pc-6: the lines PIRQA to PIRQH, from VMM_GSI_PCI on */
#define VMM_GSI_TIMER	  2u /* pc-6: the pin of ISA interrupt 0 */
#define VMM_GSIS_HPET	  0x00f00000u /* a set */

enum vmm_disk_bus { VMM_BUS_VIRTIO, VMM_BUS_SCSI, VMM_BUS_SATA, VMM_BUS_NVME };

#endif
