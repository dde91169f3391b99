/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The progress of tasks that work through a VM's disks.  Loop thread only. */
#ifndef CD_TASK_DISK_PROGRESS_H
#define CD_TASK_DISK_PROGRESS_H

struct cd;
struct core_job;

/* From the timer: measures the files of the copies in progress, in the background. */
void cd_disk_progress_keep(struct cd *cd);
/* Of a running task on a VM, in percent; -1: unknown. */
int cd_disk_progress(const struct cd *cd, const struct core_job *task);

#endif
