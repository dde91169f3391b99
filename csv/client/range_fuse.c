/* SPDX-License-Identifier: GPL-2.0-or-later */
/* SEEK_DATA, SEEK_HOLE and copy_file_range() from FUSE. The owner does the work. */
#include <unistd.h>

#include "csv/client/request_fuse.h"

/* Below level 9 the whole file counts as data. */
static int seek_without_holes(struct csv_vol *v, const struct csv_rpc_msg *m, struct csv_rpc_msg *r)
{
	int rc = csv_call(v, CSV_OP_GETATTR, m, r);

	if (rc)
		return rc;
	r->off = m->flags & CSV_SEEK_HOLE ? r->attr.size : m->off;
	return m->off < r->attr.size ? 0 : -ENXIO;
}

void csv_front_lseek(fuse_req_t req, fuse_ino_t ino, off_t off, int whence,
		     struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	const struct csv_inode *inode = inode_of(v, ino);
	struct csv_rpc_msg m = { .fh = inode->fh, .off = off }, r;
	int rc;

	m.flags = whence == SEEK_HOLE ? CSV_SEEK_HOLE : 0;
	/* The owner would take a dirty mapped page for a hole. */
	rc = inode->cached ? -EOPNOTSUPP : csv_call(v, CSV_OP_SEEK, &m, &r);
	if (rc == -EOPNOTSUPP)
		rc = seek_without_holes(v, &m, &r);
	if (rc)
		reply_status(req, rc);
	else
		fuse_reply_lseek(req, (off_t)r.off);
}

/* After EOPNOTSUPP the kernel copies by reading and writing. */
void csv_front_copy(fuse_req_t req, fuse_ino_t from, off_t from_off, struct fuse_file_info *from_fi,
		    fuse_ino_t to, off_t to_off, struct fuse_file_info *to_fi, size_t len,
		    int flags)
{
	struct csv_vol *v = vol_of(req);
	const struct csv_inode *source = inode_of(v, from), *target = inode_of(v, to);
	const struct csv_rpc_msg m = {
		.fh = source->fh, .off = from_off, .fh2 = target->fh, .off2 = to_off, .len = len
	};
	struct csv_rpc_msg r;
	int rc = handle_check(source, from_fi);

	if (!rc)
		rc = handle_check(target, to_fi);
	if (!rc)
		rc = csv_call(v, CSV_OP_COPY, &m, &r);
	if (rc || r.len > len)
		reply_status(req, rc ? rc : -EIO);
	else
		fuse_reply_write(req, r.len);
}
