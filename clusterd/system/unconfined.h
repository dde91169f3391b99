/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Programs that need what clusterd.service takes away: the host's mounts, its kernel log, a
 * writable /usr.  Under systemd each is a transient unit.  argv[0] is an absolute path, and no
 * argument may be a secret.  Workers only.
 */
#ifndef CD_UNCONFINED_H
#define CD_UNCONFINED_H

#include <stddef.h>

/* Starts a program that outlives clusterd, and appends its output to the log.  0 or -errno. */
int cd_unconfined_start(const char *const argv[], const char *description, const char *log);
/* As cd_exec_run(), but any failure may be the status 1.  `log` is a scratch file. */
int cd_unconfined_run(const char *const argv[], const char *log, int timeout_ms, char *out,
		      size_t cap_bytes);

#endif
