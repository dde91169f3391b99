/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What every format needs: the file below it with its bounds, memory, and a line for people. */
#include "images/image_int.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

int img_say(struct img_file *file, int code, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(file->error, sizeof(file->error), format, ap);
	va_end(ap);
	return -code;
}

static bool within(const struct img_file *file, size_t len_bytes, uint64_t offset_bytes)
{
	return offset_bytes <= file->size_bytes && len_bytes <= file->size_bytes - offset_bytes;
}

int img_file_read(struct img_file *file, void *data, size_t len_bytes, uint64_t offset_bytes,
		  const char *what)
{
	if (!within(file, len_bytes, offset_bytes))
		return img_say(file, EBADMSG,
			       "%s: bytes %llu to %llu exceed the file size %llu; the file may be truncated",
			       what, (unsigned long long)offset_bytes,
			       (unsigned long long)offset_bytes + len_bytes,
			       (unsigned long long)file->size_bytes);
	return file->read(file, data, len_bytes, offset_bytes);
}

int img_file_write(struct img_file *file, const void *data, size_t len_bytes, uint64_t offset_bytes,
		   const char *what)
{
	if (!within(file, len_bytes, offset_bytes))
		return img_say(file, ENOSPC,
			       "%s: needs %llu bytes, but the file has a fixed size of %llu",
			       what, (unsigned long long)offset_bytes + len_bytes,
			       (unsigned long long)file->size_bytes);
	return file->write(file, data, len_bytes, offset_bytes);
}

int img_file_flush(struct img_file *file)
{
	return file->flush(file);
}

int img_file_resize(struct img_file *file, uint64_t size_bytes)
{
	return file->resize ? file->resize(file, size_bytes)
			    : img_say(file, ENOSPC, "the image needs %llu bytes, but the file has a fixed size of %llu",
				      (unsigned long long)size_bytes, (unsigned long long)file->size_bytes);
}

void *img_alloc(struct img_file *file, uint64_t n, size_t size_bytes)
{
	void *p = n <= SIZE_MAX ? file->alloc(n ? (size_t)n : 1, size_bytes) : NULL;

	if (!p)
		(void)img_say(file, ENOMEM, "out of memory for %llu bytes",
			      (unsigned long long)(n * size_bytes));
	return p;
}

void *img_realloc(struct img_file *file, void *old, uint64_t n_old, uint64_t n, size_t size_bytes)
{
	void *p = img_alloc(file, n, size_bytes);

	if (p && old) {
		memcpy(p, old, n_old * size_bytes);
		file->free(old);
	}
	return p;
}

const char *img_format_name(enum img_format format)
{
	static const char *const names[] = { "any", "raw", "vhdx", "vhd", "qcow2" };

	return format <= IMG_QCOW2 ? names[format] : "?";
}

const char *img_kind_name(enum img_kind kind)
{
	return kind == IMG_FIXED ? "fixed" : kind == IMG_DYNAMIC ? "dynamic" : "differencing";
}
