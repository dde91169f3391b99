/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vmm: runs one virtual machine.  Order matters: everything that needs root is
 * opened first, then root is given up, then threads start, then system calls are
 * restricted, and only then does a guest run.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_version.h"
#include "vmm/control/control.h"
#include "vmm/handover.h"
#include "vmm/sandbox/rundir.h"
#include "vmm/sandbox/sandbox.h"
#include "vmm/vm_config.h"
#include "vmm/vmm.h"

#define EXIT_USAGE 2
#define LOG_BYTES_MAX (1u << 20)

struct options {
	const char *config;
	const char *restore;
	int take_over_fd; /* -1: not given */
	bool incoming;
	bool foreground;
	bool trace;
};

static int usage(FILE *to, int status)
{
	(void)fprintf(to, "usage: vmm --config FILE [OPTIONS]\n"
		"       vmm --processor\n"
		"Runs one VM. Started by clusterd; see vmm(8).\n"
		"\n"
		"  --config FILE   the VM's configuration (JSON)\n"
		"  --incoming      wait for an incoming migration\n"
		"  --restore FILE  continue from a saved state\n"
		"  --take-over FD  take a running VM over from another vmm\n"
		"  --foreground    log to standard error instead of vmm.log\n"
		"  --trace         log the guest's port and MMIO accesses\n"
		"  --processor     print the host CPU features that guests can use\n"
		"  --help          show this help\n"
		"  --version       show the version\n");
	return status;
}

/* One line, to whoever started us and, once it is open, to vmm.log. */
static int fail(char *error)
{
	cl_error("%s", error ? error : "out of memory");
	free(error);
	return EXIT_FAILURE;
}

/* For clusterd: what a guest can have of this host's processors. */
static int processor_print(void)
{
	char *error = NULL, text[CL_CPU_TEXT_MAX];
	struct cl_cpu cpu;

	if (vmm_processor_look(&cpu, &error) < 0)
		return fail(error);
	cl_cpu_text(&cpu, text);
	(void)printf("%s\n", text);
	return EXIT_SUCCESS;
}

static int options_parse(int argc, char **argv, struct options *o)
{
	static const struct option longs[] = { { "config", required_argument, NULL, 'c' },
					       { "incoming", no_argument, NULL, 'i' },
					       { "restore", required_argument, NULL, 'r' },
					       { "take-over", required_argument, NULL, 't' },
					       { "foreground", no_argument, NULL, 'f' },
					       { "trace", no_argument, NULL, 'T' },
					       { "help", no_argument, NULL, 'h' },
					       { "version", no_argument, NULL, 'V' },
					       { "processor", no_argument, NULL, 'p' },
					       { 0 } };
	char *end;
	int c;

	while ((c = getopt_long(argc, argv, "", longs, NULL)) != -1) {
		switch (c) {
		case 'c':
			o->config = optarg;
			break;
		case 'i':
			o->incoming = true;
			break;
		case 'r':
			o->restore = optarg;
			break;
		case 't':
			o->take_over_fd = (int)strtol(optarg, &end, 10);
			if (*end || o->take_over_fd <= STDERR_FILENO)
				return -EINVAL;
			break;
		case 'f':
			o->foreground = true;
			break;
		case 'T':
			o->trace = true;
			break;
		case 'h':
			exit(usage(stdout, EXIT_SUCCESS));
		case 'V':
			(void)printf("vmm (holdfast) %s\n", cl_version);
			exit(EXIT_SUCCESS);
		case 'p':
			exit(processor_print());
		default:
			return -EINVAL;
		}
	}
	if (optind != argc || !o->config || o->incoming + !!o->restore + (o->take_over_fd >= 0) > 1)
		return -EINVAL;
	return 0;
}

static void pid_write(const struct vmm_rundir *dir)
{
	CL_CLEANUP_CLOSE int fd = vmm_rundir_file(dir, "vmm.pid");

	if (fd < 0 || dprintf(fd, "%d\n", dir->pid) < 0)
		cl_warning("%s/vmm.pid: %s", dir->path, strerror(fd < 0 ? -fd : errno));
}

static void confine(enum vmm_thread kind)
{
	char *error = NULL;

	if (vmm_sandbox_filter(kind, &error) == 0)
		return;
	_exit(fail(error));
}

/* The folder of csv.sock, the only file that is opened by name later: after a restart of csvd. */
static const char *csv_folder(const struct vmm_config *config)
{
	const char *moved = getenv("HOLDFAST_RUN_DIR");

	for (unsigned i = 0; i < config->n_disks; i++)
		if (!config->disks[i].file[0])
			return moved ? moved : "/run/holdfast";
	return NULL;
}

/* Gives root up, starts the threads, serves until the end. */
static int serve(struct vmm *vm, struct vmm_control *control, const struct vmm_config *config)
{
	char *error = NULL;

	vm->confine = confine;
	if (config->n_pci)
		vmm_sandbox_vfio_allow();
	if (vmm_sandbox_namespaces(csv_folder(config), false, &error) < 0 ||
	    vmm_sandbox_user(config->uid, (gid_t)config->uid, &error) < 0 ||
	    vmm_threads_start(vm, &error) < 0 || vmm_control_start(control, &error) < 0)
		return fail(error);
	vmm_own_huge_pages_forbid(vm);
	confine(VMM_THREAD_CONTROL);
	return vmm_control_run(control);
}

static int run(const struct options *o, const struct vmm_config *config,
	       const struct vmm_rundir *dir, int signal_fd)
{
	struct vmm_control_params params = { .restore_path = o->restore,
					     .incoming = o->incoming,
					     .take_over_fd = o->take_over_fd };
	const bool successor = o->take_over_fd >= 0;
	struct vmm_inherited inherited = { 0 };
	struct vmm_control *control = NULL;
	struct vmm *vm = NULL;
	char *error = NULL;
	int status, r;

	r = successor ? vmm_handover_receive(o->take_over_fd, &inherited, &error) : 0;
	if (r == 0)
		r = vmm_new(config, dir, successor ? &inherited : NULL, &vm, &error);
	vmm_inherited_close(&inherited);
	if (r == 0) {
		vm->trace = o->trace;
		r = vmm_boot_open(vm, &error);
	}
	if (r == 0 && !o->restore && !o->incoming && !successor)
		r = vmm_boot_load(vm, false, &error);
	params.vm = vm;
	params.signal_fd = signal_fd;
	if (r == 0)
		r = vmm_control_new(&params, &control, &error);
	if (r == 0 && !o->foreground)
		r = vmm_sandbox_stdio(dir, &error);
	if (r == 0 && !o->foreground && !o->trace)
		cl_log_bound(LOG_BYTES_MAX);
	if (r == 0)
		pid_write(dir);
	status = r < 0 ? fail(error) : serve(vm, control, config);
	/* Fenced: no orderly clean-up, which could delay the end. */
	if (vm && vm->exit_reason == VMM_EXIT_FENCED)
		_exit(status);
	vmm_control_free(control);
	vmm_free(vm);
	return status;
}

int main(int argc, char **argv)
{
	struct options o = { .take_over_fd = -1 };
	struct vmm_rundir dir = VMM_RUNDIR_NONE;
	struct vmm_config *config = NULL;
	char *error = NULL;
	sigset_t handled;
	CL_CLEANUP_CLOSE int signal_fd = -1;
	int status;

	cl_log_init("vmm", CL_LOG_INFO);
	if (options_parse(argc, argv, &o) < 0)
		return usage(stderr, EXIT_USAGE);
	/* The control loop reads these signals; every thread must have them blocked. */
	sigemptyset(&handled);
	sigaddset(&handled, SIGTERM);
	sigaddset(&handled, SIGINT);
	sigaddset(&handled, SIGHUP);
	pthread_sigmask(SIG_BLOCK, &handled, NULL);
	(void)signal(SIGPIPE, SIG_IGN);
	signal_fd = signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK);
	if (signal_fd < 0) {
		cl_error("signalfd: %s", strerror(errno));
		return EXIT_FAILURE;
	}
	if (vmm_config_load(o.config, &config, &error) < 0)
		return fail(error);
	/* First of all: the folder's contents belong to the vmm that holds its lock. */
	if (vmm_rundir_open(config->run_dir, &dir, &error) < 0)
		status = fail(error);
	else
		status = run(&o, config, &dir, signal_fd);
	vmm_rundir_close(&dir);
	vmm_config_free(config);
	return status;
}
