/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which format a file has, or gets. */
#include "images/image_int.h"

#include <errno.h>

/* A VHD says what it is at its end, and the others at their beginning, where a fixed VHD has what a
 * guest wrote. */
static int probe(struct img_file *file, enum img_format *ret_format)
{
	uint8_t first[8] = { 0 }, last[8] = { 0 };
	int r = 0;

	if (file->size_bytes >= 512)
		r = file->read(file, first, sizeof(first), 0);
	if (r == 0 && file->size_bytes >= 512)
		r = file->read(file, last, sizeof(last), file->size_bytes / 512 * 512 - 512);
	*ret_format = !memcmp(last, "conectix", 8)    ? IMG_VHD
		      : !memcmp(first, "vhdxfile", 8) ? IMG_VHDX
		      : !memcmp(first, "QFI\xfb", 4)  ? IMG_QCOW2
		      : !memcmp(first, "conectix", 8) ? IMG_VHD
						      : IMG_RAW;
	return r;
}

int img_open(struct img_file *file, enum img_format format, unsigned flags, struct img **ret_img)
{
	int r = format == IMG_ANY ? probe(file, &format) : 0;

	if (r < 0)
		return r;
	switch (format) {
	case IMG_RAW:
		return img_raw_open(file, flags, ret_img);
	case IMG_VHDX:
		return img_vhdx_open(file, flags, ret_img);
	case IMG_VHD:
		return img_vhd_open(file, flags, ret_img);
	case IMG_QCOW2:
		return img_qcow2_open(file, flags, ret_img);
	default:
		return img_say(file, EOPNOTSUPP, "format %s cannot be opened",
			       img_format_name(format));
	}
}

int img_create(struct img_file *file, const struct img_make *make)
{
	switch (make->format) {
	case IMG_VHDX:
		return img_vhdx_create(file, make);
	case IMG_VHD:
		return img_vhd_create(file, make);
	case IMG_RAW:
		if (make->kind == IMG_DIFFERENCING)
			return img_say(file, EOPNOTSUPP,
				       "a raw image has no parent; allowed: vhdx, vhd");
		return file->resize ? file->resize(file, make->size_bytes) : 0;
	default:
		if (make->format == IMG_QCOW2 && make->kind == IMG_DIFFERENCING)
			return img_qcow2_create(file, make);
		return img_say(file, EOPNOTSUPP,
			       "format %s cannot be created; allowed: raw, vhdx, vhd",
			       img_format_name(make->format));
	}
}
