/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See reader.h. Where the allocation cannot be determined, the range is read. */
#include <errno.h>
#include <libnbd.h>

#include "clusterd/import/reader.h"
#include "common/cl_cleanup.h"
#include "images/bytes.h"

#define STATUS_BYTES_MAX (256u << 20)

int reader_open(struct reader *reader, struct source *source)
{
	CL_CLEANUP_FREE char *image = NULL;
	int r = source->n_layers ? source_qemu_argument(source, &image) : 0;
	char *argv[] = { (char *)"qemu-nbd", (char *)"--read-only", image, NULL };

	*reader = (struct reader){ .source = source };
	if (!image)
		return r;
	reader->nbd = nbd_create();
	if (!reader->nbd || nbd_add_meta_context(reader->nbd, LIBNBD_CONTEXT_BASE_ALLOCATION) < 0 ||
	    nbd_connect_systemd_socket_activation(reader->nbd, argv) < 0)
		return foreign_fail(source->vm, -EIO, "qemu-nbd cannot open the image: %s",
				    nbd_get_error());
	return 0;
}

void reader_close(struct reader *reader)
{
	if (reader->nbd)
		(void)nbd_shutdown(reader->nbd, 0);
	nbd_close(reader->nbd);
}

int reader_read(struct reader *reader, void *data, size_t len_bytes, uint64_t offset)
{
	if (!reader->nbd)
		return source_read(reader->source, data, len_bytes, offset);
	if (nbd_pread(reader->nbd, data, len_bytes, offset, 0) == 0)
		return 0;
	return foreign_fail(reader->source->vm, -EBADMSG, "read at %llu: %s",
			    (unsigned long long)offset, nbd_get_error());
}

static int on_extent(void *arg, const char *context, uint64_t offset, uint32_t *entries,
		     size_t count, int *error)
{
	if (count >= 2 && entries[1] & LIBNBD_STATE_ZERO)
		*(uint64_t *)arg = entries[0];
	return 0;
}

uint64_t reader_zeros(struct reader *reader, uint64_t offset)
{
	uint64_t len = img_min(reader->source->size_bytes - offset, STATUS_BYTES_MAX), zeros = 0;
	const nbd_extent_callback callback = { .callback = on_extent, .user_data = &zeros };
	struct img_extent extent;

	if (reader->nbd)
		return nbd_block_status(reader->nbd, len, offset, callback,
					LIBNBD_CMD_FLAG_REQ_ONE) < 0
			       ? 0
			       : zeros;
	if (!reader->source->img)
		return 0;
	img_map(reader->source->img, offset, len, &extent);
	return extent.where == IMG_ZERO ? extent.len_bytes : 0;
}
