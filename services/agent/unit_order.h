/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps systemd from stopping a unit that is a resource before the node's shutdown drain is done.
 */
#ifndef SERVICES_UNIT_ORDER_H
#define SERVICES_UNIT_ORDER_H

#include <stdbool.h>

/*
 * Writes a runtime drop-in that orders the unit before clusterd. True if the drop-in is new, so
 * that systemd must reload. A failure is reported on stderr and does not prevent the start.
 */
bool unit_order_write(const char *unit);

#endif
