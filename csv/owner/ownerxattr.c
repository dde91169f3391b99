/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Serves extended attributes. The client's kernel has checked the caller's permissions. */
#include <errno.h>
#include <sys/xattr.h>

#include "csv/owner/owner_priv.h"
#include "common/track/layout.h"
#include "csv/rpc/xattr.h"

static int data_reply(struct csv_op_ctx *c, long len)
{
	if (len < 0)
		return (int)len;
	c->r->data = c->buf;
	c->r->data_bytes = (uint32_t)len;
	return 0;
}

int csv_owner_op_getxattr(struct csv_op_ctx *c)
{
	if (!csv_xattr_supported(c->m->text))
		return -EOPNOTSUPP;
	return data_reply(c, csv_fs_xattr_get(c->o->fs, c->m->fh, c->m->text, c->buf));
}

int csv_owner_op_listxattr(struct csv_op_ctx *c)
{
	long len = csv_fs_xattr_get(c->o->fs, c->m->fh, NULL, c->buf), kept = 0;
	char *names = c->buf;

	for (long at = 0, size; at < len; at += size) {
		size = (long)strlen(names + at) + 1;
		/* A copy of a disk must not inherit its mark. */
		if (!csv_xattr_supported(names + at) || !strcmp(names + at, CL_TRACK_UNEDITED) ||
		    (csv_xattr_in(names + at, "trusted.") && !(c->m->flags & CSV_XATTR_TRUSTED)))
			continue;
		memmove(names + kept, names + at, (size_t)size);
		kept += size;
	}
	return data_reply(c, len < 0 ? len : kept);
}

/* Under ns_lock. All opens of a file must agree on whether they use the page cache. */
static bool changes_open_file(struct csv_op_ctx *c, bool remove)
{
	bool open;

	if (strcmp(c->m->text, CSV_XATTR_CACHED) != 0)
		return false;
	pthread_mutex_lock(&c->o->lock);
	open = csv_layout_find(&c->o->layouts, c->m->fh);
	pthread_mutex_unlock(&c->o->lock);
	return open && csv_fs_cached(c->o->fs, c->m->fh) != !remove;
}

static bool has_value(struct csv_op_ctx *c, const void *value)
{
	return csv_fs_xattr_get(c->o->fs, c->m->fh, c->m->text, c->buf) == c->m->data_bytes &&
	       memcmp(c->buf, value, c->m->data_bytes) == 0;
}

int csv_owner_op_setxattr(struct csv_op_ctx *c, bool remove)
{
	const struct csv_rpc_msg *m = c->m;
	const void *value = m->data_bytes ? m->data : "";
	int rc = -EBUSY;

	if (!csv_xattr_supported(m->text))
		return -EOPNOTSUPP;
	pthread_mutex_lock(&c->o->ns_lock);
	if (!changes_open_file(c, remove))
		rc = csv_fs_xattr_set(c->o->fs, m->fh, m->text, remove ? NULL : value,
				      m->data_bytes, (int)m->flags);
	pthread_mutex_unlock(&c->o->ns_lock);
	/* The previous owner has done it, and its reply was lost. */
	if (c->retry && (remove ? rc == -ENODATA : rc == -EEXIST && has_value(c, value)))
		return 0;
	return rc;
}
