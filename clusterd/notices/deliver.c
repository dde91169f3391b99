/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Hands a message to the host's sendmail or to curl.  An address is checked before it becomes an argument; a URL never
 * becomes one, for everybody on the host sees those: curl reads it from its standard input.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/notices/notices.h"
#include "clusterd/system/check.h"
#include "clusterd/system/exec.h"
#include "common/cl_cleanup.h"
#include "common/cl_types.h"

#define MAIL_MS 30000
#define HOOK_MS 20000 /* a little more than curl's own --max-time */
#define MAIL	"mail:"

/* ---- what an operator names ----------------------------------------------------------------- */

static int mail_place(const char *address, char place[CORE_CAUSE_MAX], char error[CD_NOTICE_ERROR_MAX])
{
	size_t len = strlen(address);

	/* The first byte is not that of an option. */
	if (!len || len > CORE_CAUSE_MAX - sizeof(MAIL) || !isalnum((unsigned char)address[0]) ||
	    strspn(address, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@._%+=/-") != len)
		return cd_check_fail(error, CD_NOTICE_ERROR_MAX, -EINVAL,
				     "'%.60s' is not a mail address: allowed are up to 122 of A-Z a-z 0-9 @ . _ %% + = / -", address);
	snprintf(place, CORE_CAUSE_MAX, MAIL "%s", address);
	return 0;
}

/* SCHEME://HOST/...: the path may be a secret, and so may a user before the host. */
static int hook_place(const char *url, size_t scheme_len, char place[CORE_CAUSE_MAX], char error[CD_NOTICE_ERROR_MAX])
{
	const char *host = url + scheme_len, *end = host + strcspn(host, "/?#"), *at;
	size_t len = strlen(url);

	for (at = host; at < end; at++)
		if (*at == '@')
			host = at + 1;
	for (const char *c = url; *c; c++)
		if (*c <= ' ' || *c > '~' || *c == '"' || *c == '\\')
			len = 0;
	if (!len || len >= CD_NOTICE_URL_MAX || end == host || end - host > 100)
		return cd_check_fail(error, CD_NOTICE_ERROR_MAX, -EINVAL,
				     "invalid URL: allowed are up to %u visible ASCII characters but \" and \\, with a host",
				     CD_NOTICE_URL_MAX - 1);
	snprintf(place, CORE_CAUSE_MAX, "%.*s%.*s/...", (int)scheme_len, url, (int)(end - host), host);
	return 0;
}

int cd_notice_place(const char *text, char place[CORE_CAUSE_MAX], const char **ret_url, char error[CD_NOTICE_ERROR_MAX])
{
	static const char *const schemes[] = { "https://", "http://" };

	*ret_url = NULL;
	if (strncmp(text, MAIL, strlen(MAIL)) == 0)
		return mail_place(text + strlen(MAIL), place, error);
	for (unsigned i = 0; i < CL_ARRAY_LEN(schemes); i++)
		if (strncmp(text, schemes[i], strlen(schemes[i])) == 0) {
			*ret_url = text;
			return hook_place(text, strlen(schemes[i]), place, error);
		}
	return cd_check_fail(error, CD_NOTICE_ERROR_MAX, -EINVAL, "'%.20s': allowed are mail:ADDRESS, https://... and http://...",
			     text);
}

/* ---- sending -------------------------------------------------------------------------------- */

/* The last line that it wrote says most. */
static int program_fail(const char *program, int rc, char *out, char error[CD_NOTICE_ERROR_MAX])
{
	size_t len = strlen(out);
	const char *line;

	while (len && isspace((unsigned char)out[len - 1]))
		out[--len] = '\0';
	line = strrchr(out, '\n') ? strrchr(out, '\n') + 1 : out;
	if (rc < 0)
		return cd_check_fail(error, CD_NOTICE_ERROR_MAX, rc, "%s: %s", program, strerror(-rc));
	if (rc == 127)
		return cd_check_fail(error, CD_NOTICE_ERROR_MAX, -ENOENT, "%s is not installed on this node", program);
	return cd_check_fail(error, CD_NOTICE_ERROR_MAX, -EIO, "%s: %.110s (exit %d)", program, line[0] ? line : "failed", rc);
}

static int mail_send(const char *address, const struct cd_message *message, char error[CD_NOTICE_ERROR_MAX])
{
	const char *const argv[] = { "sendmail", "-i", "--", address, NULL };
	CL_CLEANUP_FREE char *text = NULL;
	char out[1024];
	int rc;

	if (asprintf(&text, "To: %s\n%s", address, message->mail) < 0)
		abort();
	rc = cd_exec_feed(argv, text, strlen(text), MAIL_MS, out, sizeof(out));
	return rc ? program_fail("sendmail", rc, out, error) : 0;
}

/* A line NAME = "VALUE" of a curl configuration. */
static void option_write(FILE *out, const char *name, const char *value)
{
	fprintf(out, "%s = \"", name);
	for (; *value; value++) {
		if (*value == '"' || *value == '\\')
			fputc('\\', out);
		fputc(*value, out);
	}
	fputs("\"\n", out);
}

/* curl 7 reads lines of up to 100 KiB. It appends `json` to the data; a leading '@' would name a file. */
static void body_write(FILE *out, const char *body)
{
	for (const char *name = "data-binary"; *body; name = "json") {
		size_t len = strnlen(body, 32768);
		CL_CLEANUP_FREE char *part = NULL;

		len += strspn(body + len, "@");
		part = strndup(body, len);
		if (!part)
			abort();
		option_write(out, name, part);
		body += len;
	}
}

static int hook_send(const char *url, const struct cd_message *message, char error[CD_NOTICE_ERROR_MAX])
{
	static const char *const argv[] = { "curl", "-q", "--silent", "--show-error", "--globoff", "--proto", "=http,https",
					    "--connect-timeout", "5", "--max-time", "15", "--output", "/dev/null",
					    "--write-out", "%{http_code}", "--config", "-", NULL };
	char out[1024], *config = NULL, *why;
	size_t len = 0;
	FILE *file = open_memstream(&config, &len);
	int rc;

	if (!file)
		abort();
	option_write(file, "url", url);
	option_write(file, "header", "Content-Type: application/json");
	option_write(file, "user-agent", "holdfast");
	body_write(file, message->hook);
	if (fclose(file))
		abort();
	rc = cd_exec_feed(argv, config, strlen(config), HOOK_MS, out, sizeof(out));
	cl_secret_free(config);
	why = strstr(out, "curl: (");
	if (rc > 0 && why)
		return cd_check_fail(error, CD_NOTICE_ERROR_MAX, -EIO, "%.*s", (int)strcspn(why, "\n"), why);
	if (rc)
		return program_fail("curl", rc, out, error);
	len = strlen(out);
	if (len >= 3 && out[len - 3] == '2')
		return 0;
	return cd_check_fail(error, CD_NOTICE_ERROR_MAX, -EPROTO, "the webhook returned status %.3s, expected 200 to 299",
			     len >= 3 ? out + len - 3 : "nothing");
}

int cd_notice_deliver(const char *place, const char *url, const struct cd_message *message,
		      char error[CD_NOTICE_ERROR_MAX])
{
	error[0] = '\0';
	return url ? hook_send(url, message, error) : mail_send(place + strlen(MAIL), message, error);
}
