/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of core/volume/redirect.c and core/volume/mode.c on this node. */
#include <errno.h>

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_admit.h"
#include "clusterd/volumes/csvd.h"
#include "clusterd/volumes/path_scsi3pr.h"

#define CSVD_MS 60000

static json_t *order_new(const struct cd_effect *fx, json_t *members)
{
	json_object_set_new(members, "volume", json_string(fx->volume));
	json_object_set_new(members, "order", json_integer((json_int_t)fx->effect.id));
	return members;
}

/* A dead path delays the answer until the transport gives up, which HOLD would wait for too. */
static bool path_answers(const struct cd_effect *fx)
{
	char error[CORE_TEXT_MAX];

	return cd_paths_probe(fx->lun, error, sizeof(error)) == 0;
}

void cd_effect_vol_redirect(struct cd_effect *fx)
{
	bool fenced = fx->effect.term == CORE_REDIRECT_SWITCH;

	if (fx->effect.term != CORE_REDIRECT_NONE)
		cd_csvd_result(fx, "access", order_new(fx, json_pack("{s:b}", "fenced", fenced)),
			       CSVD_MS, 0);
	else if (path_answers(fx))
		cd_effect_failed(fx, EALREADY, "not needed: another path answers");
	else
		cd_effect_done(fx);
}

static int paths_admit(struct cd_effect *fx, struct cd_paths *paths, char *error, size_t cap_bytes)
{
	int rc;

	cd_path_keys_lock(fx->lun);
	rc = cd_admit_register(fx, paths, error, cap_bytes);
	cd_path_keys_unlock(fx->lun);
	for (unsigned i = 0; rc == 0 && paths->lun.n_paths > 1 && i < paths->n; i++)
		cd_path_hasten(paths->lun.path[i]);
	return rc < 0 ? rc : cd_admit_choose(fx, paths, error, cap_bytes);
}

void cd_effect_vol_direct(struct cd_effect *fx)
{
	char error[CORE_TEXT_MAX] = "";
	struct scsi3pr_keys keys;
	struct cd_paths paths;
	int rc = cd_paths_open(fx->lun, true, &paths, error, sizeof(error));

	if (rc == 0)
		rc = cd_paths_keys_read(&paths, &keys, error, sizeof(error));
	if (rc == 0 && fx->effect.term != CORE_REDIRECT_PROBE)
		rc = paths_admit(fx, &paths, error, sizeof(error));
	if (rc < 0)
		cd_effect_error(fx, -rc, error);
	else if (fx->effect.term == CORE_REDIRECT_RESTORE)
		cd_csvd_result(fx, "access",
			       order_new(fx, json_pack("{s:s}", "device", paths.lun.path[0])),
			       CSVD_MS, 0);
	else
		cd_effect_done(fx);
	cd_paths_close(&paths);
}

void cd_effect_vol_mode(struct cd_effect *fx)
{
	json_t *members =
		json_pack("{s:b s:b s:b}", "redirected", fx->effect.term == CORE_MODE_REDIRECTED,
			  "maintenance", fx->effect.term == CORE_MODE_MAINTENANCE, "unclaimed",
			  (fx->effect.flags & CORE_FLAG_FRESH) != 0);

	cd_csvd_result(fx, "mode", order_new(fx, members), CSVD_MS, 0);
	if (fx->result.outcome == CL_FAILED && fx->result.code == ENODEV &&
	    cd_csvd_mount_look(fx->volume) == 0)
		cd_effect_failed(fx, ENXIO, "node %s: the volume is not attached", fx->self);
}
