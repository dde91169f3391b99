/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What like_q35.py cannot see of the devices of version 6: messages, input, and the saved state. */
#include "common/cl_types.h"
#include "tests/unit/unit.h"
#include "tests/unit/vmm/pc4/machine.h"

#define IS	  CU_ASSERT_EQUAL
#define MSIX	  0xe8000000u
#define LINK	  0x4u
#define RX_QUEUE  0x100000u
#define OTHER	  0x1000000u
#define ASSERTED  0x80000000u
#define TABLE_USB 0x3000u

enum { ICR = 0xc0, ICS = 0xc8, IMS = 0xd0, IMC = 0xd8, EIAC = 0xdc, IVAR = 0xe4 };

static struct vmm_ps2 ps2;

static void version_new(unsigned version)
{
	guest_machine_version = version;
	machine_new();
	vmm_ps2_init(&ps2, &guest_host);
	guest_bus.ps2 = &ps2;
}

static void vector_set(uint64_t table, unsigned vector)
{
	guest_write(table + 16ull * vector, 8, VMM_GPA_LAPIC);
	guest_write(table + 16ull * vector + 8, 8, 0x40 + vector);
}

/* As Linux sets it up: receive, transmit and other causes on the vectors 0, 1 and 2. */
static void nic_msix_new(void)
{
	version_new(6);
	guest_cfg_write(NIC, 0x1c, 4, MSIX);
	guest_cfg_write(NIC, 0xa2, 2, 0x8000);
	for (unsigned i = 0; i < 3; i++)
		vector_set(MSIX, i);
	set(NIC, IVAR, 0x800a0908);
	set(NIC, 0x18, 0x81000000);
	set(NIC, EIAC, 0x500000);
	set(NIC, IMS, 0x500000 | OTHER | LINK);
	guest_msis = 0;
}

static void frame_receive(const uint8_t *frame, size_t len_bytes)
{
	uint8_t packet[VMM_NET_HDR_BYTES + 128] = { 0 };

	memcpy(packet + VMM_NET_HDR_BYTES, frame, len_bytes);
	IS(vmm_e1000e_rx(&nic, packet, sizeof(packet)), 0);
	vmm_e1000e_rx_flush(&nic);
}

static void a_masked_queue_interrupts_after_a_move(void)
{
	nic_msix_new();
	set(NIC, 0x2818, 4);
	frame_receive(nic.net.mac, 6);
	CU_ASSERT(guest_msis == 1 && guest_msi_data == 0x40);
	frame_receive(nic.net.mac, 6);
	IS(move(NIC, 0, 0), 0);
	IS(guest_msis, 1);
	set(NIC, IMS, RX_QUEUE);
	CU_ASSERT(guest_msis == 2 && guest_msi_data == 0x40);
	pair_put(TX, DATA, 0x100003c);
	set(NIC, 0x3818, 1);
	CU_ASSERT(guest_msis == 3 && guest_msi_data == 0x41 && n_sent == 1);
	CU_ASSERT(!guest_line[VMM_GSI_OF_SLOT(NIC) % 16]);
}

static void each_link_change_interrupts(void)
{
	nic_msix_new();
	set(NIC, IMC, RX_QUEUE);
	set(NIC, ICS, RX_QUEUE);
	for (unsigned i = 1; i <= 3; i++) {
		vmm_e1000e_link_changed(&nic);
		CU_ASSERT(guest_msis == i && guest_msi_data == 0x42);
		IS(get(NIC, ICR), ASSERTED | OTHER | RX_QUEUE | LINK);
	}
}

static void the_link_is_reported_when_the_driver_listens(void)
{
	for (unsigned version = 5; version <= 6; version++) {
		version_new(version);
		set(NIC, 0x20, 1 << 26 | 1 << 21 | 0x1340); /* negotiate again */
		IS(get(NIC, ICR), LINK);
		IS(move(NIC, 0, 0), 0);
		set(NIC, IMS, LINK);
		IS(get(NIC, ICR), version == 6 ? ASSERTED | LINK : 0);
		set(NIC, IMS, LINK);
		IS(get(NIC, ICR), 0);
	}
}

/* The key, the addresses and the hash are the first example of Microsoft's verification suite. */
static void a_flow_goes_to_its_queue(void)
{
	static const uint32_t key[] = { 0xda565a6d, 0xc20e5b25, 0x3d256741, 0xb08fa343,
					0xcb2bcad0 };
	static const uint8_t frame[] = { 2,    0,	 0,	    0,	  0,	1,   [12] = 8, 0,
					 0x45, [23] = 6, [26] = 66, 9,	  149,	187, 161,      142,
					 100,  80,	 0x0a,	    0xea, 0x06, 0xe6 };

	nic_msix_new();
	for (unsigned i = 0; i < CL_ARRAY_LEN(key); i++)
		set(NIC, 0x5c80 + 4 * i, key[i]);
	set(NIC, 0x5c00 + 0x78, 0x80);
	set(NIC, 0x5818, 0x10001);
	set(NIC, 0x5000, 0x2000);
	set(NIC, 0x5008, 0x8000);
	set(NIC, 0x2900, LIST);
	set(NIC, 0x2908, 128);
	set(NIC, 0x2918, 1);
	pair_put(LIST, DATA, 0);
	frame_receive(frame, sizeof(frame));
	IS(vmm_le_get(guest_ram + LIST, 8), 0x51ccc17800000101);
	IS(get(NIC, ICS), RX_QUEUE << 1);
}

static void usb_has_msix_and_keeps_its_slots(void)
{
	version_new(6);
	guest_cfg_write(USB, 0x92, 2, 0x8000);
	vector_set(bar(USB) + TABLE_USB, 0);
	set(USB, 0x1020, 3);
	set(USB, 0x40, 5);
	for (unsigned i = 2; i <= 40; i++)
		trb_put(COMMANDS + 16 * i, TRB_ENABLE_SLOT, 0, 0, 0);
	set(USB, 0x2000, 0);
	set(USB, 0x1038, EVENTS | 8);
	CU_ASSERT(guest_msis == 1 && guest_msi_data == 0x40);
	IS(move(USB, 0, 0), 0);
	IS(xhci.slots, (1ull << 40) - 1);
}

static void mouse_send(uint8_t value)
{
	guest_outp(0x64, 1, 0xd4);
	guest_outp(0x60, 1, value);
}

static void ps2_move(void)
{
	uint8_t state[1024];
	struct cl_writer w = { .data = state, .cap_bytes = sizeof(state) };

	ps2.dev.ops->save(&ps2.dev, &w);
	vmm_ps2_init(&ps2, &guest_host);
	IS(ps2.dev.ops->restore(&ps2.dev, &(struct cl_reader){ .data = state, .len_bytes = w.pos }),
	   0);
}

static void a_disabled_mouse_answers(void)
{
	for (unsigned version = 5; version <= 6; version++) {
		version_new(version);
		guest_outp(0x64, 1, 0xa7);
		mouse_send(0xff);
		IS(guest_in(0x64, 1) & 0x21, version == 6 ? 0x21 : 0);
		IS(guest_line[VMM_GSI_MOUSE], version == 6);
	}
}

static void a_key_does_not_replace_the_mouse_s_byte(void)
{
	static const uint8_t knock[] = { 0xf3, 200, 0xf3, 200, 0xf3, 80, 0xf4 };

	version_new(6);
	for (size_t i = 0; i < sizeof(knock); i++) {
		mouse_send(knock[i]);
		IS(guest_in(0x60, 1), 0xfa);
	}
	guest_outp(0x60, 1, 0xf0);
	guest_outp(0x60, 1, 1);
	IS(guest_in(0x60, 1) & guest_in(0x60, 1), 0xfa);
	ps2_move();
	vmm_ps2_move(&ps2, 5, 0, -1, 1);
	vmm_ps2_key(&ps2, 0x1e, false);
	ps2_move();
	for (const char *byte = "\x09\x9e\x05\x00\x0f", *end = byte + 5; byte < end; byte++) {
		IS(guest_in(0x64, 1) & 0x21, *byte == '\x9e' ? 1 : 0x21);
		IS(guest_in(0x60, 1), (uint8_t)*byte);
	}
}

static void the_8042_resets_the_machine(void)
{
	for (unsigned i = 0; i < 4; i++) {
		version_new(5 + i % 2);
		guest_outp(0x64, 1, i < 2 ? 0xf0 : 0xd1);
		guest_outp(0x60, 1, 0xde);
		IS(guest_stopped, i % 2 ? VMM_EXIT_GUEST_RESET : VMM_EXIT_NONE);
	}
}

static void each_byte_of_the_uart_has_an_edge(void)
{
	version_new(6);
	guest_outp(VMM_PORT_COM1 + 1, 1, 2);
	guest_irqs = 0;
	guest_outp(VMM_PORT_COM1, 1, 'a');
	guest_outp(VMM_PORT_COM1, 1, 'b');
	IS(guest_irqs, 2);
}

static uint8_t saved[VMM_DEV_STATE_MAX];

static size_t saved_bytes(struct vmm_dev *dev)
{
	struct cl_writer w = { .data = saved, .cap_bytes = sizeof(saved) };

	dev->ops->save(dev, &w);
	return w.pos;
}

static void version_5_saves_nothing_new(void)
{
	version_new(5);
	IS(saved_bytes(&nic.net.dev), 1 + 256 + 0x6000 + 64 + 32 + 4);
	IS(saved_bytes(&xhci.dev), 1 + 256 + 504);
	IS(saved[1 + 256 + offsetof(struct vmm_xhci_state, slots_v5)], 2);
	IS(saved_bytes(&ps2.dev), 17);
}

#define CASE(name) { #name, name }
UNIT_MAIN("devices of version 6", CASE(a_masked_queue_interrupts_after_a_move),
	  CASE(each_link_change_interrupts), CASE(the_link_is_reported_when_the_driver_listens),
	  CASE(a_flow_goes_to_its_queue), CASE(usb_has_msix_and_keeps_its_slots),
	  CASE(a_disabled_mouse_answers), CASE(a_key_does_not_replace_the_mouse_s_byte),
	  CASE(the_8042_resets_the_machine), CASE(each_byte_of_the_uart_has_an_edge),
	  CASE(version_5_saves_nothing_new))
