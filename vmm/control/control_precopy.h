/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A live migration's stream in the records of a transfer (docs/formats/vm-transfer.md). */
#ifndef VMM_CONTROL_PRECOPY_H
#define VMM_CONTROL_PRECOPY_H

#include "vmm/control/control_outbound.h"

/*
 * 0: the guest is paused, and the destination's vmm has loaded its state. -errno, with b->error:
 * the guest runs here. The dirty log is on while the guest is paused.
 */
int vmm_transfer_precopy(struct vmm_outbound *b);

#endif
