/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The logins that this node should have, and their state, from open-iscsi's files. */
#ifndef CD_ISCSI_RECORDS_H
#define CD_ISCSI_RECORDS_H

#include <jansson.h>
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
	char path[768];
	bool automatic;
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
/* The same with the `manual` records. */
int cd_iscsi_records_read_all(const char *root, struct cd_iscsi_login **ret_logins);

/* "": none. */
struct cd_iscsi_chap {
	const char *user, *password, *mutual_user, *mutual_password;
};

/*
 * Makes the record `automatic` with these secrets, or with NULL `manual` without any.  It edits the
 * file, since iscsiadm takes secrets only as arguments.  1: it has changed; 0; or -errno.
 */
int cd_iscsi_record_configure(const struct cd_iscsi_login *login, const struct cd_iscsi_chap *chap);
/* A new string: "" if the file has none or is missing.  JSON null: it cannot be read. */
json_t *cd_iscsi_initiator(const char *path);

#endif
