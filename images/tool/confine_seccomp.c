/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What reads images that a guest may have written, for clusterd: from here on it has the files that it has opened, and no other right.
 */
#include <errno.h>
#include <grp.h>
#include <seccomp.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "common/cl_types.h"
#include "images/tool/tool.h"

#define NOBODY 65534u

static int filter_set(void)
{
	static const int allowed[] = {
		SCMP_SYS(pread64),   SCMP_SYS(pwrite64),     SCMP_SYS(write),	     SCMP_SYS(lseek),	   SCMP_SYS(fdatasync),
		SCMP_SYS(fallocate), SCMP_SYS(getrandom),    SCMP_SYS(brk),	     SCMP_SYS(mmap),	   SCMP_SYS(munmap),
		SCMP_SYS(mremap),    SCMP_SYS(madvise),	     SCMP_SYS(close),	     SCMP_SYS(fstat),	   SCMP_SYS(newfstatat),
		SCMP_SYS(futex),     SCMP_SYS(rt_sigreturn), SCMP_SYS(clock_gettime), SCMP_SYS(exit_group), SCMP_SYS(ftruncate),
		SCMP_SYS(clock_nanosleep), SCMP_SYS(restart_syscall)
	};
	scmp_filter_ctx f = seccomp_init(SCMP_ACT_KILL_PROCESS);
	int r = f ? 0 : -ENOMEM;

	for (size_t i = 0; i < CL_ARRAY_LEN(allowed) && r == 0; i++)
		r = seccomp_rule_add(f, SCMP_ACT_ALLOW, allowed[i], 0);
	/* isatty() of what the progress goes to */
	r = r ? r : seccomp_rule_add(f, SCMP_ACT_ERRNO(ENOTTY), SCMP_SYS(ioctl), 0);
	r = r ? r : seccomp_load(f);
	if (f)
		seccomp_release(f);
	return r;
}

int tool_confine(struct tool_options *o)
{
	int r = 0;

	if (geteuid() == 0 && (setgroups(0, NULL) < 0 || setresgid(NOBODY, NOBODY, NOBODY) < 0 || setresuid(NOBODY, NOBODY, NOBODY) < 0))
		r = -errno;
	/* A change of user ends the wish to end with the parent. */
	if (r == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
		r = -errno;
	if (r == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
		r = -errno;
#ifndef HF_SANITIZERS /* which need more calls, and search for leaks as a debugger does */
	r = r < 0 ? r : filter_set();
#else
	(void)filter_set;
#endif
	return r < 0 ? tool_fail(o, r, "cannot drop privileges: %s", strerror(-r)) : 0;
}
