/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The import of a VM that was exported with its memory (docs/design/migration.md#saved-exports).
 * The virtual hardware is that of the export's definition, which only clusterd decodes.
 *
 *   copy all files -> `vm-expect` takes the name -> the memory is put in place -> `vm-whole`
 *
 * The VM cannot start before the last step, so a guest never runs on the disks without its memory.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "clusterd/core/vm/settings/field.h"
#include "clusterd/ctl/import/import.h"
#include "clusterd/ctl/transfer.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define QUESTION_MS    60000
#define WITHOUT_MEMORY "; --without-memory imports only the disks"

static const json_t *parts_of(const struct import *im)
{
	return json_object_get(json_object_get(im->vm, "saved_state"), "parts");
}

/* The first option that would change the VM, or NULL. */
static const char *changing_option(const struct import *im)
{
	static const enum core_scope scopes[] = { CORE_SCOPE_VM, CORE_SCOPE_POLICY };
	const struct ctl *g = &im->given;
	const struct {
		const char *name;
		bool given;
	} options[] = {
		{ "firmware", g->firmware != NULL },
		{ "display", g->display },
		{ "no-display", g->no_display },
		{ "disk", g->n_disks != 0 },
		{ "cdrom", g->cdrom || g->drive },
		{ "boot", g->boot != NULL },
		{ "cloud-init", g->cloud_init || g->network_config },
		{ "adapt", g->adapt },
		{ "format", g->format != NULL },
		{ "keep-chain", g->keep_chain },
		{ "warm", g->warm },
	};

	for (size_t i = 0; i < CL_ARRAY_LEN(options); i++)
		if (options[i].given)
			return options[i].name;
	for (size_t i = 0; i < CL_ARRAY_LEN(scopes); i++)
		for (const struct core_field *f = core_fields(scopes[i]); f->tag; f++)
			if (f->option && import_option_given(im, f->option))
				return f->option;
	return NULL;
}

/* As in any import, only the options name networks. */
static int nics_plan(struct import *im)
{
	const json_t *nics = json_object_get(im->vm, "nics");
	struct ctl *ctl = im->ctl;

	if (ctl->n_nets == 1 && !strcmp(ctl->nets[0], "none"))
		ctl->n_nets = 0;
	if (ctl->n_nets > json_array_size(nics))
		return ctl_refuse(ctl, CTL_FAILED, CL_REASON_INVALID,
				  "--net: the saved VM %s has %zu NICs, not %u" WITHOUT_MEMORY,
				  im->name, json_array_size(nics), ctl->n_nets);
	for (size_t i = 0; i < json_array_size(nics) && i < CTL_NETS_MAX; i++) {
		const json_t *nic = json_array_get(nics, i);

		if (i == ctl->n_nets) {
			if (!import_nic_target(ctl, nic, im->nets[i], sizeof(im->nets[i])))
				im->nets[i][0] = '\0';
			ctl->nets[ctl->n_nets++] = im->nets[i];
		}
		if (!cl_name_valid(ctl->nets[i]) || !strcmp(ctl->nets[i], "none"))
			return ctl_refuse(ctl, CTL_FAILED, CL_REASON_INVALID,
					  "the saved VM %s keeps NIC %zu with its settings; name "
					  "only its network, as with --map '%s=NETWORK' or --net "
					  "NETWORK" WITHOUT_MEMORY,
					  im->name, i + 1, import_nic_network(nic));
	}
	return CTL_OK;
}

/* The guest knows the sector size, whether or not a partition table shows it. */
static void sectors_take(struct import *im)
{
	const json_t *disks = json_object_get(im->vm, "disks");

	for (size_t i = 0; i < json_array_size(parts_of(im)); i++) {
		const json_t *part = json_array_get(parts_of(im), i);

		if (ctl_number(part, "sector"))
			json_object_set(json_array_get(disks, (size_t)ctl_number(part, "disk") - 1),
					"sector", json_object_get(part, "sector"));
	}
}

static int file_plan(struct import *im, json_t *part)
{
	const char *kind = ctl_text(part, "format");
	struct import_disk *d = &im->disks[im->n_disks];
	struct stat st;

	*d = (struct import_disk){ .source = part,
				   .plain = true,
				   .size_bytes = (uint64_t)ctl_number(part, "size") };
	import_disk_name(d, im->ctl->volume, im->name, strcmp(kind, "memory") ? im->n_disks : 0,
			 kind);
	im->n_disks++;
	cd_path(d->target, sizeof(d->target), CD_DIR_STORAGE, "%s", d->name);
	if (lstat(d->target, &st) < 0)
		return CTL_OK;
	return ctl_error(im->ctl, CTL_FAILED, "EEXIST",
			 "%s: the file already exists; use another --name", d->name);
}

/* These follow the disks in im->disks, so the memory is the last. */
static int files_plan(struct import *im)
{
	uint64_t needed_bytes = 0, free_bytes = 0;
	int rc = CTL_OK;

	for (size_t i = 0; rc == CTL_OK && i < json_array_size(parts_of(im)); i++) {
		json_t *part = json_array_get(parts_of(im), i);

		if (!ctl_number(part, "disk") && im->n_disks < CL_ARRAY_LEN(im->disks))
			rc = file_plan(im, part);
	}
	for (const struct import_disk *d = im->disks; d < im->disks + im->n_disks; d++)
		needed_bytes += import_disk_is_thin(im, d) ? 0 : d->size_bytes;
	if (rc != CTL_OK || !import_volume_free(im->ctl->volume, &free_bytes) ||
	    needed_bytes <= free_bytes)
		return rc;
	return ctl_error(im->ctl, CTL_FAILED, "ENOSPC",
			 "volume %s: the disks and the memory need %llu MiB, %llu are free",
			 im->ctl->volume, (unsigned long long)(needed_bytes >> 20),
			 (unsigned long long)(free_bytes >> 20));
}

static const char *path_on_volume(const struct import_disk *d)
{
	return strchr(d->name, '/') + 1;
}

static json_t *expect_request(const struct import *im, bool plan)
{
	size_t next_file = json_array_size(json_object_get(im->vm, "disks"));
	json_t *disks = json_array(), *nets = json_array();

	for (size_t i = 0; i + 1 < json_array_size(parts_of(im)); i++) {
		const size_t disk = (size_t)ctl_number(json_array_get(parts_of(im), i), "disk");
		const size_t at = disk ? disk - 1 : next_file++;
		const struct import_disk *d = at < im->n_disks ? &im->disks[at] : NULL;

		if (d)
			json_array_append_new(disks,
					      json_pack("{s:s s:I s:b}", "path", path_on_volume(d),
							"size", (json_int_t)d->size_bytes,
							"sectors_512", d->sectors_512));
	}
	for (unsigned i = 0; i < im->ctl->n_nets; i++)
		json_array_append_new(nets, json_string(im->ctl->nets[i]));
	return json_pack("{s:s s:s s:s s:s s:s* s:o s:o s:b s:b}", "do", "vm-expect", "name",
			 im->name, "entry",
			 ctl_text(json_object_get(im->vm, "saved_state"), "definition"), "volume",
			 im->ctl->volume, "allow", im->ctl->allow, "disks", disks, "nets", nets,
			 "saved", 1, "plan", plan);
}

int import_saved_plan(struct import *im)
{
	const char *option = changing_option(im);
	struct ctl *ctl = im->ctl;
	json_auto_t *reply = NULL;
	int rc = import_outline_set(im);

	if (rc == CTL_OK && option)
		return ctl_refuse(ctl, CTL_FAILED, CL_REASON_INVALID,
				  "--%s: the saved VM %s keeps its hardware and settings; change "
				  "them with `vm set` after the import" WITHOUT_MEMORY,
				  option, im->name);
	if (rc == CTL_OK && import_level(im) < CORE_LEVEL_R5)
		return ctl_refuse(ctl, CTL_FAILED, CL_REASON_LEVEL_TOO_LOW,
				  "VM %s: the import of saved memory needs functional level "
				  "11" WITHOUT_MEMORY,
				  im->name);
	ctl->firmware = import_flag(im->vm, "uefi") ? "uefi" : NULL;
	ctl->display = import_flag(im->vm, "display");
	sectors_take(im);
	rc = rc != CTL_OK ? rc : nics_plan(im);
	rc = rc != CTL_OK ? rc : import_disks_plan(im);
	rc = rc != CTL_OK ? rc : files_plan(im);
	import_line(im, "notes",
		    "the guest continues with the UUID and MAC addresses of the exported VM; do "
		    "not run both on one network");
	if (!im->status)
		import_line(im, "notes", "clusterd does not answer: the saved VM is not checked");
	if (rc != CTL_OK || !im->status)
		return rc;
	return ctl_call(ctl, expect_request(im, true), QUESTION_MS, &reply);
}

/* 0 or -errno. */
static int memory_place(const struct import *im, int volume_fd)
{
	CL_CLEANUP_CLOSE int directory = ctl_transfer_saved_dir_open(volume_fd, im->name);
	char path[CD_PATH_MAX];

	if (directory < 0)
		return -errno;
	(void)snprintf(path, sizeof(path), CD_SAVE_DIR "/%s/" CD_SAVE_NAME, im->name);
	return cl_file_rename(volume_fd, path_on_volume(&im->disks[im->n_disks - 1]), path,
			      CL_FILE_SYNC);
}

static int complete(struct import *im, const char *uuid)
{
	CL_CLEANUP_CLOSE int volume_fd = cd_volume_open(im->ctl->volume);
	const int rc = volume_fd < 0 ? volume_fd : memory_place(im, volume_fd);

	if (rc < 0)
		return ctl_error(im->ctl, CTL_FAILED, "EIO",
				 "volume %s: cannot store the saved state of VM %s: %s",
				 im->ctl->volume, im->name, strerror(-rc));
	return ctl_change(im->ctl, json_pack("{s:s s:s s:s s:b}", "do", "vm-whole", "name",
					     im->name, "uuid", uuid, "saved", 1));
}

static int steps_run(struct import *im)
{
	json_auto_t *status = NULL;
	char error[CORE_TEXT_MAX];
	json_t *vm;
	int rc = ctl_change(im->ctl, expect_request(im, false));

	if (rc != CTL_OK)
		return rc;
	if (ctl_vm_get(im->ctl, im->name, &status, &vm) != CTL_OK) {
		status = NULL;
		return CTL_TIMEOUT;
	}
	rc = complete(im, ctl_text(vm, "uuid"));
	if (rc == CTL_OK || rc == CTL_TIMEOUT)
		return rc;
	/* This also deletes the memory.  The caller removes the disks. */
	(void)ctl_change_quiet(im->ctl,
			       json_pack("{s:s s:s s:s s:b}", "do", "vm-delete", "name", im->name,
					 "uuid", ctl_text(vm, "uuid"), "keep_disks", 1),
			       error, sizeof(error));
	return error[0] ? CTL_TIMEOUT : rc;
}

int import_saved_create(struct import *im)
{
	struct ctl *ctl = im->ctl;
	int rc;

	ctl->silent = true;
	ctl->no_wait = false; /* the second step needs the first */
	rc = steps_run(im);
	if (rc != CTL_OK || ctl->start)
		return rc;
	if (ctl->json)
		return ctl_json(json_pack("{s:b s:b}", "ok", 1, "saved", 1));
	printf("VM %s created and saved; `vm start` continues the guest\n", im->name);
	return CTL_OK;
}
