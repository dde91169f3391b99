/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Other programs: run one and wait (workers only), or start one that outlives us
 * in a session and, where that can be done, a cgroup of its own.  Never a shell.
 */
#ifndef CD_EXEC_H
#define CD_EXEC_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/*
 * Runs argv (NULL at the end; argv[0] is looked up in PATH) without input.  out gets the start of what it
 * wrote to both outputs.  Its exit status (0..255), or -errno: -ETIMEDOUT after killing it.
 */
int cd_exec_run(const char *const argv[], int timeout_ms, char *out, size_t cap_bytes);
/* The same; -ECANCELED after killing the program because *stop was set.  stop may be NULL.  in_fd: its input, or -1. */
int cd_exec_run_until(const char *const argv[], int in_fd, int timeout_ms, const atomic_bool *stop, char *out, size_t cap_bytes);
/* The same with these bytes as its standard input, which no other process sees. */
int cd_exec_feed(const char *const argv[], const void *input, size_t len_bytes, int timeout_ms, char *out,
		 size_t cap_bytes);

/* A program to be started detached.  All is borrowed. */
struct cd_exec {
	const char *const *argv;
	int log_fd;	    /* its standard output and error */
	const char *cgroup; /* name of a cgroup below ours or, under systemd, of one for what outlives us; NULL: none */
	uint64_t memory_max_bytes, tasks_max; /* limits of that cgroup, where it has these controllers; 0: none */
	int oom_score_adj;  /* what is ended first when memory runs out: -1000 (never) to 1000 */
	bool own_pids;	    /* it sees no process but itself, as number 1; needs root */
	pid_t under;	    /* not 0: it becomes a child of this number 1 of a PID namespace; ret_pid is its number there */
	int pass_fds[2];    /* it finds them open as numbers 3 and 4; -1: none */
};

/*
 * Starts it: new session, parent init, nothing open but 0, 1, 2 and what is passed.  Blocks until exec succeeded or
 * failed: 0 or -errno.
 */
int cd_exec_spawn(const struct cd_exec *e, pid_t *ret_pid);
/* A log of ours that is appended to: fd or -errno.  Refused (-EPERM) is anything but a regular file. */
int cd_exec_log(const char *path);

/*
 * Under systemd some programs are units of their own and not our children, so that they see the node as it is and not as
 * clusterd.service may see it.  That unit says so to us, by the variable HOLDFAST_UNITS.
 */
bool cd_exec_has_units(void);
/*
 * `systemctl VERB UNIT`: 0, or what failed in error and -EIO (nothing was started) or -ETIMEDOUT (it may still be).
 */
int cd_exec_unit(const char *verb, const char *unit, char *error, size_t cap_bytes);

/* Folder of the cgroup of that name: 0, -EOPNOTSUPP (this node has no cgroup v2) or -errno. */
int cd_exec_cgroup_path(const char *name, char *out, size_t cap_bytes);

/* The cpu.weight of a new cgroup, and the maximum for a VM's. */
unsigned cd_exec_cpu_weight(void);
/* The threaded cgroup for a VM's vCPUs, within the VM's own. */
#define CD_CGROUP_VCPUS "vcpus"

/* Raises the memory limit of that cgroup, if it has a lower one.  Best effort, as the limit itself. */
void cd_exec_memory_raise(const char *name, uint64_t bytes);

/* 1: pid is a process whose executable's base name is name; 0: it is none; -errno: not known. */
int cd_exec_look(pid_t pid, const char *name);
/* When the process began (clock ticks since boot); 0: not known. */
uint64_t cd_exec_start(pid_t pid);
/* SIGKILL by pidfd to the process that began then, so that a reused pid is never hit.  0, -ESRCH or -errno. */
int cd_exec_kill_started(pid_t pid, uint64_t start);

#endif
