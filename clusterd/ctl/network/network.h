/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterctl switch, network, acl, host-network, iscsi, share and vm nic. */
#ifndef CTL_NETWORK_H
#define CTL_NETWORK_H

#include <stdio.h>

#include "clusterd/ctl/ctl.h"

#define CTL_NETWORK_MS 60000

/* The options that were given, as a request's settings. An exit code. */
int ctl_netdef_settings_read(const struct ctl *ctl, json_t *settings);
int ctl_network_change(struct ctl *ctl);
int ctl_vm_nic_set(struct ctl *ctl);
int ctl_network_list(struct ctl *ctl);
int ctl_network_ports(struct ctl *ctl);
/* Says which nodes the reply lacks. */
void ctl_network_silent_print(const json_t *reply);
/* Takes this node's reply to `network-list`. */
void ctl_network_metrics_print(FILE *out, const json_t *reply);
/* Likewise to `storage-list`. */
void ctl_storage_metrics_print(FILE *out, const json_t *reply);

/* connections.c */
int ctl_storage_change(struct ctl *ctl);
int ctl_storage_list(struct ctl *ctl);
int ctl_lun_initiators(struct ctl *ctl);
int ctl_lun_rescan(struct ctl *ctl);

#endif
