/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm checkpoint`: a VM's checkpoints, as a tree. */
#include <stdio.h>
#include <string.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/moved.h"
#include "clusterd/ctl/table.h"
#include "common/cl_text.h"

int ctl_vm_checkpoint(struct ctl *ctl)
{
	uint32_t mbps = 0;
	json_t *request;

	for (int i = 0; i < ctl->argc; i++)
		if (!ctl_name_arg(ctl, i))
			return CTL_USAGE;
	if (ctl->limit && strcmp(ctl->limit, "0") != 0 && ctl_limit_get(ctl, &mbps) != CTL_OK)
		return CTL_USAGE;
	if (ctl->description && !cl_utf8_valid(ctl->description))
		return ctl_usage_error(ctl, "--description is not UTF-8 text");
	if (!ctl->description && strcmp(ctl->cmd->request, "vm-checkpoint-set") == 0)
		return ctl_usage_error(ctl, "--description is missing");
	request = json_pack("{s:s s:s s:s* s:s*}", "do", ctl->cmd->request, "name", ctl->argv[0], "checkpoint", ctl->argc > 1 ? ctl->argv[1] : NULL,
			    "description", ctl->description);
	if (ctl->limit)
		json_object_set_new(request, "mbps", json_integer(mbps));
	ctl_request_flag(request, "with_settings", ctl->with_settings);
	ctl_request_flag(request, "with_memory", ctl->with_memory);
	return ctl->plan ? ctl_plan(ctl, request) : ctl_change(ctl, request);
}

static void description_print(const char *description, int indent)
{
	char text[CORE_DESCRIPTION_MAX], clean[CORE_DESCRIPTION_MAX], *rest = text;

	snprintf(text, sizeof(text), "%s", description);
	while (rest && rest[0]) {
		const char *next = strsep(&rest, "\n");

		ctl_clean_text(clean, sizeof(clean), next);
		printf("%*s%s\n", next[0] ? indent : 0, "", next[0] ? clean : "");
	}
}

static void line(const json_t *list, const char *name, const char *now, unsigned depth)
{
	const json_t *c;
	size_t i;

	json_array_foreach(list, i, c) {
		char date[32];

		if (strcmp(ctl_text(c, "on"), name) != 0 || depth > json_array_size(list))
			continue;
		printf("%s  %*s%s%s%s\n", ctl_time(c, "ts_ms", "-", date), (int)(2 * depth), "", ctl_text(c, "name"),
		       json_is_true(json_object_get(c, "memory")) ? " (with memory)" : "",
		       strcmp(ctl_text(c, "name"), now) == 0 ? "  <- parent of the current state" : "");
		description_print(ctl_text(c, "description"), (int)(strlen(ctl_time(c, "ts_ms", "-", date)) + 2 * depth + 4));
		line(list, ctl_text(c, "name"), now, depth + 1);
	}
}

int ctl_vm_checkpoint_list(struct ctl *ctl)
{
	json_t *status, *vm, *list;
	char merge[CORE_TEXT_MAX];
	int rc = ctl_vm_get(ctl, ctl->argv[0], &status, &vm);

	if (rc != CTL_OK)
		return rc;
	list = json_object_get(vm, "checkpoints");
	if (ctl->json)
		rc = ctl_json(json_pack("{s:O s:O s:O?}", "checkpoints", list, "checkpoint", json_object_get(vm, "checkpoint"), "merge", json_object_get(vm, "merge")));
	else if (!json_array_size(list))
		printf("VM %s has no checkpoints\n", ctl->argv[0]);
	else
		line(list, "", ctl_text(vm, "checkpoint"), 0);
	ctl_merge_text(vm, merge, sizeof(merge));
	if (!ctl->json && merge[0])
		printf("%s\n", merge);
	else if (!ctl->json && json_array_size(json_object_get(json_object_get(vm, "layers"), "files")) > json_array_size(list) + 1)
		printf("%s\n", json_is_true(json_object_get(json_object_get(vm, "layers"), "busy")) ?
				       "checkpoint files are being created or merged" :
				       "files of deleted checkpoints are not merged yet");
	json_decref(status);
	return rc;
}
