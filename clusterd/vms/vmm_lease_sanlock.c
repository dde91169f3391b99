/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vmm-lease: takes a VM's sanlock lease, runs the vmm, and holds the lease until no process of it is left.
 *
 *   vmm-lease BLOCK:RESOURCE PROGRAM ARGS...   BLOCK: bytes of a block of the LUN; RESOURCE as sanlock(8) has it
 *   vmm-lease - PROGRAM ARGS...                the lease comes later (an incoming migration)
 *
 * A process of its own, because sanlock takes every order from whoever is connected to it: a vmm that its guest took
 * over must not find that connection among its descriptors.  clusterd starts this as number 1 of the VM's PID
 * namespace, so the vmm cannot outlive it.  A vmm's successor is started in that namespace, too.
 *
 * When sanlock cannot renew the lockspace it sends SIGTERM: the vmm is killed, and the lease stays held, so that the
 * node's watchdog fires, until the vmm has really ended.
 */
#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* They want the above. */
#include <sanlock.h>
#include <sanlock_resource.h>
#include <sanlock_rv.h>

#include "common/cl_log.h"

#define PROGRAM 2 /* its place among the arguments */

static int lease_take(int sock, char *text)
{
	struct sanlk_resource *resource = NULL;
	unsigned long block = strtoul(text, &text, 10);
	int rv = *text == ':' ? sanlock_str_to_res(text + 1, &resource) : -EINVAL;

	if (rv < 0)
		return rv;
	resource->flags |= SANLK_RES_ALIGN1M | (block == 4096 ? SANLK_RES_SECTOR4K : SANLK_RES_SECTOR512);
	rv = sanlock_acquire(sock, -1, SANLK_ACQUIRE_OWNER_NOWAIT, 1, &resource, NULL);
	free(resource);
	return rv;
}

static pid_t program_start(char **argv, int sock, const sigset_t *before)
{
	pid_t pid = fork();

	if (pid != 0)
		return pid;
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	sigprocmask(SIG_SETMASK, before, NULL);
	close(sock);
	execv(argv[0], argv);
	cl_error("%s: %s", argv[0], strerror(errno));
	_exit(127);
}

/* Until the vmm and all that it left behind have ended: its status. */
static int program_wait(pid_t pid, const sigset_t *signals)
{
	int status = 0, last = 0, sig;

	for (;;) {
		pid_t ended = waitpid(-1, &status, WNOHANG);

		if (ended == pid)
			last = status;
		if (ended > 0)
			continue;
		if (ended < 0 && errno == ECHILD)
			return last;
		if (sigwait(signals, &sig) == 0 && sig == SIGTERM) {
			cl_error("sanlock cannot keep the lease: the VM is ended");
			(void)kill(getpid() == 1 ? -1 : pid, SIGKILL);
		}
	}
}

int main(int argc, char **argv)
{
	sigset_t signals, before;
	int sock, rv, status;
	pid_t pid;

	cl_log_init("vmm-lease", CL_LOG_INFO);
	if (argc <= PROGRAM) {
		cl_error("usage: vmm-lease BLOCK:RESOURCE|- PROGRAM [ARGS...]");
		return 2;
	}
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGCHLD);
	sigprocmask(SIG_BLOCK, &signals, &before);
	sock = sanlock_register();
	rv = sock < 0 ? sock : sanlock_restrict(sock, SANLK_RESTRICT_SIGKILL);
	if (rv >= 0 && strcmp(argv[1], "-") != 0)
		rv = lease_take(sock, argv[1]);
	if (rv < 0) {
		cl_error("the VM's lease cannot be taken: %s",
			 rv == -EEXIST ? "another process of this node has it" :
			 rv > -200     ? strerror(-rv) :
					 sanlock_strerror(rv));
		return 1;
	}
	cl_info("%s", strcmp(argv[1], "-") == 0 ? "registered" : "the VM's lease is taken");
	pid = program_start(argv + PROGRAM, sock, &before);
	if (pid < 0) {
		cl_error("%s: %s", argv[PROGRAM], strerror(errno));
		return 1;
	}
	status = program_wait(pid, &signals);
	/* Before our end, which is what others wait for. */
	rv = sanlock_release(sock, -1, SANLK_REL_ALL, 0, NULL);
	if (rv < 0 && rv != -ENOENT)
		cl_warning("the VM's lease was not given back: %s", rv > -200 ? strerror(-rv) : sanlock_strerror(rv));
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
