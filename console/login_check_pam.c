/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * login-check: is this password right, and what may the user do?  clusterd runs it as root, since nobody else may check
 * another user's password; the web console, which the network reaches, never sees a hash.
 *
 * Standard input: user, password and the address that they came from, each ended by a NUL.  Standard output: "admin", "operator" or "view",
 * or one line that says why not.  Exit status: 0 right, 1 refused, 2 it could not be checked.  A refusal takes two seconds.
 */
#include <grp.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <security/pam_appl.h>

#define SERVICE	   "holdfast"
#define DELAY_US   2000000u
#define GROUPS_MAX 256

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

static bool member(const char *user, gid_t own, const char *group)
{
	const struct group *g = getgrnam(group);
	gid_t list[GROUPS_MAX], wanted = g ? g->gr_gid : 0;
	int n = GROUPS_MAX;

	if (!g || getgrouplist(user, own, list, &n) < 0)
		return false;
	for (int i = 0; i < n; i++)
		if (list[i] == wanted)
			return true;
	return false;
}

static int role_say(const char *user)
{
	const struct passwd *pw = getpwnam(user);
	gid_t own = pw ? pw->pw_gid : 0;

	if (pw && member(user, own, "holdfast-admin"))
		return puts("admin") < 0 ? 2 : 0;
	if (pw && member(user, own, "holdfast-operator"))
		return puts("operator") < 0 ? 2 : 0;
	if (pw && member(user, own, "holdfast-view"))
		return puts("view") < 0 ? 2 : 0;
	puts("you are in none of the groups holdfast-admin, holdfast-operator and holdfast-view on this node");
	return 1;
}

int main(void)
{
	static struct asked asked;
	const struct pam_conv conv = { converse, &asked };
	pam_handle_t *pam = NULL;
	int rc;

	if (!asked_read(&asked)) {
		fputs("usage: printf 'USER\\0PASSWORD\\0ADDRESS\\0' | login-check\n", stderr);
		return 2;
	}
	rc = pam_start(SERVICE, asked.user, &conv, &pam);
	if (rc == PAM_SUCCESS)
		rc = pam_set_item(pam, PAM_RHOST, asked.from);
	if (rc != PAM_SUCCESS) {
		printf("cannot initialize PAM: %s\n", pam_strerror(pam, rc));
		return 2;
	}
	(void)pam_fail_delay(pam, DELAY_US);
	rc = pam_authenticate(pam, PAM_SILENT | PAM_DISALLOW_NULL_AUTHTOK);
	if (rc == PAM_SUCCESS)
		rc = pam_acct_mgmt(pam, PAM_SILENT | PAM_DISALLOW_NULL_AUTHTOK);
	pam_end(pam, rc);
	explicit_bzero(asked.text + (asked.password - asked.text), strlen(asked.password));
	if (rc == PAM_SUCCESS)
		return role_say(asked.user);
	/* The same words whether there is such a user or not. */
	puts(rc == PAM_ACCT_EXPIRED || rc == PAM_NEW_AUTHTOK_REQD ? "the account or its password has expired" :
								    "incorrect user name or password");
	return 1;
}
