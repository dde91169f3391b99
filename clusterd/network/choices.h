/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The NICs and PCI devices of this node that an administrator can choose from. Workers only. */
#ifndef CD_NETWORK_CHOICES_H
#define CD_NETWORK_CHOICES_H

#include <jansson.h>

/* `nics` of `node-inventory` (docs/formats/ipc.md); NULL if they cannot be read. */
json_t *cd_network_nics(void);
/* `pci` of `node-inventory`, named by the database pci.ids; NULL if they cannot be read. */
json_t *cd_network_pci_devices(const char *root);

#endif
