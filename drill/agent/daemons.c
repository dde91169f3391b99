/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The node's daemons, found by the names of their programs. */
#include <dirent.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "clusterd/system/exec.h"
#include "common/cl_text.h"
#include "common/cl_types.h"
#include "drill/agent/agent.h"

#define RESTART_MS 120000

/* A restart of sanlock or wdmd resets the node by design. */
static const struct {
	const char *name, *unit;
	bool is_supervised; /* without systemd, something else starts it again */
} daemons[] = {
	{ "corosync", "corosync", false },     { "clusterd", "clusterd", true },
	{ "csvd", "holdfast-csvd", true },     { "iscsid", "iscsid", false },
	{ "multipathd", "multipathd", false },
};

/* Sends the signal, which may be 0, to each process of the program.  Returns the last, or 0. */
static pid_t each_signal(const char *name, int number)
{
	DIR *proc = opendir("/proc");
	pid_t last = 0;

	if (!proc)
		return 0;
	for (const struct dirent *entry; (entry = readdir(proc));) {
		const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

		if (pid > 0 && cd_exec_look(pid, name) == 1 && kill(pid, number) == 0)
			last = pid;
	}
	closedir(proc);
	return last;
}

bool daemon_runs(const char *name)
{
	return each_signal(name, 0);
}

void daemon_signal(const char *name, int number)
{
	(void)each_signal(name, number);
}

json_t *daemons_list(void)
{
	json_t *names = json_array();

	for (unsigned i = 0; i < CL_ARRAY_LEN(daemons); i++)
		if (daemon_runs(daemons[i].name))
			json_array_append_new(names, json_string(daemons[i].name));
	return names;
}

static void restart(unsigned i)
{
	const char *name = daemons[i].name;
	const uint64_t end_ms = cl_now_ms() + RESTART_MS;
	const pid_t before = each_signal(name, 0);
	char output[160] = "";
	pid_t now;
	int rc = 0;

	if (access("/run/systemd/system", F_OK) == 0)
		rc = cd_exec_unit("restart", daemons[i].unit, output, sizeof(output));
	else if (daemons[i].is_supervised)
		daemon_signal(name, SIGTERM);
	else
		rc = cd_exec_run((const char *[]){ "service", name, "restart", NULL }, RESTART_MS,
				 output, sizeof(output));
	while (rc == 0 && (!(now = each_signal(name, 0)) || now == before)) {
		if (cl_now_ms() > end_ms)
			rc = snprintf(output, sizeof(output), "no new process has appeared");
		(void)poll(NULL, 0, 200);
	}
	if (rc != 0)
		journal_note("error",
			     json_string(output[0] && cl_utf8_valid(output) ? output : "failed"));
}

void daemon_restart(const char *name)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(daemons); i++)
		if (!strcmp(daemons[i].name, name))
			restart(i);
}
