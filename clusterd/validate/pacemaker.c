/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads Pacemaker's cluster options; see pacemaker.h. */
#include "clusterd/validate/pacemaker.h"

#include <stdio.h>
#include <string.h>

#include "clusterd/system/exec.h"
#include "clusterd/validate/validate_int.h"

#define QUERY_MS      6000
#define VALUE_MAX     128
#define NOT_INSTALLED 127
#define NOT_CONNECTED 102 /* CRM_EX_DISCONNECT */

static int option_get(const char *name, const char *fallback, char value[VALUE_MAX])
{
	const char *const argv[] = { "crm_attribute", "--type",	 "crm_config", "--name", name,
				     "--query",	      "--quiet", "--default",  fallback, NULL };
	int rc = cd_exec_run(argv, QUERY_MS, value, VALUE_MAX);

	/* Only printable ASCII is certain to be valid in JSON. */
	for (char *at = value; *at; at++)
		if (*at < ' ' || *at > '~') {
			*at = '\0';
			break;
		}
	return rc;
}

/* True only if the CIB manager is known to have no socket, so that no query can time out. */
static bool cib_absent(void)
{
	FILE *sockets = fopen("/proc/net/unix", "re");
	bool absent = true;
	char line[512];

	if (!sockets)
		return false;
	while (absent && fgets(line, sizeof(line), sockets))
		absent = !strstr(line, "cib_r"); /* cib_ro and cib_rw */
	absent = absent && !ferror(sockets);
	(void)fclose(sockets);
	return absent;
}

void cd_pacemaker_run(struct cd_errand *errand)
{
	struct cd_fact *fact = (struct cd_fact *)errand;
	char policy[VALUE_MAX] = "", fencing[VALUE_MAX] = "";
	int rc = cib_absent() ? NOT_CONNECTED : option_get("no-quorum-policy", "stop", policy);

	if (rc == NOT_INSTALLED || rc == NOT_CONNECTED)
		fact->result = json_pack("{s:b}", "running", 0);
	else if (rc || option_get("stonith-enabled", "true", fencing))
		fact->result = json_pack("{s:s}", "error", "crm_attribute failed or timed out");
	else
		fact->result = json_pack("{s:b s:s s:s}", "running", 1, "no_quorum_policy", policy,
					 "fencing", fencing);
}
