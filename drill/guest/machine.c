/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See machine.h. */
#include "drill/guest/machine.h"

#define VECTOR	     0x30u
#define PM_SLEEP     0x600u
#define PM_EVENTS    0x604u
#define LAPIC	     0xfee00000u
#define IOAPIC	     0xfec00000u
#define SLOTS	     99u /* the root bus, then the disk slots behind the bridges */
#define HOT_BARS     0xd8000000u
#define VIRTIO_NET   0x10411af4u
#define VIRTIO_BLK   0x10421af4u
#define VIRTIO_PORT  0x10431af4u
#define MULTIPORT    (1u << 1)
#define NET_FEATURES (1u << 5)			     /* MAC */
#define BLK_FEATURES (1u << 9 | 1u << 13 | 1u << 14) /* FLUSH, DISCARD, WRITE_ZEROES */

struct device disks[DISKS_MAX];
unsigned n_disks;

void interrupt_entry(void);

void out8(uint16_t port, uint8_t value)
{
	__asm__ volatile("outb %0, %1" : : "a"(value), "d"(port));
}

void out32(uint16_t port, uint32_t value)
{
	__asm__ volatile("outl %0, %1" : : "a"(value), "d"(port));
}

uint8_t in8(uint16_t port)
{
	uint8_t value;

	__asm__ volatile("inb %1, %0" : "=a"(value) : "d"(port));
	return value;
}

uint32_t in32(uint16_t port)
{
	uint32_t value;

	__asm__ volatile("inl %1, %0" : "=a"(value) : "d"(port));
	return value;
}

uint32_t pci_read(unsigned slot, unsigned offset)
{
	out32(0xcf8, 0x80000000u | slot << 11 | offset);
	return in32(0xcfc);
}

void gate_install(uint64_t *idt, uint64_t vector, void (*handler)(void))
{
	const uint64_t entry = (uintptr_t)handler;
	const struct __attribute__((packed)) {
		uint16_t limit;
		uint64_t base;
	} idtr = { (uint16_t)(16 * vector + 15), (uintptr_t)idt };

	idt[2 * vector] = (entry & 0xffff) | 0x10u << 16 | 0x8eull << 40 | entry >> 16 << 48;
	__asm__ volatile("lidt %0" : : "m"(idtr) : "memory");
}

void interrupts_init(void)
{
	static uint64_t idt[2 * (VECTOR + 1)];

	gate_install(idt, VECTOR, interrupt_entry);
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

void timer_set(uint32_t ns)
{
	MMIO(32, LAPIC + 0x380) = ns;
}

bool timer_expired(void)
{
	return !MMIO(32, LAPIC + 0x390);
}

bool power_button_pressed(void)
{
	return in8(PM_EVENTS) & 1;
}

void power_off(void)
{
	out8(PM_SLEEP, 0x20 | 5 << 2); /* S5 */
}

/* Virtio 1.2, 3.1.1; the register offsets are those of vmm/devices/virtio_pci.c. */
static void device_init(struct device *device, unsigned slot, uint32_t features, uint16_t n_queues)
{
	const uint32_t assigned = pci_read(slot, 0x10) & ~0xfu; /* not after a hot-plug */
	const uint32_t bar = assigned ? assigned : HOT_BARS + slot * 0x8000;

	device->bar = bar;
	out32(0xcfc, bar);
	(void)pci_read(slot, 0x04);
	out32(0xcfc, 6); /* memory space, bus master */
	(void)pci_read(slot, 0x40);
	out32(0xcfc, 0x80000000u); /* MSI-X */
	MMIO(32, bar + 0x4000) = LAPIC;
	MMIO(32, bar + 0x4008) = VECTOR;
	MMIO(32, bar + 0x400c) = 0;
	MMIO(8, bar + 20) = 0; /* reset: firmware may have used the device */
	MMIO(8, bar + 20) = 3;
	MMIO(32, bar + 12) = MMIO(32, bar + 4) & features;
	MMIO(32, bar + 8) = 1;
	MMIO(32, bar + 12) = 1; /* VERSION_1 */
	MMIO(8, bar + 20) = 11;
	for (uint16_t i = 0; i < n_queues; i++) {
		MMIO(16, bar + 22) = i;
		MMIO(16, bar + 24) = QUEUE_SIZE;
		MMIO(16, bar + 26) = 0;
		MMIO(32, bar + 32) = (uint32_t)(uintptr_t)device->queues[i].table;
		MMIO(32, bar + 40) = (uint32_t)(uintptr_t)device->queues[i].available;
		MMIO(32, bar + 48) = (uint32_t)(uintptr_t)device->queues[i].used;
		MMIO(16, bar + 28) = 1;
	}
	MMIO(8, bar + 20) = 15;
}

/* A new disk follows the others, in every machine type. */
void disks_scan(void)
{
	static unsigned next;

	for (unsigned slot = next; slot < SLOTS && n_disks < DISKS_MAX; slot++)
		if (pci_read(slot, 0) == VIRTIO_BLK) {
			device_init(&disks[n_disks++], slot, BLK_FEATURES, 1);
			next = slot + 1;
		}
}

bool nic_find(struct device *nic)
{
	for (unsigned slot = 0; slot < 256; slot++)
		if (pci_read(slot, 0) == VIRTIO_NET) {
			device_init(nic, slot, NET_FEATURES, 2);
			return true;
		}
	return false;
}

/* The virtio console is of the same type, but has no ports. */
bool port_find(struct device *port)
{
	for (unsigned slot = 0; slot < 256; slot++)
		if (pci_read(slot, 0) == VIRTIO_PORT) {
			device_init(port, slot, MULTIPORT, 0);
			MMIO(8, port->bar + 20) = 0; /* reset */
			if (!MMIO(32, port->bar + DEVICE_CONFIG + 4))
				continue;
			device_init(port, slot, MULTIPORT, 4);
			return true;
		}
	return false;
}

void descriptor_set(struct queue *queue, uint16_t index, uintptr_t address, uint32_t len_bytes,
		    uint16_t flags)
{
	queue->table[index].address = address;
	queue->table[index].len_bytes = len_bytes;
	queue->table[index].flags = flags;
	queue->table[index].next = (uint16_t)(index + 1);
}

void queue_push(struct device *device, unsigned number, uint16_t head)
{
	struct queue *queue = &device->queues[number];

	__asm__ volatile(""
			 :
			 :
			 : "memory"); /* the buffers are written before the device sees them */
	queue->available[2 + queue->available[1] % QUEUE_SIZE] = head;
	queue->available[1]++;
	MMIO(16, device->bar + 0x3000 + 4 * number) = (uint16_t)number;
}

unsigned disk_request(struct device *disk, uint32_t type, uint64_t sector, uintptr_t data,
		      uint32_t len_bytes)
{
	static volatile uint64_t header[2];
	static volatile uint8_t status;
	struct queue *queue = disk->queues;

	header[0] = type;
	header[1] = sector;
	status = 0xff;
	descriptor_set(queue, 0, (uintptr_t)header, sizeof(header), DESC_NEXT);
	descriptor_set(queue, 1, data, len_bytes, DESC_NEXT | (type == BLK_READ ? DESC_WRITE : 0));
	descriptor_set(queue, len_bytes ? 2 : 1, (uintptr_t)&status, 1, DESC_WRITE);
	queue_push(disk, 0, 0);
	while (queue->used[1] != queue->available[1]) {
		interrupt_wait();
		disk_waits();
	}
	return status != 0;
}
