/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `vm export --with-memory`: the saved state and the files that it needs besides the disks, and a
 * manifest (DSP0243 5.1) that ties them to the disks.  See vm_export.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <gnutls/crypto.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "clusterd/core/vm/disk_format.h"
#include "clusterd/ctl/ovf.h"
#include "clusterd/ctl/vm_export.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "common/cl_progress.h"

#define QUESTION_MS  60000
#define PROGRESS_MS  200
#define BLOCK_BYTES  (4u << 20)
#define DIGEST_BYTES 32u

static volatile sig_atomic_t interrupted;

static void on_interrupt(int number)
{
	interrupted = 1;
}

static const char *path_of(const struct ctl_export_memory *m, const char *name, char out[PATH_MAX])
{
	(void)snprintf(out, PATH_MAX, "%.3000s/%.200s", m->directory, name);
	return out;
}

int ctl_export_memory_begin(struct ctl_export_memory *m)
{
	const char *name = ctl_text(m->vm, "name");
	json_auto_t *offer = NULL;
	const int rc = ctl_call(
		m->ctl, json_pack("{s:s s:s s:b}", "do", "vm-offer", "name", name, "saved", 1),
		QUESTION_MS, &offer);

	if (rc != CTL_OK)
		return rc;
	if (ctl_number(offer, "generation") != ctl_number(m->vm, "generation"))
		return ctl_refuse(m->ctl, CTL_FAILED, CL_REASON_STALE | EBUSY,
				  "VM %s was started meanwhile; try again", name);
	m->saved = json_pack("{s:s s:s+ s:[]}", "entry", ctl_text(offer, "entry"), "memory", name,
			     ".memory", "devices");
	m->checksums = json_object();
	m->created = json_array();
	return CTL_OK;
}

/* Hashes all of `from`, and copies it unless `to` is negative.  0 or -errno. */
static int blocks_pass(const struct ctl *ctl, const char *name, int from, int to,
		       gnutls_hash_hd_t hash)
{
	static _Alignas(4096) uint8_t block[BLOCK_BYTES];
	const long began_ms = ctl_now_ms();
	char text[CL_PROGRESS_MAX];
	long shown_ms = began_ms;
	struct stat st;
	int rc = fstat(from, &st) < 0 ? -errno : 0;

	for (uint64_t at = 0; rc == 0 && at < (uint64_t)st.st_size; at += BLOCK_BYTES) {
		const uint64_t left = (uint64_t)st.st_size - at;
		const size_t len = left < BLOCK_BYTES ? (size_t)left : BLOCK_BYTES;

		rc = interrupted ? -EINTR : cl_read_at(from, block, len, at);
		if (rc == 0 && gnutls_hash(hash, block, len) < 0)
			rc = -EIO;
		if (rc == 0 && to >= 0)
			rc = cl_write_at(to, block, len, at);
		if (ctl_now_ms() - shown_ms < PROGRESS_MS)
			continue;
		shown_ms = ctl_now_ms();
		ctl_progress(ctl, "%s %s: %s", to < 0 ? "reading" : "writing", name,
			     cl_progress_text(text, (double)at, (double)st.st_size,
					      (uint64_t)(shown_ms - began_ms)));
	}
	ctl_progress_end(ctl);
	return rc == 0 && to >= 0 && fsync(to) < 0 ? -errno : rc;
}

/* An interrupt ends only the pass, so that the caller can clean up. */
static int file_pass(struct ctl_export_memory *m, const char *name, int from, int to)
{
	const struct sigaction action = { .sa_handler = on_interrupt, .sa_flags = SA_RESTART };
	char hex[2 * DIGEST_BYTES + 1];
	uint8_t digest[DIGEST_BYTES];
	struct sigaction previous;
	gnutls_hash_hd_t hash;
	int rc;

	if (gnutls_hash_init(&hash, GNUTLS_DIG_SHA256) < 0)
		abort();
	(void)sigaction(SIGINT, &action, &previous);
	rc = blocks_pass(m->ctl, name, from, to, hash);
	(void)sigaction(SIGINT, &previous, NULL);
	gnutls_hash_deinit(hash, digest);
	if (rc < 0)
		return ctl_error(m->ctl, CTL_FAILED, rc == -ENOSPC ? "ENOSPC" : "EIO",
				 "%.300s/%s: %s; the export was discarded", m->directory, name,
				 strerror(-rc));
	cd_hex_encode(digest, sizeof(digest), hex);
	json_object_set_new(m->checksums, name, json_string(hex));
	return CTL_OK;
}

/* A descriptor, or -1 after showing the error. */
static int file_create(struct ctl_export_memory *m, const char *name)
{
	char path[PATH_MAX];
	const int fd = open(path_of(m, name, path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0)
		(void)ctl_error(m->ctl, CTL_FAILED, errno == EEXIST ? "EEXIST" : "EIO",
				"%.300s: %s", path, strerror(errno));
	else
		json_array_append_new(m->created, json_string(name));
	return fd;
}

static int file_copy(struct ctl_export_memory *m, const char *source, const char *name)
{
	CL_CLEANUP_CLOSE int from = open(source, O_RDONLY | O_CLOEXEC), to = -1;

	if (from < 0)
		return ctl_error(m->ctl, CTL_FAILED, "EIO", "%.300s: %s; the export was discarded",
				 source, strerror(errno));
	to = file_create(m, name);
	return to < 0 ? CTL_FAILED : file_pass(m, name, from, to);
}

int ctl_export_checksum_add(struct ctl_export_memory *m, const char *name)
{
	char path[PATH_MAX];
	CL_CLEANUP_CLOSE int fd = open(path_of(m, name, path), O_RDONLY | O_CLOEXEC);

	return fd < 0 ? ctl_error(m->ctl, CTL_FAILED, "EIO", "%.300s: %s", path, strerror(errno))
		      : file_pass(m, name, fd, -1);
}

/* What the guest sees; 0: not known.  An image with other sectors than 512 is not exported. */
static json_int_t sector_bytes(const struct ctl_export_memory *m, const json_t *disk)
{
	const json_t *volume =
		ctl_find(json_object_get(m->status, "volumes"), "name", ctl_text(disk, "volume"));

	if (json_is_true(json_object_get(disk, "sectors_512")) ||
	    core_disk_format(ctl_text(disk, "path")) != CORE_DISK_FORMAT_RAW)
		return 512;
	return ctl_number(json_object_get(volume, "local"), "block_bytes");
}

static int device_add(struct ctl_export_memory *m, const json_t *disk, size_t number)
{
	const char *kind = json_is_true(json_object_get(disk, "cdrom")) ? "iso" : "nvram";
	json_t *devices = json_object_get(m->saved, "devices");
	char source[PATH_MAX], name[CTL_OVF_NAME_MAX];

	for (unsigned n = 0; ctl_ovf_source(m->vm, n); n++) {
		if (ctl_ovf_source(m->vm, n) != disk)
			continue;
		json_array_append_new(devices, json_pack("{s:i s:I}", "disk", (int)n + 1, "sector",
							 sector_bytes(m, disk)));
		return CTL_OK;
	}
	(void)snprintf(name, sizeof(name), "%.63s-device%zu.%s", ctl_text(m->vm, "name"), number,
		       kind);
	json_array_append_new(devices, json_pack("{s:s s:s}", "kind", kind, "file", name));
	cd_path(source, sizeof(source), CD_DIR_STORAGE, "%s/%s", ctl_text(disk, "volume"),
		ctl_text(disk, "path"));
	return file_copy(m, source, name);
}

int ctl_export_memory_copy(struct ctl_export_memory *m)
{
	const json_t *disks = json_object_get(m->vm, "disks");
	const char *volume = ctl_text(json_array_get(disks, 0), "volume");
	char source[PATH_MAX];
	int rc = CTL_OK;

	for (size_t i = 0; rc == CTL_OK && i < json_array_size(disks); i++)
		rc = device_add(m, json_array_get(disks, i), i + 1);
	if (rc != CTL_OK)
		return rc;
	cd_path(source, sizeof(source), CD_DIR_STORAGE, "%s/" CD_SAVE_DIR "/%s/" CD_SAVE_PART,
		volume, ctl_text(m->vm, "name"));
	if (access(source, F_OK) < 0)
		*strrchr(source, '.') = '\0';
	return file_copy(m, source, ctl_text(m->saved, "memory"));
}

int ctl_export_manifest_write(struct ctl_export_memory *m)
{
	CL_CLEANUP_CLOSE int fd = -1;
	char name[CTL_OVF_NAME_MAX];
	const char *file;
	bool written = true;
	json_t *hex;

	(void)snprintf(name, sizeof(name), "%.63s.mf", ctl_text(m->vm, "name"));
	fd = file_create(m, name);
	if (fd < 0)
		return CTL_FAILED;
	json_object_foreach(m->checksums, file, hex)
	{
		written &= dprintf(fd, "SHA256(%s)= %s\n", file, json_string_value(hex)) > 0;
	}
	if (written && fsync(fd) == 0)
		return CTL_OK;
	return ctl_error(m->ctl, CTL_FAILED, "EIO", "%.300s/%s: %s", m->directory, name,
			 strerror(errno));
}

void ctl_export_memory_end(struct ctl_export_memory *m, bool failed)
{
	char path[PATH_MAX];

	for (size_t i = 0; failed && i < json_array_size(m->created); i++)
		(void)unlink(path_of(m, json_string_value(json_array_get(m->created, i)), path));
	json_decref(m->saved);
	json_decref(m->checksums);
	json_decref(m->created);
}
