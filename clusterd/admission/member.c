/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See member.h.  One that talks nonsense, or is not the one that was asked, has said nothing. */
#include "clusterd/admission/member.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/admission/join.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

int cd_member_ask(const char *address, const char *request, json_t **ret_answer, char *error, size_t cap_bytes)
{
	CL_CLEANUP_FREE char *why = NULL;
	char dir[CD_PATH_MAX], *text = NULL;
	int rc;

	*ret_answer = NULL;
	cd_path(dir, sizeof(dir), CD_DIR_STATE, "tls");
	rc = cd_join_ask_member(address, dir, request, &text, &why);
	if (rc < 0) {
		snprintf(error, cap_bytes, "%s", why ? why : strerror(-rc));
		return rc;
	}
	*ret_answer = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
	cl_secret_free(text); /* some answers are */
	if (json_is_object(*ret_answer))
		return 0;
	json_decref(*ret_answer);
	*ret_answer = NULL;
	snprintf(error, cap_bytes, "invalid reply");
	return -EBADMSG;
}

json_t *cd_member_says(const char *name, const char *address, const char *question, const char *part, char *error,
		       size_t cap_bytes)
{
	json_t *json, *found = NULL;
	char request[64];

	snprintf(request, sizeof(request), CD_ASK_QUESTION, question, "");
	if (cd_member_ask(address, request, &json, error, cap_bytes) < 0)
		return NULL;
	if (!json_is_true(json_object_get(json, "ok")))
		snprintf(error, cap_bytes, "%.200s",
			 cd_field_text(json, "error")[0] ? cd_field_text(json, "error") : "invalid reply");
	else if (strcmp(cd_field_text(json_object_get(json, part), "node"), name) != 0)
		snprintf(error, cap_bytes, "another node answers at %s", address);
	else
		found = json_incref(json_object_get(json, part));
	json_decref(json);
	return found;
}
