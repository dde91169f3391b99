/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What Linux in t-platform does not show: errors, resets, the lease, and other drivers' habits. */
#include <errno.h>

#include "tests/unit/unit.h"
#include "tests/unit/vmm/pc4/machine.h"
#include "vmm/boot/firmware.h"
#include "vmm/boot/smbios.h"
#include "vmm/devices/balloon.h"

#define IS	  CU_ASSERT_EQUAL
#define LINE(gsi) guest_line[(gsi) % 16]

static uint64_t ram(uint64_t gpa, unsigned len)
{
	return vmm_le_get(guest_ram + gpa, len);
}

static void write_send(unsigned device, uint64_t block, bool fua)
{
	if (device == SATA)
		sata_send(0x61, block, fua ? 0xc0 : 0x40);
	else
		nvme_send(1, (struct nvme_command){ .opcode = 1,
						    .nsid = 1,
						    .prp1 = DATA,
						    .dw10 = (uint32_t)block,
						    .dw11 = (uint32_t)(block >> 32),
						    .dw12 = (uint32_t)fua << 30 });
}

static bool acknowledged(unsigned device)
{
	return device == SATA ? get(SATA, 0x134) == 0 : ram(CQ + 14, 2) == 1;
}

static void a_write_waits_for_the_lease_and_survives_a_move(void)
{
	for (unsigned d = NVME; d <= SATA; d++) {
		machine_new();
		leased = false;
		write_send(d, BLOCKS - 1, true);
		IS(move(d, 0, 0), 0);
		leased = true;
		disk.watch = &(struct vmm_disk_watch){ .hold = true };
		run(d);
		IS(n_flying, 0);
		disk.watch = NULL;
		guest_host.disks_held = true; /* for a checkpoint of fault tolerance */
		run(d);
		IS(n_flying, 0);
		guest_host.disks_held = false;
		run(d);
		CU_ASSERT_FATAL(n_flying == 1);
		IS(flying[0]->offset_bytes, disk.size_bytes - 512);
		CU_ASSERT(flying[0]->durable && !acknowledged(d) && !LINE(VMM_GSI_OF_SLOT(d)));
		disk_answer(0);
		CU_ASSERT(acknowledged(d) && LINE(VMM_GSI_OF_SLOT(d)));
	}
}

static void a_failed_write_is_not_acknowledged(void)
{
	for (unsigned i = 0; i < 6; i++) {
		const unsigned d = NVME + i % 2, cause = i / 2;

		machine_new();
		disk.readonly = cause == 0;
		write_send(d, cause == 1 ? BLOCKS : 0, false);
		IS(n_flying, cause == 2);
		disk_answer(-EIO);
		CU_ASSERT(!acknowledged(d) && LINE(VMM_GSI_OF_SLOT(d)));
	}
	set(SATA, 0x118, 0x10);
	set(SATA, 0x118, 0x11);
	sata_send(0x2f, 0x10, 0x40);
	IS(ram(DATA, 4), 0x04410000); /* the NCQ error log names tag 0 */
}

static void writes_without_a_cache_are_durable(void)
{
	machine_new();
	nvme_send(0, (struct nvme_command){ .opcode = 9, .dw10 = NVME_FEATURE_CACHE });
	leased = false;
	sata_send(0xef, 0, 0);
	guest_ram[TABLE + 3] = 0x82;
	leased = true;
	run(SATA);
	disk_answer(0);
	write_send(NVME, 0, false);
	write_send(SATA, 0, false);
	CU_ASSERT(n_flying == 2 && flying[0]->durable && flying[1]->durable);
}

static void a_write_cannot_outlive_a_reset(void)
{
	machine_new();
	write_send(NVME, 0, false);
	write_send(SATA, 0, false);
	set(NVME, 0x14, 0);
	set(SATA, 4, 1);
	CU_ASSERT(get(NVME, 0x1c) == 1 && get(SATA, 0x120) & 0x80);
	IS(get(SATA, 0x118) & 0x8000, 0);
	set(SATA, 0x118, 0x11);
	write_send(SATA, 0, false);
	IS(n_flying, 2);
	disk_answer(0);
	disk_answer(0);
	CU_ASSERT(get(NVME, 0x1c) == 0 && !acknowledged(NVME) && !acknowledged(SATA));
	run(SATA);
	IS(n_flying, 1);
}

/* Windows removes a disk whose port still runs after a link reset, but waits for a busy one. */
static void a_link_reset_stops_the_port_on_slow_storage(void)
{
	machine_new();
	write_send(SATA, 1, false);
	set(SATA, 0x118, 0x10);
	IS(get(SATA, 0x118) & 0x8000, 0x8000);
	set(SATA, 0x12c, 1);
	set(SATA, 0x12c, 0);
	IS(get(SATA, 0x118) & 0x8000, 0);
	IS(get(SATA, 0x120), 0x80);
	set(SATA, 0x118, 0x11);
	write_send(SATA, 2, false);
	IS(n_flying, 1);
	disk_answer(0);
	CU_ASSERT(get(SATA, 0x120) == 0x50 && !acknowledged(SATA));
	run(SATA);
	CU_ASSERT_FATAL(n_flying == 1 && flying[0]->offset_bytes == 1024);
	set(SATA, 0x118, 0x10);
	IS(get(SATA, 0x118) & 0x8000, 0x8000);
}

static void nvme_keeps_room_and_flushes_at_shutdown(void)
{
	machine_new();
	for (unsigned i = 0; i < 4; i++)
		write_send(NVME, i, false);
	IS(n_flying, 3);
	while (n_flying)
		disk_answer(0);
	set(NVME, 0x100c, 3);
	set(NVME, 0x14, 0x464001);
	CU_ASSERT(n_flying == 1 && flying[0]->op == VMM_DISK_WRITE);
	disk_answer(0);
	run(NVME);
	CU_ASSERT(n_flying == 1 && flying[0]->op == VMM_DISK_FLUSH && get(NVME, 0x1c) == 5);
	disk_answer(0);
	IS(get(NVME, 0x1c), 9);
}

static void nvme_follows_chained_lists_and_marks_pages(void)
{
	machine_new();
	pair_put(DATA + 0xff0, 0x42000, DATA + 0x2000);
	pair_put(DATA + 0x2000, 0x44000, 0x46000);
	nvme_send(1, (struct nvme_command){ .opcode = 2,
					    .nsid = 1,
					    .prp1 = 0x40200,
					    .prp2 = DATA + 0xff0,
					    .dw12 = 23 });
	guest_dirty[1] = 0;
	disk_answer(0);
	IS(guest_dirty[1], 0x55);
}

static void the_nic_sends_only_with_the_lease(void)
{
	machine_new();
	set(NIC, 0, 1 << 30);
	pair_put(TX, DATA, 20);
	set(NIC, 0x3818, 1);
	pair_put(TX + 16, DATA, 5ull << 48 | 0x49000028);
	leased = false;
	set(NIC, 0x3818, 2);
	CU_ASSERT(move(NIC, 0, 0) == 0 && n_sent == 0);
	leased = true;
	run(NIC);
	CU_ASSERT(n_sent == 1 && ram(TX + 28, 1) == 1);
	IS(vmm_le_get(sent + VMM_NET_HDR_BYTES + 12, 4), 0x05000081);
}

static void the_nic_filters_and_waits_for_buffers(void)
{
	uint8_t packet[VMM_NET_HDR_BYTES + 42] = { [VMM_NET_HDR_BYTES] = 2 };

	machine_new();
	IS(vmm_e1000e_rx(&nic, packet, sizeof(packet)), 0);
	packet[VMM_NET_HDR_BYTES + 5] = 1;
	IS(vmm_e1000e_rx(&nic, packet, sizeof(packet)), -EAGAIN);
	pair_put(RX, DATA, 0);
	set(NIC, 0x2818, 1);
	IS(vmm_e1000e_rx(&nic, packet, sizeof(packet)), 0);
	IS(ram(RX + 8, 8), 3ull << 32 | 60);
	guest_cfg_write(NIC, 0x18, 4, 0xc000);
	guest_cfg_write(NIC, 4, 2, 7);
	guest_outp(0xc000, 4, 0x2810);
	IS(guest_in(0xc004, 4), 1);
}

static void usb_reports_event_data_and_stalls(void)
{
	machine_new();
	trb_put(CONTROL, TRB_SETUP, 0x0040000001000680, 8, 0x40);
	trb_put(CONTROL + 16, TRB_DATA, DATA, 64, 0x10010);
	trb_put(CONTROL + 32, TRB_EVENT_DATA, 77, 0, 0x20);
	trb_put(CONTROL + 48, TRB_STATUS, 0, 0, 0);
	trb_put(CONTROL + 64, TRB_SETUP, 0x0012000003ee0680, 8,
		0x40); /* Microsoft's OS descriptor */
	trb_put(CONTROL + 80, TRB_DATA, DATA, 18, 0x10000);
	set(USB, 0x2004, 1);
	IS(ram(EVENTS + 48, 8), 77);
	IS(ram(EVENTS + 56, 4), CODE_SHORT << 24 | 18);
	IS(ram(EVENTS + 75, 1), CODE_STALL);
	IS(ram(CONTEXTS + 0x220, 1), EP_HALTED);
}

static void the_hpet_is_periodic_across_a_wrap(void)
{
	machine_new();
	set(HPET, 0xf0, 0xffff0000);
	set(HPET, 0x100, 20 << 9 | 0x14e);
	set(HPET, 0x108, 100000 - 0x10000);
	set(HPET, 0x108, 200000);
	set(HPET, 0x10, 1);
	CU_ASSERT(timer_ns == 1000000 && !LINE(20));
	clock_ns += 3500000;
	IS(move(HPET, 0, 0), 0);
	CU_ASSERT(timer_ns == 1500000 && LINE(20));
	set(HPET, 0x20, 1);
	CU_ASSERT(!LINE(20));
}

static void the_rtc_is_set_and_interrupts(void)
{
	machine_new();
	vmm_rtc_write(&rtc, 7, 0x31); /* the 31st, and only then March */
	vmm_rtc_write(&rtc, 8, 0x03);
	vmm_rtc_write(&rtc, 0x0b, 0x44); /* periodic, binary, 12 hours */
	IS(rtc.s.offset_s, 31 * 86400ll);
	IS(vmm_rtc_read(&rtc, 4), 0x80 | 11);
	CU_ASSERT(timer_ns && timer_ns <= 976562);
	clock_ns += 1000000000;
	run(RTC);
	CU_ASSERT(LINE(VMM_GSI_RTC) && vmm_rtc_read(&rtc, 0x0c) == 0xd0 && !LINE(VMM_GSI_RTC));
	CU_ASSERT(vmm_rtc_read(&rtc, 4) == 12 && vmm_rtc_read(&rtc, 8) == 4);
}

static void the_rtc_passes_2038(void)
{
	machine_new();
	clock_ns = INT32_MAX * 1000000000ull; /* 19 January, 03:14:07 */
	IS(vmm_rtc_read(&rtc, 0), 0x07);
	clock_ns += 1000000000;
	IS(vmm_rtc_read(&rtc, 0), 0x08);
	IS(vmm_rtc_read(&rtc, VMM_RTC_CENTURY) << 8 | vmm_rtc_read(&rtc, 9), 0x2038);
	vmm_rtc_write(&rtc, 9, 0x99);
	IS(rtc.s.offset_s, (61 * 365 + 15) * 86400ll);
}

static void virtio_suits_virtio_win(void)
{
	static struct vmm_balloon balloon;
	static struct vmm_blk scsi;
	const unsigned gsi = VMM_GSI_OF_SLOT(NVME); /* also of the next slot */

	machine_new();
	vmm_blk_scsi_init(&scsi, &guest_host, "blk2", &disk);
	vmm_blk_scsi_counts_set(&scsi);
	CU_ASSERT(vmm_le_get(scsi.virtio.config + 8, 4) / 8 + 3 <= VMM_CHAIN_SEGS_MAX);
	CU_ASSERT(scsi.virtio.config[30] == 1 && scsi.virtio.config[32] == 1);
	vmm_balloon_init(&balloon, &guest_host);
	vmm_pci_pin_add(&balloon.virtio.pci);
	IS(vmm_pci_bus_add(&guest_pci, &balloon.virtio.pci), 0);
	balloon.virtio.status = VMM_VIRTIO_STATUS_DRIVER_OK;
	balloon.virtio.queues[0].enabled = true;
	balloon.virtio.dev.ops->kick_all(&balloon.virtio.dev);
	CU_ASSERT(!LINE(gsi));
	vmm_balloon_target(&balloon, 1);
	CU_ASSERT(LINE(gsi));
	write_send(NVME, BLOCKS, false);
	IS(guest_read(vmm_pci_bar(&balloon.virtio.pci) + 0x1000, 1), 2);
	CU_ASSERT(LINE(gsi));
	guest_cfg_write(NVME, 4, 2, 0x406);
	CU_ASSERT(!LINE(gsi) && guest_cfg_read(NVME, 6, 2) & 8);
}

static void the_largest_machine_has_room_for_its_tables(void)
{
	const struct vmm_acpi_machine m = {
		VMM_PLATFORM_DISPLAY, { 64, 8, 64, false },    2ull << 30,
		1022ull << 30,	      .slots = true,	       .tpm = true,
		.absent_cpus = 63,    .dimms_gpa = 1ull << 41, .dimms_bytes = 1ull << 40,
		.version = 4
	};
	static struct vmm_firmware_data data;
	static struct vmm_smbios smbios;
	static struct vmm_fwcfg f;

	vmm_fwcfg_init(&f, &guest_host, 64);
	IS(vmm_firmware_files(&f, &data, &m, guest_ram), 0);
	IS(vmm_smbios_add(&f, &smbios, &m, &(struct vmm_identity){ 0 }), 0);
	IS(vmm_firmware_boot_order(&f, &data, (struct vmm_boot_order){ 20, 21, 22, .nvme = true }),
	   0);
	IS(vmm_firmware_e1000e_rom(&f, guest_ram), 0);
}

#define CASE(name) { #name, name }
UNIT_MAIN("pc4", CASE(a_write_waits_for_the_lease_and_survives_a_move),
	  CASE(a_failed_write_is_not_acknowledged), CASE(writes_without_a_cache_are_durable),
	  CASE(a_write_cannot_outlive_a_reset), CASE(a_link_reset_stops_the_port_on_slow_storage),
	  CASE(nvme_keeps_room_and_flushes_at_shutdown),
	  CASE(nvme_follows_chained_lists_and_marks_pages), CASE(the_nic_sends_only_with_the_lease),
	  CASE(the_nic_filters_and_waits_for_buffers), CASE(usb_reports_event_data_and_stalls),
	  CASE(the_hpet_is_periodic_across_a_wrap), CASE(the_rtc_is_set_and_interrupts),
	  CASE(the_rtc_passes_2038), CASE(virtio_suits_virtio_win),
	  CASE(the_largest_machine_has_room_for_its_tables))
