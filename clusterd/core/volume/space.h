/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How full a volume is, and how much space its disks may come to need. */
#ifndef CLUSTERD_CORE_VOLUME_SPACE_H
#define CLUSTERD_CORE_VOLUME_SPACE_H

#include "clusterd/core/core.h"

/* The sum of the virtual sizes of the VMs' writable disks. */
uint64_t core_volume_provisioned(const struct core_state *st, uint16_t index);
/* Whether VOLUME_SPACE with these figures would change anything. */
bool core_volume_space_is_news(const struct core_state *st, uint16_t index, uint8_t percent,
			       uint64_t usable_bytes);
void core_op_volume_space(struct core_state *st, const struct core_command *cmd,
			  struct core_answer *ans);
/* False, with the refusal: the command would exceed overcommit-percent. */
bool core_overcommit_admit(const struct core_state *st, const struct core_command *cmd,
			   struct core_answer *ans);

#endif
