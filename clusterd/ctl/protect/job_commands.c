/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of `backup-job` whose arguments are not only names. */
#include <string.h>

#include "clusterd/ctl/protect/protect.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define QUESTION_MS 60000

/* NULL: the error was shown. */
static json_t *request_new(struct ctl *ctl)
{
	struct ctl_words words;

	if (!ctl_name_arg(ctl, 0) || !ctl_name_arg(ctl, 1))
		return NULL;
	ctl_usage_parse(ctl->cmd->usage, &words);
	return json_pack("{s:s+ s:s s:s}", "do", "backup-job-", words.verb, "name", ctl->argv[0],
			 "vm", ctl->argv[1]);
}

int ctl_backup_exclude(struct ctl *ctl)
{
	json_auto_t *request = request_new(ctl);

	if (!request)
		return CTL_USAGE;
	if (json_object_set_new(request, "disk", json_string(ctl->argv[2])) < 0)
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "DISK: not UTF-8 text");
	return ctl_change(ctl, json_incref(request));
}

int ctl_backup_screenshot(struct ctl *ctl)
{
	json_t *request = request_new(ctl);
	json_auto_t *reply = NULL;
	int rc = request ? ctl_call(ctl, request, QUESTION_MS, &reply) : CTL_USAGE;
	CL_CLEANUP_FREE uint8_t *png = NULL;
	size_t len;

	if (rc != CTL_OK)
		return rc;
	len = strlen(ctl_text(reply, "png_hex")) / 2;
	png = malloc(len + 1);
	if (!png)
		abort();
	rc = cd_hex_decode(ctl_text(reply, "png_hex"), png, len);
	rc = rc < 0 ? rc : cd_file_write(ctl->argv[2], 0600, png, len);
	if (rc < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", ctl->argv[2], strerror(-rc));
	return ctl->json ? ctl_json(json_pack("{s:b s:I}", "ok", 1, "bytes", (json_int_t)len))
			 : CTL_OK;
}
