/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * resource-guard: starts a service, monitors it, and is sure to end it.
 *
 *	resource-guard DIR LEASE RESET [stop]
 *
 * DIR is the service's folder (services.h), LEASE the node's lease page, RESET the file that resets the machine when "b" is
 * written to it (/proc/sysrq-trigger).  "stop": it only stops what a guard of before may have left.
 *
 * The guard needs no clusterd.  When the node's lease ends it stops the service; if that is not done GUARD_STOP_MS later it
 * resets the node, for then the service may start elsewhere.  So it runs when nothing else does: with real-time priority,
 * and all of it locked in memory.  SIGTERM stops the service as the file `stop` does.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/cl_lease.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "services/guard/life.h"
#include "services/guard/processes.h"
#include "services/guard/reset_record.h"

#define LOOK_MS	 100
#define SOON_MS	 20   /* while an agent is at work */
#define LEASE_MS 5000 /* a node that has just joined gets its lease with the next beats */
#define LOCK_MS	 5000 /* ... and so does a guard that follows a killed one its lock */
#define NOT_RUN	 100

struct guard {
	const char *dir, *reset;
	char program[512], config_path[512], stop_path[512];
	const struct cl_lease *page;
	struct cl_lease last; /* the page as it was when the lease held last */
	struct cl_clocks clocks;
	uint64_t late_ms; /* since when a clock that may have been set says that it is too late; 0: none does */
	struct service_config config;
	struct life life;
	struct service_status told;
	pid_t agent; /* at work; 0: none */
	int out_fd;
};

static volatile sig_atomic_t terminated;

static void on_sigterm(int number)
{
	(void)number;
	terminated = 1;
}

/* ---- the lease ------------------------------------------------------------------------------ */

static void look(const struct guard *g, struct cl_moment *ret_now)
{
	(void)cl_clocks_read(&g->clocks, cl_lease_wants_rtc(g->page), cl_lease_wants_tsc(g->page), ret_now);
}

/* The words of the page are written one by one: a copy counts only if it holds by itself. */
static bool lease_holds(struct guard *g, const struct cl_moment *now)
{
	struct cl_lease copy = *(const volatile struct cl_lease *)g->page;

	if (!cl_lease_left_ms(&copy, now))
		return false;
	g->last = copy;
	return true;
}

static void reset(const struct guard *g, const char *why)
{
	int fd = open(g->reset, O_WRONLY | O_CLOEXEC);

	cl_error("%s: resetting this node: %s", g->config.name, why);
	if (fd < 0 || write(fd, "b", 1) != 1)
		cl_error("%s: %s", g->reset, strerror(errno));
	if (fd >= 0)
		close(fd);
}

/* The service may be active elsewhere from now on. */
static bool too_late(struct guard *g, const struct cl_moment *now)
{
	bool sure;

	if (guard_over_ms(&g->last, now, &sure) < GUARD_STOP_MS) {
		g->late_ms = 0;
		return false;
	}
	if (!g->late_ms)
		g->late_ms = now->boot_ms;
	return sure || now->boot_ms - g->late_ms >= GUARD_SURE_MS;
}

/* ---- agents --------------------------------------------------------------------------------- */

static void agent_start(struct guard *g, const char *action)
{
	const char *const argv[] = { g->program, action, g->config_path, NULL };
	pid_t pid = process_start(argv, &g->out_fd);

	g->agent = pid > 0 ? pid : 0;
}

/* A unit's processes are systemd's children.  Nobody waits for that: the monitors that follow say what has come of it. */
static void unit_kill(const struct guard *g)
{
	const char *const argv[] = { g->program, "kill", g->config_path, NULL };
	int fd;

	if (strncmp(g->config.agent, "systemd:", 8) == 0 && process_start(argv, &fd) > 0)
		close(fd);
}

static void agent_words(struct guard *g, char *words, size_t cap_bytes)
{
	ssize_t len = g->agent ? read(g->out_fd, words, cap_bytes - 1) : 0;

	words[len > 0 ? len : 0] = '\0';
	words[strcspn(words, "\n")] = '\0';
	if (g->agent)
		close(g->out_fd);
	g->agent = 0;
}

/* True if the call that is under way has ended. */
static bool agent_ended(struct guard *g, int *ret_status)
{
	int status;
	pid_t pid;

	*ret_status = NOT_RUN;
	if (!g->agent)
		return true; /* it was not even started */
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		if (pid == g->agent) {
			*ret_status = WIFEXITED(status) ? WEXITSTATUS(status) : NOT_RUN;
			return true;
		}
	return pid < 0 && errno == ECHILD;
}

static void answer(struct guard *g, uint64_t now_ms, int status, const char *otherwise)
{
	char words[SERVICE_WORDS_MAX];

	agent_words(g, words, sizeof(words));
	life_answer(&g->life, now_ms, status, otherwise ? otherwise : words);
}

static void tell(struct guard *g)
{
	if (memcmp(&g->told, &g->life.status, sizeof(g->told)) == 0)
		return;
	g->told = g->life.status;
	cl_info("%s: state %d%s%s", g->config.name, (int)g->told.state, g->told.words[0] ? ": " : "", g->told.words);
	if (service_status_write(g->dir, &g->told) < 0)
		cl_error("%s/state: %s", g->dir, strerror(errno));
}

/* One step: false when the service is stopped. */
static bool step(struct guard *g, const struct cl_moment *now, bool over)
{
	uint64_t now_ms = now->boot_ms;
	int status;

	if (g->life.under_way && agent_ended(g, &status))
		answer(g, now_ms, status, NULL);
	tell(g);
	switch (life_next(&g->life, now_ms, terminated || access(g->stop_path, F_OK) == 0, over)) {
	case LIFE_START:
		agent_start(g, "start");
		break;
	case LIFE_MONITOR:
		agent_start(g, "monitor");
		break;
	case LIFE_STOP:
		agent_start(g, "stop");
		break;
	case LIFE_KILL:
		processes_end_all();
		unit_kill(g);
		answer(g, now_ms, 0, "");
		break;
	case LIFE_ABORT:
		if (g->agent)
			processes_end_session(g->agent);
		answer(g, now_ms, NOT_RUN, "timed out");
		break;
	case LIFE_OVER:
		tell(g);
		return false;
	case LIFE_WAIT:
		break;
	}
	tell(g);
	return true;
}

/* ---- life ----------------------------------------------------------------------------------- */

/*
 * Held until we end.  Where a guard was killed while it started its agent, the new process has the lock until it has become the
 * agent: on a busy node that takes a moment.
 */
static int lock_take(const char *dir)
{
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	uint64_t end_ms = cl_now_ms() + LOCK_MS;
	char path[512];
	int fd, rc;

	snprintf(path, sizeof(path), "%s/lock", dir);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return -errno;
	while ((rc = fcntl(fd, F_OFD_SETLK, &lock)) < 0 && errno == EAGAIN && cl_now_ms() < end_ms)
		poll(NULL, 0, 20);
	return rc < 0 ? -errno : 0;
}

static void privileges(void)
{
	struct sched_param sched = { .sched_priority = 1 };

	/* Agents do not inherit it. */
	if (sched_setscheduler(0, SCHED_FIFO | SCHED_RESET_ON_FORK, &sched) < 0)
		cl_info("no real-time priority: %s", strerror(errno));
	if (mlockall(MCL_CURRENT | MCL_FUTURE) < 0)
		cl_info("pages may be swapped out: mlockall: %s", strerror(errno));
}

static int prepare(struct guard *g, char **argv)
{
	char error[600], *slash;
	ssize_t len = readlink("/proc/self/exe", g->program, sizeof(g->program) - 32);
	int rc;

	g->dir = argv[1];
	g->reset = argv[3];
	g->program[len > 0 ? len : 0] = '\0';
	slash = strrchr(g->program, '/');
	strcpy(slash ? slash + 1 : g->program, "resource-agent");
	if (getenv("HOLDFAST_RESOURCE_AGENT")) /* tests */
		snprintf(g->program, sizeof(g->program), "%s", getenv("HOLDFAST_RESOURCE_AGENT"));
	snprintf(g->config_path, sizeof(g->config_path), "%s/config", g->dir);
	snprintf(g->stop_path, sizeof(g->stop_path), "%s/stop", g->dir);
	rc = service_config_read(g->config_path, &g->config, error, sizeof(error));
	if (rc < 0) {
		cl_error("%s", error);
		return rc;
	}
	rc = lock_take(g->dir);
	if (rc < 0)
		cl_error("%s: %s", g->dir, rc == -EAGAIN ? "another guard is running" : strerror(-rc));
	else if ((rc = cl_lease_open(argv[2], &g->page)) < 0)
		cl_error("%s: %s", argv[2], rc == -EBADMSG ? "not a lease page" : strerror(-rc));
	return rc;
}

int main(int argc, char **argv)
{
	static struct guard g;
	static struct reset_record record;
	bool stop_only = argc == 5 && strcmp(argv[4], "stop") == 0;
	struct cl_moment now;
	uint64_t begun_ms;

	cl_log_init("resource-guard", CL_LOG_INFO);
	if (argc != 4 && !stop_only) {
		cl_error("usage: resource-guard DIR LEASE RESET [stop]");
		return 2;
	}
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	signal(SIGPIPE, SIG_IGN);
	sigaction(SIGTERM, &(struct sigaction){ .sa_handler = on_sigterm, .sa_flags = SA_RESTART }, NULL);
	if (prepare(&g, argv) < 0)
		return 1;
	cl_clocks_open(&g.clocks);
	privileges();
	look(&g, &now);
	g.last = *g.page;
	begun_ms = now.boot_ms;
	while (!stop_only && !lease_holds(&g, &now) && now.boot_ms - begun_ms < LEASE_MS) {
		poll(NULL, 0, LOOK_MS);
		look(&g, &now);
	}
	life_begin(&g.life, &g.config, stop_only, now.boot_ms);
	for (;;) {
		bool over = !lease_holds(&g, &now);

		if (over)
			reset_record_begin(&record, g.dir);
		if (!step(&g, &now, over)) {
			reset_record_clear(&record);
			return 0;
		}
		if (over && too_late(&g, &now)) {
			reset(&g, "the lease has expired, and the resource has not stopped in time");
			poll(NULL, 0, 1000);
		}
		poll(NULL, 0, g.life.under_way ? SOON_MS : LOOK_MS);
		look(&g, &now);
	}
}
