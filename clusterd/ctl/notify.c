/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `notify`: who is told what happens. */
#include <stdio.h>
#include <string.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"

#define QUESTION_MS 30000
#define TEST_MS	    90000 /* a message takes half a minute at most; more than four wait for each other */
#define LINE_MAX_BYTES 1024

int ctl_notify_list(struct ctl *ctl)
{
	static const char *const heads[] = { "NUMBER", "TO", "LEVEL", "SENT BY", "TROUBLE" };
	struct ctl_table table = { .heads = heads, .columns = CL_ARRAY_LEN(heads) };
	json_t *reply = NULL, *r;
	size_t i;
	int rc = ctl_call(ctl, ctl_request_new("notify-list"), QUESTION_MS, &reply);

	if (rc != CTL_OK)
		return rc;
	if (ctl->json)
		return ctl_json(reply);
	json_array_foreach(json_object_get(reply, "receivers"), i, r) {
		ctl_table_add(&table, "%lld", (long long)ctl_number(r, "number"));
		ctl_table_add(&table, "%s", ctl_text(r, "to"));
		ctl_table_add(&table, "%s", ctl_text(r, "level"));
		ctl_table_add(&table, "%s", ctl_text(r, "node"));
		ctl_table_add(&table, "%s", ctl_text(r, "trouble"));
	}
	ctl_table_print(&table, stdout);
	json_decref(reply);
	return CTL_OK;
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
