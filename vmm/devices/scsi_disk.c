/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See scsi_disk.h.  All numbers are big-endian. */
#include "vmm/devices/scsi_disk.h"

#include <string.h>

#include "common/cl_types.h"
#include "vmm/devices/scsi_bytes.h"

enum opcode {
	TEST_UNIT_READY = 0x00,
	REQUEST_SENSE = 0x03,
	READ_6 = 0x08,
	WRITE_6 = 0x0a,
	INQUIRY = 0x12,
	MODE_SENSE_6 = 0x1a,
	START_STOP_UNIT = 0x1b,
	READ_CAPACITY_10 = 0x25,
	READ_10 = 0x28,
	WRITE_10 = 0x2a,
	VERIFY_10 = 0x2f,
	SYNCHRONIZE_CACHE_10 = 0x35,
	UNMAP = 0x42,
	MODE_SENSE_10 = 0x5a,
	READ_16 = 0x88,
	WRITE_16 = 0x8a,
	VERIFY_16 = 0x8f,
	SYNCHRONIZE_CACHE_16 = 0x91,
	SERVICE_ACTION_IN = 0x9e,
	REPORT_LUNS = 0xa0,
	READ_12 = 0xa8,
	WRITE_12 = 0xaa,
	VERIFY_12 = 0xaf,
};

enum vpd_page { VPD_PAGES = 0x00, VPD_SERIAL = 0x80, VPD_IDENTITY = 0x83, VPD_LIMITS = 0xb0, VPD_MEDIUM = 0xb1, VPD_PROVISIONING = 0xb2 };

#define VENDOR		 "HOLDFAST"
#define READ_CAPACITY_16 0x10u
#define FUA		 0x08u
#define BYTCHK		 0x06u
#define MODE_CACHING	 0x08u
#define MODE_ALL	 0x3fu
#define MODE_CHANGEABLE	 1u
#define UNMAP_BYTES_MAX	 (1u << 30)

void vmm_scsi_sense(uint32_t sense, uint8_t out[VMM_SCSI_SENSE_BYTES])
{
	memset(out, 0, VMM_SCSI_SENSE_BYTES);
	out[0] = 0x70;
	out[2] = (uint8_t)(sense >> 16);
	out[7] = VMM_SCSI_SENSE_BYTES - 8;
	vmm_be_put(out + 12, sense, 2);
}

/* a->data has len_bytes, of which the guest has room for so many. */
static void data_end(struct vmm_scsi_answer *a, unsigned len_bytes, uint64_t allocation_bytes)
{
	a->len_bytes = len_bytes < allocation_bytes ? len_bytes : allocation_bytes;
}

/* ---- what it is ----------------------------------------------------------------------------- */

/* Fills in what follows the page's head; its length, or 0: there is no such page. */
static unsigned vpd_page(const struct vmm_scsi_disk *disk, uint8_t page, uint8_t *p)
{
	static const uint8_t pages[] = { VPD_PAGES, VPD_SERIAL, VPD_IDENTITY, VPD_LIMITS, VPD_MEDIUM, VPD_PROVISIONING };
	unsigned serial = (unsigned)strlen(disk->serial), n = 0;

	switch (page) {
	case VPD_PAGES:
		for (unsigned i = 0; i < sizeof(pages); i++)
			if (pages[i] != VPD_MEDIUM || disk->discard_bytes)
				p[4 + n++] = pages[i];
		return n;
	case VPD_SERIAL:
		memcpy(p + 4, disk->serial, serial);
		return serial;
	case VPD_IDENTITY: /* one designator: ASCII, based on the vendor's name */
		vmm_be_put(p + 4, 0x02010000u | (8 + serial), 4);
		memcpy(p + 8, VENDOR, 8);
		memcpy(p + 16, disk->serial, serial);
		if (!disk->naa)
			return 12 + serial;
		vmm_be_put(p + 16 + serial, 0x01030008, 4); /* and a locally assigned NAA */
		vmm_be_put(p + 20 + serial, 3ull << 60 | cl_hash64(1, disk->serial, serial) >> 4, 8);
		return 24 + serial;
	case VPD_LIMITS:
		vmm_be_put(p + 20, disk->may_discard ? UNMAP_BYTES_MAX / disk->block_bytes : 0, 4);
		vmm_be_put(p + 24, disk->may_discard, 4);
		if (disk->physical_shift) /* optimal transfer length granularity */
			vmm_be_put(p + 6, 1u << disk->physical_shift, 2);
		if (disk->may_discard && disk->discard_bytes) {
			vmm_be_put(p + 28, disk->discard_bytes / disk->block_bytes, 4);
			p[32] = 0x80; /* UGAVALID: aligned to block 0 */
		}
		return 60;
	case VPD_MEDIUM: /* not rotating: defragmentation would inflate a thin disk */
		if (!disk->discard_bytes)
			return 0;
		vmm_be_put(p + 4, 1, 2);
		return 60;
	case VPD_PROVISIONING: /* LBPU, thin */
		vmm_be_put(p + 5, disk->may_discard ? 0x8002 : 0, 2);
		return 4;
	default:
		return 0;
	}
}

static void inquiry(const struct vmm_scsi_disk *disk, const uint8_t *cdb, struct vmm_scsi_answer *a)
{
	/* A disk of SPC-3 that queues commands. */
	static const char standard[36] = "\0\0\5\2\37\0\0\2" VENDOR "VIRTUAL DISK    " "1   ";
	unsigned len = cdb[1] & 1 ? vpd_page(disk, cdb[2], a->data) : 0;

	if (len) {
		a->data[1] = cdb[2];
		a->data[3] = (uint8_t)len;
		data_end(a, 4 + len, vmm_be_get(cdb + 3, 2));
	} else if (cdb[1] & 1 || cdb[2]) {
		a->sense = VMM_SCSI_BAD_FIELD;
	} else {
		memcpy(a->data, standard, sizeof(standard));
		data_end(a, sizeof(standard), vmm_be_get(cdb + 3, 2));
	}
}

/* Only the caching page: writes need a flush, or FUA.  No block descriptors. */
static void mode_sense(const struct vmm_scsi_disk *disk, const uint8_t *cdb, struct vmm_scsi_answer *a)
{
	const unsigned wide = cdb[0] == MODE_SENSE_10, head = wide ? 8 : 4, len = head + 20, page = cdb[2] & 0x3f;

	if (page != MODE_CACHING && page != MODE_ALL) {
		a->sense = VMM_SCSI_BAD_FIELD;
		return;
	}
	vmm_be_put(a->data, len - 1 - wide, 1 + wide);
	a->data[2 + wide] = disk->readonly ? 0x90 : 0x10; /* WP, DPOFUA */
	a->data[head] = MODE_CACHING;
	a->data[head + 1] = 18;
	a->data[head + 2] = cdb[2] >> 6 == MODE_CHANGEABLE ? 0 : 0x04; /* WCE */
	data_end(a, len, wide ? vmm_be_get(cdb + 7, 2) : cdb[4]);
}

static void capacity(const struct vmm_scsi_disk *disk, const uint8_t *cdb, struct vmm_scsi_answer *a)
{
	uint64_t last = disk->size_bytes / disk->block_bytes - 1;

	if (cdb[0] == READ_CAPACITY_10) {
		vmm_be_put(a->data, last > UINT32_MAX ? UINT32_MAX : last, 4);
		vmm_be_put(a->data + 4, disk->block_bytes, 4);
		a->len_bytes = 8;
	} else if ((cdb[1] & 0x1f) == READ_CAPACITY_16) {
		vmm_be_put(a->data, last, 8);
		vmm_be_put(a->data + 8, disk->block_bytes, 4);
		a->data[13] = disk->physical_shift;
		a->data[14] = disk->may_discard ? 0x80 : 0; /* LBPME */
		data_end(a, 32, vmm_be_get(cdb + 10, 4));
	} else {
		a->sense = VMM_SCSI_BAD_FIELD;
	}
}

/* ---- blocks --------------------------------------------------------------------------------- */

static void range(const struct vmm_scsi_disk *disk, uint64_t block, uint64_t count, struct vmm_scsi_answer *a)
{
	uint64_t blocks = disk->size_bytes / disk->block_bytes;

	if (a->op != VMM_DISK_READ && disk->readonly) {
		a->sense = VMM_SCSI_WRITE_PROTECTED;
	} else if (block > blocks || count > blocks - block) {
		a->sense = VMM_SCSI_OUT_OF_RANGE;
	} else {
		a->io = count;
		a->offset_bytes = block * disk->block_bytes;
		a->len_bytes = count * disk->block_bytes;
	}
}

/* Of each size, WRITE is READ + 2. */
static void read_write(const struct vmm_scsi_disk *disk, const uint8_t *cdb, struct vmm_scsi_answer *a)
{
	const uint8_t size = cdb[0] & ~2u;

	a->op = cdb[0] & 2 ? VMM_DISK_WRITE : VMM_DISK_READ;
	a->durable = size != READ_6 && a->op == VMM_DISK_WRITE && cdb[1] & FUA;
	if (size == READ_6)
		range(disk, vmm_be_get(cdb + 1, 3) & 0x1fffff, cdb[4] ? cdb[4] : 256, a);
	else if (cdb[1] >> 5) /* protection information */
		a->sense = VMM_SCSI_BAD_FIELD;
	else if (size == READ_16)
		range(disk, vmm_be_get(cdb + 2, 8), vmm_be_get(cdb + 10, 4), a);
	else
		range(disk, vmm_be_get(cdb + 2, 4), size == READ_10 ? vmm_be_get(cdb + 7, 2) : vmm_be_get(cdb + 6, 4), a);
}

/*
 * Of each size, VERIFY is READ + 7.  The storage below checks its own medium, so only the range is checked.  A comparison with the
 * guest's data is refused.
 */
static void verify(const struct vmm_scsi_disk *disk, const uint8_t *cdb, struct vmm_scsi_answer *a)
{
	uint8_t read[16];

	memcpy(read, cdb, sizeof(read));
	read[0] -= VERIFY_10 - READ_10;
	if (!disk->discard_bytes)
		a->sense = VMM_SCSI_BAD_OPCODE;
	else if (cdb[1] & BYTCHK)
		a->sense = VMM_SCSI_BAD_FIELD;
	else
		read_write(disk, read, a);
	a->verify = a->io;
	a->io = false;
	a->len_bytes = 0;
}

static void unmap(const struct vmm_scsi_disk *disk, const struct vmm_scsi_command *c, struct vmm_scsi_answer *a)
{
	uint64_t ranges = vmm_be_get(c->parameters + 2, 2) / 16, count = vmm_be_get(c->parameters + 16, 4);

	a->op = VMM_DISK_DISCARD;
	if (!disk->may_discard)
		a->sense = VMM_SCSI_BAD_OPCODE;
	else if (ranges > 1 || count > UNMAP_BYTES_MAX / disk->block_bytes)
		a->sense = VMM_SCSI_BAD_PARAMETER;
	else if (ranges && vmm_be_get(c->cdb + 7, 2) >= VMM_SCSI_PARAMETER_BYTES)
		range(disk, vmm_be_get(c->parameters + 8, 8), count, a);
}

void vmm_scsi_disk_answer(const struct vmm_scsi_disk *disk, const struct vmm_scsi_command *command, struct vmm_scsi_answer *a)
{
	const uint8_t *cdb = command->cdb;

	memset(a, 0, sizeof(*a));
	switch (cdb[0]) {
	case TEST_UNIT_READY:
	case START_STOP_UNIT:
		break;
	case REQUEST_SENSE: /* each command has had its own */
		vmm_scsi_sense(0, a->data);
		data_end(a, VMM_SCSI_SENSE_BYTES, cdb[4]);
		break;
	case INQUIRY:
		inquiry(disk, cdb, a);
		break;
	case REPORT_LUNS: /* LUN 0 */
		a->data[3] = 8;
		data_end(a, 16, vmm_be_get(cdb + 6, 4));
		break;
	case MODE_SENSE_6:
	case MODE_SENSE_10:
		mode_sense(disk, cdb, a);
		break;
	case READ_CAPACITY_10:
	case SERVICE_ACTION_IN:
		capacity(disk, cdb, a);
		break;
	case READ_6:
	case READ_10:
	case READ_12:
	case READ_16:
	case WRITE_6:
	case WRITE_10:
	case WRITE_12:
	case WRITE_16:
		read_write(disk, cdb, a);
		break;
	case VERIFY_10:
	case VERIFY_12:
	case VERIFY_16:
		verify(disk, cdb, a);
		break;
	case SYNCHRONIZE_CACHE_10:
	case SYNCHRONIZE_CACHE_16:
		a->io = true;
		a->op = VMM_DISK_FLUSH;
		break;
	case UNMAP:
		unmap(disk, command, a);
		break;
	default:
		a->sense = VMM_SCSI_BAD_OPCODE;
	}
}
