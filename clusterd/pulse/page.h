/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file that clusterd and pulsed both map. It outlives both processes, but not the boot.
 * Each direction has one writer, which neither blocks its reader nor leaves half a record.
 */
#ifndef PULSE_PAGE_H
#define PULSE_PAGE_H

#include <netinet/in.h>

#include "clusterd/corosync/authkey_gnutls.h"
#include "clusterd/pulse/view.h"

#define PULSE_LOCK_FD 3 /* pulsed inherits its lock there */

union pulse_address {
	struct sockaddr any; /* family 0: none */
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

struct pulse_config {
	struct pulse_terms terms; /* self 0: pulsed exits */
	uint8_t secret[CD_DERIVED_KEY_BYTES];
	char luns[CORE_PULSE_LUNS][CORE_LUN_MAX];
	union pulse_address links[CL_NODES_MAX + 1][CORE_LINKS_MAX];
	union pulse_address bmcs[CL_NODES_MAX + 1];
};

struct pulse_page;

/* Creates the file if needed; the mapping lasts as long as the process. 0 or -errno. */
int pulse_page_open(struct pulse_page **ret_page);
void pulse_config_write(struct pulse_page *page, const struct pulse_config *config);
void pulse_config_read(const struct pulse_page *page, struct pulse_config *ret_config);
void pulse_view_write(struct pulse_page *page, const struct pulse_view *view);
void pulse_view_read(const struct pulse_page *page, struct pulse_view *ret_view);

#endif
