/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The confined half of a worker: runs the task's request with the code of the foreground commands.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "clusterd/core/vm/settings/field.h"
#include "clusterd/ctl/import/import.h"
#include "clusterd/ctl/import/source.h"
#include "clusterd/ctl/vm_backup.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/share_table.h"
#include "clusterd/worker/confine.h"
#include "clusterd/tasks/location.h"
#include "common/cl_cleanup.h"
#include "common/cl_spawn.h"

#define WORD_MAX 640

/* Storage for the options that struct ctl borrows. */
struct options {
	char hardware[sizeof(struct ctl_hardware) / sizeof(char *)][WORD_MAX],
		nets[CTL_NETS_MAX][WORD_MAX];
	char user_data[WORD_MAX], network_config[WORD_MAX], shutdown_timeout[24];
};

/* Symbolic links must not lead out of the allowed directories. */
static int locate(const struct ctl *ctl, const char *text, struct cd_task_location *ret)
{
	char real[PATH_MAX], inside[PATH_MAX + 2];
	struct cd_task_location resolved;
	CL_CLEANUP_CLOSE int fd = -1;

	if (!cd_task_location_parse(text, ret))
		return ctl_error(ctl, CTL_FAILED, "EINVAL", "%s: expected %s", text,
				 CD_LOCATION_ALLOWED);
	if (cd_share_is_absent(ret->path))
		return ctl_error(ctl, CTL_FAILED, "ENOTCONN", "%s " CD_SHARE_ABSENT, text);
	if (ret->volume[0]) {
		fd = cd_volume_open(ret->volume);
		if (fd < 0)
			return ctl_error(ctl, CTL_FAILED, "EIO", "cannot open volume %s: %s",
					 ret->volume, strerror(-fd));
	}
	if (!realpath(ret->parent, real))
		return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", ret->parent, strerror(errno));
	(void)snprintf(inside, sizeof(inside), "%s/x", real);
	if (!cd_task_location_parse(inside, &resolved))
		return ctl_error(ctl, CTL_FAILED, "EINVAL", "%s links to %s; expected %s",
				 ret->parent, real, CD_LOCATION_ALLOWED);
	return CTL_OK;
}

static int confine(const struct ctl *ctl, const struct cd_confinement *confinement)
{
	int rc = cd_task_confine(confinement);

	return rc == 0 ? CTL_OK
		       : ctl_error(ctl, CTL_FAILED, "EIO",
				   "cannot confine the worker (Landlock of Linux 5.19 or later is "
				   "required): %s",
				   strerror(-rc));
}

/* The path of a file in memory that holds text until the process ends; NULL for an empty text. */
static const char *memory_file(const char *text, char path[WORD_MAX])
{
	int fd;

	if (!text[0])
		return NULL;
	fd = memfd_create("task", 0);
	if (fd < 0 || cl_write_all(fd, text, strlen(text)) < 0)
		abort();
	(void)snprintf(path, WORD_MAX, "/proc/self/fd/%d", fd);
	return path;
}

/* Appends the member, if it is set, as an option would spell it.  NULL if it is not set. */
static const char *word_add(char word[WORD_MAX], const json_t *object, const char *key,
			    const char *prefix, const char *unit)
{
	size_t len = strlen(word);

	if (ctl_number(object, key))
		(void)snprintf(word + len, WORD_MAX - len, "%s%lld%s", prefix,
			       (long long)ctl_number(object, key), unit);
	else if (ctl_text(object, key)[0] || json_is_true(json_object_get(object, key)))
		(void)snprintf(word + len, WORD_MAX - len, "%s%s", prefix, ctl_text(object, key));
	return word[len] ? word : NULL;
}

static void nic_spell(char word[WORD_MAX], const json_t *nic)
{
	for (const struct core_field *f = core_fields(CORE_SCOPE_NIC); f->tag; f++) {
		char prefix[CTL_WORD_MAX] = "";

		if (f->option)
			(void)snprintf(prefix, sizeof(prefix), ",%s%s", f->option,
				       f->type == CORE_FIELD_BOOL ? "" : "=");
		word_add(word, nic, f->key, prefix, "");
	}
}

#define HARDWARE(tag, member, ...) [tag] = &ctl->hardware.member,

static void hardware_take(struct ctl *ctl, const json_t *request, struct options *options)
{
	const char **const given[] = { CORE_VM_FIELDS(HARDWARE, CORE_FIELD_SKIP) };
	unsigned n = 0;

	for (const struct core_field *f = core_fields(CORE_SCOPE_VM); f->tag; f++) {
		const json_t *value = f->option ? json_object_get(request, f->key) : NULL;
		const char *word;

		if (!value || !f->syntax[0]) /* a flag is no member of ctl->hardware */
			continue;
		if (json_is_boolean(value))
			word = json_is_true(value) ? "on" : "off";
		else
			word = word_add(options->hardware[n++], request, f->key, "",
					f->unit && !strcmp(f->unit, "MiB") ? "M" : "");
		*given[f->tag] = word ? word : f->unset ? f->unset : json_string_value(value);
	}
}

void ctl_import_options_take(struct ctl *ctl, const json_t *request)
{
	static struct options storage;
	struct options *options = &storage;
	const json_t *nets = json_object_get(request, "nets");

	ctl->name = ctl_text(request, "name");
	ctl->volume = ctl_text(request, "volume");
	ctl->format = json_string_value(json_object_get(request, "format"));
	ctl->firmware = json_string_value(json_object_get(request, "firmware"));
	ctl->map = json_string_value(json_object_get(request, "map"));
	ctl->keep_chain = json_is_true(json_object_get(request, "keep_chain"));
	ctl->warm = json_is_true(json_object_get(request, "warm"));
	ctl->adapt = json_is_true(json_object_get(request, "adapt"));
	ctl->thin = json_is_true(json_object_get(request, "thin"));
	ctl->force = json_is_true(json_object_get(request, "force"));
	ctl->display = json_is_true(json_object_get(request, "display"));
	ctl->no_display = json_is_false(json_object_get(request, "display"));
	ctl->from = json_string_value(json_object_get(request, "from"));
	ctl->shutdown = import_flag(request, "shutdown");
	ctl->power_off = import_flag(request, "power_off");
	ctl->keep_snapshots = import_flag(request, "keep_snapshots");
	ctl->abandon = import_flag(request, "abandon");
	ctl->without_memory = import_flag(request, "without_memory");
	if (json_object_get(request, "shutdown_timeout_s")) {
		(void)snprintf(options->shutdown_timeout, sizeof(options->shutdown_timeout), "%lld",
			       ctl_number(request, "shutdown_timeout_s"));
		ctl->shutdown_timeout = options->shutdown_timeout;
	}
	ctl->from_request = true;
	ctl->start = import_flag(request, "start");
	ctl->allow = json_string_value(json_object_get(request, "allow"));
	ctl->task_policy = json_object_get(request, "policy");
	hardware_take(ctl, request, options);
	ctl->cloud_init = memory_file(ctl_text(request, "user_data"), options->user_data);
	ctl->network_config =
		memory_file(ctl_text(request, "network_config"), options->network_config);
	for (size_t i = 0; i < json_array_size(nets) && i < CTL_NETS_MAX; i++) {
		nic_spell(options->nets[i], json_array_get(nets, i));
		ctl->nets[ctl->n_nets++] = options->nets[i];
	}
	if (nets && !ctl->n_nets)
		ctl->nets[ctl->n_nets++] = "none";
}

/* The URL may hold a password, so it stays out of curl's arguments. */
static int download(const struct ctl *ctl, const char *url, const char *file)
{
	CL_CLEANUP_FREE char *text = NULL;
	char config[WORD_MAX];
	const char *const argv[] = { "curl",
				     "-q",
				     "--fail",
				     "--location",
				     "--globoff",
				     "--progress-bar",
				     "--proto",
				     "=http,https",
				     "--connect-timeout",
				     "30",
				     "--speed-time",
				     "300",
				     "--config",
				     config,
				     "--output",
				     file,
				     NULL };

	if (asprintf(&text, "url = \"%s\"\n", url) < 0)
		abort();
	memory_file(text, config);
	/* a message of curl comes first and becomes the result */
	if (ctl_convert(ctl, argv, NULL, 0) < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO",
				 "the download failed; check that curl is installed");
	return CTL_OK;
}

/* Only this process has the network. */
static int download_confined(const struct ctl *ctl, const char *url, const char *directory,
			     const char *file)
{
	const pid_t pid = cl_fork(&(struct cl_spawn){ .keep_fds = true, .death_signal = SIGKILL });
	int rc;

	if (pid == 0) {
		rc = confine(ctl, &(struct cd_confinement){ .writable = { directory },
							    .network = true });
		_exit(rc != CTL_OK ? rc : download(ctl, url, file));
	}
	rc = cl_wait(pid);
	return rc < 0 || rc >= CL_SPAWN_FAILED
		       ? ctl_error(ctl, CTL_FAILED, "EIO", "the download failed")
		       : rc;
}

/* The file keeps its name, whose suffix can tell the format. */
static int url_import(struct ctl *ctl, const char *url, char *directory,
		      const struct cd_confinement *confinement)
{
	static char file[2 * PATH_MAX];
	size_t end = strcspn(url, "?#"), start = end;
	int rc;

	while (url[start - 1] != '/' && url[start - 1] != '@' && end - start < 100)
		start--;
	if (!mkdtemp(directory))
		return ctl_error(ctl, CTL_FAILED, "EIO", "cannot create %s: %s", directory,
				 strerror(errno));
	(void)snprintf(file, sizeof(file), "%s/url-%.*s", directory, (int)(end - start),
		       url + start);
	ctl->argv[0] = file;
	rc = download_confined(ctl, url, directory, file);
	rc = rc != CTL_OK ? rc : confine(ctl, confinement);
	if (rc == CTL_OK)
		rc = ctl_vm_import(ctl);
	(void)unlink(file);
	(void)rmdir(directory);
	return rc;
}

static int import_run(struct ctl *ctl, const json_t *request)
{
	static struct cd_task_location from, scratch;
	const char *source = ctl_text(request, "source");
	const bool remote = json_object_get(request, "from"),
		   url = !remote && cd_task_location_is_url(source);
	struct cd_confinement confinement = {
		.readable = { cd_path_dir(CD_DIR_STORAGE), remote ? import_link_directory()
							   : url  ? NULL
								  : from.parent },
		.writable = { scratch.parent },
		.allow = json_string_value(json_object_get(request, "allow")),
	};
	char pattern[WORD_MAX];
	int rc;

	ctl_import_options_take(ctl, request);
	(void)snprintf(pattern, sizeof(pattern), "%s/.download-XXXXXX", ctl->volume);
	rc = locate(ctl, pattern, &scratch);
	rc = rc != CTL_OK ? rc : import_adapt_prepare(ctl, &confinement);
	ctl->argc = 1;
	ctl->argv[0] = remote ? source : from.path;
	rc = rc != CTL_OK ? rc : import_remote_connect(ctl);
	if (rc == CTL_OK && !url && !remote)
		rc = locate(ctl, source, &from);
	if (rc == CTL_OK && !url)
		rc = confine(ctl, &confinement);
	if (rc != CTL_OK)
		return rc;
	rc = url ? url_import(ctl, source, scratch.path, &confinement) : ctl_vm_import(ctl);
	if (rc == CTL_OK && !ctl->warm && !ctl->abandon && !import_remote_warned())
		printf("VM %s imported\n", ctl_text(request, "name"));
	return rc;
}

int ctl_task_run(struct ctl *ctl, const json_t *request)
{
	static struct cd_task_location to;
	const char *verb = ctl_text(request, "do");
	struct cd_confinement confinement = { .readable = { cd_path_dir(CD_DIR_STORAGE) } };
	int rc;

	if (strcmp(verb, "vm-cloud-init") == 0) {
		confinement.writable[0] = cd_path_dir(CD_DIR_STORAGE);
		rc = confine(ctl, &confinement);
		return rc == CTL_OK ? ctl_task_seed_replace(ctl, request) : rc;
	}
	if (strcmp(verb, "vm-import") == 0)
		return import_run(ctl, request);
	rc = locate(ctl, ctl_text(request, "to"), &to);
	if (rc != CTL_OK)
		return rc;
	ctl->argc = 2;
	ctl->argv[0] = ctl_text(request, "name");
	ctl->argv[1] = to.path;
	ctl->full = json_is_true(json_object_get(request, "full"));
	ctl->with_memory = json_is_true(json_object_get(request, "with_memory"));
	if (strcmp(verb, "vm-backup") == 0)
		return ctl_vm_backup_confined(ctl, to.parent);
	confinement.writable[0] = to.parent;
	rc = confine(ctl, &confinement);
	return rc == CTL_OK ? ctl_vm_export(ctl) : rc;
}
