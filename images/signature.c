/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See signature.h. */
#include "images/signature.h"

#include "common/cl_text.h"
#include "common/cl_types.h"
#include "images/bytes.h"

#define HEAD_BYTES	     1024u
#define MAGIC(offset, bytes) offset, sizeof(bytes) - 1, bytes

static const struct {
	size_t offset, len_bytes;
	const char *bytes;
	struct img_signature signature;
} magics[] = {
	{ MAGIC(0, "QFI\xfb"), { IMG_CONTENT_DISK, "qcow2", "a qcow2 image" } },
	{ MAGIC(0, "QED\0"), { IMG_CONTENT_DISK, "qed", "a QED image" } },
	{ MAGIC(0, "KDMV"), { IMG_CONTENT_DISK, "vmdk", "a VMDK image" } },
	{ MAGIC(0, "COWD"), { IMG_CONTENT_DISK, "vmdk", "a VMDK image" } },
	{ MAGIC(0, "vhdxfile"), { IMG_CONTENT_DISK, "vhdx", "a VHDX image" } },
	{ MAGIC(0, "conectix"), { IMG_CONTENT_DISK, "vpc", "a VHD image" } },
	{ MAGIC(64, "\x7f\x10\xda\xbe"), { IMG_CONTENT_DISK, "vdi", "a VDI image" } },
	{ MAGIC(0, "WithoutFreeSpace"), { IMG_CONTENT_DISK, "parallels", "a Parallels image" } },
	{ MAGIC(0, "WithouFreSpacExt"), { IMG_CONTENT_DISK, "parallels", "a Parallels image" } },
	{ MAGIC(0, "\x1f\x8b\x08"), { IMG_CONTENT_COMPRESSED, "gzip", "gzip-compressed data" } },
	{ MAGIC(0, "\3757zXZ\0"), { IMG_CONTENT_COMPRESSED, "xz", "xz-compressed data" } },
	{ MAGIC(4, "1AY&SY"), { IMG_CONTENT_COMPRESSED, "bzip2", "bzip2-compressed data" } },
	{ MAGIC(0, "\x28\xb5\x2f\xfd"),
	  { IMG_CONTENT_COMPRESSED, "zstd", "zstd-compressed data" } },
	{ MAGIC(0, "\x50\x2a\x4d\x18"),
	  { IMG_CONTENT_COMPRESSED, "zstd", "zstd-compressed data" } },
	{ MAGIC(0, "\x04\x22\x4d\x18"), { IMG_CONTENT_COMPRESSED, "lz4", "lz4-compressed data" } },
	{ MAGIC(0, "\x89LZO\0"), { IMG_CONTENT_OTHER, "lzo", "lzo-compressed data" } },
	{ MAGIC(0, "PK\3\4"), { IMG_CONTENT_OTHER, "zip", "a zip archive" } },
	{ MAGIC(0, "7z\xbc\xaf\x27\x1c"), { IMG_CONTENT_OTHER, "7z", "a 7z archive" } },
	{ MAGIC(0, "Rar!\x1a\x07"), { IMG_CONTENT_OTHER, "rar", "a RAR archive" } },
	{ MAGIC(257, "ustar"), { IMG_CONTENT_OTHER, "tar", "a tar archive" } },
	{ MAGIC(0, "VMA\0"), { IMG_CONTENT_OTHER, "vma", "a Proxmox backup archive (VMA)" } },
	{ MAGIC(0, "\x14\x20\x28\x01"), { IMG_CONTENT_OTHER, "vmcx", "a Hyper-V configuration" } },
};

static const struct img_signature *text_signature(const uint8_t *head, size_t len_bytes)
{
	static const struct img_signature descriptor = { IMG_CONTENT_DISK, "vmdk",
							 "a VMDK descriptor" };
	static const struct img_signature markup = { IMG_CONTENT_OTHER, "xml",
						     "an XML or HTML document" };
	static const struct img_signature vmx = { IMG_CONTENT_OTHER, "vmx",
						  "a VMware description (.vmx)" };
	char text[CL_TEXT_DECODED_MAX(HEAD_BYTES)];
	size_t text_bytes;

	/* A descriptor may be padded with zeros. */
	while (len_bytes >= 2 && !head[len_bytes - 1] && !head[len_bytes - 2])
		len_bytes -= 2;
	if (cl_text_decode(head, len_bytes, text, &text_bytes) < 0 &&
	    cl_text_decode(head, strnlen((const char *)head, len_bytes), text, &text_bytes) < 0)
		return NULL;
	if (strstr(text, "Disk DescriptorFile") || strstr(text, "createType"))
		return &descriptor;
	if (strstr(text, "virtualHW.version"))
		return &vmx;
	return text[0] == '<' && strstr(text, "</") ? &markup : NULL;
}

int img_signature_find(struct img_file *file, const struct img_signature **ret_signature)
{
	static const struct img_signature vhd = { IMG_CONTENT_DISK, "vpc", "a VHD image" };
	size_t len_bytes = (size_t)img_min(file->size_bytes, HEAD_BYTES);
	uint8_t head[HEAD_BYTES] = { 0 }, footer[8] = { 0 };
	int r = file->read(file, head, len_bytes, 0);

	if (r == 0 && file->size_bytes >= 512)
		r = file->read(file, footer, sizeof(footer), file->size_bytes / 512 * 512 - 512);
	if (r < 0)
		return r;
	/* A fixed VHD begins with the guest's data. */
	*ret_signature = !memcmp(footer, "conectix", 8) ? &vhd : NULL;
	for (size_t i = 0; i < CL_ARRAY_LEN(magics) && !*ret_signature; i++)
		if (!memcmp(head + magics[i].offset, magics[i].bytes, magics[i].len_bytes))
			*ret_signature = &magics[i].signature;
	if (!*ret_signature)
		*ret_signature = text_signature(head, len_bytes);
	return 0;
}
