/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The format of hfimg's source file, when --from does not state it.  A file whose name and content
 * disagree is refused: it may be a format that hfimg does not read, or a raw disk to which a guest
 * wrote another format's header.
 */
#include <errno.h>

#include "common/cl_types.h"
#include "images/signature.h"
#include "images/tool/tool.h"

static bool ends_with(const char *path, const char *suffix)
{
	size_t len = strlen(path), suffix_len = strlen(suffix);

	return len > suffix_len && !strcasecmp(path + len - suffix_len, suffix);
}

static bool named_unsupported(const char *path)
{
	static const char *const suffixes[] = { ".vmdk", ".vdi",  ".qed",  ".hds", ".ova", ".ovf",
						".vmx",	 ".vmcx", ".vbox", ".gz",  ".xz",  ".bz2",
						".zst",	 ".lz4",  ".zip",  ".7z",  ".tar" };

	for (size_t i = 0; i < CL_ARRAY_LEN(suffixes); i++)
		if (ends_with(path, suffixes[i]))
			return !ends_with(path, "-flat.vmdk");
	return false;
}

static enum img_format signature_format(const struct img_signature *signature)
{
	if (!strcmp(signature->name, "vhdx"))
		return IMG_VHDX;
	if (!strcmp(signature->name, "vpc"))
		return IMG_VHD;
	return !strcmp(signature->name, "qcow2") ? IMG_QCOW2 : IMG_ANY;
}

/* The image names another file, or is only the beginning of this one. */
static bool may_be_guest_data(struct img_file *file, enum img_format format)
{
	struct img *img = NULL;
	const struct img_facts *facts;
	bool doubtful;

	if (img_open(file, format, 0, &img) < 0)
		return false; /* the command reports the damage */
	facts = img_facts(img);
	doubtful = facts->kind == IMG_DIFFERENCING ||
		   file->size_bytes > facts->used_bytes + facts->block_bytes;
	img_close(img);
	return doubtful;
}

static bool opens_as(struct img_file *file, enum img_format format)
{
	struct img *img = NULL;
	int r = img_open(file, format, 0, &img);

	img_close(img);
	return r == 0;
}

static int format_choose(struct tool_options *o, const char *path, struct img_file *file,
			 const struct img_signature *signature)
{
	enum img_format named = ends_with(path, ".qcow2") ? IMG_QCOW2 : img_format_named(path);
	enum img_format found = signature ? signature_format(signature) : named;

	/* The last sector of a VHDX or qcow2 may be a guest's, and look like a VHD footer. */
	if (named != IMG_RAW && found != named && opens_as(file, named))
		found = named;
	if (found == IMG_ANY || (found == IMG_RAW && named_unsupported(path)))
		return tool_fail(o, -EOPNOTSUPP,
				 "%s: %s; hfimg reads raw, vhdx, vhd and qcow2. Use `clusterctl vm "
				 "import` or qemu-img, or --from raw for a raw disk",
				 path,
				 signature ? signature->description
					   : "an unsupported format, according to its name");
	if (named == IMG_RAW && found != IMG_RAW && may_be_guest_data(file, found))
		return tool_fail(o, -EOPNOTSUPP,
				 "%s: looks like %s, which a guest may have written to a raw disk; "
				 "state the format with --from %s or --from raw",
				 path, signature->description, img_format_name(found));
	o->from = found;
	return 0;
}

int tool_source_format(struct tool_options *o, const char *path)
{
	const struct img_signature *signature;
	struct img_posix f;
	int r = 0;

	/* The command reports a file that it cannot open or read. */
	if (o->from != IMG_ANY || img_posix_open(&f, path, IMG_POSIX_READ) < 0)
		return 0;
	if (img_signature_find(&f.file, &signature) == 0)
		r = format_choose(o, path, &f.file, signature);
	img_posix_close(&f);
	return r;
}
