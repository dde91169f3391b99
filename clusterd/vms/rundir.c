/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Run folders by descriptors; see rundir.h. */
#include "clusterd/vms/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_file.h"

#define UNCOMMITTED "uncommitted-%llu" /* read by csv_seal_commit_check() */
#define DEPTH_MAX 16u /* of what a vmm may have built there when the folder was still its own */

/* A folder of root's that nobody else writes in. */
static int folder_open(int at, const char *name)
{
	CL_CLEANUP_CLOSE int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (st.st_uid != geteuid() || (st.st_mode & 022))
		return -EPERM;
	return cl_steal_fd(&fd);
}

static int parent_open(const char *name)
{
	char path[CD_PATH_MAX];
	int rc;

	cd_path(path, sizeof(path), CD_DIR_RUN, "%s", name);
	rc = cd_path_mkdirs(path, 0711);
	return rc < 0 ? rc : folder_open(AT_FDCWD, path);
}

/* Removes what has the name, of whatever kind; a link is removed, not what it names. */
static int tree_remove(int at, const char *name, unsigned depth)
{
	struct dirent *entry;
	DIR *dir;
	int fd, rc = 0;

	if (unlinkat(at, name, 0) == 0 || errno == ENOENT)
		return 0;
	if (errno != EISDIR && errno != EPERM)
		return -errno;
	if (depth == 0)
		return -ELOOP;
	fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	dir = fdopendir(fd);
	if (!dir) {
		rc = -errno;
		close(fd);
		return rc;
	}
	while (rc == 0 && (errno = 0, entry = readdir(dir)))
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			rc = tree_remove(fd, entry->d_name, depth - 1);
	if (rc == 0 && errno)
		rc = -errno;
	closedir(dir);
	return rc == 0 && unlinkat(at, name, AT_REMOVEDIR) < 0 ? -errno : rc;
}

/* Whoever holds the lock runs there, whatever else we believe. Folders from before there were locks have none. */
static int lock_ask(int parent, const char *name)
{
	CL_CLEANUP_CLOSE int dir =
		openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	CL_CLEANUP_CLOSE int fd = -1;

	if (dir < 0)
		return errno == ENOENT || errno == ENOTDIR || errno == ELOOP ? 0 : -errno;
	fd = openat(dir, "lock", O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT || errno == ELOOP ? 0 : -errno;
	if (flock(fd, LOCK_EX | LOCK_NB) < 0)
		return errno == EWOULDBLOCK ? -EBUSY : -errno;
	return 0;
}

/* RUN/vm/NAME goes to RUN/vm-old/NAME. */
static int retire(int parent, const char *name)
{
	CL_CLEANUP_CLOSE int old = parent_open("vm-old");
	int rc = old < 0 ? old : lock_ask(parent, name);

	if (rc == 0 && faccessat(parent, name, F_OK, AT_SYMLINK_NOFOLLOW) < 0 && errno == ENOENT)
		return 0;
	if (rc == 0)
		rc = tree_remove(old, name, DEPTH_MAX);
	return rc == 0 && renameat(parent, name, old, name) < 0 && errno != ENOENT ? -errno : rc;
}

static int folder_make(int parent, const char *name)
{
	return mkdirat(parent, name, 0700) < 0 ? -errno : folder_open(parent, name);
}

int cd_rundir_make(const char *name)
{
	CL_CLEANUP_CLOSE int parent = parent_open(CD_RUNDIR_NOW);
	int rc = parent < 0 ? parent : retire(parent, name);

	return rc < 0 ? rc : folder_make(parent, name);
}

int cd_rundir_next_make(const char *name)
{
	CL_CLEANUP_CLOSE int next = parent_open(CD_RUNDIR_NEXT);

	return next < 0 ? next : folder_make(next, name);
}

int cd_rundir_next_remove(const char *name)
{
	CL_CLEANUP_CLOSE int next = parent_open(CD_RUNDIR_NEXT);

	return next < 0 ? next : tree_remove(next, name, DEPTH_MAX);
}

int cd_rundir_next_promote(const char *name)
{
	CL_CLEANUP_CLOSE int parent = parent_open(CD_RUNDIR_NOW);
	CL_CLEANUP_CLOSE int next = parent_open(CD_RUNDIR_NEXT);
	int rc = parent < 0 ? parent : next < 0 ? next : retire(parent, name);

	return rc == 0 && renameat(next, name, parent, name) < 0 ? -errno : rc;
}

int cd_rundir_forget(const char *name)
{
	static const char *const parents[] = { CD_RUNDIR_NEXT, "vm-old", CD_RUNDIR_NOW };
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < sizeof(parents) / sizeof(parents[0]); i++) {
		CL_CLEANUP_CLOSE int parent = parent_open(parents[i]);

		rc = parent < 0 ? parent : lock_ask(parent, name);
		if (rc == 0)
			rc = tree_remove(parent, name, DEPTH_MAX);
	}
	return rc;
}

int cd_rundir_held(const char *parent, const char *name)
{
	CL_CLEANUP_CLOSE int fd = parent_open(parent);
	int rc = fd < 0 ? fd : lock_ask(fd, name);

	return rc == -EBUSY ? 1 : rc;
}

pid_t cd_rundir_pid(const char *parent, const char *name)
{
	char text[32];

	(void)cl_attribute_read(text, sizeof(text), "%s/%s/%s/vmm.pid", cd_path_dir(CD_DIR_RUN), parent, name);
	return (pid_t)strtol(text, NULL, 10);
}

int cd_rundir_open(const char *name, const char *file)
{
	CL_CLEANUP_CLOSE int parent = parent_open(CD_RUNDIR_NOW);
	CL_CLEANUP_CLOSE int dir = -1, fd = -1;
	struct stat st;

	if (parent < 0)
		return parent;
	dir = folder_open(parent, name);
	if (dir < 0)
		return dir;
	fd = openat(dir, file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (!S_ISREG(st.st_mode) || st.st_uid != geteuid())
		return -EPERM;
	return cl_steal_fd(&fd);
}

int cd_rundir_log(int dir_fd, const char *file)
{
	int fd = openat(dir_fd, file,
			O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);

	return fd < 0 ? -errno : fd;
}

int cd_rundir_uncommitted_mark(int dir_fd, uint64_t generation)
{
	CL_CLEANUP_CLOSE int fd = -1;
	char file[40];

	snprintf(file, sizeof(file), UNCOMMITTED, (unsigned long long)generation);
	fd = cd_rundir_log(dir_fd, file);
	return fd < 0 ? fd : 0;
}

int cd_rundir_uncommitted_clear(const char *name, uint64_t generation)
{
	char path[CD_PATH_MAX];

	cd_path(path, sizeof(path), CD_DIR_RUN, CD_RUNDIR_NOW "/%s/" UNCOMMITTED, name, (unsigned long long)generation);
	return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
}
