/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends a non-maskable interrupt to the guest of a VM on this node.  Blocking: workers only. */
#ifndef CD_NMI_H
#define CD_NMI_H

#include <jansson.h>

/* Returns the reply to `vm-nmi`. */
json_t *cd_nmi_send(const char *vm);

#endif
