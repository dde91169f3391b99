/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves one operation of a client: checks session, grace and grants, answers a repeated one from
 * the replay cache, and hands a new one to its file.  Assumes a decoded, well-formed message.  See
 * owner.h.
 */
#include "csv/owner/owner_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static int op_lookup(struct csv_op_ctx *c)
{
	return csv_fs_lookup(c->o->fs, c->m->fh, c->m->name, &c->r->attr);
}

static int op_find(struct csv_op_ctx *c)
{
	struct csv_attr root;
	int rc = c->m->flags & CSV_FIND_PARENT ? csv_fs_lookup(c->o->fs, c->m->fh, "..", &c->r->attr) :
						 csv_fs_find(c->o->fs, c->m->fh.ino, &c->r->attr);

	if (!rc)
		rc = csv_fs_root(c->o->fs, &root);
	c->r->flags = !rc && csv_fh_equal(root.fh, c->r->attr.fh) ? CSV_FIND_ROOT : 0;
	return rc;
}

static int op_readlink(struct csv_op_ctx *c)
{
	return csv_fs_readlink(c->o->fs, c->m->fh, c->r->text, sizeof(c->r->text));
}

static int op_readdir(struct csv_op_ctx *c)
{
	size_t cap = c->m->len < 65536 ? (size_t)c->m->len : 65536;
	bool eof;
	long len = csv_fs_readdir(c->o->fs, c->m->fh, c->m->off, c->buf, cap, &eof);

	if (len < 0)
		return (int)len;
	c->r->data = c->buf;
	c->r->data_bytes = (uint32_t)len;
	c->r->flags = eof ? CSV_READDIR_EOF : 0;
	return 0;
}

static int op_statfs(struct csv_op_ctx *c)
{
	return csv_fs_statfs(c->o->fs, &c->r->statfs);
}

/* After an open that returned rc. The mark cannot change while the file is open. */
static int cache_report(struct csv_op_ctx *c, int rc)
{
	if (rc || !(c->m->flags & CSV_OPEN_CACHE) || c->made_uncached)
		return rc;
	rc = csv_fs_cached(c->o->fs, c->r->attr.fh);
	if (rc > 0)
		c->r->attr.mode |= CSV_MODE_CACHED;
	return rc < 0 ? rc : 0;
}

static int op_do(struct csv_op_ctx *c, enum csv_rpc_op op)
{
	switch (op) {
	case CSV_OP_LOOKUP:
		return op_lookup(c);
	case CSV_OP_FIND:
		return op_find(c);
	case CSV_OP_GETATTR:
		return csv_owner_op_getattr(c);
	case CSV_OP_SETATTR:
		return csv_owner_op_setattr(c);
	case CSV_OP_READLINK:
		return op_readlink(c);
	case CSV_OP_READDIR:
		return op_readdir(c);
	case CSV_OP_STATFS:
		return op_statfs(c);
	case CSV_OP_MKNOD:
		return csv_owner_op_make(c, false);
	case CSV_OP_MKDIR:
		return csv_owner_op_make(c, true);
	case CSV_OP_SYMLINK:
		return csv_owner_op_symlink(c);
	case CSV_OP_LINK:
		return csv_owner_op_link(c);
	case CSV_OP_UNLINK:
		return csv_owner_op_unlink(c, false);
	case CSV_OP_RMDIR:
		return csv_owner_op_unlink(c, true);
	case CSV_OP_RENAME:
		return csv_owner_op_rename(c);
	case CSV_OP_CREATE:
		return cache_report(c, csv_owner_op_create(c));
	case CSV_OP_OPEN:
		return cache_report(c, csv_owner_op_open(c));
	case CSV_OP_CLOSE:
		return csv_owner_op_close(c);
	case CSV_OP_READ:
		return csv_owner_op_read(c);
	case CSV_OP_WRITE:
		return csv_owner_op_write(c, false);
	case CSV_OP_XWRITE:
		return csv_owner_op_write(c, true);
	case CSV_OP_FSYNC:
		return csv_owner_op_fsync(c);
	case CSV_OP_FALLOCATE:
		return csv_owner_op_fallocate(c, false);
	case CSV_OP_ZEROFILL:
		return csv_owner_op_fallocate(c, true);
	case CSV_OP_GROW:
		return csv_owner_op_grow(c);
	case CSV_OP_SHRINK:
		return csv_owner_op_shrink(c);
	case CSV_OP_LAYOUTGET:
		return csv_owner_op_layoutget(c);
	case CSV_OP_RESERVE:
		return csv_owner_op_reserve(c);
	case CSV_OP_COMMIT:
		return csv_owner_op_commit(c);
	case CSV_OP_LAYOUTRETURN:
		return csv_owner_op_layoutreturn(c);
	case CSV_OP_RESOLVE:
		return csv_fs_resolve(c->o->fs, c->m->text, &c->r->attr);
	case CSV_OP_PREPARE:
		return csv_owner_op_prepare(c);
	case CSV_OP_MAP:
		return csv_owner_op_map(c);
	case CSV_OP_XCHECK:
		return csv_owner_op_xcheck(c);
	case CSV_OP_PIN:
		return csv_owner_op_pin(c);
	case CSV_OP_XOPEN:
		return csv_owner_op_xopen(c);
	case CSV_OP_XCLOSE:
		return csv_owner_op_xclose(c);
	case CSV_OP_XWHOSE:
		return csv_owner_op_xwhose(c);
	case CSV_OP_XDISOWN:
	case CSV_OP_SEAL:
		return csv_owner_op_xdisown(c, op == CSV_OP_SEAL);
	case CSV_OP_LOCK:
	case CSV_OP_LOCK_RECLAIM:
		return csv_owner_op_lock(c, op == CSV_OP_LOCK_RECLAIM);
	case CSV_OP_GETXATTR:
		return csv_owner_op_getxattr(c);
	case CSV_OP_LISTXATTR:
		return csv_owner_op_listxattr(c);
	case CSV_OP_SETXATTR:
	case CSV_OP_REMOVEXATTR:
		return csv_owner_op_setxattr(c, op == CSV_OP_REMOVEXATTR);
	case CSV_OP_SEEK:
		return csv_owner_op_seek(c);
	case CSV_OP_COPY:
		return csv_owner_op_copy(c);
	case CSV_OP_RECLAIM:
		return csv_owner_op_reclaim(c);
	case CSV_OP_RECLAIM_DONE:
		csv_owner_reclaim_done(c->o, c->peer->node);
		/* fall through */
	case CSV_OP_PING:
		c->r->flags = c->o->mode == OWNER_ACTIVE;
		return 0;
	default:
		return -EOPNOTSUPP;
	}
}

/* Keeps what clients cache, and what they have yet to commit, coherent with the operation. */
static int op_coherent(struct csv_op_ctx *c, enum csv_rpc_op op)
{
	int rc = csv_owner_windows_before(c, op);

	if (!rc)
		rc = csv_owner_leases_before(c, op);
	if (!rc)
		rc = op_do(c, op);
	return rc ? rc : csv_owner_windows_after(c, op);
}

/* The previous owner did this operation: what it left is the answer. */
static int done_already(struct csv_op_ctx *c, enum csv_rpc_op op)
{
	const struct csv_rpc_msg *m = c->m;
	struct csv_attr a;

	switch (op) {
	case CSV_OP_LINK:
		return csv_fs_lookup(c->o->fs, m->fh2, m->name2, &c->r->attr);
	case CSV_OP_RENAME:
		return csv_fs_lookup(c->o->fs, m->fh2, m->name2, &a);
	case CSV_OP_UNLINK:
	case CSV_OP_RMDIR:
		return 0;
	default:
		return csv_fs_lookup(c->o->fs, m->fh, m->name, &c->r->attr);
	}
}

static enum csv_replay replay_begin(struct csv_owner *o, const struct csv_peer *peer,
				    const struct csv_rpc_hdr *hdr, struct csv_rpc_msg *r,
				    int32_t *ret_status)
{
	const struct csv_replay_op op = {peer->node, peer->instance, hdr->slot, hdr->seq};
	enum csv_replay what;
	const void *kept;
	size_t len;

	pthread_mutex_lock(&o->lock);
	while ((what = csv_replay_begin(&o->replay, &op, &kept, &len)) == CSV_REPLAY_BUSY)
		pthread_cond_wait(&o->cond, &o->lock);
	if (what == CSV_REPLAY_REPEAT) {
		struct csv_rpc_hdr h;

		if (csv_rpc_header_decode(kept, &h) ||
		    csv_rpc_body_decode(&h, (const uint8_t *)kept + CSV_RPC_HEADER_BYTES, r))
			abort(); /* our own bytes */
		*ret_status = h.status;
	}
	pthread_mutex_unlock(&o->lock);
	return what;
}

static void replay_finish(struct csv_owner *o, const struct csv_peer *peer,
			  const struct csv_rpc_hdr *hdr, const struct csv_rpc_msg *r,
			  int32_t status)
{
	const struct csv_replay_op op = {peer->node, peer->instance, hdr->slot, hdr->seq};
	uint8_t kept[CSV_REPLAY_BYTES];
	struct csv_rpc_hdr h = *hdr;
	long len;

	h.kind = CSV_RPC_REPLY;
	h.status = status;
	h.flags = 0;
	len = csv_rpc_encode(&h, r, kept, sizeof(kept));
	pthread_mutex_lock(&o->lock);
	csv_replay_finish(&o->replay, &op, len > 0 && status <= 0 ? kept : NULL,
			  len > 0 ? (size_t)len : 0);
	pthread_cond_broadcast(&o->cond);
	pthread_mutex_unlock(&o->lock);
}

int32_t csv_owner_serve(struct csv_owner *o, const struct csv_peer *peer,
			const struct csv_rpc_hdr *hdr, const struct csv_rpc_msg *msg,
			struct csv_rpc_msg *r, void *buf)
{
	struct csv_op_ctx c = { .o = o, .peer = peer, .m = msg, .r = r, .buf = buf, .retry = hdr->flags & CSV_HDR_RETRY,
				.session = hdr->flags & CSV_HDR_LEASES ? hdr->key : 0 };
	struct csv_osession *s = &o->sessions[peer->node - 1];
	const int32_t repeat = csv_op_in_grace(hdr->op) ? CSV_STATUS_MOVED : CSV_STATUS_GRACE;
	bool once = !csv_op_idempotent(hdr->op);
	int32_t status = 0;

	memset(r, 0, offsetof(struct csv_rpc_msg, text));
	r->text[0] = 0;
	r->flags = 0;
	r->seq = r->version = r->len = r->off = 0;
	r->data = NULL;
	r->data_bytes = 0;
	r->leases.epoch = r->leases.renewed = r->leases.count = 0;
	pthread_mutex_lock(&o->lock);
	if (o->mode == OWNER_CLOSING || hdr->term != o->config.term || !s->up ||
	    s->instance != peer->instance || (c.session && c.session < s->number))
		status = CSV_STATUS_MOVED;
	else if (!csv_op_in_grace(hdr->op) && (o->mode == OWNER_GRACE || !s->reclaimed))
		status = CSV_STATUS_GRACE;
	else if (o->remount == OWNER_REMOUNT_RUNNING &&
		 (!csv_op_in_grace(hdr->op) || hdr->op == CSV_OP_RECLAIM || hdr->op == CSV_OP_COMMIT))
		status = repeat;
	else {
		o->inside++;
		s->inside++;
		s->number = c.session ? c.session : s->number;
		c.epoch = o->leases.nodes[peer->node - 1].epoch;
	}
	pthread_mutex_unlock(&o->lock);
	if (status)
		return status;
	if (hdr->flags & CSV_HDR_CLOSE && csv_op_carries_close(hdr->op))
		csv_owner_close(&c, msg->closed);
	status = csv_owner_granted(&c, hdr->op);
	if (status)
		goto out;
	if (once) {
		switch (replay_begin(o, peer, hdr, r, &status)) {
		case CSV_REPLAY_REPEAT:
			goto out;
		case CSV_REPLAY_STALE:
			status = -EBADMSG;
			goto out;
		default:
			break;
		}
	}
	c.retry |= hdr->seq && s->interrupted[hdr->slot] == hdr->seq;
	status = op_coherent(&c, hdr->op);
	if (csv_owner_remounts(o, status)) {
		s->interrupted[hdr->slot] = hdr->seq;
		status = repeat;
	}
	/* The operation was still waiting, and has changed nothing. */
	if (status == -ESHUTDOWN && o->mode == OWNER_CLOSING)
		status = CSV_STATUS_MOVED;
	if (status < 0 && o->abandoned)
		status = CSV_OWNER_NO_REPLY;
	if (c.retry && csv_replay_means_done(hdr->op, status))
		status = done_already(&c, hdr->op);
	if (once)
		replay_finish(o, peer, hdr, r, status);
out:
	csv_owner_leases_after(&c, hdr->op, status);
	pthread_mutex_lock(&o->lock);
	s->inside--;
	pthread_mutex_unlock(&o->lock);
	csv_owner_leave(o);
	return status;
}
