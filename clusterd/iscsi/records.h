/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The logins that this node should have, and their state.  Reads files only. */
#ifndef CD_ISCSI_RECORDS_H
#define CD_ISCSI_RECORDS_H

#include <stdbool.h>

/* Of several sessions for one record, the best counts: later is better. */
enum cd_iscsi_state {
	CD_ISCSI_NO_SESSION,
	CD_ISCSI_RECONNECTING, /* iscsid does that by itself */
	CD_ISCSI_NO_LUN,
	CD_ISCSI_UP,
};

struct cd_iscsi_login {
	char target[256], portal[280], interface[72]; /* as iscsiadm's -T, -p and -I take them */
	bool leading; /* a session through any portal of the target will do */
	bool scans;   /* false: the administrator adds the LUNs by hand */
	enum cd_iscsi_state state;
	unsigned session; /* unless CD_ISCSI_NO_SESSION */
};

/*
 * One for each `automatic` record of open-iscsi.  root: "", or a directory that stands for /.
 * Their number or -errno; the caller frees *ret_logins.
 */
int cd_iscsi_records_read(const char *root, struct cd_iscsi_login **ret_logins);

#endif
