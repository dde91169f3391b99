/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See confine.h.  A VM description can name any file as a disk, including a LUN or a private key.
 */
#include "clusterd/tasks/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/landlock.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_types.h"

#define FS(right)   LANDLOCK_ACCESS_FS_##right
#define FS_TRUNCATE (1ull << 14) /* ABI 3; missing from older headers */
#define READ	    (FS(READ_FILE) | FS(READ_DIR))
#define RUN	    (READ | FS(EXECUTE))
#define TIDY	    (FS(MAKE_DIR) | FS(REMOVE_DIR) | FS(REMOVE_FILE))
#define WRITE	    (READ | TIDY | FS(WRITE_FILE) | FS(MAKE_REG) | FS(REFER) | FS_TRUNCATE)

/* ABI 6; missing from older headers.  An older kernel accepts the members that are zero. */
#define SCOPE_ABSTRACT_SOCKETS (1ull << 0)
#define SCOPE_SIGNALS	       (1ull << 1)
struct ruleset_attr {
	uint64_t handled_access_fs, handled_access_net, scoped;
};

/* Makes the file behind fd visible at `path` again, if a mount has covered it. */
static int uncover(int fd, char *path)
{
	char source[32], *slash = strrchr(path, '/');

	if (fd < 0 || !slash || access(path, F_OK) == 0)
		return 0;
	*slash = '\0';
	(void)cd_path_mkdirs(path, 0700);
	*slash = '/';
	(void)snprintf(source, sizeof(source), "/proc/self/fd/%d", fd);
	return mknod(path, S_IFREG | 0600, 0) < 0 || mount(source, path, NULL, MS_BIND, NULL) < 0
		       ? -errno
		       : 0;
}

static int cover(const char *directory)
{
	return mount("tmpfs", directory, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "size=64k") < 0
		       ? -errno
		       : 0;
}

int cd_task_sockets_hide(const char *vm)
{
	CL_CLEANUP_CLOSE int resolver_fd = -1, vmm_fd = -1;
	char resolver[PATH_MAX] = "", vmm[CD_PATH_MAX] = "";
	int rc;

	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
		return -errno;
	if (realpath("/etc/resolv.conf", resolver)) /* often a link into /run */
		resolver_fd = open(resolver, O_PATH | O_CLOEXEC);
	if (vm) {
		cd_path(vmm, sizeof(vmm), CD_DIR_RUN, "vm/%s/control.sock", vm);
		vmm_fd = open(vmm, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	}
	rc = cover(cd_path_dir(CD_DIR_RUN));
	rc = rc < 0 ? rc : cover("/run");
	rc = rc < 0 ? rc : uncover(resolver_fd, resolver);
	return rc < 0 ? rc : uncover(vmm_fd, vmm);
}

static int allow(int ruleset, const char *path, uint64_t access)
{
	CL_CLEANUP_CLOSE int fd = open(path, O_PATH | O_CLOEXEC);
	struct landlock_path_beneath_attr rule = { .allowed_access = access, .parent_fd = fd };

	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	return syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0) < 0
		       ? -errno
		       : 0;
}

/* A vmm's socket and a VM's files belong to other users. */
static int capabilities_drop(void)
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct data[2] = { 0 };

	data[0].effective = data[0].permitted = 1u << CAP_DAC_OVERRIDE;
	return syscall(SYS_capset, &header, data) < 0 ? -errno : 0;
}

int cd_task_confine(const char *readable, const char *writable)
{
	const struct {
		const char *path;
		uint64_t access;
	} rules[] = {
		{ "/usr", RUN },
		{ "/lib", RUN },
		{ "/lib64", RUN },
		{ HF_LIBEXECDIR, RUN },
		{ "/etc/ld.so.cache", FS(READ_FILE) },
		{ "/etc/localtime", FS(READ_FILE) },
		{ "/etc/hosts", FS(READ_FILE) },
		{ "/etc/resolv.conf", FS(READ_FILE) },
		{ "/etc/nsswitch.conf", FS(READ_FILE) },
		{ "/etc/ssl/openssl.cnf", FS(READ_FILE) },
		{ "/etc/ssl/certs", READ },
		{ "/etc/gnutls", READ },
		{ "/dev/null", FS(READ_FILE) | FS(WRITE_FILE) },
		{ "/dev/urandom", FS(READ_FILE) },
		{ "/tmp", TIDY | FS(MAKE_SOCK) }, /* libnbd's socket for qemu-nbd */
		{ cd_path_dir(CD_DIR_STORAGE), READ },
		{ readable, READ },
		{ writable, WRITE },
	};
	long abi = syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
	struct ruleset_attr attr = {
		.handled_access_fs = (FS_TRUNCATE - 1) | (abi >= 3 ? FS_TRUNCATE : 0),
		.scoped = abi >= 6 ? SCOPE_ABSTRACT_SOCKETS | SCOPE_SIGNALS : 0,
	};
	CL_CLEANUP_CLOSE int ruleset =
		(int)syscall(SYS_landlock_create_ruleset, &attr, sizeof(attr), 0);
	int rc = ruleset < 0 ? -errno : 0;

	for (size_t i = 0; rc == 0 && i < CL_ARRAY_LEN(rules); i++)
		if (rules[i].path)
			rc = allow(ruleset, rules[i].path,
				   rules[i].access & attr.handled_access_fs);
	if (rc < 0)
		return rc;
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
	    syscall(SYS_landlock_restrict_self, ruleset, 0) < 0)
		return -errno;
	return capabilities_drop();
}
