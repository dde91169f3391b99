/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `notify`: who is told what happens. */
#include <stdio.h>
#include <string.h>

#include "clusterd/ctl/access.h"
#include "clusterd/ctl/ctl.h"

#define TEST_MS	    90000 /* a message takes half a minute at most; more than four wait for each other */
#define LINE_MAX_BYTES 1024

int ctl_notify_list(struct ctl *ctl)
{
	static const char *const heads[] = { "NUMBER", "TO", "LEVEL", "SENT BY", "TROUBLE" };
	static const char *const keys[] = { "number", "to", "level", "node", "trouble" };

	return ctl_records_show(ctl, "notify-list", "receivers", heads, keys, CL_ARRAY_LEN(keys));
}

/* "-": a line of standard input, for arguments are seen by everybody on the node. */
int ctl_notify_add(struct ctl *ctl)
{
	char line[LINE_MAX_BYTES] = "";
	const char *to = ctl->argv[0];

	if (strcmp(to, "-") == 0) {
		if (!fgets(line, sizeof(line), stdin))
			return ctl_error(ctl, CTL_USAGE, "EINVAL", "standard input has no line with an address");
		line[strcspn(line, "\r\n")] = '\0';
		for (size_t len = strlen(line); len && strchr(" \t", line[len - 1]); len--)
			line[len - 1] = '\0';
		to = line + (strncmp(line, "\xef\xbb\xbf", 3) == 0 ? 3 : 0);
	}
	return ctl_change(ctl, json_pack("{s:s s:s s:s*}", "do", "notify-add", "to", to, "level", ctl->level));
}

int ctl_notify_remove(struct ctl *ctl)
{
	return ctl_change(ctl, json_pack("{s:s s:s}", "do", "notify-remove", "to", ctl->argv[0]));
}

int ctl_notify_test(struct ctl *ctl)
{
	json_t *reply = NULL, *r;
	bool failed = false;
	size_t i;
	int rc;

	ctl_progress(ctl, "sending ...");
	rc = ctl_call(ctl, json_pack("{s:s s:s*}", "do", "notify-test", "to", ctl->to), TEST_MS, &reply);
	if (rc != CTL_OK)
		return rc;
	ctl_progress_end(ctl);
	json_array_foreach(json_object_get(reply, "results"), i, r) {
		const char *error = ctl_text(r, "error");

		failed |= error[0] != '\0';
		if (!ctl->json)
			printf("%s: %s\n", ctl_text(r, "to"), error[0] ? error : "sent");
	}
	if (!json_array_size(json_object_get(reply, "results")))
		rc = ctl_error(ctl, CTL_FAILED, "ENOENT", "no notification recipients: `clusterctl notify add mail:ADDRESS`");
	else if (ctl->json)
		ctl_json(json_incref(reply));
	json_decref(reply);
	return rc != CTL_OK ? rc : failed ? CTL_FAILED : CTL_OK;
}
