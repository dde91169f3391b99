/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Any command to a disk or CD on virtio-scsi.  Each is answered, and the disk is asked only for whole blocks that it has, in the guest's buffer.
 *
 * fuzz-sources: vmm/mem.c vmm/bus.c vmm/devices vmm/display/screen.c common/cl_wire.c common/cl_types.c
 */
#include "tests/unit/vmm/scsi_guest.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void on_asked(struct vmm_blk_share *share)
{
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct vmm_disk_req *req;
	uint64_t sum = 0;
	uint32_t len_bytes;
	static struct vmm_blk_share share;

	if (size < 3 + 16 + 24)
		return 0;
	len_bytes = data[1] | (uint32_t)data[2] << 8;
	scsi_new(data[0] & 1 ? 4096 : 512, data[0] & 2, data[0] & 4);
	scsi.cdrom = data[0] & 32;
	share = (struct vmm_blk_share){ .writer = &scsi_disk, .access = data[1] % 3, .attentions = data[0] >> 7, .asked = on_asked };
	scsi.share = data[0] & 64 && !scsi.cdrom ? &share : NULL;
	memcpy(guest_ram + SCSI_DATA, data + 3 + 16, 24);
	scsi_command(0, data + 3, data[0] & 8, len_bytes);
	if (share.commands)
		vmm_blk_scsi_answer(&scsi, 0, data, size);
	req = scsi_asked;
	if (req) {
		for (unsigned i = 0; i < req->n_iov; i++)
			sum += req->iov[i].iov_len;
		if (req->offset_bytes > SCSI_DISK_BYTES || req->len_bytes > SCSI_DISK_BYTES - req->offset_bytes ||
		    (req->offset_bytes | req->len_bytes) % scsi_disk.align_bytes || sum > len_bytes + scsi.reqs[0].pad_bytes ||
		    (req->op <= VMM_DISK_WRITE && sum != req->len_bytes) || (req->op == VMM_DISK_WRITE && (scsi.share ? share.access != CL_PR_WRITE : scsi_disk.readonly)))
			abort();
		scsi_answer(data[0] & 16 ? -5 : 0);
	}
	if (guest_used(REQUEST) != 1)
		abort();
	return 0;
}
