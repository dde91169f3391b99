/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the write cache bit and the TAS bit from the target's mode pages.  Never changes them. */
#include "scsi3pr/array.h"
#include "scsi3pr/device.h"

#include <errno.h>

#define OP_MODE_SENSE6	     0x1au
#define OP_MODE_SENSE10	     0x5au
#define NO_BLOCK_DESCRIPTORS 0x08u
#define MODE_BYTES	     192u
#define PAGE_CACHING	     0x08u
#define PAGE_CONTROL	     0x0au
#define WRITE_PROTECTED	     0x80u
#define CACHING_WCE	     0x04u /* in byte 2, SBC-3 6.4.5 */
#define CONTROL_TAS	     0x40u /* in byte 5, SPC-4 7.5.8 */

/* SPC-4 7.5.5 */
int scsi3pr_mode_decode(const uint8_t *buf, size_t len_bytes, bool ten, uint8_t page,
			enum scsi3pr_bit *ret_bit)
{
	size_t header_bytes = ten ? 8 : 4;
	size_t end, pos;
	bool on;

	if (len_bytes < header_bytes)
		return -EBADMSG;
	end = ten ? 2u + scsi3pr_be16_read(buf) : 1u + buf[0];
	if (end > len_bytes)
		end = len_bytes;
	pos = header_bytes + (ten ? scsi3pr_be16_read(buf + 6) : buf[3]);
	if (pos + 6 > end || (buf[pos] & 0x7f) != page || buf[pos + 1] < 4)
		return -EBADMSG;
	if (page == PAGE_CONTROL)
		on = buf[pos + 5] & CONTROL_TAS;
	else /* Linux sends no flushes to a write-protected disk. */
		on = (buf[pos + 2] & CACHING_WCE) && !(buf[ten ? 3 : 2] & WRITE_PROTECTED);
	*ret_bit = on ? SCSI3PR_BIT_ON : SCSI3PR_BIT_OFF;
	return 0;
}

static int bit_query(struct scsi3pr_dev *dev, bool ten, uint8_t page, enum scsi3pr_bit *ret_bit)
{
	uint8_t cdb[SCSI3PR_CDB_MAX] = { ten ? OP_MODE_SENSE10 : OP_MODE_SENSE6,
					 NO_BLOCK_DESCRIPTORS, page };
	int len;

	cdb[ten ? 8 : 4] = MODE_BYTES;
	len = scsi3pr_dev_data_in(dev, cdb, ten ? 10 : 6, MODE_BYTES, "MODE SENSE");
	return len < 0 ? len : scsi3pr_mode_decode(dev->answer, (size_t)len, ten, page, ret_bit);
}

static int bit_read(struct scsi3pr_dev *dev, uint8_t page, enum scsi3pr_bit *ret_bit)
{
	int ret = bit_query(dev, true, page, ret_bit);

	/* LIO's standby ports accept only MODE SENSE(6). */
	if (ret == -EOPNOTSUPP || ret == -EBADMSG || ret == -ENODEV)
		ret = bit_query(dev, false, page, ret_bit);
	return ret == -EOPNOTSUPP || ret == -EBADMSG ? 0 : ret;
}

int scsi3pr_modes_read(struct scsi3pr_dev *dev, struct scsi3pr_modes *ret_modes)
{
	int ret;

	*ret_modes = (struct scsi3pr_modes){ SCSI3PR_BIT_UNKNOWN, SCSI3PR_BIT_UNKNOWN };
	ret = bit_read(dev, PAGE_CACHING, &ret_modes->write_cache);
	return ret < 0 ? ret : bit_read(dev, PAGE_CONTROL, &ret_modes->tas);
}
