/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files and locks of a share; see share.h. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "clusterd/shares/share.h"
#include "common/cl_cleanup.h"

#define KEY_PREFIX    "key-"
#define KEY_DIGITS    16
#define LOCK_BASE     (1ull << 62) /* far beyond the data, because SMB locks are mandatory */
#define LOCK_KEY_MASK ((1ull << 56) - 1)

static bool is_remote(const struct statfs *fs)
{
	return fs->f_type == NFS_SUPER_MAGIC || fs->f_type == SMB2_SUPER_MAGIC;
}

/* Refuses links, which the server could point at a local file, and an unmounted mount point. */
static int directory_open(const char *share, bool *ret_remote)
{
	CL_CLEANUP_CLOSE int fd = open(share, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct statfs fs;

	if (fd < 0 || fstatfs(fd, &fs) < 0)
		return -errno;
	*ret_remote = is_remote(&fs);
	if (!*ret_remote && faccessat(fd, CD_MOUNT_LOCAL, F_OK, 0) < 0)
		return -EMEDIUMTYPE;
	return cl_steal_fd(&fd);
}

static int file_open(const char *share, const char *name, int flags)
{
	bool remote = false;
	CL_CLEANUP_CLOSE int directory = directory_open(share, &remote);
	CL_CLEANUP_CLOSE int fd = -1;
	struct stat st;

	if (directory < 0)
		return directory;
	/* Only other clients need direct I/O of the flags, and a local disk has none of single
	 * bytes. */
	if (remote)
		flags |= O_DIRECT;
	fd = openat(directory, name, flags | O_RDWR | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	return S_ISREG(st.st_mode) ? cl_steal_fd(&fd) : -EINVAL;
}

int cd_share_file_open(const char *share, int flags)
{
	return file_open(share, CD_SHARE_FILE, flags | O_DIRECT);
}

/* Readers create the file too: "no such file" may come from the client's cache. */
static int flags_open(const char *share, uint64_t key)
{
	char name[sizeof(KEY_PREFIX) + KEY_DIGITS];

	(void)snprintf(name, sizeof(name), KEY_PREFIX "%016llx", (unsigned long long)key);
	return file_open(share, name, O_CREAT);
}

int cd_share_flags_read(const char *share, uint64_t key)
{
	CL_CLEANUP_CLOSE int fd = flags_open(share, key);
	char bytes[CD_CLAIM_FLAGS] = { 0 };
	int flags = 0;

	if (fd < 0)
		return fd;
	if (pread(fd, bytes, sizeof(bytes), 0) < 0)
		return -errno;
	for (unsigned i = 0; i < CD_CLAIM_FLAGS; i++) {
		if (bytes[i] && bytes[i] != '1')
			return -EBADMSG;
		flags |= (bytes[i] != 0) << i;
	}
	return flags;
}

int cd_share_flag_set(const char *share, uint64_t key, enum cd_claim_flag flag)
{
	CL_CLEANUP_CLOSE int fd = flags_open(share, key);

	if (fd < 0)
		return fd;
	errno = EIO;
	return pwrite(fd, "1", 1, __builtin_ctz(flag)) != 1 || fsync(fd) < 0 ? -errno : 0;
}

int cd_share_lock(int file_fd, uint64_t key, short type)
{
	struct flock lock = { .l_type = type,
			      .l_start = (off_t)(LOCK_BASE | (key & LOCK_KEY_MASK)),
			      .l_len = 1 };

	if (fcntl(file_fd, F_OFD_SETLK, &lock) == 0)
		return 0;
	return errno == EACCES ? -EAGAIN : -errno;
}

/* Takes the lock instead of testing it: only a grant makes a server revoke an expired client's. */
int cd_share_lock_is_free(const char *share, uint64_t key)
{
	CL_CLEANUP_CLOSE int fd = cd_share_file_open(share, 0);
	int rc;

	if (fd < 0)
		return fd;
	rc = cd_share_lock(fd, key, F_RDLCK);
	return rc == -EAGAIN ? 0 : rc < 0 ? rc : 1;
}

int cd_share_keys_each(const char *share, int (*visit)(void *arg, uint64_t key), void *arg)
{
	bool remote = false;
	CL_CLEANUP_CLOSE int directory = directory_open(share, &remote);
	struct dirent **names;
	int n, rc = 0;

	if (directory < 0)
		return directory;
	n = scandirat(directory, ".", &names, NULL, NULL);
	if (n < 0)
		return -errno;
	for (int i = 0; i < n; i++) {
		const char *name = names[i]->d_name, *digits = name + strlen(KEY_PREFIX);

		if (rc == 0 && strncmp(name, KEY_PREFIX, strlen(KEY_PREFIX)) == 0 &&
		    strspn(digits, "0123456789abcdef") == KEY_DIGITS && !digits[KEY_DIGITS])
			rc = visit(arg, strtoull(digits, NULL, 16));
		free(names[i]);
	}
	free(names);
	return rc;
}
