/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See dsdt_hotplug.h.  Each group has a scope of its own, because a package holds 4 KiB. */
#include "vmm/boot/dsdt_hotplug.h"

#include <stdio.h>

#include "vmm/boot/aml_ops.h"
#include "vmm/boot/dsdt_pc4.h"
#include "vmm/devices/hotplug.h"

#define TWENTY	BYTE "\x14"
#define PRESENT BYTE "\x0f"

#define PATH_BYTES 48u

static bool is_on_root(const struct vmm_acpi_machine *m, unsigned slot)
{
	return vmm_acpi_is_q35(m) && vmm_pci_slot_on_root(slot);
}

/* The length of the object's full name, which ends in its own four letters. */
static size_t path_of(const struct vmm_acpi_machine *m, unsigned object, char path[PATH_BYTES])
{
	if (object >= VMM_HOTPLUG_DIMM)
		return (size_t)snprintf(path, PATH_BYTES, "\\._SB_DM%02u",
					object - VMM_HOTPLUG_DIMM);
	if (object >= VMM_HOTPLUG_CPU)
		return (size_t)snprintf(path, PATH_BYTES, "\\._SB_CP%02u",
					object - VMM_HOTPLUG_CPU);
	if (is_on_root(m, object))
		return (size_t)snprintf(path, PATH_BYTES, "\\/\3_SB_PCI0SL%02u", object);
	return (size_t)snprintf(path, PATH_BYTES, "\\/\4_SB_PCI0BRG%uSL%02u",
				object / VMM_PCI_SLOTS, object);
}

static size_t object_open(struct aml *a, const struct vmm_acpi_machine *m, unsigned object)
{
	char path[PATH_BYTES];

	return aml_device_open(a, path + path_of(m, object, path) - 4);
}

static void buffer(struct aml *a, const char *name, const uint8_t *data, size_t len_bytes)
{
	size_t mark;

	aml_name(a, name);
	mark = OPEN(a, BUFFER);
	aml_integer(a, len_bytes);
	aml_bytes(a, data, len_bytes);
	aml_pkg_close(a, mark);
}

/* Method (name) { Return (callee (argument)) } */
static void forward(struct aml *a, const char *name, const char *callee, unsigned argument)
{
	size_t method = aml_method_open(a, name, 0, false);

	EMIT(a, RETURN);
	aml_nameseg(a, callee);
	aml_integer(a, argument);
	aml_pkg_close(a, method);
}

static void registers(struct aml *a)
{
	size_t mark;

	EMIT(a, REGION "HREG" ONE);
	aml_integer(a, VMM_PORT_HOTPLUG);
	aml_integer(a, VMM_PORT_HOTPLUG_LEN);
	mark = OPEN(a, FIELD);
	EMIT(a, "HREG\103HEVT\40HEJT\40HCPU\40HSEL\40HOFF\40HLEN\40"); /* DWordAcc; 32 bits each */
	aml_pkg_close(a, mark);
}

static void slot_object(struct aml *a, const struct vmm_acpi_machine *m, unsigned slot,
			unsigned device)
{
	size_t mark = object_open(a, m, slot), method;

	aml_constant(a, "_ADR", device << 16);
	aml_constant(a, "_SUN", slot + 1);
	method = aml_method_open(a, "_EJ0", 1, false);
	EMIT(a, STORE);
	aml_integer(a, slot);
	EMIT(a, "HEJT");
	aml_pkg_close(a, method);
	aml_pkg_close(a, mark);
}

static void bridge(struct aml *a, const struct vmm_acpi_machine *m, unsigned number)
{
	const char name[] = { 'B', 'R', 'G', (char)('0' + number), 0 };
	const unsigned first = number * VMM_PCI_SLOTS;
	size_t scope = aml_scope_open(a, "\\._SB_PCI0"), device = aml_device_open(a, name);

	aml_constant(a, "_ADR", (VMM_PCI_SLOT_BAY + number) << 16);
	if (!vmm_acpi_is_q35(m)) /* there, the root bridge routes all four pins */
		dsdt_pc4_routes(a);
	for (unsigned slot = first; slot < first + VMM_PCI_SLOTS; slot++)
		if (!is_on_root(m, slot))
			slot_object(a, m, slot, slot - first);
	aml_pkg_close(a, device);
	for (unsigned slot = first; slot < first + VMM_PCI_SLOTS; slot++)
		if (is_on_root(m, slot))
			slot_object(a, m, slot, vmm_pci_slot_on_root(slot));
	aml_pkg_close(a, scope);
}

static void cpus(struct aml *a, const struct vmm_acpi_machine *m, unsigned first)
{
	const struct vmm_topology *t = &m->topology;
	size_t mark = aml_method_open(a, "CSTA", 1, false);

	EMIT(a, RETURN AND GREATER "HCPU" ARG0 PRESENT ZERO);
	aml_pkg_close(a, mark);
	for (unsigned i = first; i < t->cpus; i++) {
		const uint8_t madt_entry[8] = { 0, 8, (uint8_t)i, (uint8_t)vmm_topology_apic(t, i),
						1 };
		char path[PATH_BYTES];

		(void)path_of(m, VMM_HOTPLUG_CPU + i, path);
		mark = aml_scope_open(a, path);
		forward(a, "_STA", "CSTA", i);
		buffer(a, "_MAT", madt_entry, sizeof(madt_entry));
		aml_constant(a, "_PXM", vmm_topology_node(t, i));
		aml_pkg_close(a, mark);
	}
}

/* Local0 and Local1 become the offset and size of DIMM Arg0, in bytes. */
static void dimm_read(struct aml *a, bool offset)
{
	EMIT(a, ACQUIRE "HLCK\xff\xff" STORE ARG0 "HSEL");
	if (offset)
		EMIT(a, SHIFT_LEFT "HOFF" TWENTY LOCAL0);
	EMIT(a, SHIFT_LEFT "HLEN" TWENTY LOCAL1 RELEASE "HLCK");
}

static void dimm_methods(struct aml *a, uint64_t gpa)
{
	/* A QWord descriptor of one byte of cacheable memory, and the end tag. */
	static const uint8_t range[48] = { 0x8a, 43, 0, 0, 0x0c, 0x03, [38] = 1, [46] = 0x79 };
	size_t method;

	EMIT(a, MUTEX "HLCK" ZERO);
	method = aml_method_open(a, "DSTA", 1, false);
	dimm_read(a, false);
	EMIT(a, RETURN AND GREATER LOCAL1 ZERO PRESENT ZERO);
	aml_pkg_close(a, method);
	method = aml_method_open(a, "DCRS", 1, true);
	buffer(a, "RBUF", range, sizeof(range));
	EMIT(a, QWORD_FIELD "RBUF" BYTE "\x0eRMIN");
	EMIT(a, QWORD_FIELD "RBUF" BYTE "\x16RMAX");
	EMIT(a, QWORD_FIELD "RBUF" BYTE "\x26RLEN");
	dimm_read(a, true);
	EMIT(a, ADD LOCAL0);
	aml_integer(a, gpa);
	EMIT(a,
	     "RMIN" STORE LOCAL1 "RLEN" SUBTRACT ADD "RMIN" LOCAL1 ZERO ONE "RMAX" RETURN "RBUF");
	aml_pkg_close(a, method);
}

static void dimms(struct aml *a, const struct vmm_acpi_machine *m)
{
	dimm_methods(a, m->dimms_gpa);
	for (unsigned i = 0; i < VMM_DIMMS_MAX; i++) {
		size_t scope = aml_scope_open(a, "\\_SB_"),
		       device = object_open(a, m, VMM_HOTPLUG_DIMM + i);

		aml_name(a, "_HID");
		aml_eisaid(a, "PNP0C80");
		aml_constant(a, "_UID", i);
		aml_constant(a, "_PXM", m->topology.nodes - 1);
		forward(a, "_STA", "DSTA", i);
		forward(a, "_CRS", "DCRS", i);
		aml_pkg_close(a, device);
		aml_pkg_close(a, scope);
	}
}

/* Method (name, 2) { If (Arg0 == object) { Notify (object, Arg1) } ... } */
static void notifier(struct aml *a, const struct vmm_acpi_machine *m, const char *name,
		     unsigned first, unsigned count)
{
	size_t method = aml_method_open(a, name, 2, false);

	for (unsigned object = first; object < first + count; object++) {
		size_t block = OPEN(a, IF);
		char path[PATH_BYTES];

		EMIT(a, EQUAL ARG0);
		aml_integer(a, object);
		EMIT(a, NOTIFY);
		aml_bytes(a, path, path_of(m, object, path));
		EMIT(a, ARG1);
		aml_pkg_close(a, block);
	}
	aml_pkg_close(a, method);
}

static void event_handler(struct aml *a, const char *name)
{
	size_t method = aml_method_open(a, name, 0, false), loop;

	EMIT(a, STORE "HEVT" LOCAL0);
	loop = OPEN(a, WHILE);
	EMIT(a, LOCAL0);
	EMIT(a, SHIFT_RIGHT LOCAL0 BYTE "\x08" LOCAL1 AND LOCAL0 BYTE "\xff" LOCAL0);
	EMIT(a, "SNFY" LOCAL0 LOCAL1 "CNFY" LOCAL0 LOCAL1 "DNFY" LOCAL0 LOCAL1);
	EMIT(a, STORE "HEVT" LOCAL0);
	aml_pkg_close(a, loop);
	aml_pkg_close(a, method);
}

void dsdt_hotplug(struct aml *a, const struct vmm_acpi_machine *m)
{
	const unsigned present = m->topology.cpus - m->absent_cpus;

	registers(a);
	for (unsigned i = 0; i < VMM_PCI_BRIDGES; i++)
		bridge(a, m, i);
	cpus(a, m, present);
	if (m->dimms_bytes)
		dimms(a, m);
	notifier(a, m, "SNFY", 0, VMM_SLOTS);
	notifier(a, m, "CNFY", VMM_HOTPLUG_CPU + present, m->absent_cpus);
	notifier(a, m, "DNFY", VMM_HOTPLUG_DIMM, m->dimms_bytes ? VMM_DIMMS_MAX : 0);
	if (m->platform == VMM_PLATFORM_DIRECT) {
		event_handler(a, DSDT_HOTPLUG_METHOD);
	} else {
		size_t scope = aml_scope_open(a, "\\_GPE");

		_Static_assert(VMM_HOTPLUG_GPE == 3, "the method's name");
		event_handler(a, "_E03");
		aml_pkg_close(a, scope);
	}
}
