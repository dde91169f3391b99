/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See reader.h. Where the allocation cannot be determined, the range is read. */
#include <errno.h>

#include "clusterd/import/reader.h"
#include "clusterd/system/nbd.h"
#include "common/cl_cleanup.h"
#include "images/bytes.h"

#define STATUS_BYTES_MAX (256u << 20)

int reader_open(struct reader *reader, struct source *source)
{
	CL_CLEANUP_FREE char *image = NULL;
	int r = source->n_layers ? source_qemu_argument(source, &image) : 0;
	const char *const argv[] = { "qemu-nbd", "--read-only", "--allocation-depth", image, NULL };
	const struct cd_nbd_server server = { .argv = argv,
					      .context = source->upper_images
								 ? "qemu:allocation-depth"
								 : CD_NBD_ALLOCATION };

	*reader = (struct reader){ .source = source };
	if (!image)
		return r;
	if (cd_nbd_open(&server, &reader->nbd) < 0)
		return foreign_fail(source->vm, -EIO, "qemu-nbd cannot open the image: %s",
				    cd_nbd_error());
	return 0;
}

void reader_close(struct reader *reader)
{
	cd_nbd_close(reader->nbd);
}

int reader_read(struct reader *reader, void *data, size_t len_bytes, uint64_t offset)
{
	if (!reader->nbd)
		return source_read(reader->source, data, len_bytes, offset);
	if (cd_nbd_read(reader->nbd, offset, data, len_bytes) == 0)
		return 0;
	return foreign_fail(reader->source->vm, -EBADMSG, "read at %llu: %s",
			    (unsigned long long)offset, cd_nbd_error());
}

static uint64_t served_zeros(struct nbd_handle *nbd, uint64_t offset, uint32_t len_bytes)
{
	struct cd_nbd_extent extent;

	if (cd_nbd_extent(nbd, offset, len_bytes, &extent) < 0 || !(extent.value & CD_NBD_ZEROS))
		return 0;
	return extent.len_bytes;
}

uint64_t reader_zeros(struct reader *reader, uint64_t offset)
{
	const uint64_t len = img_min(reader->source->size_bytes - offset, STATUS_BYTES_MAX);
	struct img_extent extent;

	if (reader->nbd)
		return served_zeros(reader->nbd, offset, (uint32_t)len);
	if (!reader->source->img)
		return 0;
	img_map(reader->source->img, offset, len, &extent);
	return extent.where == IMG_ZERO ? extent.len_bytes : 0;
}

static bool images_define(const struct source *view, uint64_t offset, uint64_t *len)
{
	const struct img *img = view->img;

	for (unsigned i = 0; i < view->upper_images; i++, img = img_parent(img)) {
		struct img_extent extent;

		if (offset >= img_facts(img)->size_bytes)
			return true; /* as zeros */
		img_map(img, offset, img_min(*len, img_facts(img)->size_bytes - offset), &extent);
		*len = extent.len_bytes;
		if (extent.where != IMG_PARENT)
			return true;
	}
	return false;
}

int reader_has_data(struct reader *reader, uint64_t offset, uint64_t *ret_end)
{
	uint64_t len = img_min(reader->source->size_bytes - offset, STATUS_BYTES_MAX);
	struct cd_nbd_extent extent;

	if (!reader->nbd) {
		const bool defined = images_define(reader->source, offset, &len);

		*ret_end = offset + len;
		return defined;
	}
	if (cd_nbd_extent(reader->nbd, offset, (uint32_t)len, &extent) < 0)
		return foreign_fail(reader->source->vm, -EIO,
				    "the changes at %llu cannot be read: %s",
				    (unsigned long long)offset, cd_nbd_error());
	*ret_end = offset + extent.len_bytes;
	return extent.value != 0;
}
