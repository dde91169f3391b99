/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Extended attributes from FUSE. An unsupported name needs no round trip, which matters because
 * ls and the kernel ask for some on every file. Never answers ENOSYS: the kernel would stop asking.
 */
#include <stdio.h>

#include "csv/client/request_fuse.h"
#include "csv/rpc/xattr.h"

static int xattr_call(fuse_req_t req, fuse_ino_t ino, enum csv_rpc_op op, const char *name,
		      struct csv_rpc_msg *m, struct csv_rpc_msg *ret_reply)
{
	struct csv_vol *v = vol_of(req);

	if (name && !csv_xattr_supported(name))
		return -EOPNOTSUPP;
	m->fh = inode_of(v, ino)->fh;
	snprintf(m->text, sizeof(m->text), "%s", name ? name : "");
	return csv_call(v, op, m, ret_reply);
}

static void reply_data(fuse_req_t req, int rc, const struct csv_rpc_msg *r, size_t size)
{
	if (rc)
		reply_status(req, rc);
	else if (!size)
		fuse_reply_xattr(req, r->data_bytes);
	else if (size < r->data_bytes)
		fuse_reply_err(req, ERANGE);
	else
		fuse_reply_buf(req, r->data, r->data_bytes);
}

void csv_front_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
	struct csv_rpc_msg m = { 0 }, r;

	reply_data(req, xattr_call(req, ino, CSV_OP_GETXATTR, name, &m, &r), &r, size);
}

void csv_front_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size)
{
	struct csv_rpc_msg m = { .flags = fuse_req_ctx(req)->uid ? 0 : CSV_XATTR_TRUSTED }, r;

	reply_data(req, xattr_call(req, ino, CSV_OP_LISTXATTR, NULL, &m, &r), &r, size);
}

void csv_front_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name, const char *value,
			size_t size, int flags)
{
	struct csv_rpc_msg m = { .flags = flags, .data = value, .data_bytes = size }, r;

	reply_status(req, xattr_call(req, ino, CSV_OP_SETXATTR, name, &m, &r));
}

void csv_front_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name)
{
	struct csv_rpc_msg m = { 0 }, r;

	reply_status(req, xattr_call(req, ino, CSV_OP_REMOVEXATTR, name, &m, &r));
}
