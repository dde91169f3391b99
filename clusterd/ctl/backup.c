/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `backup` and `restore`: the cluster's configuration with its CA, in one file that a passphrase opens (docs/formats/backup.md).
 * A restore makes a cluster of one node, restores the rights, takes over the volumes that it finds, and imports the rest, resources last;
 * run again, it goes on with what was not there.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "clusterd/worker/backup_document.h"
#include "clusterd/config/config_json.h"
#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/protect/protect.h"
#include "clusterd/ctl/restore_rights.h"
#include "clusterd/core/protect/syntax.h"
#include "clusterd/ctl/text_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/sealed_gnutls.h"
#include "common/cl_cleanup.h"

#define QUESTION_MS    30000
#define FILE_MAX_BYTES (2u << 20)
#define PASSPHRASE_MIN 12u
#define PASSPHRASE_MAX 256u

/* ---- the passphrase ------------------------------------------------------------------------- */

static bool line_ask(const char *prompt, char out[PASSPHRASE_MAX])
{
	struct termios before, silent;
	bool got;

	if (!isatty(0) || tcgetattr(0, &before) < 0)
		return false;
	silent = before;
	silent.c_lflag &= (tcflag_t)~ECHO;
	fputs(prompt, stderr);
	tcsetattr(0, TCSAFLUSH, &silent);
	got = fgets(out, (int)PASSPHRASE_MAX, stdin) != NULL;
	tcsetattr(0, TCSAFLUSH, &before);
	fputc('\n', stderr);
	out[strcspn(out, "\n")] = '\0';
	return got;
}

/*
 * The first line of the file.  verbatim (may be NULL) gets that line undecoded, with its BOM and CR: backups of functional
 * level 8 and below are sealed with those bytes.
 */
static int passphrase_file_read(const char *path, char out[PASSPHRASE_MAX], char *verbatim)
{
	char *data, *text;
	size_t file_bytes, len_bytes;
	int rc = cd_file_read(path, 4 * PASSPHRASE_MAX, &data, &file_bytes);

	if (rc < 0)
		return rc;
	rc = ctl_text_decode(data, file_bytes, &text, &len_bytes);
	if (rc == -EILSEQ) { /* random bytes */
		text = strdup(data);
		rc = text ? 0 : -ENOMEM;
	}
	if (rc == 0) {
		if ((size_t)snprintf(out, PASSPHRASE_MAX, "%.*s", (int)strcspn(text, "\n"), text) >= PASSPHRASE_MAX)
			rc = -EFBIG;
		cl_secret_free(text);
	}
	if (verbatim && file_bytes < PASSPHRASE_MAX) {
		snprintf(verbatim, PASSPHRASE_MAX, "%.*s", (int)strcspn(data, "\n"), data);
		rc = rc == -EFBIG ? 0 : rc;
	}
	explicit_bzero(data, file_bytes);
	free(data);
	return rc;
}

static int passphrase_get(const struct ctl *ctl, bool twice, char out[PASSPHRASE_MAX], char *verbatim)
{
	char again[PASSPHRASE_MAX] = "";
	int rc;

	if (ctl->passphrase_file) {
		rc = passphrase_file_read(ctl->passphrase_file, out, verbatim);
		if (rc < 0)
			return ctl_error(ctl, CTL_USAGE, "EINVAL", "%s: %s", ctl->passphrase_file, strerror(-rc));
		ctl_secret_warn(ctl->passphrase_file, 1, out, strlen(out));
	} else if (!line_ask("passphrase: ", out) || (twice && !line_ask("repeat passphrase: ", again))) {
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "there is no terminal to ask for the passphrase: --passphrase-file FILE");
	} else if (twice && strcmp(out, again) != 0) {
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "the passphrases do not match; nothing was written");
	}
	explicit_bzero(again, sizeof(again));
	if (twice && strlen(out) < PASSPHRASE_MIN)
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "the passphrase has %zu characters; the minimum is %u", strlen(out),
				 PASSPHRASE_MIN);
	return CTL_OK;
}

/* ---- backup --------------------------------------------------------------------------------- */

static int backup_write(const struct ctl *ctl, const char *passphrase, const json_t *backup)
{
	char *text = json_dumps(backup, JSON_COMPACT);
	void *data = NULL;
	size_t len = 0;
	int rc = text ? cd_seal(passphrase, text, &data, &len) : -ENOMEM;

	cl_secret_free(text);
	if (rc == 0)
		rc = cd_file_write(ctl->argv[0], 0600, data, len);
	free(data);
	if (rc < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", ctl->argv[0], strerror(-rc));
	if (ctl->json)
		return ctl_json(json_pack("{s:b s:s s:I}", "ok", 1, "file", ctl->argv[0], "bytes", (json_int_t)len));
	printf("%s has the configuration and the CA: store the passphrase separately\n", ctl->argv[0]);
	return CTL_OK;
}

int ctl_backup(struct ctl *ctl)
{
	json_auto_t *exported = NULL, *status = NULL, *notify = NULL, *roles = NULL, *totp = NULL, *backup = NULL;
	char passphrase[PASSPHRASE_MAX], error[512];
	int rc = passphrase_get(ctl, true, passphrase, NULL);

	if (rc == CTL_OK)
		rc = ctl_call(ctl, ctl_request_new("config-export"), QUESTION_MS, &exported);
	if (rc == CTL_OK)
		rc = ctl_call(ctl, ctl_request_new("status"), QUESTION_MS, &status);
	if (rc == CTL_OK)
		rc = ctl_call(ctl, ctl_request_new("notify-list"), QUESTION_MS, &notify);
	if (rc == CTL_OK)
		rc = ctl_call(ctl, ctl_request_new("role-list"), QUESTION_MS, &roles);
	if (rc == CTL_OK)
		rc = ctl_call(ctl, ctl_request_new("totp-list"), QUESTION_MS, &totp);
	if (rc == CTL_OK) {
		backup = cd_backup_document(&(struct cd_backup_sources){ exported, status, notify, roles, totp }, true, error, sizeof(error));
		rc = backup ? backup_write(ctl, passphrase, backup) : ctl_error(ctl, CTL_FAILED, "ENOKEY", "%s", error);
	}
	explicit_bzero(passphrase, sizeof(passphrase));
	return rc;
}

/* ---- restore -------------------------------------------------------------------------------- */

static int backup_read(const struct ctl *ctl, json_t **ret_backup)
{
	char passphrase[PASSPHRASE_MAX], verbatim[PASSPHRASE_MAX] = "", *data = NULL, *text = NULL;
	size_t len;
	int rc = cd_file_read(ctl->argv[0], FILE_MAX_BYTES, &data, &len);

	if (rc < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", ctl->argv[0], strerror(-rc));
	rc = passphrase_get(ctl, false, passphrase, verbatim);
	if (rc == CTL_OK) {
		rc = cd_unseal(passphrase, data, len, &text);
		if (rc == -EACCES && verbatim[0] && strcmp(verbatim, passphrase) != 0)
			rc = cd_unseal(verbatim, data, len, &text);
		if (rc < 0)
			rc = ctl_error(ctl, CTL_FAILED, "EBADMSG", "%s: %s", ctl->argv[0],
				       rc == -EACCES	 ? "wrong passphrase, or the file is damaged" :
				       rc == -EOPNOTSUPP ? "written by a later release" :
							   "not a backup file");
	}
	free(data);
	explicit_bzero(verbatim, sizeof(verbatim));
	explicit_bzero(passphrase, sizeof(passphrase));
	if (rc != CTL_OK)
		return rc;
	*ret_backup = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
	cl_secret_free(text);
	return *ret_backup ? CTL_OK : ctl_error(ctl, CTL_FAILED, "EBADMSG", "%s: not a backup file", ctl->argv[0]);
}

/* Until this node is up; *ret_status is ours. */
static int up_wait(struct ctl *ctl, json_t **ret_status)
{
	long end = ctl_now_ms() + ctl->timeout_s * 1000;

	while (ctl_now_ms() < end) {
		const json_t *node;
		size_t i;
		int rc = ctl_call(ctl, ctl_request_new("status"), QUESTION_MS, ret_status);

		if (rc != CTL_OK)
			return rc;
		json_array_foreach(json_object_get(*ret_status, "nodes"), i, node)
			if (json_is_true(json_object_get(node, "self")) && strcmp(ctl_text(node, "state"), "up") == 0)
				return CTL_OK;
		json_decref(*ret_status);
		*ret_status = NULL;
		poll(NULL, 0, 200);
	}
	return ctl_error(ctl, CTL_TIMEOUT, "ETIMEDOUT", "this node is not up after %ld s; run this again", ctl->timeout_s);
}

/* This node becomes the only one of that cluster, unless it is in it already. */
static int cluster_make(struct ctl *ctl, const json_t *backup, json_t **ret_status)
{
	const json_t *cluster = json_object_get(json_object_get(backup, "config"), "cluster");
	const char *uuid = ctl_text(cluster, "uuid");
	json_t *reply = NULL, *status = NULL;
	int rc = ctl_call(ctl, ctl_request_new("status"), QUESTION_MS, &status);

	if (rc != CTL_OK)
		return rc;
	if (strcmp(ctl_text(status, "state"), "not-in-cluster") == 0) {
		ctl_progress(ctl, "cluster %s ...", ctl_text(cluster, "name"));
		rc = ctl_call(ctl,
			      json_pack("{s:s s:s s:s* s:O s:{s:s s:O* s:O*}}", "do", "cluster-create", "name", ctl_text(cluster, "name"),
					"address", ctl->address, "token_ms", json_object_get(backup, "token_ms"), "restore", "uuid", uuid,
					"ca", json_object_get(backup, "ca"), "ca_key", json_object_get(backup, "ca_key")),
			      (int)(ctl->timeout_s * 1000), &reply);
	} else if (strcmp(ctl_text(status, "uuid"), uuid) != 0) {
		rc = ctl_error(ctl, CTL_FAILED, "EEXIST", "this node is in cluster %s, but the backup is of another cluster: restore on a fresh node",
			       ctl_text(status, "cluster"));
	}
	json_decref(reply);
	json_decref(status);
	return rc == CTL_OK ? up_wait(ctl, ret_status) : rc;
}

/* Lines for people: which volumes are missing, and why. */
static void volumes_take(struct ctl *ctl, const json_t *config, json_t *volumes, json_t *missing)
{
	const json_t *volume;
	size_t i;

	json_array_foreach(json_object_get(config, "volumes"), i, volume) {
		const char *name = ctl_text(volume, "name");
		const bool raw = json_is_true(json_object_get(volume, "pass_through"));
		char error[512];

		if (ctl_find(volumes, "name", name))
			continue;
		ctl_progress(ctl, "volume %s ...", name);
		ctl_change_quiet(ctl,
			   json_pack("{s:s s:s s:s s:s s:b s:b}", "do", "volume-add", "name", name,
				     ctl_text(volume, "lun")[0] == '/' ? "share" : "lun", ctl_text(volume, "lun"), "uuid",
				     raw ? "" : ctl_text(volume, "uuid"), "force", ctl->force, "pass_through", raw),
			   error, sizeof(error));
		if (error[0])
			json_array_append_new(missing, json_sprintf("volume %s: %s", name, error));
		else
			json_array_append(volumes, (json_t *)volume);
	}
}

/* Nodes that are not back yet cannot be named. */
static void owners_cut(json_t *policy, const char *key, const json_t *nodes)
{
	json_t *list = json_object_get(policy, key);

	for (size_t i = json_array_size(list); i > 0; i--)
		if (!ctl_find(nodes, "name", json_string_value(json_array_get(list, i - 1))))
			json_array_remove(list, i - 1);
}

/* The settings, and the VMs whose volumes are there. */
static json_t *rest_make(const json_t *config, const json_t *volumes, const json_t *status, json_t *missing)
{
	const json_t *nodes = json_object_get(status, "nodes");
	json_t *vms = json_array(), *vm, *disk;
	size_t i, d;

	json_array_foreach(json_object_get(config, "vms"), i, vm) {
		json_t *copy = json_deep_copy(vm);
		const char *lacks = NULL;

		json_array_foreach(json_object_get(vm, "disks"), d, disk)
			if (!ctl_find(volumes, "name", ctl_text(disk, "volume")))
				lacks = ctl_text(disk, "volume");
		owners_cut(json_object_get(copy, "policy"), "preferred", nodes);
		owners_cut(json_object_get(copy, "policy"), "possible", nodes);
		/* Tags are rights, and those of an existing VM are newer. */
		if (ctl_find(json_object_get(status, "vms"), "name", ctl_text(vm, "name")))
			json_object_del(json_object_get(copy, "policy"), "tags");
		if (lacks)
			json_array_append_new(missing, json_sprintf("VM %s: needs volume %s", ctl_text(vm, "name"), lacks));
		else
			json_array_append(vms, copy);
		json_decref(copy);
	}
	return json_pack("{s:s s:i s:{s:O} s:o s:O* s:O*}", "format", CD_CONFIG_FORMAT, "version", CD_CONFIG_VERSION, "cluster", "settings",
			 json_object_get(json_object_get(config, "cluster"), "settings"), "vms", vms, "networking", json_object_get(config, "networking"),
			 "protection", json_object_get(config, "protection"));
}

static void by_hand(const json_t *config, const json_t *nodes, json_t *missing)
{
	const json_t *item;
	size_t i;

	json_array_foreach(json_object_get(config, "nodes"), i, item)
		if (!ctl_find(nodes, "name", ctl_text(item, "name")))
			json_array_append_new(missing, json_sprintf("node %s: add the node with `cluster join`", ctl_text(item, "name")));
	json_array_foreach(json_object_get(config, "networking"), i, item)
		if (ctl_text(json_object_get(item, "settings"), "user")[0])
			json_array_append_new(missing, json_sprintf("%s %s: a backup has no password; if `%s list` lacks it, use `%s set`", ctl_text(item, "kind"),
								    ctl_text(item, "name"), ctl_text(item, "kind"), ctl_text(item, "kind")));
	json_array_foreach(json_object_get(config, "fence_devices"), i, item)
		json_array_append_new(missing, json_sprintf("fence device %s: add the device and its secrets with `fence device add`", ctl_text(item, "name")));
}

/* What the document only names, unless the cluster has such a thing by now. */
static void rest_by_hand(struct ctl *ctl, const json_t *backup, const json_t *status, json_t *missing)
{
	const json_t *witness = json_object_get(backup, "witness"), *item;
	json_t *notify = NULL;
	size_t i;

	if (json_is_object(witness) && !json_is_object(json_object_get(status, "witness")))
		json_array_append_new(missing, json_sprintf("the witness: `witness set %s %s`", ctl_text(witness, "kind"), ctl_text(witness, "place")));
	json_array_foreach(json_object_get(backup, "omitted_resources"), i, item)
		if (json_is_string(item) && !ctl_find(json_object_get(status, "resources"), "name", json_string_value(item)))
			json_array_append_new(missing, json_sprintf("resource %s: add the resource again; an unencrypted target has no resources", json_string_value(item)));
	(void)ctl_ask(ctl, ctl_request_new("notify-list"), QUESTION_MS, &notify);
	if (!json_array_size(json_object_get(notify, "receivers")))
		json_array_foreach(json_object_get(backup, "receivers"), i, item)
			json_array_append_new(missing, json_sprintf("notification recipient: `notify add %s --level %s`", ctl_text(item, "to"), ctl_text(item, "level")));
	json_decref(notify);
}

static int result_show(const struct ctl *ctl, const char *point, const char *rest, size_t resources, json_t *missing)
{
	char text[300];
	size_t i;
	json_t *line;

	snprintf(text, sizeof(text), "%s, %zu resources created%s%s", rest, resources, point[0] ? ", from point " : "", point);
	ctl_progress_end(ctl);
	if (ctl->json)
		return ctl_json(json_pack("{s:b s:s s:o}", "ok", 1, "text", text, "missing", missing));
	printf("restored: %s\n", text);
	json_array_foreach(missing, i, line)
		printf("  not yet: %s\n", json_string_value(line));
	if (json_array_size(missing))
		printf("repeat the restore%s%s when the missing nodes and volumes are available\n", point[0] ? " with --point " : "", point);
	json_decref(missing);
	return CTL_OK;
}

int ctl_restore(struct ctl *ctl)
{
	json_t *backup = NULL, *status = NULL, *reply = NULL, *missing, *volumes;
	const json_t *config, *nodes;
	size_t resources = 0;
	json_auto_t *access = NULL;
	int rc;

	if (!ctl->argc == !ctl->location || (ctl->argc && (ctl->point || ctl->as_of)))
		return ctl_usage_error(ctl, "expected either FILE, or --location with its options");
	rc = ctl->location ? ctl_configuration_fetch(ctl, &access, &backup) : backup_read(ctl, &backup);
	if (rc == CTL_OK)
		rc = cluster_make(ctl, backup, &status);
	missing = json_array();
	if (rc == CTL_OK)
		rc = ctl_restore_rights(ctl, &(struct ctl_rights_restore){
			.backup = backup, .missing = missing, .authentic = !ctl->location || core_repository_location(ctl->location),
			.in_use = json_array_size(json_object_get(status, "volumes")) || json_array_size(json_object_get(status, "vms")) });
	if (rc != CTL_OK) {
		json_decref(missing);
		json_decref(status);
		json_decref(backup);
		return rc;
	}
	config = json_object_get(backup, "config");
	nodes = json_object_get(status, "nodes");
	volumes = json_copy(json_object_get(status, "volumes"));
	volumes_take(ctl, config, volumes, missing);
	rc = ctl_call(ctl, json_pack("{s:s s:b s:o}", "do", "config-import", "restore", 1, "config", rest_make(config, volumes, status, missing)),
		      (int)(ctl->timeout_s * 1000), &reply);
	json_array_extend(missing, json_object_get(reply, "warnings"));
	if (rc == CTL_OK)
		ctl_configuration_key_supply(ctl, access, missing);
	by_hand(config, nodes, missing);
	rest_by_hand(ctl, backup, status, missing);
	if (rc == CTL_OK && json_array_size(json_object_get(reply, "problems"))) {
		const json_t *problem = json_array_get(json_object_get(reply, "problems"), 0);

		rc = ctl_error(ctl, CTL_FAILED, "EINVAL", "the VMs and settings were not restored: %s: %s", ctl_text(problem, "path"),
			       ctl_text(problem, "text"));
	}
	if (rc == CTL_OK)
		rc = ctl_restore_resources(ctl, config, nodes, missing, &resources);
	if (rc == CTL_OK)
		rc = result_show(ctl, ctl_text(backup, "point"), ctl_text(reply, "text"), resources, missing);
	else
		json_decref(missing);
	json_decref(volumes);
	json_decref(reply);
	json_decref(status);
	json_decref(backup);
	return rc;
}
