/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that change a definition or one NIC. */
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/field_json.h"
#include "clusterd/ctl/network/network.h"
#include "clusterd/ctl/text_file.h"
#include "common/cl_cleanup.h"

#define RULES_FILE_MAX (16u << 20)

/* "none" is the default; clusterd judges all other values. */
static int setting_put(const struct ctl *ctl, json_t *settings, const struct core_field *f,
		       const char *text)
{
	uint64_t number;
	json_t *value = !strcmp(text, "none") ? cd_setting_default(f)
			: f->type == CORE_FIELD_NUMBER &&
					ctl_quantity_parse(text, "", 0, INT64_MAX, &number) == 0
				? json_integer((json_int_t)number)
				: json_string(text);

	return json_object_set_new(settings, f->key, value)
		       ? ctl_error(ctl, CTL_USAGE, "EINVAL", "%s: not UTF-8 text", f->key)
		       : CTL_OK;
}

int ctl_netdef_settings_read(const struct ctl *ctl, json_t *settings)
{
	CL_CLEANUP_FREE char *text = NULL;
	size_t len;
	int rc = ctl->rules_file ? ctl_text_file_read(ctl->rules_file, RULES_FILE_MAX, &text, &len)
				 : 0;

	if (rc < 0)
		return ctl_error(ctl, CTL_FAILED, "EINVAL", "%s: %s", ctl->rules_file,
				 ctl_text_file_error(rc));
	for (const struct core_field *f = core_fields(CORE_SCOPE_NETDEF); f->tag && !rc; f++)
		rc = ctl->netdef[f->tag] ? setting_put(ctl, settings, f, ctl->netdef[f->tag])
					 : CTL_OK;
	if (rc || !text)
		return rc;
	if (json_object_size(settings))
		return ctl_usage_error(ctl, "--rules and --rules-file exclude each other");
	if (!len || strlen(text) != len)
		return ctl_error(ctl, CTL_FAILED, "EINVAL", "%s: empty, or not a text file",
				 ctl->rules_file);
	return setting_put(ctl, settings, core_field_find(CORE_SCOPE_NETDEF, "rules"), text);
}

static int plan_show(struct ctl *ctl, json_t *request)
{
	json_auto_t *reply = NULL;
	const int rc = ctl_call(ctl, request, CTL_NETWORK_MS, &reply);
	const json_t *step;
	size_t i;

	if (rc != CTL_OK || ctl->json)
		return rc != CTL_OK ? rc : ctl_json(json_incref(reply));
	json_array_foreach(json_object_get(reply, "steps"), i, step)
		printf("%s: %s\n", ctl_text(step, "node"), ctl_text(step, "command"));
	json_array_foreach(json_object_get(reply, "affected"), i, step)
		printf("%s: %s will carry only untagged frames; needs --force\n",
		       ctl_text(step, "node"), ctl_text(step, "port"));
	ctl_network_silent_print(reply);
	printf("%zu steps; nothing was changed\n",
	       json_array_size(json_object_get(reply, "steps")));
	return CTL_OK;
}

int ctl_network_change(struct ctl *ctl)
{
	json_auto_t *settings = json_object();
	const int rc = ctl_name_arg(ctl, 0) ? ctl_netdef_settings_read(ctl, settings) : CTL_USAGE;
	struct ctl_words words;

	if (rc != CTL_OK)
		return rc;
	ctl_usage_parse(ctl->cmd->usage, &words);
	if (!strcmp(words.verb, "set") && !json_object_size(settings))
		return ctl_usage_error(ctl, "nothing to set");
	return (ctl->plan ? plan_show : ctl_change)(
		ctl,
		json_pack("{s:s+ s:s s:s s:O* s:o* s:o*}", "do", "network-", words.verb, "kind",
			  words.noun, "name", ctl->argv[0], "settings",
			  json_object_size(settings) ? settings : NULL, "force",
			  ctl->force ? json_true() : NULL, "plan", ctl->plan ? json_true() : NULL));
}

/* "[NETWORK][,OPTION=VALUE]..." */
static int nic_edit(const struct ctl *ctl, json_t *nic, const char *text)
{
	char item[CORE_WORD_MAX];
	int rc = CTL_OK;

	for (bool first = true; rc == CTL_OK && core_word_next(&text, ",", item); first = false) {
		const struct core_field *f = core_fields(CORE_SCOPE_NIC);
		char *value = item;

		strsep(&value, "=");
		while ((value || !first) && f->tag &&
		       (!value || !f->option || strcmp(f->option, item) != 0))
			f++;
		rc = f->tag ? setting_put(ctl, nic, f, value ? value : item)
			    : ctl_error(ctl, CTL_USAGE, "EINVAL",
					"'%s': expected parts of " CORE_NIC_USAGE, item);
	}
	return rc;
}

int ctl_vm_nic_set(struct ctl *ctl)
{
	json_auto_t *status = NULL;
	json_t *vm, *nics, *nic;
	uint64_t number;
	size_t i;
	int rc = ctl_name_arg(ctl, 0) ? ctl_vm_get(ctl, ctl->argv[0], &status, &vm) : CTL_USAGE;

	if (rc != CTL_OK)
		return rc;
	if (ctl_quantity_parse(ctl->argv[1], "", 1, CORE_NETS_MAX, &number) < 0)
		return ctl_usage_error(ctl, "NUMBER: expected 1 to 16");
	nics = json_object_get(json_object_get(vm, "pending"), "nets");
	nics = nics ? nics : json_object_get(vm, "nets");
	json_array_foreach(nics, i, nic)
	{
		if (number != (ctl_number(nic, "slot") ? (size_t)ctl_number(nic, "slot") : i + 1))
			continue;
		rc = nic_edit(ctl, nic, ctl->argv[2]);
		return rc ? rc
			  : ctl_change(ctl, json_pack("{s:s s:s s:O}", "do", "vm-set", "name",
						      ctl->argv[0], "nets", nics));
	}
	return ctl_error(ctl, CTL_FAILED, "ENOENT", "VM %s has no NIC %s", ctl->argv[0],
			 ctl->argv[1]);
}
