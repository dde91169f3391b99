/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The serial console of a VM on our terminal, until Ctrl-] or the console's end. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define LEAVE 0x1d /* Ctrl-] */

static void relay(int fd)
{
	struct pollfd pfd[2] = { { .fd = 0, .events = POLLIN }, { .fd = fd, .events = POLLIN } };
	char buf[4096];

	for (;;) {
		ssize_t n;
		char *leave;

		if (poll(pfd, 2, -1) < 0 && errno != EINTR)
			return;
		if (pfd[1].revents) {
			n = read(fd, buf, sizeof(buf));
			if (n <= 0 || cd_write_all(1, buf, (size_t)n) < 0)
				return;
		}
		if (pfd[0].revents) {
			n = read(0, buf, sizeof(buf));
			if (n <= 0) {
				pfd[0].fd = -1; /* input is over; go on showing */
				continue;
			}
			leave = memchr(buf, LEAVE, (size_t)n);
			if (leave)
				n = leave - buf;
			if (cd_write_all(fd, buf, (size_t)n) < 0 || leave)
				return;
		}
	}
}

int ctl_line_open(struct ctl *ctl, const struct ctl_place *place, enum cd_line line)
{
	struct cd_peer who = { .admission = (uint64_t)json_integer_value(json_object_get(place->peer, "admission")) };
	char error[512];
	int fd;

	if (place->peer) {
		snprintf(who.name, sizeof(who.name), "%s", place->node);
		fd = cd_console_remote(ctl_text(place->peer, "address"), &who, place->vm, line, error, sizeof(error));
	} else {
		fd = cd_console_local(place->vm, line);
		snprintf(error, sizeof(error), fd == -ENOENT && line ? "VM %s has no display: %s" : "VM %s: console: %s", place->vm,
			 fd < 0 ? strerror(-fd) : "");
	}
	return fd < 0 ? -ctl_error(ctl, CTL_FAILED, "ENOTCONN", "%s", error) : fd;
}

static int console_run(struct ctl *ctl, const struct ctl_place *place)
{
	CL_CLEANUP_CLOSE int fd = ctl_line_open(ctl, place, CD_LINE_SERIAL);
	struct termios old, raw;
	bool tty = isatty(0) && tcgetattr(0, &old) == 0;

	if (fd < 0)
		return -fd;
	signal(SIGPIPE, SIG_IGN);
	if (tty) {
		fprintf(stderr, "connected to %s on node %s; leave with Ctrl-]\n", place->vm, place->node);
		raw = old;
		cfmakeraw(&raw);
		tcsetattr(0, TCSANOW, &raw);
	}
	relay(fd);
	if (tty) {
		tcsetattr(0, TCSANOW, &old);
		fprintf(stderr, "\n");
	}
	return CTL_OK;
}

int ctl_vm_console(struct ctl *ctl)
{
	return ctl_at_vm(ctl, "console", console_run);
}
