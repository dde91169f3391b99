/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A driver of virtio-scsi, and a disk that answers when told: for scsi_test and its fuzzer. */
#ifndef TESTS_SCSI_GUEST_H
#define TESTS_SCSI_GUEST_H

#include "tests/unit/vmm/guest.h"

#include "vmm/devices/blk.h"

enum { CONTROL, EVENT, REQUEST };

#define SCSI_DISK_BYTES (1u << 20)
#define SCSI_HEADER	0x20000u
#define SCSI_REPLY	0x21000u
#define SCSI_DATA	0x22000u
#define SCSI_UNANSWERED 0xee

static struct vmm_blk scsi;
static struct vmm_disk scsi_disk;
static struct vmm_disk_req *scsi_asked; /* NULL: nothing is at the disk */
static unsigned scsi_avail[3];

static int scsi_on_submit(struct vmm_disk *disk, struct vmm_disk_req *req)
{
	scsi_asked = req;
	return 0;
}

static inline void scsi_new(unsigned block_bytes, bool readonly, bool may_discard)
{
	static const struct vmm_disk_ops ops = { .submit = scsi_on_submit };

	guest_new();
	scsi_disk = (struct vmm_disk){ .ops = &ops, .size_bytes = SCSI_DISK_BYTES, .align_bytes = block_bytes, .readonly = readonly,
				       .may_discard = may_discard };
	scsi_asked = NULL;
	memset(scsi_avail, 0, sizeof(scsi_avail));
	vmm_blk_scsi_init(&scsi, &guest_host, "blk0", &scsi_disk);
	(void)vmm_pci_bus_add(&guest_pci, &scsi.virtio.pci);
	guest_driver(vmm_pci_bar(&scsi.virtio.pci), 1, 4, 3);
}

static inline void scsi_post(unsigned queue)
{
	guest_avail(queue, scsi_avail[queue]++, 0);
	scsi.virtio.dev.ops->queue(&scsi.virtio.dev, queue);
}

/* With a buffer of len_bytes at SCSI_DATA, which the device reads (out) or writes. */
static inline void scsi_command(uint8_t target, const uint8_t cdb[16], bool out, uint32_t len_bytes)
{
	memset(guest_ram + SCSI_HEADER, 0, 51);
	memset(guest_ram + SCSI_REPLY, SCSI_UNANSWERED, 108);
	guest_put(SCSI_HEADER, 0x400001u | (uint32_t)target << 8, 4);
	memcpy(guest_ram + SCSI_HEADER + 19, cdb, 16);
	guest_desc(REQUEST, 0, SCSI_HEADER, 51, 1, out && len_bytes ? 2 : 1);
	guest_desc(REQUEST, 1, SCSI_REPLY, 108, !out && len_bytes ? 3 : 2, 2);
	guest_desc(REQUEST, 2, SCSI_DATA, len_bytes, out ? 1 : 2, 1);
	scsi_post(REQUEST);
}

static inline void scsi_answer(int res)
{
	struct vmm_disk_req *req = scsi_asked;

	scsi_asked = NULL;
	req->done(req, res);
}

#endif
