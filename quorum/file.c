/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A witness on a share or on a LUN.  No node holds it exclusively, so nothing is left behind by a node that dies or stands
 * still: each node writes its own slot, and reads after that.  What it needs is that a write that was answered is seen by
 * whoever reads afterwards: hence O_DIRECT and O_DSYNC, and a file that never changes its size.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_wire.h"
#include "quorum/quorum.h"

/* File systems that one node has for itself; a witness there would be another one on each node. */
static const struct {
	long type;
	const char *name;
} local[] = {
	{ 0xef53, "ext4" },   { 0x58465342, "XFS" },	   { 0x9123683e, "btrfs" }, { 0x01021994, "tmpfs" },
	{ 0x4d44, "FAT" },    { 0x794c7630, "overlayfs" }, { 0xf2f52010, "F2FS" },  { 0x2fc12fc1, "ZFS" },
	{ 0x858458f6, "ramfs" },
};

static int fail(char *error, size_t cap_bytes, const char *path, int rc)
{
	snprintf(error, cap_bytes, "%s: %s", path,
		 rc == -ESTALE	? "this is another witness, of this cluster or another" :
		 rc == -EBADMSG ? "this is no whole witness: set a new one" :
				  strerror(-rc));
	return rc;
}

static int write_all(int fd, const uint8_t *data, size_t len_bytes, size_t offset)
{
	ssize_t n = pwrite(fd, data, len_bytes, (off_t)offset);

	return n < 0 ? -errno : (size_t)n == len_bytes ? 0 : -EIO;
}

static int read_at(int fd, uint8_t *data, size_t len_bytes, size_t offset)
{
	ssize_t n = pread(fd, data, len_bytes, (off_t)offset);

	return n < 0 ? -errno : (size_t)n == len_bytes ? 0 : -EBADMSG;
}

static int read_all(int fd, uint8_t *data, size_t len_bytes)
{
	return read_at(fd, data, len_bytes, 0);
}

/* Nobody has written a slot. */
static int image_write(int fd, const struct qrm_name *name)
{
	CL_CLEANUP_FREE uint8_t *image = aligned_alloc(QRM_BLOCK, QRM_IMAGE_BYTES);
	int rc;

	if (!image)
		return -ENOMEM;
	memset(image, 0, QRM_IMAGE_BYTES);
	qrm_header_write(name, image);
	rc = write_all(fd, image, QRM_IMAGE_BYTES, 0);
	return rc == 0 && fsync(fd) < 0 ? -errno : rc;
}

/* ---- on a share ----------------------------------------------------------------------------- */

void qrm_share_path(const struct qrm_name *name, const char *folder, char ret_path[QRM_PATH_MAX])
{
	snprintf(ret_path, QRM_PATH_MAX, "%s/holdfast-witness-%016llx", folder, (unsigned long long)name->id);
}

static int shared_check(const char *folder, char *error, size_t cap_bytes)
{
	struct statfs fs;

	if (statfs(folder, &fs) < 0)
		return fail(error, cap_bytes, folder, -errno);
	for (unsigned i = 0; i < CL_ARRAY_LEN(local); i++) {
		if (fs.f_type != local[i].type)
			continue;
		snprintf(error, cap_bytes,
			 "%s: this is %s, a local file system; expected a directory on a share (NFS, SMB) that "
			 "every node has mounted there", folder, local[i].name);
		return -EXDEV;
	}
	return 0;
}

int qrm_share_make(const struct qrm_name *name, const char *folder, bool local_too, char *error, size_t cap_bytes)
{
	CL_CLEANUP_CLOSE int fd = -1;
	char path[QRM_PATH_MAX];
	const char *problem;
	int rc = local_too ? 0 : shared_check(folder, error, cap_bytes);

	if (rc < 0)
		return rc;
	rc = qrm_mount_check(QRM_MOUNTS, folder, &problem);
	if (rc < 0 || problem) {
		snprintf(error, cap_bytes, "%s: %s%s", folder, problem ? problem : "cannot check the mount options: ",
			 problem ? "" : strerror(-rc));
		return problem ? -EINVAL : rc;
	}
	qrm_share_path(name, folder, path);
	fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_DIRECT | O_DSYNC | O_CLOEXEC, 0600);
	if (fd < 0 && errno == EINVAL) {
		unlink(path);
		snprintf(error, cap_bytes, "%s: this file system cannot read past its cache (O_DIRECT): a witness cannot be there",
			 folder);
		return -EINVAL;
	}
	if (fd < 0)
		return fail(error, cap_bytes, path, -errno);
	rc = image_write(fd, name);
	if (rc < 0) {
		unlink(path);
		return fail(error, cap_bytes, path, rc);
	}
	return 0;
}

void qrm_share_remove(const struct qrm_name *name, const char *folder)
{
	char path[QRM_PATH_MAX];

	qrm_share_path(name, folder, path);
	(void)unlink(path);
}

/* ---- on a LUN ------------------------------------------------------------------------------- */

int qrm_disk_make(const struct qrm_name *name, const char *device, char *error, size_t cap_bytes)
{
	CL_CLEANUP_FREE uint8_t *block = aligned_alloc(QRM_BLOCK, QRM_BLOCK);
	CL_CLEANUP_CLOSE int fd = open(device, O_RDWR | O_EXCL | O_DIRECT | O_DSYNC | O_CLOEXEC);
	int rc = !block ? -ENOMEM : fd < 0 ? -errno : read_all(fd, block, QRM_BLOCK);

	if (rc == 0 && qrm_header_check(name, block) != -EBADMSG)
		rc = -ESTALE;
	if (rc == 0)
		rc = image_write(fd, name);
	return rc < 0 ? fail(error, cap_bytes, device, rc) : 0;
}

int qrm_disk_remove(const struct qrm_name *name, const char *device)
{
	CL_CLEANUP_FREE uint8_t *block = aligned_alloc(QRM_BLOCK, QRM_BLOCK);
	CL_CLEANUP_CLOSE int fd = open(device, O_RDWR | O_DIRECT | O_DSYNC | O_CLOEXEC);
	int rc = !block ? -ENOMEM : fd < 0 ? -errno : read_all(fd, block, QRM_BLOCK);

	if (rc == 0)
		rc = qrm_header_check(name, block);
	if (rc < 0)
		return rc;
	memset(block, 0, QRM_BLOCK);
	return write_all(fd, block, QRM_BLOCK, 0);
}

static size_t place_at(unsigned place)
{
	return QRM_COPY_AT + place * (size_t)QRM_COPY_BYTES;
}

/* What both places have; -ENODATA: the LUN is too small, or not this witness. */
static int copies_look(int fd, const struct qrm_name *name, uint8_t *block, struct qrm_copy copies[QRM_COPY_PLACES])
{
	int rc = read_all(fd, block, QRM_BLOCK);

	if (rc == 0 && qrm_header_check(name, block) != 0)
		rc = -ENODATA;
	for (unsigned i = 0; rc == 0 && i < QRM_COPY_PLACES; i++) {
		rc = read_at(fd, block, QRM_BLOCK, place_at(i));
		if (rc == 0)
			qrm_copy_read(name, block, &copies[i]);
	}
	return rc == -EBADMSG ? -ENODATA : rc;
}

static size_t blocks(size_t len_bytes)
{
	return (len_bytes + QRM_BLOCK - 1) / QRM_BLOCK * QRM_BLOCK;
}

int qrm_disk_copy_put(const struct qrm_name *name, const char *device, const void *bytes, size_t len_bytes)
{
	const size_t all = QRM_BLOCK + blocks(len_bytes);
	CL_CLEANUP_FREE uint8_t *image = all <= QRM_COPY_BYTES ? aligned_alloc(QRM_BLOCK, all) : NULL;
	CL_CLEANUP_CLOSE int fd = open(device, O_RDWR | O_DIRECT | O_DSYNC | O_CLOEXEC);
	struct qrm_copy copies[QRM_COPY_PLACES], copy = { .len_bytes = (uint32_t)len_bytes, .crc = cl_crc32c(0, bytes, len_bytes) };
	unsigned place;
	int rc = fd < 0 ? -errno : !image ? -EFBIG : copies_look(fd, name, image, copies);

	if (rc == 0 && lseek(fd, 0, SEEK_END) < (off_t)place_at(QRM_COPY_PLACES))
		rc = -EFBIG;
	if (rc < 0)
		return rc == -ENODATA ? -EFBIG : rc;
	place = copies[0].number > copies[1].number;
	copy.number = copies[!place].number + 1;
	memset(image, 0, all);
	qrm_copy_write(name, &copy, image);
	memcpy(image + QRM_BLOCK, bytes, len_bytes);
	return write_all(fd, image, all, place_at(place));
}

int qrm_disk_copy_get(const struct qrm_name *name, const char *device, bool older, void **ret_bytes, size_t *ret_len)
{
	CL_CLEANUP_FREE uint8_t *block = aligned_alloc(QRM_BLOCK, QRM_BLOCK);
	CL_CLEANUP_CLOSE int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	struct qrm_copy copies[QRM_COPY_PLACES];
	const struct qrm_copy *copy;
	uint8_t *bytes;
	unsigned place;
	int rc = fd < 0 ? -errno : !block ? -ENOMEM : copies_look(fd, name, block, copies);

	if (rc < 0)
		return rc;
	place = (copies[1].number > copies[0].number) != older;
	copy = &copies[place];
	if (!copy->number)
		return -ENODATA;
	bytes = aligned_alloc(QRM_BLOCK, blocks(copy->len_bytes) + QRM_BLOCK);
	if (!bytes)
		return -ENOMEM;
	rc = read_at(fd, bytes, blocks(copy->len_bytes), place_at(place) + QRM_BLOCK);
	if (rc == 0 && cl_crc32c(0, bytes, copy->len_bytes) != copy->crc)
		rc = -ENODATA;
	if (rc < 0) {
		free(bytes);
		return rc;
	}
	*ret_bytes = bytes;
	*ret_len = copy->len_bytes;
	return 0;
}

/* ---- both ----------------------------------------------------------------------------------- */

/* The name of a device may have become another LUN's: what is not this witness is not written to. */
static int slot_write(int fd, const struct qrm_name *name, uint8_t node, const struct qrm_slot *mine, uint8_t *block)
{
	int rc = read_all(fd, block, qrm_slot_offset(node, QRM_COPIES - 1) + QRM_BLOCK);
	bool both;

	if (rc == 0)
		rc = qrm_header_check(name, block);
	if (rc < 0)
		return rc;
	/*
	 * A write number was skipped, and a torn write would destroy the newest slot.  The other copy alone will not do
	 * either: the skipped write may still arrive there.  So that copy is written first, and then this one.
	 */
	both = qrm_slot_replaces_newest(name, node, mine->counter, block);
	qrm_slot_write(name, node, mine, block);
	if (both)
		rc = write_all(fd, block, QRM_BLOCK, qrm_slot_offset(node, mine->counter + 1));
	return rc < 0 ? rc : write_all(fd, block, QRM_BLOCK, qrm_slot_offset(node, mine->counter));
}

int qrm_exchange(const struct qrm_name *name, const char *path, uint8_t node, const struct qrm_slot *mine,
		 struct qrm_slot ret_slots[CL_NODES_MAX + 1], char *error, size_t cap_bytes)
{
	CL_CLEANUP_FREE uint8_t *image = aligned_alloc(QRM_BLOCK, QRM_IMAGE_BYTES);
	/* Opened each time: one that was removed or replaced is noticed. */
	CL_CLEANUP_CLOSE int fd = open(path, (mine ? O_RDWR | O_DSYNC : O_RDONLY) | O_DIRECT | O_CLOEXEC);
	int rc = !image ? -ENOMEM : fd < 0 ? -errno : 0;

	if (rc == 0 && mine)
		rc = slot_write(fd, name, node, mine, image);
	if (rc == 0)
		rc = read_all(fd, image, QRM_IMAGE_BYTES);
	if (rc == 0)
		rc = qrm_image_read(name, image, QRM_IMAGE_BYTES, ret_slots);
	return rc < 0 ? fail(error, cap_bytes, path, rc) : 0;
}
