/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * login-check: is this password right, and what may the user do?  clusterd runs it as root, since nobody else may check
 * another user's password; the web console, which the network reaches, never sees a hash.
 *
 * Arguments: --password, or --account to check all but the password; then groups.
 * Standard input: user, password and the address that they came from, each ended by a NUL.
 * Standard output: a line with the role by the built-in groups (admin, operator, view or none), a line with the account's name, a line
 * with 1 or 0 for each group, and a line with the stamp; or one line that says why not.
 * Exit status: 0 right, 1 refused, 2 it could not be checked.  A refusal takes two seconds.
 */
#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <nss.h>
#include <pwd.h>
#include <shadow.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <security/pam_appl.h>

#include "common/cl_account.h"
#include "common/cl_nss.h"
#include "common/cl_types.h"

#define SERVICE	   "holdfast"
#define DELAY_US   2000000u

struct asked {
	char text[2048];
	const char *user, *password, *from;
};

static bool asked_read(struct asked *asked)
{
	const char *parts[3];
	size_t len = 0, at = 0;
	ssize_t n;

	while ((n = read(0, asked->text + len, sizeof(asked->text) - len)) > 0)
		len += (size_t)n;
	for (unsigned i = 0; i < 3; i++) {
		const char *end = at < len ? memchr(asked->text + at, '\0', len - at) : NULL;

		if (!end)
			return false;
		parts[i] = asked->text + at;
		at = (size_t)(end - asked->text) + 1;
	}
	asked->user = parts[0];
	asked->password = parts[1];
	asked->from = parts[2];
	return at == len && parts[0][0];
}

/* PAM asks for the password once; what else it wants to know has no answer here. */
static int converse(int n, const struct pam_message **messages, struct pam_response **ret_answers, void *arg)
{
	const struct asked *asked = arg;
	struct pam_response *answers = n > 0 && n <= PAM_MAX_NUM_MSG ? calloc((size_t)n, sizeof(*answers)) : NULL;

	if (!answers)
		return PAM_CONV_ERR;
	for (int i = 0; i < n; i++)
		if (messages[i]->msg_style == PAM_PROMPT_ECHO_OFF)
			answers[i].resp = strdup(asked->password);
	*ret_answers = answers;
	return PAM_SUCCESS;
}

/* A local administrator must not wait for a directory server, which may be a stopped VM of this cluster. */
static void lookups_configure(const char *user)
{
	static const char *const databases[] = { "passwd", "shadow", "group", "initgroups", NULL };

	setenv("SSS_NSS_USE_MEMCACHE", "NO", 1); /* that cache hides a change of groups for minutes */
	if (cl_account_in_group(CL_ACCOUNT_DIR, user, CL_ACCOUNT_ADMINS))
		for (unsigned i = 0; databases[i]; i++)
			__nss_configure_lookup(databases[i], "files");
}

/* Debian's common-auth ends in pam_deny, so a directory that is down looks like a wrong password. */
static bool has_directory(void)
{
	return cl_nss_directories("/etc/nsswitch.conf") > 0;
}

static gid_t gids[NGROUPS_MAX];
static int gid_count = NGROUPS_MAX;

static bool member(const char *group)
{
	const struct group *g = getgrnam(group);

	for (int i = 0; g && i < gid_count; i++)
		if (gids[i] == g->gr_gid)
			return true;
	return false;
}

/*
 * PAM's account phase ignores `passwd -l` and a new password.  Both change the local password field, so a session keeps a stamp of
 * that field.  The stamp has too few bits to reveal the salt, without which no password can be tried.  0: no local entry.
 */
static bool stamp_read(const char *user, uint64_t *ret_stamp)
{
	FILE *file = fopen("/etc/shadow", "re");
	const struct spwd *entry;
	bool whole;

	*ret_stamp = 0;
	if (!file)
		return errno == ENOENT;
	while ((entry = fgetspent(file)) && strcmp(entry->sp_namp, user) != 0)
		;
	if (entry && entry->sp_pwdp)
		*ret_stamp = cl_hash64(0, entry->sp_pwdp, strlen(entry->sp_pwdp)) >> 24;
	whole = !ferror(file);
	fclose(file);
	return whole;
}

static int role_say(const char *user, char **groups, uint64_t stamp)
{
	const struct passwd *pw = getpwnam(user);
	const char *name = pw ? strdupa(pw->pw_name) : NULL;

	if (!pw || getgrouplist(name, pw->pw_gid, gids, &gid_count) < 0) {
		puts("the account's groups could not be read");
		return 2;
	}
	printf("%s\n%s\n", member(CL_ACCOUNT_ADMINS) ? "admin" : member("holdfast-operator") ? "operator" : member("holdfast-view") ? "view" : "none", name);
	for (; *groups; groups++)
		putchar(member(*groups) ? '1' : '0');
	return printf("\n%llx\n", (unsigned long long)stamp) < 0 ? 2 : 0;
}

int main(int argc, char **argv)
{
	const bool password = argc < 2 || strcmp(argv[1], "--account") != 0;
	static struct asked asked;
	const struct pam_conv conv = { converse, &asked };
	pam_handle_t *pam = NULL;
	uint64_t stamp;
	bool known;
	int rc;

	if (!asked_read(&asked)) {
		fputs("usage: printf 'USER\\0PASSWORD\\0ADDRESS\\0' | login-check --password|--account [GROUP]...\n", stderr);
		return 2;
	}
	if (!stamp_read(asked.user, &stamp)) { /* before PAM, so that a change in between ends the session */
		puts("the account could not be checked: /etc/shadow is unreadable");
		return 2;
	}
	lookups_configure(asked.user);
	rc = pam_start(SERVICE, asked.user, &conv, &pam);
	if (rc == PAM_SUCCESS)
		rc = pam_set_item(pam, PAM_RHOST, asked.from);
	if (rc != PAM_SUCCESS) {
		printf("cannot initialize PAM: %s\n", pam_strerror(pam, rc));
		return 2;
	}
	(void)pam_fail_delay(pam, DELAY_US);
	if (password)
		rc = pam_authenticate(pam, PAM_SILENT | PAM_DISALLOW_NULL_AUTHTOK);
	known = rc == PAM_SUCCESS;
	if (known)
		rc = pam_acct_mgmt(pam, PAM_SILENT | PAM_DISALLOW_NULL_AUTHTOK);
	pam_end(pam, rc);
	explicit_bzero(asked.text + (asked.password - asked.text), strlen(asked.password));
	if (rc == PAM_SUCCESS)
		return role_say(asked.user, argv + (argc < 2 ? argc : 2), stamp);
	if (known && (rc == PAM_AUTHINFO_UNAVAIL || rc == PAM_SYSTEM_ERR)) {
		puts("the account could not be checked; see the logs of SSSD");
		return 2;
	}
	/* The same words whether there is such a user or not. */
	puts(rc == PAM_ACCT_EXPIRED || rc == PAM_NEW_AUTHTOK_REQD ? "the account or its password has expired" :
	     known						  ? "the account is disabled, or may not log in to this node" :
	     has_directory()					  ? "incorrect user name or password, or the directory cannot be reached; "
								    "a local administrator can log in without the directory" :
								    "incorrect user name or password");
	return 1;
}
