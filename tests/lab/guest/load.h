/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Work for the guest's disks and memory, for bench/vmm.  Each reads one line of arguments from the connection (README.md). */
#ifndef LAB_LOAD_H
#define LAB_LOAD_H

void load_disk(int fd);
void load_memory(int fd);

#endif
