/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * KEYS: this node's part in a change of the cluster's keys (docs/design/security.md#rekey).  The files
 * first, then whoever has loaded them: csvd and the console port.  A tunnel loads them when it
 * starts.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/admission/join.h"
#include "clusterd/admission/keyring.h"
#include "clusterd/admission/member.h"
#include "clusterd/corosync/corosync_files_exec.h"
#include "clusterd/effects/effect.h"
#include "clusterd/system/field.h"
#include "clusterd/vms/console.h"
#include "clusterd/volumes/csvd.h"
#include "common/cl_cleanup.h"

#define CALL_MS 30000

/* The new CA and its key, from a node that has them. */
static int fetch(struct cd_effect *fx, char *why, size_t cap_bytes)
{
	char request[128], hex[2 * CD_FINGERPRINT_BYTES + 1];
	json_t *json;
	int rc;

	if (!fx->peer[0]) {
		snprintf(why, cap_bytes, "the new CA is missing on all nodes");
		return -ENOKEY;
	}
	cd_hex_encode(fx->keys_ca, CD_FINGERPRINT_BYTES, hex);
	snprintf(request, sizeof(request), CD_ASK_KEYS, hex);
	rc = cd_member_ask(fx->peer_address, request, &json, why, cap_bytes);
	if (rc < 0)
		return rc;
	if (json_is_true(json_object_get(json, "ok")))
		rc = cd_keyring_take(fx->keys_ca, cd_field_text(json, "ca"),
				     cd_field_text(json, "ca_key"));
	else
		rc = -EACCES;
	if (rc < 0)
		snprintf(why, cap_bytes, "cannot get the new CA from node %s: %s", fx->peer,
			 rc == -EACCES ? cd_field_text(json, "error") : strerror(-rc));
	json_decref(json);
	return rc;
}

void cd_effect_keys(struct cd_effect *fx)
{
	enum core_keys_step step = (enum core_keys_step)fx->effect.flags;
	CL_CLEANUP_FREE char *error = NULL;
	char why[CORE_TEXT_MAX] = "";
	json_t *result = NULL;
	int rc;

	/* For all nodes: each corosync reads its own files. */
	if (step == CORE_KEYS_RING) {
		rc = cd_corosync_reload(why, sizeof(why));
		if (rc < 0)
			cd_effect_failed(fx, -rc, "node %s: %.140s", fx->self, why);
		else
			cd_effect_done(fx);
		return;
	}
	rc = cd_keyring_step(step, fx->keys_ca, fx->self, fx->own_admission, why, sizeof(why));
	if (rc == -ENOKEY) {
		rc = fetch(fx, why, sizeof(why));
		if (rc == 0)
			rc = cd_keyring_step(step, fx->keys_ca, fx->self, fx->own_admission, why,
					     sizeof(why));
	}
	if (rc == 0)
		rc = cd_console_keys(step == CORE_KEYS_ONLY, why, sizeof(why));
	if (rc < 0) {
		cd_effect_failed(fx, -rc, "node %s: %.140s", fx->self, why);
		return;
	}
	rc = cd_csvd_call("keys", json_pack("{s:b}", "cut", step == CORE_KEYS_ONLY), CALL_MS,
			  &result, &error);
	json_decref(result);
	if (rc < 0)
		cd_effect_error(fx, -rc, error);
	else
		cd_effect_done(fx);
}
