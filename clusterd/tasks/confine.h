/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Limits the files that a worker and its helpers can open, with Landlock, and their capabilities.
 */
#ifndef CD_TASK_CONFINE_H
#define CD_TASK_CONFINE_H

/*
 * Afterwards the process can read the system's programs, the volumes and the directory `readable`
 * (or NULL), and write below `writable`.  Sockets are not restricted.  0 or -errno.
 */
int cd_task_confine(const char *readable, const char *writable);
/*
 * Call first.  Hides the sockets of the node's services, which Landlock does not cover, except that
 * of the vmm of `vm` (or NULL).  0 or -errno.
 */
int cd_task_sockets_hide(const char *vm);

#endif
