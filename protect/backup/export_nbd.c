/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A backup's disk through libnbd; qemu-nbd serves a qcow2 file. */
#include <libnbd.h>

#include "protect/backup/backup.h"

#define DEPTH	     "qemu:allocation-depth"
#define STATUS_BYTES (1u << 30)

static int checked(struct nbd_handle *export, int64_t result)
{
	const int code = nbd_get_errno();
	CL_CLEANUP_FREE char *name = NULL;

	if (result >= 0)
		return 0;
	pr_error_set("%s", code == ENOSPC ? "the target is full" : nbd_get_error());
	name = nbd_get_handle_name(export);
	return pr_fail(code == ENOSPC ? -ENOSPC : -EIO, "%s: %s", name, pr_error);
}

static int export_open(const char *place, const char *mode, uint64_t size_bytes,
		       struct nbd_handle **ret_export)
{
	const char *argv[] = {
		"qemu-nbd", "--format=qcow2", "--allocation-depth", mode, place, NULL
	};
	PR_EXPORT_AUTO *export = nbd_create();
	int rc;

	if (!export)
		abort();
	nbd_set_handle_name(export, pr_is_directory(place) ? basename(place) : place);
	nbd_set_uri_allow_local_file(export, true);
	if (pr_is_directory(place) && access(place, R_OK) < 0)
		return pr_errno(place);
	if (pr_is_directory(place))
		nbd_add_meta_context(export, DEPTH);
	rc = checked(export, pr_is_directory(place)
				     ? nbd_connect_systemd_socket_activation(export, (char **)argv)
				     : nbd_connect_uri(export, place));
	if (rc < 0)
		return pr_is_directory(place) ? pr_fail(rc, "qemu-nbd cannot open %s", place) : rc;
	if (nbd_get_size(export) < (int64_t)size_bytes)
		return pr_fail(-ENOSPC, "%s has %ld bytes, and needs %lu", place,
			       nbd_get_size(export), size_bytes);
	*ret_export = cl_steal_ptr(export);
	return 0;
}

int pr_export_open(const char *place, bool write, uint64_t size_bytes,
		   struct nbd_handle **ret_export)
{
	return export_open(place, write ? "--cache=writeback" : "--read-only", size_bytes,
			   ret_export);
}

int pr_export_open_trimming(const char *file, struct nbd_handle **ret_export)
{
	return export_open(file, "--discard=unmap", 0, ret_export);
}

int pr_export_trim(struct nbd_handle *export, uint64_t offset, size_t len_bytes)
{
	return checked(export, nbd_trim(export, len_bytes, offset, 0));
}

bool pr_export_knows_depth(struct nbd_handle *export)
{
	return nbd_can_meta_context(export, DEPTH) == 1;
}

int pr_export_read(struct nbd_handle *export, uint64_t offset, void *data, size_t len_bytes)
{
	return checked(export, nbd_pread(export, data, len_bytes, offset, 0));
}

int pr_export_write(struct nbd_handle *export, uint64_t offset, const void *data, size_t len_bytes)
{
	if (!data && nbd_can_zero(export) == 1)
		return checked(export, nbd_zero(export, len_bytes, offset, 0));
	return checked(export, nbd_pwrite(export, data ? data : pr_zeros, len_bytes, offset, 0));
}

int pr_export_flush(struct nbd_handle *export)
{
	return nbd_can_flush(export) == 0 ? 0 : checked(export, nbd_flush(export, 0));
}

static int extent_take(void *arg, const char *context, uint64_t offset, uint32_t *entries,
		       size_t count, int *error)
{
	if (count >= 2)
		memcpy(arg, entries, 2 * sizeof(*entries));
	return 0;
}

int64_t pr_export_extent(struct nbd_handle *export, uint64_t offset, uint64_t end, uint32_t depth,
			 bool *ret_inside)
{
	uint32_t extent[2] = { STATUS_BYTES, 1 };
	int rc = 0;

	if (pr_export_knows_depth(export))
		rc = checked(export,
			     nbd_block_status(export, MIN(end - offset, STATUS_BYTES), offset,
					      (nbd_extent_callback){ .callback = extent_take,
								     .user_data = extent },
					      LIBNBD_CMD_FLAG_REQ_ONE));
	/* Digests are of whole blocks. */
	*ret_inside = extent[0] < PR_BLOCK || (extent[1] && extent[1] <= depth);
	return rc < 0 ? rc : (int64_t)MIN(MAX(extent[0] / PR_BLOCK, 1ul) * PR_BLOCK, end - offset);
}

void pr_export_close(struct nbd_handle **export)
{
	if (!*export)
		return;
	nbd_shutdown(*export, 0);
	nbd_close(cl_steal_ptr(*export));
}
