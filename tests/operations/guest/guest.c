/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest that reads and writes its virtio disks on request.  It is small enough for a KVM that
 * emulates every instruction, halts while it is idle, and powers off on the ACPI power button.
 *
 * A request is one line on COM1, "TAG COMMAND ARGUMENTS...", and its reply is "TAG ERRORS A B".
 * All fields are hexadecimal.  Positions and lengths are in sectors.
 *
 *   1 DISK                          A = size of the disk, B = number of disks
 *   2 DISK SECTOR COUNT             read into WINDOW, where the test fetches the bytes
 *   3 DISK SECTOR COUNT STAMP       write and flush; stamp 0 sends WRITE ZEROES
 *   4 STAMP COUNT SPAN STRIDE       start a burst: COUNT writes of 4 KiB, one per timer tick
 *   5                               A = stamp of the last burst, B = its flushed writes
 *   6                               complete the burst at once; reply as for 5
 *   7 MILLISECONDS                  set the timer tick
 *   8 DISK SECTOR COUNT             discard and flush
 *   9 COUNT                         ignore the next COUNT presses of the power button
 *
 * model.py describes the same sector contents and burst positions.
 */
#include <stdbool.h>
#include <stdint.h>

#define OUTPUT		0x400000u
#define WINDOW		0x800000u
#define DISKS_MAX	8u
#define QUEUE_SIZE	4u
#define REQUEST_SECTORS 2048u
#define BURST_TICK_NS	8000000u
#define VECTOR		0x30u

#define COM1	   0x3f8u
#define PM_SLEEP   0x600u
#define PM_EVENTS  0x604u
#define LAPIC	   0xfee00000u
#define IOAPIC	   0xfec00000u
#define SLOTS	   99u /* the root bus, then the disk slots behind the bridges */
#define HOT_BARS   0xd8000000u
#define VIRTIO_BLK 0x10421af4u

#define MMIO(bits, address) (*(volatile uint##bits##_t *)(uintptr_t)(address))

enum { BLK_READ = 0, BLK_WRITE = 1, BLK_FLUSH = 4, BLK_DISCARD = 11, BLK_WRITE_ZEROES = 13 };
enum { DESC_NEXT = 1, DESC_WRITE = 2 };
enum {
	DO_SIZE = 1,
	DO_READ,
	DO_WRITE,
	DO_BURST,
	DO_PROGRESS,
	DO_FINISH,
	DO_TICK,
	DO_TRIM,
	DO_IGNORE
};

struct descriptor {
	uint64_t address;
	uint32_t len_bytes;
	uint16_t flags, next;
};

struct disk {
	_Alignas(16) volatile struct descriptor table[QUEUE_SIZE];
	volatile uint16_t available[3 + QUEUE_SIZE];
	_Alignas(4) volatile uint16_t used[3 + 4 * QUEUE_SIZE];
	uint32_t bar;
};

static struct disk disks[DISKS_MAX];
static unsigned n_disks;
static uint32_t tick_ns, presses_ignored;
static struct {
	uint64_t stamp, count, span, stride, done, errors;
} burst;

void guest_main(void);
void interrupt_wait(void);
void interrupt_entry(void);

static void out8(uint16_t port, uint8_t value)
{
	__asm__ volatile("outb %0, %1" : : "a"(value), "d"(port));
}

static void out32(uint16_t port, uint32_t value)
{
	__asm__ volatile("outl %0, %1" : : "a"(value), "d"(port));
}

static uint8_t in8(uint16_t port)
{
	uint8_t value;

	__asm__ volatile("inb %1, %0" : "=a"(value) : "d"(port));
	return value;
}

/* slot: 32 * bus + device.  Leaves the register selected for a write to port 0xcfc. */
static uint32_t pci_read(unsigned slot, unsigned offset)
{
	uint32_t value;

	out32(0xcf8, 0x80000000u | slot << 11 | offset);
	__asm__ volatile("inl %1, %0" : "=a"(value) : "d"((uint16_t)0xcfc));
	return value;
}

static void interrupts_init(void)
{
	static uint64_t idt[2 * (VECTOR + 1)];
	const uint64_t entry = (uintptr_t)interrupt_entry;
	const struct __attribute__((packed)) {
		uint16_t limit;
		uint64_t base;
	} idtr = { sizeof(idt) - 1, (uintptr_t)idt };

	idt[2 * (uint64_t)VECTOR] =
		(entry & 0xffff) | 0x10u << 16 | 0x8eull << 40 | entry >> 16 << 48;
	__asm__ volatile("lidt %0" : : "m"(idtr) : "memory");
	out8(0x21, 0xff); /* mask both PICs */
	out8(0xa1, 0xff);
	MMIO(32, LAPIC + 0xf0) = 0x1ff;
	MMIO(32, LAPIC + 0x3e0) = 0xb; /* timer: undivided, one-shot */
	MMIO(32, LAPIC + 0x320) = VECTOR;
	for (unsigned gsi = 4; gsi <= 9; gsi += 5) { /* COM1 and the power button */
		MMIO(32, IOAPIC) = 0x10 + 2 * gsi;
		MMIO(32, IOAPIC + 0x10) = VECTOR;
	}
	out8(COM1 + 4, 0x0b);
	out8(COM1 + 1, 0x01);
}

/* Virtio 1.2, 3.1.1; the register offsets are those of vmm/devices/virtio_pci.c. */
static void disk_init(struct disk *disk, unsigned slot)
{
	const uint32_t assigned = pci_read(slot, 0x10) & ~0xfu; /* not after a hot-plug */
	const uint32_t bar = assigned ? assigned : HOT_BARS + slot * 0x8000;

	disk->bar = bar;
	out32(0xcfc, bar);
	(void)pci_read(slot, 0x04);
	out32(0xcfc, 6); /* memory space, bus master */
	(void)pci_read(slot, 0x40);
	out32(0xcfc, 0x80000000u); /* MSI-X */
	MMIO(32, bar + 0x4000) = LAPIC;
	MMIO(32, bar + 0x4008) = VECTOR;
	MMIO(32, bar + 0x400c) = 0;
	MMIO(8, bar + 20) = 3;
	MMIO(32, bar + 12) = MMIO(32, bar + 4) & (1u << 9 | 1u << 13 | 1u << 14);
	MMIO(32, bar + 8) = 1;
	MMIO(32, bar + 12) = 1; /* VERSION_1 */
	MMIO(8, bar + 20) = 11;
	MMIO(16, bar + 24) = QUEUE_SIZE;
	MMIO(16, bar + 26) = 0;
	MMIO(32, bar + 32) = (uint32_t)(uintptr_t)disk->table;
	MMIO(32, bar + 40) = (uint32_t)(uintptr_t)disk->available;
	MMIO(32, bar + 48) = (uint32_t)(uintptr_t)disk->used;
	MMIO(16, bar + 28) = 1;
	MMIO(8, bar + 20) = 15;
}

static void descriptor_set(struct disk *disk, uint16_t index, uintptr_t address, uint32_t len_bytes,
			   uint16_t flags)
{
	disk->table[index].address = address;
	disk->table[index].len_bytes = len_bytes;
	disk->table[index].flags = flags;
	disk->table[index].next = (uint16_t)(index + 1);
}

/* Returns 1 if the device reports an error. */
static unsigned disk_request(struct disk *disk, uint32_t type, uint64_t sector, uintptr_t data,
			     uint32_t len_bytes)
{
	static volatile uint64_t header[2];
	static volatile uint8_t status;
	const uint16_t index = (uint16_t)(disk->available[1] + 1);

	header[0] = type;
	header[1] = sector;
	status = 0xff;
	descriptor_set(disk, 0, (uintptr_t)header, sizeof(header), DESC_NEXT);
	descriptor_set(disk, 1, data, len_bytes, DESC_NEXT | (type == BLK_READ ? DESC_WRITE : 0));
	descriptor_set(disk, len_bytes ? 2 : 1, (uintptr_t)&status, 1, DESC_WRITE);
	disk->available[1] = index; /* every ring entry is 0, the head of the only chain */
	MMIO(16, disk->bar + 0x3000) = 0;
	while (disk->used[1] != index)
		interrupt_wait();
	return status != 0;
}

static unsigned disk_transfer(struct disk *disk, uint32_t type, uint64_t sector, uint64_t count)
{
	const uintptr_t buffer = type == BLK_READ ? WINDOW : OUTPUT;
	unsigned errors = 0;

	for (uint64_t done = 0; done < count; done += REQUEST_SECTORS) {
		const uint64_t n = count - done < REQUEST_SECTORS ? count - done : REQUEST_SECTORS;

		errors += disk_request(disk, type, sector + done, buffer + done * 512,
				       (uint32_t)(n * 512));
	}
	return errors;
}

static unsigned disk_write(struct disk *disk, uint64_t sector, uint64_t count, uint64_t stamp)
{
	static volatile uint64_t range[2];
	unsigned errors;

	/* An emulated store takes microseconds, so the middle of each sector stays zero. */
	for (uint64_t i = 0; stamp && i < count; i++) {
		MMIO(64, OUTPUT + i * 512) = stamp << 32 | (sector + i);
		MMIO(64, OUTPUT + i * 512 + 504) = stamp << 32 | (sector + i);
	}
	range[0] = sector;
	range[1] = count | 1ull << 32; /* the device may unmap */
	errors = stamp ? disk_transfer(disk, BLK_WRITE, sector, count)
		       : disk_request(disk, BLK_WRITE_ZEROES, 0, (uintptr_t)range, sizeof(range));
	return errors + disk_request(disk, BLK_FLUSH, 0, 0, 0);
}

static unsigned disk_trim(struct disk *disk, uint64_t sector, uint64_t count)
{
	static volatile uint64_t range[2];
	unsigned errors;

	range[0] = sector;
	range[1] = count;
	errors = disk_request(disk, BLK_DISCARD, 0, (uintptr_t)range, sizeof(range));
	return errors + disk_request(disk, BLK_FLUSH, 0, 0, 0);
}

static void burst_step(void)
{
	const uint64_t block = (burst.stamp + burst.done * burst.stride) % burst.span;

	burst.errors +=
		disk_write(&disks[burst.done % n_disks], block * 8, 8, burst.stamp + burst.done);
	burst.done++;
	MMIO(32, LAPIC + 0x380) = tick_ns ? tick_ns : BURST_TICK_NS;
}

static void field_print(uint64_t value, char end)
{
	int shift = 60;

	while (shift > 0 && !(value >> shift))
		shift -= 4;
	for (; shift >= 0; shift -= 4)
		out8(COM1, (uint8_t) "0123456789abcdef"[value >> shift & 15]);
	out8(COM1, (uint8_t)end);
}

/* A new disk follows the others, in every machine type.  Polled, because this guest has no ACPI. */
static void disks_scan(void)
{
	static unsigned next;

	for (unsigned slot = next; slot < SLOTS && n_disks < DISKS_MAX; slot++)
		if (pci_read(slot, 0) == VIRTIO_BLK) {
			disk_init(&disks[n_disks++], slot);
			next = slot + 1;
		}
}

static void request_run(const uint64_t *field)
{
	struct disk *disk = &disks[field[2] % DISKS_MAX];
	uint64_t errors = 0, a = 0, b = 0;

	switch (field[1]) {
	case DO_SIZE:
		disks_scan();
		a = field[2] < n_disks ? MMIO(32, disk->bar + 0x2000) : 0;
		b = n_disks;
		break;
	case DO_READ:
		errors = disk_transfer(disk, BLK_READ, field[3], field[4]);
		break;
	case DO_WRITE:
		errors = disk_write(disk, field[3], field[4], field[5]);
		break;
	case DO_TRIM:
		errors = disk_trim(disk, field[3], field[4]);
		break;
	case DO_BURST:
		burst.stamp = field[2];
		burst.count = field[3];
		burst.span = field[4];
		burst.stride = field[5];
		burst.done = burst.errors = 0;
		break;
	case DO_TICK:
		tick_ns = (uint32_t)field[2] * 1000000;
		break;
	case DO_IGNORE:
		presses_ignored = (uint32_t)field[2];
		break;
	case DO_PROGRESS:
	case DO_FINISH:
		while (field[1] == DO_FINISH && burst.done < burst.count)
			burst_step();
		errors = burst.errors;
		a = burst.stamp;
		b = burst.done;
		break;
	default:
		return;
	}
	field_print(field[0], ' ');
	field_print(errors, ' ');
	field_print(a, ' ');
	field_print(b, '\n');
}

static void input_take(uint8_t c)
{
	static uint64_t field[8];
	static unsigned at;

	if (c == ' ') {
		at = (at + 1) % 8;
		field[at] = 0;
	} else if (c == '\n') {
		if (at)
			request_run(field);
		field[0] = at = 0;
	} else {
		field[at] = field[at] << 4 | (uint8_t)(c <= '9' ? c - '0' : c - 'a' + 10);
	}
}

static void power_button(void)
{
	if (presses_ignored)
		presses_ignored--;
	else
		out8(PM_SLEEP, 0x20 | 5 << 2); /* S5 */
}

void guest_main(void)
{
	interrupts_init();
	disks_scan();
	for (;;) {
		if (in8(COM1 + 5) & 1)
			input_take(in8(COM1));
		else if (in8(PM_EVENTS) & 1)
			power_button();
		else if (burst.done < burst.count && !MMIO(32, LAPIC + 0x390))
			burst_step();
		else
			interrupt_wait();
	}
}
