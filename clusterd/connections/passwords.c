/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The passwords of a target or share, from this node's copy of the cluster's secrets. */
#include "clusterd/connections/passes.h"
#include "clusterd/system/field.h"
#include "clusterd/system/shared_secrets.h"

json_t *cd_connection_secrets(const json_t *definition, json_t **ret_problem)
{
	const uint64_t id = cd_field_count(definition, "secrets_id");
	json_t *secrets;

	if (!cd_field_text(definition, "user")[0])
		return json_object();
	secrets = id ? cd_secrets_join(cd_shared_secrets_read(id)) : NULL;
	if (!secrets)
		*ret_problem =
			json_string(id ? CD_SECRETS_AWAITED
				       : "no password is stored; set one with --password-file");
	return secrets;
}
