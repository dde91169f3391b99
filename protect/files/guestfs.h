/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libguestfs, loaded at run time so that neither a build nor a node needs the package. The
 * declarations follow guestfs(3), whose ABI is guaranteed. A process has one handle.
 */
#ifndef PROTECT_FILES_GUESTFS_H
#define PROTECT_FILES_GUESTFS_H

#include <stddef.h>
#include <stdint.h>

struct guestfs_h;

struct pr_guestfs_stat {
	int64_t dev, ino, mode, nlink, uid, gid, rdev, size, blksize, blocks;
	int64_t atime_s, atime_ns, mtime_s, mtime_ns, ctime_s, ctime_ns, spare[6];
};

struct pr_guestfs_stats {
	uint32_t count;
	struct pr_guestfs_stat *list;
};

/* The optional arguments of add_drive_opts. */
enum {
	PR_DRIVE_END = -1,
	PR_DRIVE_READONLY = 0,
	PR_DRIVE_FORMAT = 1,
	PR_DRIVE_PROTOCOL = 5,
	PR_DRIVE_SERVER = 6,
	PR_DRIVE_BLOCKSIZE = 12,
};

/* Result, name, and the arguments after the handle. Failure is -1 or NULL. */
#define PR_GUESTFS_CALLS(CALL)                                                                     \
	CALL(const char *, last_error)                                                             \
	CALL(int, last_errno)                                                                      \
	CALL(void, set_error_handler, void *handler, void *arg)                                    \
	CALL(int, set_recovery_proc, int on)                                                       \
	CALL(int, add_drive_opts, const char *name, ...)                                           \
	CALL(int, launch)                                                                          \
	CALL(int, is_ready)                                                                        \
	CALL(char *, dmesg)                                                                        \
	CALL(char **, list_devices)                                                                \
	CALL(char **, list_partitions)                                                             \
	CALL(char **, list_md_devices)                                                             \
	CALL(char **, list_ldm_volumes)                                                            \
	CALL(char **, lvs)                                                                         \
	CALL(int, vg_activate_all, int on)                                                         \
	CALL(char **, blkid, const char *device)                                                   \
	CALL(char *, vfs_label, const char *device)                                                \
	CALL(int64_t, blockdev_getsize64, const char *device)                                      \
	CALL(int, ntfs_3g_probe, int for_writing, const char *device)                              \
	CALL(int, mount_options, const char *options, const char *device, const char *path)        \
	CALL(int, umount_all)                                                                      \
	CALL(char *, case_sensitive_path, const char *path)                                        \
	CALL(int, ls0, const char *directory, const char *to)                                      \
	CALL(struct pr_guestfs_stat *, lstatns, const char *path)                                  \
	CALL(struct pr_guestfs_stats *, lstatnslist, const char *directory, char *const *names)    \
	CALL(char *, readlink, const char *path)                                                   \
	CALL(char *, pread, const char *path, int len_bytes, int64_t offset, size_t *ret_bytes)

/* NOLINTNEXTLINE(bugprone-macro-parentheses): a declaration */
#define PR_GUESTFS_MEMBER(type, name, ...) type (*name)(struct guestfs_h *, ##__VA_ARGS__);

struct pr_guestfs {
	struct guestfs_h *handle;
	struct guestfs_h *(*create)(void);
	PR_GUESTFS_CALLS(PR_GUESTFS_MEMBER)
};

extern struct pr_guestfs pr_guestfs;

#define GUESTFS(name, ...) pr_guestfs.name(pr_guestfs.handle, ##__VA_ARGS__)
#define PR_STRINGS_AUTO	   __attribute__((cleanup(pr_strings_free)))

/* Fills pr_guestfs, except for the handle. -ENOPKG says what to install. */
int pr_guestfs_load(void);
/* The last call's error as -errno and pr_error. */
int pr_guestfs_fail(void);
/* A list that ends with NULL. */
void pr_strings_free(char ***strings);

#endif
