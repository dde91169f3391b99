/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node's BMC is a fence device for that node alone, without a plug. Loop thread. */
#ifndef CD_BMC_H
#define CD_BMC_H

#include "clusterd/core/core.h"

struct cd;

struct cd_bmc {
	char host[256]; /* "": the node has none */
	unsigned port;
};

struct cd_bmc cd_bmc_of(const struct core_state *st, uint8_t node);
/*
 * Call it often. Asks the fence agent once for each node that has become doubted, and returns
 * those for which the answer was "off". That is no proof.
 */
core_nodes cd_bmcs_powered_off(struct cd *cd, core_nodes doubted);

#endif
