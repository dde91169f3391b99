/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * clusterd/notices: what is worth telling, how it reads, and that it arrives: by a sendmail of the test's own, and by the real
 * curl at a web hook that this test serves.
 */
#include "clusterd/notices/notices.h"

#include <arpa/inet.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/system/paths.h"
#include "tests/unit/unit.h"

static json_t *event(const char *object, const char *reason, const char *old)
{
	return json_pack("{s:I s:s s:s s:s s:s s:s s:s}", "ts_ms", (json_int_t)1700000000000, "object", object, "name", "n2",
			 "old", old, "new", "lost", "reason", reason, "text", "node n2: \"lost\"\nBcc: all");
}

static enum core_urgency urgency(const char *object, const char *reason, const char *old)
{
	json_t *json = event(object, reason, old);
	enum core_urgency u = cd_notice_urgency(json);

	json_decref(json);
	return u;
}

static void urgencies(void)
{
	uint8_t level;

	CU_ASSERT_EQUAL(urgency("node", "NODE_GONE", "up"), CORE_URGENCY_ERROR);
	CU_ASSERT_EQUAL(urgency("node", "NODE_GONE", "paused"), CORE_URGENCY_INFO);
	CU_ASSERT_EQUAL(urgency("vm", "VM_HOST_PROVEN", "unknown"), CORE_URGENCY_WARNING);
	CU_ASSERT_EQUAL(urgency("vm", "VM_PLACED", "waiting"), CORE_URGENCY_NONE);
	CU_ASSERT_EQUAL(urgency("local", "local", ""), CORE_URGENCY_NONE);
	CU_ASSERT_EQUAL(cd_urgency_parse("error", &level), 0);
	CU_ASSERT_EQUAL(level, CORE_URGENCY_ERROR);
	CU_ASSERT_EQUAL(cd_urgency_parse("none", &level), -EINVAL);
}

static void places(void)
{
	static const char *const wrong[] = { "", "ops@x", "mail:", "mail:-oQ/tmp", "mail:a b", "mail:a,b", "ftp://x/", "https://",
					     "https:///x", "https://x/\"", "https://x/a b", "https://x/\n" };
	char place[CORE_CAUSE_MAX], error[CD_NOTICE_ERROR_MAX];
	const char *url;

	for (unsigned i = 0; i < CL_ARRAY_LEN(wrong); i++) {
		error[0] = '\0';
		CU_ASSERT_EQUAL(cd_notice_place(wrong[i], place, &url, error), -EINVAL);
		CU_ASSERT(error[0]);
	}
	CU_ASSERT_EQUAL(cd_notice_place("mail:ops@example.org", place, &url, error), 0);
	CU_ASSERT_STRING_EQUAL(place, "mail:ops@example.org");
	CU_ASSERT_PTR_NULL(url);
	CU_ASSERT_EQUAL(cd_notice_place("https://me:pass@chat.example:8443/hooks/SECRET?k=1", place, &url, error), 0);
	CU_ASSERT_STRING_EQUAL(place, "https://chat.example:8443/...");
	CU_ASSERT_PTR_NOT_NULL(url);
}

static struct cd_message *message(void)
{
	json_t *events = json_pack("[o o]", event("node", "NODE_GONE", "up"), event("node", "PROOF_PR", "fencing"));
	struct cd_message *m;

	json_object_set_new(json_array_get(events, 1), "urgency", json_string("error"));
	m = cd_message_new("blue", "n1", events, 3, false);
	json_decref(events);
	return m;
}

static void texts(void)
{
	struct cd_message *m = message();
	json_t *hook = json_loads(m->hook, 0, NULL);

	CU_ASSERT_STRING_EQUAL(m->subject, "[blue] node n2: \"lost\" Bcc: all (and 4 more)"); /* one line */
	CU_ASSERT_PTR_NOT_NULL(strstr(m->mail, "2023-11-14 22:13:20 UTC  error: node n2"));
	CU_ASSERT_PTR_NOT_NULL(strstr(m->mail, "and 3 more"));
	CU_ASSERT_EQUAL(json_array_size(json_object_get(hook, "events")), 2);
	CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(hook, "urgency")), "error");
	CU_ASSERT_PTR_NOT_NULL(json_string_value(json_object_get(hook, "text")));
	json_decref(hook);
	cd_message_free(m);
}

/* ---- mail ----------------------------------------------------------------------------------- */

static void mail(void)
{
	static const char script[] = "#!/bin/sh\n[ \"$3\" = broken ] && { echo 'queue: no space' >&2; exit 75; }\n"
				     "echo \"$@\" > \"${0%/*}/args\"; cat > \"${0%/*}/mail\"\n";
	char dir[] = "/tmp/notices-XXXXXX", path[100], error[CD_NOTICE_ERROR_MAX], *text = NULL;
	struct cd_message *m = message();

	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(dir));
	snprintf(path, sizeof(path), "%s/sendmail", dir);
	CU_ASSERT_EQUAL(cd_file_write(path, 0755, script, strlen(script)), 0);
	snprintf(path, sizeof(path), "%s:/usr/bin:/bin", dir);
	setenv("PATH", path, 1);
	CU_ASSERT_EQUAL(cd_notice_deliver("mail:ops", NULL, m, error), 0);
	snprintf(path, sizeof(path), "%s/args", dir);
	CU_ASSERT_EQUAL(cd_file_read(path, 1000, &text, NULL), 0);
	CU_ASSERT_STRING_EQUAL(text, "-i -- ops\n");
	free(text);
	unlink(path);
	snprintf(path, sizeof(path), "%s/mail", dir);
	CU_ASSERT_EQUAL(cd_file_read(path, 10000, &text, NULL), 0);
	CU_ASSERT_EQUAL(strncmp(text, "To: ops\nSubject: [blue] ", 24), 0);
	free(text);
	unlink(path);
	CU_ASSERT(cd_notice_deliver("mail:broken", NULL, m, error) < 0);
	CU_ASSERT_STRING_EQUAL(error, "sendmail: queue: no space (exit 75)");
	snprintf(path, sizeof(path), "%s/sendmail", dir);
	unlink(path);
	CU_ASSERT_EQUAL(cd_notice_deliver("mail:ops", NULL, m, error), -ENOENT);
	rmdir(dir);
	cd_message_free(m);
}

/* ---- a web hook ----------------------------------------------------------------------------- */

static char got[65536];
static int answers[] = { 204, 302, 500 };

/* Takes one request each time, and answers with the next status. */
static void *hook_serve(void *arg)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(answers); i++) {
		int fd = accept(*(int *)arg, NULL, NULL);
		size_t len = 0, want = SIZE_MAX;
		char reply[100];

		while (len < want && len < sizeof(got) - 1) {
			ssize_t n = read(fd, got + len, sizeof(got) - 1 - len);
			const char *head, *size;

			if (n <= 0)
				break;
			got[len += (size_t)n] = '\0';
			head = strstr(got, "\r\n\r\n");
			size = strstr(got, "Content-Length: ");
			if (head && size)
				want = (size_t)(head + 4 - got) + strtoul(size + 16, NULL, 10);
		}
		snprintf(reply, sizeof(reply), "HTTP/1.1 %d X\r\nLocation: /x\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
			 answers[i]);
		CU_ASSERT(write(fd, reply, strlen(reply)) > 0);
		close(fd);
	}
	return NULL;
}

static void hook(void)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	char url[100], error[CD_NOTICE_ERROR_MAX];
	struct cd_message *m = message();
	socklen_t len = sizeof(address);
	pthread_t thread;

	setenv("PATH", "/usr/bin:/bin", 1);
	setenv("no_proxy", "*", 1);
	CU_ASSERT_EQUAL_FATAL(bind(fd, (struct sockaddr *)&address, len), 0);
	CU_ASSERT_EQUAL_FATAL(listen(fd, 4), 0);
	getsockname(fd, (struct sockaddr *)&address, &len);
	pthread_create(&thread, NULL, hook_serve, &fd);
	snprintf(url, sizeof(url), "http://127.0.0.1:%u/hooks/SECRET", ntohs(address.sin_port));
	CU_ASSERT_EQUAL(cd_notice_deliver("http://127.0.0.1/...", url, m, error), 0);
	CU_ASSERT_EQUAL(strncmp(got, "POST /hooks/SECRET ", 19), 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(got, "Content-Type: application/json"));
	CU_ASSERT_STRING_EQUAL(strstr(got, "\r\n\r\n") + 4, m->hook); /* byte for byte */
	CU_ASSERT_EQUAL(cd_notice_deliver("", url, m, error), -EPROTO); /* nothing is followed */
	CU_ASSERT_EQUAL(cd_notice_deliver("", url, m, error), -EPROTO);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "status 500"));
	pthread_join(thread, NULL);
	close(fd);
	CU_ASSERT_EQUAL(cd_notice_deliver("", url, m, error), -EIO); /* nobody listens any more */
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "curl: ("));
	CU_ASSERT_PTR_NULL(strstr(error, "SECRET"));
	cd_message_free(m);
}

UNIT_MAIN("notices", { "urgencies", urgencies }, { "places", places }, { "texts", texts }, { "mail", mail }, { "hook", hook })
