/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The `import-source` commands. */
#include "clusterd/ctl/import/source.h"

#include <string.h>

#include "clusterd/ctl/access.h"
#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"
#include "clusterd/ctl/text_file.h"
#include "common/cl_cleanup.h"

#define ANSWER_MS  130000
#define FILE_BYTES 30000u
#define PAGES_MAX  2000u

int ctl_secret_file_add(const struct ctl *ctl, json_t *request, const char *key, const char *path)
{
	const char *problem = NULL;
	char *text = NULL;
	size_t len = 0;
	const int rc = ctl_text_file_read(path, FILE_BYTES, &text, &len);

	/* Without blank lines at the end. Spaces in a password's own line belong to it. */
	for (size_t at = len; rc == 0 && at && strchr(" \t\n", text[at - 1]); at--)
		if (text[at - 1] == '\n')
			len = at - 1;
	if (rc < 0)
		problem = ctl_text_file_error(rc);
	else if (!len)
		problem = "the file is empty";
	else if (strstr(key, "password") && memchr(text, '\n', len))
		problem = "expected one line with the password";
	else if (json_object_set_new(request, key, json_stringn(text, len)) < 0)
		problem = "expected UTF-8 text";
	else if (strstr(key, "password"))
		ctl_secret_warn(path, 1, text, len);
	cl_secret_free(text);
	return problem ? ctl_error(ctl, CTL_USAGE, "EINVAL", "--%s-file %.300s: %s",
				   strcmp(key, "mutual_password") ? key : "mutual-password", path,
				   problem)
		       : CTL_OK;
}

int ctl_import_source_add(struct ctl *ctl)
{
	json_auto_t *request = NULL;
	int rc;

	if (!ctl_name_arg(ctl, 0))
		return CTL_USAGE;
	if (!ctl->user || !ctl->password_file)
		return ctl_usage_error(ctl, "--user and --password-file are needed");
	request = json_pack("{s:s s:s s:s s:s s:s}", "do", "import-source-add", "name",
			    ctl->argv[0], "url", ctl->argv[1], "user", ctl->user, "fingerprint",
			    ctl->fingerprint ? ctl->fingerprint : "");
	if (!request)
		return ctl_usage_error(ctl, "an argument is not UTF-8 text");
	rc = ctl_secret_file_add(ctl, request, "password", ctl->password_file);
	if (rc == CTL_OK && ctl->ca_file)
		rc = ctl_secret_file_add(ctl, request, "ca", ctl->ca_file);
	return rc != CTL_OK ? rc : ctl_change(ctl, json_incref(request));
}

int ctl_import_source_remove(struct ctl *ctl)
{
	if (!ctl_name_arg(ctl, 0))
		return CTL_USAGE;
	return ctl_change(
		ctl, json_pack("{s:s s:s}", "do", "import-source-remove", "name", ctl->argv[0]));
}

int ctl_import_source_list(struct ctl *ctl)
{
	static const char *const heads[] = { "NAME", "URL", "USER" };
	static const char *const keys[] = { "name", "url", "user" };

	return ctl_records_show(ctl, "import-source-list", "sources", heads, keys,
				CL_ARRAY_LEN(keys));
}

int ctl_import_source_vms(struct ctl *ctl, const char *source, const char *vm, json_t **ret_reply)
{
	json_auto_t *vms = json_array(), *page = NULL;

	for (unsigned count = 0; count < PAGES_MAX; count++) {
		json_t *request =
			json_pack("{s:s s:s s:s s:s}", "do", "import-source-show", "name", source,
				  "vm", vm ? vm : "", "after", ctl_text(page, "next"));
		int rc;

		if (!request)
			return ctl_usage_error(ctl, "an argument is not UTF-8 text");
		json_decref(cl_steal_ptr(page));
		rc = ctl_call(ctl, request, ANSWER_MS, &page);
		if (rc != CTL_OK)
			return rc;
		json_array_extend(vms, json_object_get(page, "vms"));
		if (!ctl_text(page, "next")[0]) {
			json_object_set(page, "vms", vms);
			*ret_reply = cl_steal_ptr(page);
			return CTL_OK;
		}
	}
	return ctl_error(ctl, CTL_FAILED, "E2BIG",
			 "import source %s lists more than %u pages of VMs", source, PAGES_MAX);
}

/* One cell with a member of each object. */
static void members_add(struct ctl_table *table, const json_t *objects, const char *key)
{
	char text[1024] = "";

	for (size_t i = 0; i < json_array_size(objects); i++) {
		const size_t len = strlen(text);

		(void)snprintf(text + len, sizeof(text) - len, "%s%s", i ? ", " : "",
			       ctl_text(json_array_get(objects, i), key));
	}
	ctl_table_add(table, "%s", text);
}

static void details_show(const json_t *vm)
{
	static const struct {
		const char *list, *heads[4], *keys[4];
		unsigned columns;
	} parts[] = {
		{ "disks", { "DISK", "FILE" }, { "label", "file" }, 2 },
		{ "nics",
		  { "NIC", "NETWORK", "VLAN", "TRUNK" },
		  { "mac", "network", "vlan", "trunk" },
		  4 },
		{ "risks", { "RISK", "BLOCKS", "DETAILS" }, { "code", "blocks", "text" }, 3 },
	};

	for (size_t p = 0; p < CL_ARRAY_LEN(parts); p++) {
		struct ctl_table table = { .heads = parts[p].heads, .columns = parts[p].columns };
		const json_t *rows = json_object_get(vm, parts[p].list);

		if (!json_array_size(rows))
			continue;
		for (size_t i = 0; i < json_array_size(rows); i++)
			for (unsigned c = 0; c < table.columns; c++)
				ctl_table_add(&table, "%s",
					      ctl_text(json_array_get(rows, i), parts[p].keys[c]));
		putchar('\n');
		ctl_table_print(&table, stdout);
	}
}

int ctl_import_source_show(struct ctl *ctl)
{
	static const char *const heads[] = { "ID", "VM", "POWER", "DISKS", "NETWORKS", "RISKS" };
	struct ctl_table table = { .heads = heads, .columns = CL_ARRAY_LEN(heads) };
	json_auto_t *reply = NULL;
	const int rc = ctl_name_arg(ctl, 0)
			       ? ctl_import_source_vms(ctl, ctl->argv[0], ctl->argv[1], &reply)
			       : CTL_USAGE;
	const json_t *vms = json_object_get(reply, "vms");

	if (rc != CTL_OK)
		return rc;
	if (ctl->json)
		return ctl_json(json_incref(reply));
	for (size_t i = 0; i < json_array_size(vms); i++) {
		const json_t *vm = json_array_get(vms, i);

		ctl_table_add(&table, "%s", ctl_text(vm, "id"));
		ctl_table_add(&table, "%s", ctl_text(vm, "path"));
		ctl_table_add(&table, "%s", ctl_text(vm, "power"));
		ctl_table_add(&table, "%.1f GiB", (double)ctl_number(vm, "size_bytes") / (1 << 30));
		members_add(&table, json_object_get(vm, "nics"), "network");
		members_add(&table, json_object_get(vm, "risks"), "code");
	}
	ctl_table_print(&table, stdout);
	if (ctl->argv[1])
		details_show(json_array_get(vms, 0));
	return CTL_OK;
}
