/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See founder.h. */
#include "clusterd/admission/founder.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/access/access.h"
#include "clusterd/access/audit_log.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/pki_gnutls.h"
#include "common/cl_account.h"
#include "common/cl_log.h"
#include "common/cl_types.h"

#define GPASSWD_MS 30000

bool cd_founder_take(struct cd_ipc_call *call, struct cd_founder *ret_founder)
{
	const struct cd_access *access = cd_access_current();

	*ret_founder = (struct cd_founder){ 0 };
	if (!access)
		return true;
	/* The role is not enough: a session or token may date from the node's previous cluster. */
	if (!cl_account_is_local_admin(CL_ACCOUNT_DIR, access->user)) {
		cd_ipc_reply_error(call, EACCES, "only %s can create or join a cluster",
				   CL_ACCOUNT_LOCAL_ADMIN);
		return false;
	}
	(void)snprintf(ret_founder->user, sizeof(ret_founder->user), "%s", access->user);
	(void)snprintf(ret_founder->session, sizeof(ret_founder->session), "%s", access->session);
	ret_founder->lacks_group =
		!cl_account_in_group(CL_ACCOUNT_DIR, access->user, CL_ACCOUNT_ADMINS);
	return true;
}

static bool group_add(const char *user, char *error, size_t cap_bytes)
{
	const char *const argv[] = { "gpasswd", "--add", user, CL_ACCOUNT_ADMINS, NULL };
	char unit[128];

	if (!cl_name_valid(user)) {
		(void)snprintf(error, cap_bytes, "the name cannot be part of a unit's name");
		return false;
	}
	if (!cd_exec_has_units())
		return cd_exec_run(argv, GPASSWD_MS, error, cap_bytes) == 0;
	/* clusterd's own unit has /etc read-only. */
	(void)snprintf(unit, sizeof(unit), "holdfast-console-admin@%s.service", user);
	return cd_exec_unit("start", unit, error, cap_bytes) == 0;
}

void cd_founder_promote(struct cd_founder *founder)
{
	char error[300] = "";

	if (!founder->lacks_group || group_add(founder->user, error, sizeof(error)))
		return;
	(void)snprintf(founder->warning, sizeof(founder->warning),
		       "account %s could not be added to the group %s (%.*s); to log in again, run "
		       "`adduser %s %s` on this node",
		       founder->user, CL_ACCOUNT_ADMINS, (int)strcspn(error, "\n"), error,
		       founder->user, CL_ACCOUNT_ADMINS);
}

/* In the notation of browsers and openssl. NULL if the certificate is unreadable. */
static json_t *fingerprint_of(const char *certificate)
{
	uint8_t digest[CD_FINGERPRINT_BYTES];
	char text[3 * CD_FINGERPRINT_BYTES + 1];

	if (cd_pki_fingerprint(certificate, digest) < 0)
		return NULL;
	for (size_t i = 0; i < sizeof(digest); i++)
		(void)snprintf(text + 3 * i, 4, "%02X:", digest[i]);
	return json_stringn(text, sizeof(text) - 2);
}

void cd_founder_report(const struct cd_founder *founder, const struct cd_ipc_call *call,
		       const char *certificate, json_t *reply)
{
	const char *outcome =
		founder->warning[0] ? founder->warning : "added to the group " CL_ACCOUNT_ADMINS;
	char by[200];

	if (!founder->user[0])
		return;
	json_object_set_new(reply, "fingerprint", fingerprint_of(certificate));
	if (!founder->lacks_group)
		return;
	cd_ipc_call_by(call, by, sizeof(by));
	cl_notice("audit: %s: account %s: %s", by, founder->user, outcome);
	cd_audit_log_add(by, "account", founder->user, outcome);
	if (founder->warning[0])
		json_object_set_new(reply, "warning", json_string(founder->warning));
	else
		json_object_set_new(reply, "added_to_group", json_string(CL_ACCOUNT_ADMINS));
}
