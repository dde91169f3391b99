/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This host's watchdogs, from sysfs.  /dev/watchdog is never opened: that would start it. */
#ifndef CD_WATCHDOG_H
#define CD_WATCHDOG_H

#include <jansson.h>
#include <stdbool.h>

#define CD_WATCHDOG_SOFTWARE "Software Watchdog" /* softdog's identity */

/* [{name, identity, timeout_s, active}]; null: they cannot be listed.  sysfs: "/sys". */
json_t *cd_watchdogs_read(const char *sysfs);
/*
 * NULL, or why that member of the list may not reset a hung host within reset_s of its last
 * keepalive.  The timeout counts only while the watchdog is active: wdmd sets it then.
 */
const char *cd_watchdog_problem(const json_t *watchdog, int reset_s);
/*
 * NULL if a watchdog is running and will reset the host in time, or why not.  sysfs does not show
 * which device wdmd has, so every active one must qualify.
 */
const char *cd_watchdogs_proof_problem(const json_t *watchdogs, int reset_s);

#endif
