/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ALUA state of a path, as the target reports it now.  The kernel's access_state is not used:
 * it exists only with scsi_dh_alua, and may be out of date.  Never sends SET TARGET PORT GROUPS,
 * since the nodes of a cluster would move the LUN back and forth.
 */
#include "scsi3pr/array.h"
#include "scsi3pr/device.h"
#include "scsi3pr/vpd.h"

#include <errno.h>

#define OP_MAINTENANCE_IN     0xa3u
#define SA_REPORT_PORT_GROUPS 0x0au
#define PORT_GROUPS_BYTES     4096u
#define INQUIRY_BYTES	      36u
#define INQUIRY_TPGS	      0x30u /* in byte 5 */
#define DESIGNATOR_PORT_GROUP 0x15u /* association: target port; type: target port group */

const char *scsi3pr_alua_name(enum scsi3pr_alua state)
{
	static const char *const names[] = {
		[SCSI3PR_ALUA_OPTIMIZED] = "optimized",
		[SCSI3PR_ALUA_NONE] = "none",
		[SCSI3PR_ALUA_UNKNOWN] = "unknown",
		[SCSI3PR_ALUA_NON_OPTIMIZED] = "non-optimized",
		[SCSI3PR_ALUA_STANDBY] = "standby",
		[SCSI3PR_ALUA_TRANSITIONING] = "transitioning",
		[SCSI3PR_ALUA_UNAVAILABLE] = "unavailable",
		[SCSI3PR_ALUA_OFFLINE] = "offline",
	};

	return (unsigned)state < CL_ARRAY_LEN(names) ? names[state] : "unknown";
}

/* SPC-4 7.8.6.8 */
int scsi3pr_port_group_decode(const uint8_t *page, size_t len_bytes, uint16_t *ret_group)
{
	size_t end;

	if (len_bytes < 4 || page[1] != SCSI3PR_VPD_PAGE_ID)
		return -EBADMSG;
	end = 4 + (size_t)scsi3pr_be16_read(page + 2);
	if (end > len_bytes)
		return -EBADMSG;
	for (size_t pos = 4; pos < end; pos += 4u + page[pos + 3]) {
		const uint8_t *d = page + pos;

		if (end - pos < 4 || d[3] > end - pos - 4)
			return -EBADMSG;
		if ((d[1] & 0x3f) == DESIGNATOR_PORT_GROUP && d[3] == 4) {
			*ret_group = scsi3pr_be16_read(d + 6);
			return 0;
		}
	}
	return -ENODATA;
}

static enum scsi3pr_alua state_decode(uint8_t code)
{
	switch (code & 0xf) {
	case 0x0:
		return SCSI3PR_ALUA_OPTIMIZED;
	case 0x1:
	case 0x4: /* depends on the logical block */
		return SCSI3PR_ALUA_NON_OPTIMIZED;
	case 0x2:
		return SCSI3PR_ALUA_STANDBY;
	case 0x3:
		return SCSI3PR_ALUA_UNAVAILABLE;
	case 0xe:
		return SCSI3PR_ALUA_OFFLINE;
	case 0xf:
		return SCSI3PR_ALUA_TRANSITIONING;
	default:
		return SCSI3PR_ALUA_UNKNOWN;
	}
}

/* SPC-4 6.37, with the length-only header.  The list may be cut off by the allocation length. */
int scsi3pr_alua_decode(const uint8_t *buf, size_t len_bytes, uint16_t group,
			enum scsi3pr_alua *ret_state)
{
	size_t end;

	if (len_bytes < 4)
		return -EBADMSG;
	end = 4 + (size_t)scsi3pr_be32_read(buf);
	if (end > len_bytes)
		end = len_bytes;
	for (size_t pos = 4; pos + 8 <= end; pos += 8 + 4 * (size_t)buf[pos + 7]) {
		if (scsi3pr_be16_read(buf + pos + 2) == group) {
			*ret_state = state_decode(buf[pos]);
			return 0;
		}
	}
	return -ENODATA;
}

/* A port that refuses a command because of its state names the state in the sense data. */
static enum scsi3pr_alua state_from_sense(const struct scsi3pr_sense *sense)
{
	if (!sense->valid || sense->key != 0x2 || sense->asc != 0x04)
		return SCSI3PR_ALUA_UNKNOWN;
	switch (sense->ascq) {
	case 0x0a:
		return SCSI3PR_ALUA_TRANSITIONING;
	case 0x0b:
		return SCSI3PR_ALUA_STANDBY;
	case 0x0c:
		return SCSI3PR_ALUA_UNAVAILABLE;
	case 0x12:
		return SCSI3PR_ALUA_OFFLINE;
	default:
		return SCSI3PR_ALUA_UNKNOWN;
	}
}

static int state_query(struct scsi3pr_dev *dev, enum scsi3pr_alua *ret_state)
{
	uint8_t cdb[SCSI3PR_CDB_MAX];
	uint8_t groups_cdb[SCSI3PR_CDB_MAX] = { OP_MAINTENANCE_IN, SA_REPORT_PORT_GROUPS };
	unsigned cdb_bytes = scsi3pr_inquiry_encode(false, 0, INQUIRY_BYTES, cdb);
	uint16_t group;
	int len = scsi3pr_dev_data_in(dev, cdb, cdb_bytes, INQUIRY_BYTES, "INQUIRY");

	if (len < 6)
		return len < 0 ? len : -EBADMSG;
	if (!(dev->answer[5] & INQUIRY_TPGS)) {
		*ret_state = SCSI3PR_ALUA_NONE;
		return 0;
	}
	cdb_bytes = scsi3pr_inquiry_encode(true, SCSI3PR_VPD_PAGE_ID, SCSI3PR_VPD_BYTES_MAX, cdb);
	len = scsi3pr_dev_data_in(dev, cdb, cdb_bytes, SCSI3PR_VPD_BYTES_MAX, "INQUIRY VPD 0x83");
	if (len < 0)
		return len;
	if (scsi3pr_port_group_decode(dev->answer, (size_t)len, &group) < 0)
		return -EBADMSG;
	scsi3pr_be32_write(groups_cdb + 6, PORT_GROUPS_BYTES);
	len = scsi3pr_dev_data_in(dev, groups_cdb, 12, PORT_GROUPS_BYTES,
				  "REPORT TARGET PORT GROUPS");
	return len < 0 ? len : scsi3pr_alua_decode(dev->answer, (size_t)len, group, ret_state);
}

int scsi3pr_alua_read(struct scsi3pr_dev *dev, enum scsi3pr_alua *ret_state)
{
	int ret = state_query(dev, ret_state);

	if (ret == 0)
		return 0;
	*ret_state = state_from_sense(&dev->sense);
	if (*ret_state != SCSI3PR_ALUA_UNKNOWN)
		return 0;
	/* Sense data that is in no table also gives -ETIMEDOUT, but the path has answered. */
	return ret == -ENODEV || ret == -EBUSY || (ret == -ETIMEDOUT && !dev->sense.valid) ? ret
											   : 0;
}
