/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What of a VM's machine an operator changes; machine.c says when. */
#ifndef CLUSTERD_CORE_MACHINE_H
#define CLUSTERD_CORE_MACHINE_H

enum core_machine_field {
	CORE_SET_MEMORY = 1u << 0,
	CORE_SET_CPUS = 1u << 1,
	CORE_SET_KERNEL = 1u << 2,
	CORE_SET_INITRD = 1u << 3,
	CORE_SET_APPEND = 1u << 4,
	CORE_SET_NETS = 1u << 5,
	CORE_SET_MACHINE_ALL = (1u << 6) - 1,
	CORE_SET_OPTIONS = 1u << 6, /* the display; in a command from CORE_LEVEL_R3 on */
	CORE_SET_MACHINE_TYPE = 1u << 24, /* from CORE_LEVEL_R4 on */
	CORE_SET_PLATFORM = 0xfu << 7 | 0x7fu << 16 | CORE_SET_MACHINE_TYPE, /* the guest OS and what depends on it; from CORE_LEVEL_R3 on */
	CORE_SET_OS = 1u << 7, /* one of those, as the next */
	CORE_SET_MEMORY_LIMIT = 1u << 19,
	CORE_SET_IDENTITY = 0x1fu << 11, /* SMBIOS; likewise */
	CORE_SET_MACHINE_R3 = CORE_SET_OPTIONS | CORE_SET_PLATFORM | CORE_SET_IDENTITY,
};

#endif
