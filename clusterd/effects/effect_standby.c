/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See effect_standby.h. */
#include "clusterd/effects/effect_standby.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_vm.h"
#include "clusterd/vms/primary.h"
#include "common/cl_cleanup.h"
#include "common/cl_ctl.h"

#define CALL_MS	     15000
#define POLL_STEP_MS 50
#define POLL_MAX_MS  1000

/* A cluster with a longer takeover delay is more patient here, too. */
#define SILENCES_PER_DELAY 6u

/* Each of these two sets the result when it returns false. */
static bool status_read(struct cd_effect *fx, struct cd_primary *primary)
{
	CL_CLEANUP_FREE char *error = NULL;
	json_auto_t *status = NULL;
	int rc = cd_vmproc_call(fx->vm.name, "status", NULL, CALL_MS, &status, &error);

	if (rc == 0 && (uint64_t)json_integer_value(json_object_get(status, "generation")) !=
			       fx->effect.generation)
		rc = -ESRCH;
	if (rc < 0)
		cd_effect_unknown(fx, "the vmm on node %s: %s", fx->self, strerror(-rc));
	*primary = cd_primary_parse(json_object_get(status, "tolerance"));
	return rc == 0;
}

static bool copy_begin(struct cd_effect *fx)
{
	const struct cd_tunnel tunnel = cd_effect_tunnel(fx);
	char why[CORE_TEXT_MAX] = "";
	CL_CLEANUP_CLOSE int stream =
		cd_tunnel_connect(&tunnel, fx->peer_address, fx->effect.port, why, sizeof(why));
	struct cl_ctl_call call = { .verb = "standby-begin", .fd = stream, .timeout_ms = CALL_MS };
	CL_CLEANUP_FREE char *error = NULL;
	json_auto_t *result = NULL;
	int rc;

	if (stream < 0) {
		cd_effect_failed(fx, EIO, "%s", why);
		return false;
	}
	call.args = json_pack("{s:I s:I s:b s:I}", "silence_ms",
			      (json_int_t)(fx->peer_lease_ms / SILENCES_PER_DELAY), "standby",
			      (json_int_t)fx->effect.term, "throttle",
			      (fx->effect.flags & CORE_FLAG_THROTTLE) != 0, "bandwidth_bps",
			      (json_int_t)fx->migration_mbps * 1000000);
	rc = cd_vmproc_call_fd(fx->vm.name, &call, &result, &error);
	if (rc == -EOPNOTSUPP) /* an unknown verb */
		cd_effect_failed(fx, -rc, "the vmm is from an older release; run `vm update`");
	else if (rc < 0)
		cd_effect_unknown(fx, "the vmm on node %s: %s", fx->self,
				  error ? error : strerror(-rc));
	return rc == 0;
}

void cd_effect_standby_sync(struct cd_effect *fx)
{
	struct cd_primary primary;
	int wait_ms = 0;

	/* After a restart of clusterd the copy may be under way. */
	if (!status_read(fx, &primary) || (primary.standby != fx->effect.term && !copy_begin(fx)))
		return;
	do {
		wait_ms += wait_ms < POLL_MAX_MS ? POLL_STEP_MS : 0;
		(void)poll(NULL, 0, wait_ms);
		if (atomic_load(&fx->cancelled) || !status_read(fx, &primary))
			return;
	} while (primary.copying);
	if (primary.protected && primary.standby == fx->effect.term)
		cd_effect_done(fx);
	else
		cd_effect_failed(fx, EIO, "%s", primary.reason);
}

void cd_effect_standby_release(struct cd_effect *fx)
{
	CL_CLEANUP_FREE char *error = NULL;
	json_auto_t *result = NULL;
	const int rc = cd_vmproc_call(fx->vm.name, "standby-end",
				      json_pack("{s:I}", "standby", (json_int_t)fx->effect.term),
				      CALL_MS, &result, &error);

	if (rc == 0 || rc == -EOPNOTSUPP || cd_vmproc_look(fx->vm.name) == 0)
		cd_effect_done(fx);
	else
		cd_effect_unknown(fx, "VM %s on node %s: %s", fx->vm.name, fx->self, strerror(-rc));
}
