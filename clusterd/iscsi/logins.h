/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Repeats the iSCSI logins that this node lacks.  root: as in records.h.  Workers only. */
#ifndef CD_ISCSI_LOGINS_H
#define CD_ISCSI_LOGINS_H

#include <jansson.h>
#include <stdint.h>

#include "clusterd/iscsi/records.h"

/* A login that vanishes while clusterd runs may be an administrator's work in progress. */
#define CD_ISCSI_GRACE_MS 30000u
/* After this time, a lock on the records counts as abandoned; open-iscsi waits as long. */
#define CD_ISCSI_LOCK_MS 30000u
/* A login returns before the kernel has found the LUNs.  This is the time for both steps. */
#define CD_ISCSI_SCAN_MS 20000u

/* Tries what is due, in parallel, for at most about ten seconds.  One caller at a time. */
void cd_iscsi_logins_retry(const char *root, uint64_t now_ms);
/* A sentence for each login that is not up.  It stays the same while the cause does. */
json_t *cd_iscsi_logins_problems(const char *root);
json_t *cd_iscsi_login_problem(const struct cd_iscsi_login *login);
/* A record is new or has changed: the next round tries every missing login, without a delay. */
void cd_iscsi_logins_hurry(void);
/* Until that round has ended. */
bool cd_iscsi_logins_are_hurried(void);
/* From then on for CD_ISCSI_SCAN_MS, if the round has logged in: LUNs may still appear. */
bool cd_iscsi_logins_may_scan(void);
/* "" or ": CAUSE", for what cd_exec_run() has returned of iscsiadm. */
const char *cd_iscsi_status_cause(json_int_t status);

#endif
