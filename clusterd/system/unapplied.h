/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Settings that clusterd could not make, and went on without.  Whoever makes such a setting notes
 * each outcome here, so that `status` and `validate` report a failure.  Any thread.
 */
#ifndef CD_UNAPPLIED_H
#define CD_UNAPPLIED_H

#include <stddef.h>

enum cd_unapplied {
	CD_UNAPPLIED_CGROUP,
	CD_UNAPPLIED_MEMORY_MAX,
	CD_UNAPPLIED_TASKS_MAX,
	CD_UNAPPLIED_OOM_SCORE,
	CD_UNAPPLIED_CPU, /* this and the rest are reported also without the systemd units */
	CD_UNAPPLIED_AFFINITY,
	CD_UNAPPLIED_KINDS,
};

/* rc: -errno, or 0, which withdraws an earlier failure. */
void cd_unapplied_note(enum cd_unapplied setting, int rc);
/* The last rc; if that is a failure, out says what was not set. */
int cd_unapplied_text(enum cd_unapplied setting, char *out, size_t cap_bytes);

#endif
