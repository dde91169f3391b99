/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What this guest, and the tests' other tiny guests, use of a VM with direct kernel boot. */
#ifndef DRILL_GUEST_MACHINE_H
#define DRILL_GUEST_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

#define COM1	      0x3f8u
#define DISKS_MAX     8u
#define QUEUE_SIZE    16u
#define DEVICE_CONFIG 0x2000u /* in a virtio device's BAR */

#define MMIO(bits, address) (*(volatile uint##bits##_t *)(uintptr_t)(address))

enum { BLK_READ = 0, BLK_WRITE = 1, BLK_FLUSH = 4, BLK_DISCARD = 11, BLK_WRITE_ZEROES = 13 };
enum { DESC_NEXT = 1, DESC_WRITE = 2 };

struct queue {
	_Alignas(16) volatile struct {
		uint64_t address;
		uint32_t len_bytes;
		uint16_t flags, next;
	} table[QUEUE_SIZE];
	volatile uint16_t available[3 + QUEUE_SIZE];
	_Alignas(4) volatile uint16_t used[3 + 4 * QUEUE_SIZE];
};

struct device {
	struct queue queues[4];
	uint32_t bar;
};

extern struct device disks[DISKS_MAX];
extern unsigned n_disks;

/* Each guest has these.  disk_waits() is called while a disk request is in flight. */
void guest_main(void);
void disk_waits(void);

void out8(uint16_t port, uint8_t value);
uint8_t in8(uint16_t port);
void out32(uint16_t port, uint32_t value);
uint32_t in32(uint16_t port);
/* slot: 32 * bus + device.  Leaves the register selected for a write to port 0xcfc. */
uint32_t pci_read(unsigned slot, unsigned offset);

/* Loads an interrupt table that ends with this vector, its only one. */
void gate_install(uint64_t *idt, uint64_t vector, void (*handler)(void));
/* All interrupts have one vector, and only end interrupt_wait(). */
void interrupts_init(void);
void interrupt_wait(void);
void timer_set(uint32_t ns);
bool timer_expired(void);
bool power_button_pressed(void);
void power_off(void);

/* Adds new disks to disks[].  Polled, because these guests have no ACPI. */
void disks_scan(void);
/* Returns 1 if the device reports an error. */
unsigned disk_request(struct device *disk, uint32_t type, uint64_t sector, uintptr_t data,
		      uint32_t len_bytes);
/* The first NIC, with a receive and a transmit queue.  False: there is none. */
bool nic_find(struct device *nic);
/* The guest agent's port, with its two control queues after those two. */
bool port_find(struct device *port);
void descriptor_set(struct queue *queue, uint16_t index, uintptr_t address, uint32_t len_bytes,
		    uint16_t flags);
/* Gives the device the chain that begins at that descriptor. */
void queue_push(struct device *device, unsigned number, uint16_t head);

#endif
