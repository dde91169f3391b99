/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `cluster keys enroll`: gives every node Microsoft's Secure Boot certificates of 2023.  They are
 * recognized by fingerprint, so neither the files' names nor their origin matters.
 */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/system/ipc_qb.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_hex.h"
#include "common/uefi/authorities.h"

#define ASK_MS 60000

/* found maps a certificate's name to its DER in hexadecimal. */
static void file_take(const char *directory, const char *name, json_t *found)
{
	CL_CLEANUP_FREE char *der = NULL, *hex = NULL;
	char path[PATH_MAX];
	struct stat st;
	unsigned id;
	size_t len;

	if (snprintf(path, sizeof(path), "%s/%s", directory, name) >= (int)sizeof(path) ||
	    stat(path, &st) < 0 || !S_ISREG(st.st_mode) ||
	    cd_file_read(path, CL_UEFI_CERTIFICATE_MAX, &der, &len) < 0)
		return;
	id = cl_uefi_authority_of(der, len);
	if (id >= CL_UEFI_AUTHORITIES_2023)
		return;
	hex = cl_hex_text(der, len);
	json_object_set_new(found, cl_uefi_authorities[id].name, json_string(hex));
}

static int directory_read(const struct ctl *ctl, const char *directory, json_t *found)
{
	DIR *dir = opendir(directory);
	const struct dirent *entry;

	if (!dir)
		return ctl_error(
			ctl, CTL_FAILED, "EINVAL",
			"%.300s: %s; expected a directory with the downloaded certificates",
			directory, strerror(errno));
	while ((entry = readdir(dir)))
		file_take(directory, entry->d_name, found);
	(void)closedir(dir);
	for (unsigned id = 0; id < CL_UEFI_AUTHORITIES_2023; id++)
		if (!json_object_get(found, cl_uefi_authorities[id].name))
			return ctl_error(
				ctl, CTL_FAILED, "ENOENT",
				"%.300s lacks the certificate %s: expected a DER file with "
				"SHA-256 %s; nothing was changed",
				directory, cl_uefi_authorities[id].name,
				cl_uefi_authorities[id].sha256);
	return CTL_OK;
}

/* Takes over the request.  A failure is noted, so that the other nodes and VMs are still tried. */
static bool attempt(struct ctl *ctl, json_t *request, const char *name, json_t *failed)
{
	json_auto_t *owned = request, *reply = NULL;
	const int rc = cd_ipc_client_call(ctl->client, owned, ASK_MS, &reply);

	if (rc == 0 && json_is_true(json_object_get(reply, "ok")))
		return true;
	json_array_append_new(
		failed,
		json_sprintf("%s: %s", name, rc < 0 ? strerror(-rc) : ctl_text(reply, "error")));
	return false;
}

static bool node_enroll(struct ctl *ctl, const char *node, const json_t *found, json_t *failed)
{
	bool ok = true;

	for (unsigned id = 0; ok && id < CL_UEFI_AUTHORITIES_2023; id++)
		ok = attempt(ctl,
			     json_pack("{s:s s:s s:O}", "do", "node-keys-add", "name", node, "data",
				       json_object_get(found, cl_uefi_authorities[id].name)),
			     node, failed);
	return ok;
}

static int report(struct ctl *ctl, json_t *nodes, json_t *vms, const json_t *failed)
{
	char text[1024] = "";

	for (size_t i = 0, n = 0; i < json_array_size(failed) && n < sizeof(text); i++)
		n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%s", i ? "; " : "",
				      json_string_value(json_array_get(failed, i)));
	if (text[0])
		return ctl_error(
			ctl, CTL_FAILED, "EIO",
			"enrolled on %zu nodes and in %zu VMs, %zu failed; run the command "
			"again: %s",
			json_array_size(nodes), json_array_size(vms), json_array_size(failed),
			text);
	if (ctl->json)
		return ctl_json(json_pack("{s:b s:O s:O}", "ok", 1, "nodes", nodes, "vms", vms));
	printf("new VMs get Microsoft's 2023 certificates on all %zu nodes\n",
	       json_array_size(nodes));
	for (size_t i = 0; i < json_array_size(vms); i++)
		printf("VM %s has them from its next boot\n",
		       json_string_value(json_array_get(vms, i)));
	return CTL_OK;
}

int ctl_cluster_keys_enroll(struct ctl *ctl)
{
	json_auto_t *found = json_object(), *status = NULL;
	json_auto_t *nodes = json_array(), *vms = json_array(), *failed = json_array();
	const json_t *list;
	int rc = directory_read(ctl, ctl->argv[0], found);

	rc = rc != CTL_OK ? rc : ctl_call(ctl, ctl_request_new("status"), ASK_MS, &status);
	if (rc != CTL_OK)
		return rc;
	list = json_object_get(status, "nodes");
	if (!json_array_size(list))
		return ctl_no_cluster(ctl, json_incref(status));
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *name = ctl_text(json_array_get(list, i), "name");

		if (node_enroll(ctl, name, found, failed))
			json_array_append_new(nodes, json_string(name));
	}
	list = ctl->all ? json_object_get(status, "vms") : NULL;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *vm = json_array_get(list, i);
		const char *name = ctl_text(vm, "name");

		if (json_is_true(json_object_get(vm, "secure_boot")) &&
		    attempt(ctl,
			    json_pack("{s:s s:s s:s}", "do", "vm-keys-change", "name", name,
				      "action", "enroll"),
			    name, failed))
			json_array_append_new(vms, json_string(name));
	}
	return report(ctl, nodes, vms, failed);
}
