/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How far a move of a VM is, for people. */
#ifndef CTL_MOVED_H
#define CTL_MOVED_H

#include <jansson.h>
#include <stddef.h>

/* Of a VM's `migration`: "63%, 1.2 GiB sent, 700 MiB left, 110 MiB/s, about 6 s, pass 2"; "" where that is not known. */
void ctl_moved_text(const json_t *migration, char *out, size_t cap_bytes);
/* Of a VM: "merge running, 40% of disk a.img, ..."; "" without a merge. */
void ctl_merge_text(const json_t *vm, char *out, size_t cap_bytes);
/* Of several: "3 VMs left, 2 move: " and the same of these together.  what: "left". */
void ctl_moved_all_text(const json_t *vms, const char *what, char *out, size_t cap_bytes);

#endif
