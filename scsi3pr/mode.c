/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the write cache bit and the TAS bit from the target's mode pages.  The only change that it
 * makes is to turn the write cache off.
 */
#include "scsi3pr/array.h"
#include "scsi3pr/device.h"

#include <errno.h>
#include <string.h>

#define OP_MODE_SENSE6	     0x1au
#define OP_MODE_SENSE10	     0x5au
#define OP_MODE_SELECT6	     0x15u
#define OP_MODE_SELECT10     0x55u
#define OP_SYNCHRONIZE_CACHE 0x35u
#define SELECT_PAGE_FORMAT   0x10u
#define NO_BLOCK_DESCRIPTORS 0x08u
#define MODE_BYTES	     192u
#define PAGE_CACHING	     0x08u
#define PAGE_CONTROL	     0x0au
#define WRITE_PROTECTED	     0x80u
#define CACHING_WCE	     0x04u /* in byte 2, SBC-3 6.4.5 */
#define CONTROL_TAS	     0x40u /* in byte 5, SPC-4 7.5.8 */

/* The offset of the page in MODE SENSE data, or -EBADMSG (SPC-4 7.5.5). */
static int page_find(const uint8_t *buf, size_t len_bytes, bool ten, uint8_t page)
{
	size_t header_bytes = ten ? 8 : 4;
	size_t end, pos;

	if (len_bytes < header_bytes)
		return -EBADMSG;
	end = ten ? 2u + scsi3pr_be16_read(buf) : 1u + buf[0];
	if (end > len_bytes)
		end = len_bytes;
	pos = header_bytes + (ten ? scsi3pr_be16_read(buf + 6) : buf[3]);
	if (pos + 6 > end || (buf[pos] & 0x7f) != page || buf[pos + 1] < 4)
		return -EBADMSG;
	return (int)pos;
}

int scsi3pr_mode_decode(const uint8_t *buf, size_t len_bytes, bool ten, uint8_t page,
			enum scsi3pr_bit *ret_bit)
{
	int pos = page_find(buf, len_bytes, ten, page);
	bool on;

	if (pos < 0)
		return pos;
	if (page == PAGE_CONTROL)
		on = buf[pos + 5] & CONTROL_TAS;
	else /* Linux sends no flushes to a write-protected disk. */
		on = (buf[pos + 2] & CACHING_WCE) && !(buf[ten ? 3 : 2] & WRITE_PROTECTED);
	*ret_bit = on ? SCSI3PR_BIT_ON : SCSI3PR_BIT_OFF;
	return 0;
}

/* A page in dev->answer. */
struct sensed {
	bool ten;
	size_t len_bytes;
	enum scsi3pr_bit bit;
};

static int page_query(struct scsi3pr_dev *dev, bool ten, uint8_t page, struct sensed *ret_sensed)
{
	uint8_t cdb[SCSI3PR_CDB_MAX] = { ten ? OP_MODE_SENSE10 : OP_MODE_SENSE6,
					 NO_BLOCK_DESCRIPTORS, page };
	int len;

	cdb[ten ? 8 : 4] = MODE_BYTES;
	len = scsi3pr_dev_data_in(dev, cdb, ten ? 10 : 6, MODE_BYTES, "MODE SENSE");
	if (len < 0)
		return len;
	*ret_sensed = (struct sensed){ .ten = ten, .len_bytes = (size_t)len };
	return scsi3pr_mode_decode(dev->answer, (size_t)len, ten, page, &ret_sensed->bit);
}

/* The bit is UNKNOWN if the target lacks the page. */
static int page_read(struct scsi3pr_dev *dev, uint8_t page, struct sensed *ret_sensed)
{
	int ret;

	*ret_sensed = (struct sensed){ .bit = SCSI3PR_BIT_UNKNOWN };
	ret = page_query(dev, true, page, ret_sensed);
	/* LIO's standby ports accept only MODE SENSE(6). */
	if (ret == -EOPNOTSUPP || ret == -EBADMSG || ret == -ENODEV)
		ret = page_query(dev, false, page, ret_sensed);
	return ret == -EOPNOTSUPP || ret == -EBADMSG ? 0 : ret;
}

int scsi3pr_tas_read(struct scsi3pr_dev *dev, enum scsi3pr_bit *ret_tas)
{
	struct sensed control;
	int ret = page_read(dev, PAGE_CONTROL, &control);

	*ret_tas = control.bit;
	return ret;
}

int scsi3pr_modes_read(struct scsi3pr_dev *dev, struct scsi3pr_modes *ret_modes)
{
	struct sensed caching;
	int ret = page_read(dev, PAGE_CACHING, &caching);

	*ret_modes = (struct scsi3pr_modes){ caching.bit, SCSI3PR_BIT_UNKNOWN };
	return ret < 0 ? ret : scsi3pr_tas_read(dev, &ret_modes->tas);
}

/* Sends the current page back without WCE (SPC-4 6.11). */
static int caching_select(struct scsi3pr_dev *dev)
{
	uint8_t list[8 + MODE_BYTES] = { 0 }, *copy;
	struct scsi3pr_command command = { .to_target = true,
					   .data = list,
					   .timeout_ms = dev->timeout_ms };
	struct sensed sensed;
	size_t page_bytes;
	int pos = page_read(dev, PAGE_CACHING, &sensed);

	if (pos == 0)
		pos = page_find(dev->answer, sensed.len_bytes, sensed.ten, PAGE_CACHING);
	if (pos < 0)
		return pos;
	page_bytes = 2u + dev->answer[pos + 1];
	if ((size_t)pos + page_bytes > sensed.len_bytes)
		return -EBADMSG;
	copy = list + (sensed.ten ? 8 : 4);
	memcpy(copy, dev->answer + pos, page_bytes);
	copy[0] = PAGE_CACHING; /* without PS */
	copy[2] &= (uint8_t)~CACHING_WCE;
	command.data_bytes = (size_t)(copy - list) + page_bytes;
	command.cdb_bytes = sensed.ten ? 10 : 6;
	command.cdb[0] = sensed.ten ? OP_MODE_SELECT10 : OP_MODE_SELECT6;
	command.cdb[1] = SELECT_PAGE_FORMAT;
	command.cdb[sensed.ten ? 8 : 4] = (uint8_t)command.data_bytes;
	return scsi3pr_dev_execute(dev, &command, "MODE SELECT");
}

int scsi3pr_write_cache_disable(struct scsi3pr_dev *dev)
{
	struct scsi3pr_command flush = { .cdb = { OP_SYNCHRONIZE_CACHE },
					 .cdb_bytes = 10,
					 .timeout_ms = dev->timeout_ms };
	int ret = caching_select(dev);

	return ret < 0 ? ret : scsi3pr_dev_execute(dev, &flush, "SYNCHRONIZE CACHE");
}
