/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * pc4_qtest MACHINE_VERSION: serves the devices by QEMU's qtest protocol, in the slots that
 * machines.py names.  The disks share one buffer, the discs are blank, and the NIC receives what it
 * sends.
 */
#include <stdio.h>

#define GUEST_RAM_BYTES (256u << 20)
#include "tests/unit/vmm/pc4/machine.h"
#include "vmm/devices/ahci.h"
#include "vmm/devices/balloon.h"
#include "vmm/devices/console.h"
#include "vmm/devices/crb.h"
#include "vmm/devices/panic.h"
#include "vmm/devices/rng.h"
#include "vmm/devices/watchdog.h"

static uint8_t contents[1 << 20];
static struct vmm_crb crb;
static const uint64_t disc_bytes[] = { 1 << 20, 1 << 30, 0 };
static struct vmm_ahci drives[CL_ARRAY_LEN(disc_bytes)];

static int disc_read(struct vmm_disk *d, struct vmm_disk_req *req)
{
	req->done(req, 0);
	return 0;
}

static void on_video_move(void *arg, uint64_t gpa)
{
}

static void on_arm(void *arg, uint64_t after_ms)
{
}

static void on_panic(void *arg, bool dumps)
{
}

static void drives_add(void)
{
	static const struct vmm_disk_ops ops = { .submit = disc_read };
	static struct vmm_disk discs[CL_ARRAY_LEN(drives)];
	static uint8_t blank[VMM_AHCI_PIECE];

	for (size_t i = 0; i < CL_ARRAY_LEN(drives); i++) {
		discs[i] = (struct vmm_disk){ .ops = &ops, .size_bytes = disc_bytes[i] };
		vmm_ahci_init(&drives[i], &guest_host, &discs[i], blank);
		vmm_ahci_size_set(&drives[i], disc_bytes[i]);
		drives[i].hba.signs = drives[i].drive.changeable = true;
		vmm_pci_pin_add(&drives[i].pci);
		(void)vmm_pci_bus_add(&guest_pci, &drives[i].pci);
	}
}

static void platform_add(void)
{
	static uint8_t framebuffer[VMM_VIDEO_BYTES];
	static struct vmm_vga_regs regs;
	static struct vmm_watchdog watchdog;
	static struct vmm_panic panic;
	static struct vmm_cmos cmos;
	static struct vmm_vga vga;
	static struct vmm_ps2 ps2;

	guest_host.video_move = on_video_move;
	guest_framebuffer_add(framebuffer, sizeof(framebuffer));
	vmm_vga_init(&vga, &guest_host, &regs);
	vmm_watchdog_init(&watchdog, &guest_host, on_arm, NULL);
	vmm_panic_init(&panic, &guest_host, on_panic, NULL);
	vmm_pci_subsystem_set(&panic.pci);
	vmm_ps2_init(&ps2, &guest_host);
	vmm_cmos_init(&cmos, &guest_host, NULL);
	(void)vmm_pci_bus_add(&guest_pci, &vga.pci);
	(void)vmm_pci_bus_add(&guest_pci, &watchdog.pci);
	(void)vmm_pci_bus_add(&guest_pci, &panic.pci);
	guest_bus.vga = &vga;
	guest_bus.ps2 = &ps2;
	guest_bus.cmos = &cmos;
	guest_bus.rtc = &rtc;
}

static void virtio_add(void)
{
	static struct vmm_blk blk, scsi;
	static struct vmm_net net;
	static struct vmm_console console;
	static struct vmm_rng rng;
	static struct vmm_balloon balloon;
	struct vmm_virtio *const all[] = { &blk.virtio,	    &scsi.virtio, &net.virtio,
					   &console.virtio, &rng.virtio,  &balloon.virtio };

	vmm_blk_init(&blk, &guest_host, "blk2", &disk, &clock_ns);
	vmm_blk_scsi_init(&scsi, &guest_host, "blk3", &disk);
	vmm_net_init(&net, &guest_host, "net1");
	vmm_console_init(&console, &guest_host, guest_on_out, guest_on_ready, NULL);
	vmm_rng_init(&rng, &guest_host, NULL);
	vmm_balloon_init(&balloon, &guest_host);
	for (size_t i = 0; i < CL_ARRAY_LEN(all); i++) {
		vmm_pci_pc4_set(&all[i]->pci);
		(void)vmm_pci_bus_add(&guest_pci, &all[i]->pci);
	}
}

static void tpm_run(struct vmm_crb *c)
{
	vmm_crb_answer(c, NULL);
}

static void requests_serve(void)
{
	crb.dev.ops->queue(&crb.dev, 0);
	run(NVME);
	run(SATA);
	run(NIC);
	run(USB);
	for (size_t i = 0; i < CL_ARRAY_LEN(drives); i++)
		drives[i].dev.ops->queue(&drives[i].dev, 0);
	if (n_sent && guest_read(bar(NIC) + 0x100, 4) & 0x40) /* loopback */
		(void)vmm_e1000e_rx(&nic, sent, sent_bytes);
	vmm_e1000e_rx_flush(&nic);
	n_sent = 0;
	for (; n_flying; disk_answer(0)) {
		const struct vmm_disk_req *req = flying[n_flying - 1];
		uint8_t *at = contents + req->offset_bytes;

		for (const struct iovec *v = req->iov; v < req->iov + req->n_iov;
		     at += v++->iov_len)
			memcpy(req->op == VMM_DISK_READ ? v->iov_base : at,
			       req->op == VMM_DISK_READ ? at : v->iov_base, v->iov_len);
	}
}

static void line_serve(char *line)
{
	const char *verb = strsep(&line, " ");
	const uint64_t address = strtoull(line, &line, 0), value = strtoull(line, &line, 0);
	const char suffix = verb[strlen(verb) - 1];
	const unsigned width = suffix == 'b' ? 1 : suffix == 'w' ? 2 : 4;

	printf("OK 0x");
	if (!strncmp(verb, "out", 3))
		guest_outp((unsigned)address, width, (uint32_t)value);
	else if (!strncmp(verb, "in", 2))
		printf("%x", guest_in((unsigned)address, width));
	else if (!strcmp(verb, "writel") || !strcmp(verb, "writeb"))
		guest_write(address, width, value);
	else if (!strcmp(verb, "readl") || !strcmp(verb, "readb"))
		printf("%x", (unsigned)guest_read(address, width));
	else if (!strcmp(verb, "read") && address < GUEST_RAM_BYTES)
		for (size_t i = 0; i < value; i++)
			printf("%02x", guest_ram[address + i]);
	else if (!strcmp(verb, "read"))
		for (size_t i = 0; i < value; i += 4)
			printf("%08x", __builtin_bswap32((uint32_t)guest_read(address + i, 4)));
	for (size_t i = 0; !strcmp(verb, "write") && i < value; i++)
		guest_ram[address + i] =
			(uint8_t)strtoul((char[]){ line[3 + 2 * i], line[4 + 2 * i], 0 }, NULL, 16);
	printf("\n");
}

int main(int argc, char **argv)
{
	static char line[1 << 18];

	if (argc != 2)
		return 2;
	guest_machine_version = (unsigned)strtoul(argv[1], NULL, 10);
	devices_new();
	vmm_crb_init(&crb, &guest_host, tpm_run);
	guest_bus.crb = &crb;
	disk.size_bytes = sizeof(contents);
	vmm_blk_disk_changed(&nvme.blk);
	vmm_blk_disk_changed(&sata.blk);
	drives_add();
	platform_add();
	virtio_add();
	while (fflush(stdout) == 0 && fgets(line, sizeof(line), stdin)) {
		line_serve(line);
		requests_serve();
	}
	return 0;
}
