/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Formatting, admission, fencing and removal on a share; see effect_share.h. */
#include "clusterd/effects/effect_share.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/effects/effect_adopt.h"
#include "clusterd/system/check.h"
#include "clusterd/volumes/share.h"

#define PROOF_TRIES   6 /* a live node releases within two seconds */
#define PROOF_POLL_US 500000

static const char *const proof_texts[] = {
	[CD_PROOF_RELEASED] = "the node has released the share",
	[CD_PROOF_LOCK] = "the NFS server has revoked the node's lock",
	[CD_PROOF_WATCHDOG] = "the node's watchdog has expired",
	[CD_PROOF_ABSENT] = "the node's key was never registered",
	[CD_PROOF_AWAIT_LOCK] =
		"the node holds its NFS lock until the server's lease expires, usually after 90 s",
	[CD_PROOF_AWAIT_WATCHDOG] =
		"the node's watchdog expires about two minutes after the eviction",
	[CD_PROOF_NONE] = ("SMB cannot fence; without a fence device, power the node off and run "
			   "`node confirm-dead`"),
};

struct run {
	struct cd_effect *fx;
	struct cd_mount mount;
	struct cd_attachment attachment;
	char error[CORE_TEXT_MAX];
};

static int say(struct run *r, int rc, const char *text)
{
	return cd_check_fail(r->error, sizeof(r->error), rc, "%s: %s", r->fx->lun,
			     text ? text : strerror(-rc));
}

static bool is_live(const struct cd_effect *fx, uint64_t key)
{
	for (unsigned i = 0; i < CL_NODES_MAX; i++)
		if (fx->live_keys[i] == key)
			return true;
	return false;
}

/* 0 with the proof in r->error; -ENOKEY; -EINPROGRESS: no proof yet. */
static int key_fence(struct run *r, uint64_t key)
{
	const struct cd_effect *fx = r->fx;
	int proof;

	for (int i = 1;; i++) {
		proof = cd_share_fence(fx->lun, key, !is_live(fx, key), fx->peer_lease_ms);
		if (proof <= CD_PROOF_ABSENT || i == PROOF_TRIES || atomic_load(&fx->cancelled))
			break;
		usleep(PROOF_POLL_US);
	}
	if (proof < 0)
		return say(r, proof, NULL);
	return say(r,
		   proof < CD_PROOF_ABSENT    ? 0
		   : proof == CD_PROOF_ABSENT ? -ENOKEY
					      : -EINPROGRESS,
		   proof_texts[proof]);
}

static int old_key_fence(void *arg, uint64_t key)
{
	struct run *r = arg;
	int rc = key && key != r->fx->effect.pr_key && !is_live(r->fx, key) ? key_fence(r, key) : 0;

	return rc == -ENOKEY ? 0 : rc;
}

/* An earlier incarnation of the peer. */
static int peer_key_fence(void *arg, uint64_t key)
{
	const struct run *r = arg;

	return key >> 32 == r->fx->effect.pr_key >> 32 ? old_key_fence(arg, key) : 0;
}

static int attach(struct run *r)
{
	const struct cd_effect *fx = r->fx;
	int rc = fx->effect.flags & CORE_FLAG_HELD
			 ? cd_share_check(fx->lun, fx->effect.pr_key)
			 : cd_share_attach(fx->lun, fx->effect.pr_key, r->mount.nfs);

	if (rc == -ENOPKG)
		return say(r, rc, "/dev/loop-control is missing; run `modprobe loop`");
	if (rc == -EBADE || rc == -ENOLCK)
		return say(r, -ENOKEY, "this node's key is evicted or has lost its lock");
	if (rc == 0)
		rc = cd_share_attachment(fx->lun, &r->attachment);
	return rc < 0 ? say(r, rc, NULL) : old_key_fence(r, fx->effect.pr_key_old);
}

static int join(struct run *r)
{
	int rc = cd_earlier_csvd_end(r->fx, r->error, sizeof(r->error));

	if (rc == 0)
		rc = attach(r);
	cd_share_keep(r->fx->volume, r->fx->lun, false);
	return rc < 0 ? rc
		      : cd_csvd_attach(r->fx, r->attachment.loop.device, 1, r->error,
				       sizeof(r->error));
}

/* With --import --force, nodes of a previous cluster may hold locks, but write no heartbeats. */
static int previous_users_fence(struct run *r)
{
	const struct cd_effect *fx = r->fx;
	int rc = fx->effect.flags & CORE_FLAG_ADOPT && fx->effect.flags & CORE_FLAG_FORCE
			 ? cd_heartbeats_listen(r->attachment.loop.device, r->error,
						sizeof(r->error))
			 : cd_share_unused(fx->lun, fx->effect.pr_key, r->error);

	return rc < 0 ? rc : cd_share_keys_each(fx->lun, old_key_fence, r);
}

static int format(struct run *r)
{
	struct cd_effect *fx = r->fx;
	const struct cd_loop *loop = &r->attachment.loop;
	int rc = attach(r);

	if (rc == 0)
		rc = previous_users_fence(r);
	if (rc == 0 && (rc = cd_loop_resize(loop, &fx->result.values[0])) < 0)
		say(r, rc, NULL);
	if (rc == 0 && fx->effect.flags & CORE_FLAG_ADOPT)
		rc = cd_adopt_look(fx, loop->device, fx->result.values[0], r->error,
				   sizeof(r->error));
	else if (rc == 0)
		rc = cd_volume_format(fx, loop->device, r->error, sizeof(r->error));
	if (rc < 0)
		(void)cd_share_detach(fx->lun, fx->effect.pr_key);
	return rc;
}

static int fence(struct run *r)
{
	struct cd_effect *fx = r->fx;
	int rc = cd_share_check(fx->lun, fx->own_key);

	if (rc == 0)
		rc = cd_share_attachment(fx->lun, &r->attachment);
	if (rc < 0)
		return say(r, rc, "the fencing node has no access itself");
	cd_fence_announce(fx);
	rc = old_key_fence(r, fx->effect.pr_key_old);
	if (rc == 0 && fx->effect.flags & CORE_FLAG_EVERY)
		rc = cd_share_keys_each(fx->lun, peer_key_fence, r);
	if (rc == 0)
		rc = key_fence(r, fx->effect.pr_key);
	fx->result.values[0] = cd_fence_is_marked(fx, r->attachment.loop.device);
	return rc;
}

/* The keys stay.  If the server is away, share-keeper detaches the unused device later. */
static int leave(struct run *r)
{
	struct cd_effect *fx = r->fx;
	int rc = cd_csvd_leave(fx, fx->effect.flags & CORE_FLAG_FORCE, r->error, sizeof(r->error));

	if (rc == 0 && cd_share_probe(fx->lun, &r->mount, r->error) != -EHOSTDOWN)
		(void)cd_share_detach(fx->lun, fx->effect.pr_key);
	return rc;
}

bool cd_effect_on_share(struct cd_effect *fx)
{
	static int (*const steps[CORE_FX_KINDS])(struct run *) = {
		[CORE_FX_VOL_FORMAT] = format, [CORE_FX_VOL_JOIN] = join,   [CORE_FX_FENCE] = fence,
		[CORE_FX_VOL_LEAVE] = leave,   [CORE_FX_VOL_CLEAR] = leave,
	};
	int (*step)(struct run *) = steps[fx->effect.kind];
	struct run r = { .fx = fx };
	int rc;

	if (!step)
		return false;
	rc = step == leave ? 0 : cd_share_probe(fx->lun, &r.mount, r.error);
	if (rc == 0 && !(step == join && fx->effect.flags & CORE_FLAG_PROBE))
		rc = step(&r);
	if (rc == -ETIMEDOUT || rc == -EPIPE || rc == -ECONNRESET)
		cd_effect_error(fx, -rc, r.error);
	else if (rc < 0)
		cd_effect_failed(fx, -rc, "%s", r.error);
	else
		cd_effect_done(fx);
	if (rc == 0 && step == fence)
		(void)snprintf(fx->result.text, sizeof(fx->result.text), "%.180s", r.error);
	return true;
}
