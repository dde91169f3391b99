/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See logins.h.  iscsid gives a first login up after two minutes, but reconnects an established
 * session forever.  It carries a login on after iscsiadm is killed, and refuses a second one for
 * the same record meanwhile, so a retry never doubles a session.
 */
#include "clusterd/iscsi/logins.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/iscsi/records.h"
#include "clusterd/system/errand.h"
#include "clusterd/system/exec.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define TRY_MS	  8000
#define TRIES_MAX 64u
/* Longer than an array boots.  Later tries are rarer: arrays raise an alert for each refusal. */
#define EAGER_MS   900000
#define RARE_MS	   60000
#define NAME_BYTES 640u

/* Exit statuses of iscsiadm(8). */
enum {
	ISCSI_ERR_TRANS = 4,
	ISCSI_ERR_LOGIN = 5,
	ISCSI_ERR_TRANS_TIMEOUT = 8,
	ISCSI_ERR_PDU_TIMEOUT = 11,
	ISCSI_ERR_SESS_EXISTS = 15,
	ISCSI_ERR_ISCSID_COMM_ERR = 18,
	ISCSI_ERR_FATAL_LOGIN = 19,
	ISCSI_ERR_ISCSID_NOTCONN = 20,
	ISCSI_ERR_NO_OBJS_FOUND = 21,
	ISCSI_ERR_LOGIN_AUTH_FAILED = 24,
	NOT_INSTALLED = 127,
};

struct attempt {
	struct cd_errand errand;
	struct cd_iscsi_login login;
	int status;
};

/* By name, the logins that are not up: {since_ms, due_ms, status}.  NULL before the first round. */
static json_t *missing;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for those who only read */
static atomic_uint hurries, hurries_served;
static atomic_bool scanning;

static const char *name_of(const struct cd_iscsi_login *login, char out[NAME_BYTES])
{
	const bool bound = strcmp(login->interface, "default") != 0;

	(void)snprintf(out, NAME_BYTES, "%s at %s%s%s", login->target, login->portal,
		       bound ? " through " : "", bound ? login->interface : "");
	for (char *p = out; *p; p++)
		if (*p < 0x20 || *p > 0x7e)
			*p = '?';
	return out;
}

static json_int_t number_of(const json_t *entry, const char *key)
{
	return json_integer_value(json_object_get(entry, key));
}

static void attempt_run(struct cd_errand *errand)
{
	struct attempt *attempt = (struct attempt *)errand;
	const struct cd_iscsi_login *l = &attempt->login;
	char session[16], out[256];
	const char *const login[] = { "iscsiadm", "-m", "node",	      "-T",	 l->target, "-p",
				      l->portal,  "-I", l->interface, "--login", NULL };
	/* Only this form chooses one portal for a leading login. */
	const char *const leading[] = { "iscsiadm", "-m", "node", "--loginall=automatic", NULL };
	const char *const scan[] = { "iscsiadm", "-m", "session", "-r", session, "--rescan", NULL };
	const char *const *argv = l->leading ? leading : login;

	(void)snprintf(session, sizeof(session), "%u", l->session);
	attempt->status =
		cd_exec_run(l->state == CD_ISCSI_NO_LUN ? scan : argv, TRY_MS, out, sizeof(out));
}

static struct cd_errand *attempt_new(const struct cd_iscsi_login *login)
{
	struct attempt *attempt = calloc(1, sizeof(*attempt));

	if (!attempt)
		abort();
	*attempt = (struct attempt){ { attempt_run, cd_errand_free }, *login, 0 };
	return &attempt->errand;
}

static json_t *entry_carry(const char *name, json_int_t now_ms)
{
	const json_t *before = json_object_get(missing, name);

	if (before)
		return json_deep_copy(before);
	return json_pack("{s:I s:I}", "since_ms", now_ms, "due_ms",
			 now_ms + (missing ? CD_ISCSI_GRACE_MS : 0));
}

/*
 * open-iscsi locks its records with a hard link, which stays if iscsiadm is killed.  Every later
 * call then waits 30 s, which is longer than a try, and recent versions fail after that.  Each
 * lock and unlock changes the file's ctime.
 */
static void stale_lock_remove(const char *root, uint64_t now_ms)
{
	static struct timespec seen;
	static uint64_t since_ms;
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/run/lock/iscsi/lock.write", root);
	if (lstat(path, &st) < 0)
		return;
	if (st.st_ctim.tv_sec != seen.tv_sec || st.st_ctim.tv_nsec != seen.tv_nsec) {
		seen = st.st_ctim;
		since_ms = now_ms;
	} else if (now_ms - since_ms >= CD_ISCSI_LOCK_MS && unlink(path) == 0) {
		cl_notice("removed the stale lock %s, which blocked iSCSI logins", path);
	}
}

void cd_iscsi_logins_retry(const char *root, uint64_t now_ms)
{
	static uint64_t scan_end_ms;
	const unsigned hurry = hurries; /* before the records are read */
	CL_CLEANUP_FREE struct cd_iscsi_login *logins = NULL;
	const int n = cd_iscsi_records_read(root, &logins);
	const json_int_t now = (json_int_t)now_ms;
	struct cd_errand *errands[TRIES_MAX];
	json_t *next = json_object();
	char name[NAME_BYTES];
	unsigned count = 0;
	bool leads = false, logged_in = false;

	for (int i = 0; i < n; i++) {
		const struct cd_iscsi_login *login = &logins[i];
		const bool leading = login->leading && login->state == CD_ISCSI_NO_SESSION;
		json_t *entry;
		bool eager;

		if (login->state == CD_ISCSI_UP || login->state == CD_ISCSI_RECONNECTING)
			continue;
		entry = entry_carry(name_of(login, name), now);
		json_object_set_new(next, name, entry);
		if (hurry != hurries_served)
			json_object_update_new(
				entry, json_pack("{s:I s:I}", "since_ms", now, "due_ms", now));
		if (now < number_of(entry, "due_ms") || count == TRIES_MAX || (leading && leads))
			continue;
		leads |= leading;
		errands[count++] = attempt_new(login);
		/* A full round leaves the next one to the other records. */
		eager = now - number_of(entry, "since_ms") < EAGER_MS && n <= (int)TRIES_MAX;
		json_object_set_new(entry, "due_ms", json_integer(now + (eager ? 0 : RARE_MS)));
	}
	if (count)
		stale_lock_remove(root, now_ms);
	cd_errands_run(errands, count, TRY_MS + 2000);
	for (unsigned i = 0; i < count; i++) {
		struct attempt *attempt = (struct attempt *)errands[i];

		if (!attempt)
			continue;
		json_object_set_new(json_object_get(next, name_of(&attempt->login, name)), "status",
				    json_integer(attempt->status));
		logged_in |= attempt->login.state == CD_ISCSI_NO_SESSION && attempt->status == 0;
		free(attempt);
	}
	pthread_mutex_lock(&lock);
	json_decref(missing);
	missing = next;
	pthread_mutex_unlock(&lock);
	if (logged_in && hurry != hurries_served)
		scan_end_ms = now_ms + CD_ISCSI_SCAN_MS;
	scanning = now_ms < scan_end_ms;
	hurries_served = hurry; /* last, or a reader could see neither a hurry nor a scan */
}

void cd_iscsi_logins_hurry(void)
{
	hurries++;
}

bool cd_iscsi_logins_are_hurried(void)
{
	return hurries != hurries_served;
}

bool cd_iscsi_logins_may_scan(void)
{
	return scanning;
}

const char *cd_iscsi_status_cause(json_int_t status)
{
	switch (status) {
	case 0: /* not tried yet */
		return "";
	case -ETIMEDOUT:
	case ISCSI_ERR_TRANS:
	case ISCSI_ERR_TRANS_TIMEOUT:
	case ISCSI_ERR_PDU_TIMEOUT:
	case ISCSI_ERR_SESS_EXISTS: /* iscsid is still trying */
		return ": the portal does not answer";
	case ISCSI_ERR_LOGIN:
	case ISCSI_ERR_FATAL_LOGIN:
		return ": the target refuses the login";
	case ISCSI_ERR_LOGIN_AUTH_FAILED:
		return ": the target refuses the initiator name or the CHAP secret";
	case ISCSI_ERR_ISCSID_COMM_ERR:
	case ISCSI_ERR_ISCSID_NOTCONN:
		return ": iscsid does not answer";
	case ISCSI_ERR_NO_OBJS_FOUND:
		return ": the array offers no target to this initiator name";
	case NOT_INSTALLED:
		return ": iscsiadm is not installed";
	default:
		return ": `iscsiadm -m node --login` shows why";
	}
}

json_t *cd_iscsi_login_problem(const struct cd_iscsi_login *login)
{
	char name[NAME_BYTES];
	json_int_t status;

	name_of(login, name);
	if (login->state == CD_ISCSI_RECONNECTING)
		return json_sprintf("the iSCSI session to %s is down", name);
	if (login->state == CD_ISCSI_NO_LUN)
		return json_sprintf("the iSCSI session to %s has no LUN", name);
	pthread_mutex_lock(&lock);
	status = number_of(json_object_get(missing, name), "status");
	pthread_mutex_unlock(&lock);
	return json_sprintf("no iSCSI login to %s%s", name, cd_iscsi_status_cause(status));
}

json_t *cd_iscsi_logins_problems(const char *root)
{
	CL_CLEANUP_FREE struct cd_iscsi_login *logins = NULL;
	const int n = cd_iscsi_records_read(root, &logins);
	json_t *list = json_array();

	if (n < 0)
		json_array_append_new(
			list, json_sprintf("the iSCSI logins cannot be checked: %s", strerror(-n)));
	for (int i = 0; i < n; i++)
		if (logins[i].state != CD_ISCSI_UP)
			json_array_append_new(list, cd_iscsi_login_problem(&logins[i]));
	return list;
}
