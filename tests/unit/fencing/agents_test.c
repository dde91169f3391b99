/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Agents that behave, and agents that do not, through everything but clusterd: fencing.h,
 * fence-agent, Pacemaker's libraries and a process.  The agents are scripts that this test writes;
 * it lays its folder over /usr/sbin, where those libraries look, in a mount namespace of its own.
 */
#include "fencing/fencing.h"
#include "fencing/secrets.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "tests/unit/unit.h"

#define SBIN "/usr/sbin"

/* Options of an agent become variables of its shell; "power" is the machine. */
#define PREAMBLE                                                                                   \
	"#!/bin/sh\n"                                                                              \
	"while IFS='=' read -r n v; do eval \"$n=\\$v\"; done\n"                                   \
	"cd " SBIN "\n"                                                                            \
	"echo \"$action\" >> calls\n"                                                              \
	"status() { if [ \"$(cat power)\" = on ]; then echo 'Status: ON'; exit 0; fi\n"            \
	"	echo 'Status: OFF'; exit 2; }\n"                                                         \
	"metadata() { cat metadata; exit 0; }\n"                                                   \
	"case $action in metadata) metadata ;;\n"                                                  \
	"validate-all) [ \"$tries\" = 5 ] || exit 0; echo refused; exit 1 ;; esac\n"

#define METADATA                                                                                   \
	"<?xml version=\"1.0\"?><resource-agent name=\"x\" shortdesc=\"A test\"><parameters>"      \
	"<parameter name=\"ip\" required=\"1\" obsoletes=\"ipaddr\"><content type=\"string\"/>"    \
	"<shortdesc>where it is</shortdesc></parameter>"                                           \
	"<parameter name=\"ipaddr\" required=\"0\"><content type=\"string\"/></parameter>"         \
	"<parameter name=\"tries\"><content type=\"integer\" default=\"3\"/></parameter>"          \
	"<parameter name=\"password\"><content type=\"string\"/></parameter>"                      \
	"<parameter name=\"how\"><content type=\"select\"><option value=\"soft\"/>"                \
	"<option value=\"hard\"/></content></parameter></parameters><actions>"                     \
	"<action name=\"off\"/><action name=\"status\"/><action name=\"on\" automatic=\"0\"/>"     \
	"</actions></resource-agent>"

static char program[512], secrets_dir[] = "/tmp/fencing-XXXXXX";
static struct fencing_way way = { program, secrets_dir, -1 };

static void file_put(const char *name, mode_t mode, const char *head, const char *text)
{
	int fd;

	unlink(name);
	fd = open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
	CU_ASSERT_FATAL(fd >= 0);
	CU_ASSERT(dprintf(fd, "%s%s", head, text) >= 0);
	close(fd);
}

static bool file_has(const char *name, const char *text)
{
	char data[4096] = "";
	int fd = open(name, O_RDONLY);
	ssize_t n = fd < 0 ? 0 : read(fd, data, sizeof(data) - 1);

	if (fd >= 0)
		close(fd);
	return n > 0 && strstr(data, text);
}

/* Turns node n1 off by an agent of this script; the machine is on. */
static struct fencing_result off_by(const char *script, unsigned timeout_ms)
{
	static const struct fencing_plug n1 = { "n1", "7", true };
	const struct fencing_device d = { "dev", "fence_test", NULL, 0, &n1, 1, 1, timeout_ms, 0 };
	struct fencing_result r;

	file_put(SBIN "/fence_test", 0755, PREAMBLE, script);
	file_put(SBIN "/power", 0644, "", "on");
	unlink(SBIN "/calls");
	fencing_off(&way, &d, 1, "n1", &r);
	return r;
}

static const struct {
	const char *what, *script;
	unsigned timeout_ms;
	enum cl_outcome outcome;
	const char *evidence; /* a part of it */
} kinds[] = {
	{ "it works", "[ $action = off ] && [ $plug = 7 ] && echo off > power && exit 0\nstatus",
	  20000, CL_DONE, "dev: fence_test reported 'Status: OFF'" },
	{ "off exits with 1 but has worked",
	  "[ $action = off ] && echo off > power && exit 1\nstatus", 20000, CL_DONE,
	  "Status: OFF" },
	{ "off says done and does nothing",
	  "[ $action = off ] && echo 'Success: Powered OFF' && exit 0\nstatus", 2000, CL_FAILED,
	  "reported 'Status: ON'; off exited with 0 and printed 'Success: Powered OFF'" },
	{ "status exits with 2 and says nothing, as a broken shell does",
	  "[ $action = off ] && exit 0\nexit 2", 1000, CL_UNKNOWN,
	  "status exited with 2 and printed nothing" },
	{ "status exits with 2 but says ON",
	  "[ $action = off ] && exit 0\necho 'Status: ON'; exit 2", 1000, CL_UNKNOWN,
	  "status exited with 2 and printed 'Status: ON'" },
	{ "status exits with 0 but says OFF",
	  "[ $action = off ] && exit 0\necho 'Status: OFF'; exit 0", 1000, CL_UNKNOWN,
	  "status exited with 0" },
	{ "status says both",
	  "[ $action = off ] && exit 0\necho 'Status: ON'; echo 'Status: OFF'; exit 2", 1000,
	  CL_UNKNOWN, "status exited with 2" },
	{ "not reachable",
	  "echo 'ERROR: Failed: Unable to connect/login to fencing device' >&2; exit 1", 20000,
	  CL_UNKNOWN, "printed 'Failed: Unable to connect/login to fencing device'" },
	{ "odd exit status", "exit 137", 20000, CL_UNKNOWN, "status exited with 137" },
	{ "it hangs and ignores SIGTERM", "trap '' TERM; sleep 60; sleep 60", 1000, CL_UNKNOWN,
	  "no answer in 1000 ms" },
	{ "off hangs after it has worked",
	  "[ $action = off ] && echo off > power && sleep 60\nstatus", 1500, CL_DONE,
	  "Status: OFF" },
	{ "it floods its output", "yes 'Status: OFF'", 20000, CL_UNKNOWN, "excessive output" },
	{ "it floods its errors", "yes 'Status: OFF' >&2", 20000, CL_UNKNOWN,
	  "excessive output" },
	{ "it dies by a signal", "kill -SEGV $$", 20000, CL_UNKNOWN, "killed by a signal" },
	{ "it closes what it speaks on", "exec > /dev/null 2>&1 < /dev/null; sleep 60", 1000,
	  CL_UNKNOWN, "no answer in 1000 ms" },
	{ "binary junk", "printf '\\001\\377\\033[2J\\n\\200x\\n'; exit 1", 20000, CL_UNKNOWN,
	  "printed '?x'" },
};

static void case_kinds(void)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(kinds); i++) {
		uint64_t begin_ms = cl_now_ms();
		struct fencing_result r = off_by(kinds[i].script, kinds[i].timeout_ms);
		bool good = r.outcome == kinds[i].outcome && strstr(r.evidence, kinds[i].evidence);

		if (!good)
			printf("\n%s: %s, '%s'; wanted: %s, '%s'\n", kinds[i].what,
			       cl_outcome_name(r.outcome), r.evidence,
			       cl_outcome_name(kinds[i].outcome), kinds[i].evidence);
		CU_ASSERT(good);
		CU_ASSERT(cl_now_ms() - begin_ms < 2 * kinds[i].timeout_ms + 13000);
	}
}

/* 1: somebody sleeps that long; none of our agents' processes may outlive the call. */
static bool somebody_sleeps(const char *seconds)
{
	char command[128];

	snprintf(command, sizeof(command), "grep -lsz '^%s$' /proc/[0-9]*/cmdline > /dev/null",
		 seconds);
	return system(command) == 0;
}

static void case_nothing_is_left(void)
{
	/* in a session of its own, orphaned, with the agent's output still open */
	struct fencing_result r = off_by("setsid sh -c 'setsid sleep 98.7654 & sleep 98.7654' &\n"
					 "[ $action = off ] && echo off > power && exit 0\nstatus",
					 20000);

	CU_ASSERT_EQUAL(r.outcome, CL_DONE);
	CU_ASSERT(!somebody_sleeps("98.7654"));
	r = off_by("setsid sleep 98.7654 & sleep 98.7654", 1000);
	CU_ASSERT_EQUAL(r.outcome, CL_UNKNOWN);
	CU_ASSERT(!somebody_sleeps("98.7654"));
}

static void case_called_off(void)
{
	uint64_t begin_ms = cl_now_ms();
	struct fencing_result r;

	way.cancel_fd = eventfd(0, EFD_CLOEXEC);
	if (fork() == 0) {
		uint64_t one = 1;

		while (access(SBIN "/hangs", F_OK) < 0)
			usleep(10000);
		_exit(write(way.cancel_fd, &one, sizeof(one)) != sizeof(one));
	}
	r = off_by("touch hangs; sleep 98.7654", 60000);
	CU_ASSERT_EQUAL(r.outcome, CL_UNKNOWN);
	CU_ASSERT_PTR_NOT_NULL(strstr(r.evidence, "cancelled"));
	CU_ASSERT(cl_now_ms() - begin_ms < 20000);
	CU_ASSERT(!somebody_sleeps("98.7654"));
	close(way.cancel_fd);
	way.cancel_fd = -1;
}

/* A secret reaches the agent and nobody else: it looks into the command lines and environments of
 * all processes. */
static void case_secrets(void)
{
	const struct fencing_parameter secret = { "password", "hunter2 $(touch x) 'q" };
	struct fencing_result r;
	char error[FENCING_LINE_MAX];

	CU_ASSERT_EQUAL(fencing_secrets_write(secrets_dir, "dev", &secret, 1, error), 0);
	r = off_by("printf %s \"$password\" > got\n"
		   "grep -ls hunter2 /proc/[0-9]*/cmdline /proc/[0-9]*/environ > seen\n"
		   "echo \"ERROR: wrong password $password for root\" >&2; exit 1",
		   20000);
	CU_ASSERT(file_has(SBIN "/got", secret.value));
	CU_ASSERT(!file_has(SBIN "/seen", "/proc"));
	CU_ASSERT_PTR_NULL(strstr(r.evidence, "hunter"));
	CU_ASSERT_PTR_NOT_NULL(strstr(r.evidence, "wrong password ********************* for root"));
	CU_ASSERT_EQUAL(fencing_secrets_write(secrets_dir, "dev", NULL, 0, error), 0);
}

static struct fencing_result check_with(const char *metadata, const char *name, const char *value)
{
	static const struct fencing_plug n1 = { "n1", NULL, true };
	const struct fencing_parameter p[] = { { name, value }, { "ip", "10.0.0.7" } };
	const struct fencing_device d = {
		"dev", "fence_test", p, strcmp(name, "ip") ? 2 : 1, &n1, 1, 1, 20000, 0
	};
	struct fencing_result r;

	file_put(SBIN "/fence_test", 0755, PREAMBLE, "exit 0");
	file_put(SBIN "/metadata", 0644, "", metadata);
	fencing_check(&way, &d, &r);
	return r;
}

static void check_is(const char *metadata, const char *name, const char *value,
		     enum cl_outcome outcome, const char *evidence)
{
	struct fencing_result r = check_with(metadata, name, value);

	if (r.outcome != outcome || strcmp(r.evidence, evidence) != 0)
		printf("\n%s=%s: %s, '%s'\n", name, value, cl_outcome_name(r.outcome), r.evidence);
	CU_ASSERT_EQUAL(r.outcome, outcome);
	CU_ASSERT_STRING_EQUAL(r.evidence, evidence);
}

static void case_check(void)
{
	const char *validating =
		"<resource-agent><parameters><parameter name='ip'/><parameter name='ipaddr'/>"
		"<parameter name='tries'/></parameters><actions><action name='off'/>"
		"<action name='status'/><action name='validate-all'/></actions></resource-agent>";

	/* validate-all refuses 5 tries, which counts only if the metadata lists the action. */
	check_is(METADATA, "tries", "5", CL_DONE, "fence_test accepts these parameters");
	check_is(validating, "tries", "5", CL_FAILED, "fence_test: validate-all printed 'refused'");
	check_is(validating, "tries", "4", CL_DONE, "fence_test accepts these parameters");
	check_is(METADATA, "tries", "many", CL_FAILED,
		 "parameter 'tries' is 'many'; allowed: a whole number");
	check_is(METADATA, "how", "softly", CL_FAILED,
		 "parameter 'how' is 'softly'; allowed: |soft|hard|");
	check_is(METADATA, "colour", "red", CL_FAILED, "fence_test has no parameter 'colour'");
	check_is("<resource-agent><parameters/><actions><action "
		 "name=\"off\"/></actions></resource-agent>",
		 "tries", "5", CL_FAILED,
		 "fence_test has no status action, so a power-off cannot be confirmed; an "
		 "agent that powers the node off is required");
	check_is("\x7f\x45LF junk <<<", "tries", "5", CL_UNKNOWN,
		 "fence_test: the agent returned no metadata");
}

static void case_metadata(void)
{
	char *json, error[FENCING_LINE_MAX];

	file_put(SBIN "/metadata", 0644, "", METADATA);
	CU_ASSERT_EQUAL(fencing_describe(&way, NULL, &json, error), 0);
	CU_ASSERT_STRING_EQUAL(json, "{\"agents\":[\"fence_test\"],\"descriptions\":{}}");
	free(json);
	CU_ASSERT_EQUAL_FATAL(fencing_describe(&way, "fence_test", &json, error), 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(json, "\"values\":\"|soft|hard|\""));
	free(json);
	CU_ASSERT(fencing_describe(&way, "fence_none", &json, error) < 0);
	CU_ASSERT_STRING_EQUAL(error, "fence_none: there is no such agent");
	file_put(SBIN "/fence_flood", 0755, "#!/bin/sh\n", "yes '<parameter>'");
	CU_ASSERT(fencing_describe(&way, "fence_flood", &json, error) < 0);
	CU_ASSERT_STRING_EQUAL(error, "fence_flood: the agent's metadata is too long");
	unlink(SBIN "/fence_flood");
}

static int number_map(const char *path, unsigned id)
{
	char text[32];
	CL_CLEANUP_CLOSE int fd = open(path, O_WRONLY);
	int len = snprintf(text, sizeof(text), "0 %u 1", id);

	return fd >= 0 && write(fd, text, (size_t)len) == len ? 0 : -1;
}

/* An empty folder as /usr/sbin, for this process and its children. */
static bool sbin_own(void)
{
	unsigned uid = getuid(), gid = getgid();
	int fd;

	if (uid == 0) {
		if (unshare(CLONE_NEWNS) < 0)
			return false;
	} else {
		if (unshare(CLONE_NEWUSER | CLONE_NEWNS) < 0)
			return false;
		fd = open("/proc/self/setgroups", O_WRONLY);
		if (fd >= 0 && (write(fd, "deny", 4) != 4 || close(fd) < 0))
			return false;
		if (number_map("/proc/self/uid_map", uid) < 0 ||
		    number_map("/proc/self/gid_map", gid) < 0)
			return false;
	}
	return mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
	       mount("sbin", SBIN, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") == 0;
}

static void case_ready(void)
{
	CU_ASSERT_PTR_NOT_NULL(mkdtemp(secrets_dir));
}

static void case_tidy(void)
{
	CU_ASSERT_EQUAL(rmdir(secrets_dir), 0);
}

static int suite(void);
#define main suite
UNIT_MAIN("agents", { "ready", case_ready }, { "kinds of agents", case_kinds },
	  { "no process is left", case_nothing_is_left }, { "cancelled", case_called_off },
	  { "secrets", case_secrets }, { "parameters", case_check }, { "metadata", case_metadata },
	  { "tidy", case_tidy })
#undef main

int main(void)
{
	const char *top = getenv("top_builddir");

	snprintf(program, sizeof(program), "%s/fencing/agent/fence-agent", top ? top : ".");
	if (access(program, X_OK) < 0) {
		fprintf(stderr, "%s is not built\n", program);
		return 99;
	}
	if (!sbin_own()) {
		printf("skipped: no mount namespace here, in which /usr/sbin could be another\n");
		return 77;
	}
	return suite();
}
