/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Run folders of VMs: RUN/vm/NAME, root's, made anew at each start. What a VM's earlier process left there is
 * moved aside as a whole, never opened and never followed; the last one's is kept in RUN/vm-old/NAME.
 */
#ifndef CD_RUNDIR_H
#define CD_RUNDIR_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define CD_RUNDIR_NOW  "vm"
#define CD_RUNDIR_NEXT "vm-next" /* of a vmm's successor, until it has the VM */

/*
 * An empty folder RUN/vm/NAME (0700), open: fd or -errno; -EBUSY while a vmm holds the lock of the
 * one that is there.
 */
int cd_rundir_make(const char *name);
/* The same for a successor; its end; and its move to RUN/vm/NAME: 0 or -errno. */
int cd_rundir_next_make(const char *name);
int cd_rundir_next_remove(const char *name);
int cd_rundir_next_promote(const char *name);
/* Removes all run directories of a VM: 0 or -errno; -EBUSY while a vmm holds the lock of one. */
int cd_rundir_forget(const char *name);
/* 1: a vmm holds the lock of RUN/PARENT/NAME, 0: none does, or -errno. */
int cd_rundir_held(const char *parent, const char *name);
/* The pid that the vmm wrote to RUN/PARENT/NAME while it was root; 0: not known.  It may be another process's by now. */
pid_t cd_rundir_pid(const char *parent, const char *name);
/* Opens a regular file of root's in RUN/vm/NAME to read it: fd or -errno; never waits, never
 * follows a link. */
int cd_rundir_open(const char *name, const char *file);
/* A new file to append to in a folder that cd_rundir_make() gave: fd or -errno. */
int cd_rundir_log(int dir_fd, const char *file);
/* csvd opens no disk for this generation between these two calls.  0 or -errno; the second may be repeated. */
int cd_rundir_uncommitted_mark(int dir_fd, uint64_t generation);
int cd_rundir_uncommitted_clear(const char *name, uint64_t generation);

#endif
