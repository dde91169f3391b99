/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks fence-agent, a program of ours, about one device, and waits for it: see fencing.h.  It gets
 * its question from memory, so that secrets are in no command line, environment or file.  It ends
 * what it started when we close its output; it is killed only if it does not do that.
 */
#include "fencing/fencing.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include <jansson.h>

#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "common/cl_spawn.h"
#include "common/cl_time.h"
#include "fencing/levels.h"
#include "fencing/secrets.h"

#define ANSWER_MAX (512u << 10)
#define SLACK_MS   8000u /* for fence-agent to start, to end what an agent left, and to answer */
#define GONE_MS	   5000u /* for it to end after we have closed its output */

/* The length of its answer, or -errno. */
static ssize_t answer_read(int fd, int cancel_fd, uint64_t end_ms, char *text, size_t cap_bytes)
{
	size_t len = 0;

	for (;;) {
		struct pollfd fds[2] = { { .fd = fd, .events = POLLIN },
					 { .fd = cancel_fd, .events = POLLIN } };
		uint64_t now_ms = cl_now_ms();
		ssize_t n = now_ms < end_ms ? poll(fds, 2, (int)(end_ms - now_ms)) : 0;

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return n < 0 ? -errno : -ETIMEDOUT;
		if (fds[1].revents)
			return -ECANCELED;
		n = read(fd, text + len, cap_bytes - len);
		if (n < 0 && errno != EINTR)
			return -errno;
		if (n == 0)
			return (ssize_t)len;
		len += n > 0 ? (size_t)n : 0;
		if (len == cap_bytes)
			return -EFBIG;
	}
}

static void reap(pid_t pid)
{
	uint64_t end_ms = cl_now_ms() + GONE_MS;

	while (waitpid(pid, NULL, WNOHANG) == 0) {
		if (cl_now_ms() >= end_ms) {
			kill(pid, SIGKILL);
			end_ms = UINT64_MAX;
		}
		poll(NULL, 0, 2);
	}
}

/* The answer as an object, NULL with -errno.  request: JSON text or "". */
static json_t *ask(const struct fencing_way *way, const char *verb, const char *agent,
		   const char *request, unsigned timeout_ms, int *ret_rc)
{
	const char *const argv[] = { way->program, verb, agent, NULL };
	CL_CLEANUP_CLOSE int in = cl_memory_file(request, strlen(request));
	CL_CLEANUP_FREE char *text = malloc(ANSWER_MAX);
	json_t *answer;
	ssize_t len;
	int fds[2];
	pid_t pid;

	*ret_rc = in < 0 ? in : -ENOMEM;
	if (in < 0 || !text)
		return NULL;
	*ret_rc = -errno;
	if (pipe2(fds, O_CLOEXEC) < 0)
		return NULL;
	pid = cl_spawn(&(struct cl_spawn){ .argv = argv, .environment = (const char *[]){ NULL },
					   CL_FDS(in, fds[1], CL_FD_NULL), .session = true });
	close(fds[1]);
	len = pid < 0 ? pid
		      : answer_read(fds[0], way->cancel_fd, cl_now_ms() + timeout_ms, text,
				   ANSWER_MAX);
	close(fds[0]);
	if (pid > 0)
		reap(pid);
	*ret_rc = len < 0 ? (int)len : -EBADMSG;
	if (len < 0)
		return NULL;
	answer = json_loadb(text, (size_t)len, 0, NULL);
	if (answer)
		*ret_rc = 0;
	return answer;
}

static const char *trouble(int rc)
{
	switch (rc) {
	case -ECANCELED:
		return "cancelled";
	case -ETIMEDOUT:
		return "timed out";
	case -EBADMSG:
		return "exited without a reply";
	default:
		return strerror(-rc);
	}
}

/* -- questions about a device ----------------------------------------------------------- */

static json_t *parameters_json(const struct fencing_parameter *list, unsigned n)
{
	json_t *json = json_object();

	for (unsigned i = 0; i < n; i++)
		json_object_set_new(json, list[i].name, json_string(list[i].value));
	return json;
}

/* malloc'ed; NULL if a value is not UTF-8, which JSON cannot hold. */
static char *request_text(const struct fencing_device *device, const char *plug,
			  const struct fencing_secrets *secrets)
{
	json_t *json = json_pack("{s:s, s:i, s:s*, s:o, s:o}", "agent", device->agent, "timeout_ms",
				 (int)device->timeout_ms, "plug", plug, "parameters",
				 parameters_json(device->parameters, device->n_parameters),
				 "secrets", parameters_json(secrets->list, secrets->n));
	char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;

	json_decref(json);
	return text;
}

static void result_take(const json_t *answer, struct fencing_result *ret)
{
	const char *outcome = "", *power = "", *evidence = NULL, *error = NULL;

	json_unpack((json_t *)answer, "{s?s, s?s, s?s, s?s}", "outcome", &outcome, "power", &power,
		    "evidence", &evidence, "error", &error);
	ret->outcome = strcmp(outcome, cl_outcome_name(CL_DONE)) == 0	  ? CL_DONE
		       : strcmp(outcome, cl_outcome_name(CL_FAILED)) == 0 ? CL_FAILED
									  : CL_UNKNOWN;
	ret->power = strcmp(power, "off") == 0	? FENCING_POWER_OFF
		     : strcmp(power, "on") == 0 ? FENCING_POWER_ON
						: FENCING_POWER_UNKNOWN;
	snprintf(ret->evidence, sizeof(ret->evidence), "%s",
		 evidence ? evidence
		 : error  ? error
			  : "fence-agent gave no evidence");
}

static void device_ask(const struct fencing_way *way, const char *verb,
		       const struct fencing_device *device, const struct fencing_plug *plug,
		       struct fencing_result *ret)
{
	struct fencing_secrets secrets;
	json_t *answer;
	char *text;
	int rc;

	memset(ret, 0, sizeof(*ret));
	/* nothing is tried until the agent is called */
	ret->outcome = CL_FAILED;
	if (fencing_device_valid(device, ret->evidence) < 0 ||
	    fencing_secrets_read(way->secrets_dir, device->name, &secrets, ret->evidence) < 0)
		return;
	text = request_text(device, plug ? plug->plug : NULL, &secrets);
	fencing_secrets_free(&secrets);
	if (!text) {
		snprintf(ret->evidence, sizeof(ret->evidence),
			 "fence device '%s' has a parameter that is not UTF-8", device->name);
		return;
	}
	answer = ask(way, verb, NULL, text, 2 * device->timeout_ms + SLACK_MS, &rc);
	cl_secret_free(text);
	if (answer) {
		result_take(answer, ret);
	} else {
		ret->outcome = CL_UNKNOWN;
		snprintf(ret->evidence, sizeof(ret->evidence), "fence-agent: %s", trouble(rc));
	}
	json_decref(answer);
}

void fencing_check(const struct fencing_way *way, const struct fencing_device *device,
		   struct fencing_result *ret)
{
	device_ask(way, "check", device, device->n_nodes ? &device->nodes[0] : NULL, ret);
}

void fencing_test(const struct fencing_way *way, const struct fencing_device *device,
		  const char *node, struct fencing_result *ret)
{
	const struct fencing_plug *plug = fencing_device_plug(device, node);

	if (plug) {
		device_ask(way, "test", device, plug, ret);
		return;
	}
	memset(ret, 0, sizeof(*ret));
	ret->outcome = CL_FAILED;
	snprintf(ret->evidence, sizeof(ret->evidence), "fence device '%.63s' is not configured for node %.63s",
		 device->name, node);
}

/* -- a node's devices, level by level --------------------------------------------------- */

static void hand_off(void *arg, const struct fencing_device *device, const char *node,
		     struct fencing_result *ret)
{
	device_ask(arg, "off", device, fencing_device_plug(device, node), ret);
}

static void hand_test(void *arg, const struct fencing_device *device, const char *node,
		      struct fencing_result *ret)
{
	device_ask(arg, "test", device, fencing_device_plug(device, node), ret);
}

static bool hand_wait(void *arg, unsigned ms)
{
	const struct fencing_way *way = arg;
	struct pollfd fd = { .fd = way->cancel_fd, .events = POLLIN };

	return poll(&fd, 1, (int)ms) <= 0;
}

void fencing_off(const struct fencing_way *way, const struct fencing_device *devices, unsigned n,
		 const char *node, struct fencing_result *ret)
{
	const struct fencing_hands hands = { (void *)way, hand_off, hand_test, hand_wait };

	fencing_levels_off(&hands, devices, n, node, ret);
}

void fencing_on(const struct fencing_way *way, const struct fencing_device *devices, unsigned n,
		const char *node, struct fencing_result *ret)
{
	*ret = (struct fencing_result){ .outcome = CL_DONE };
	for (const struct fencing_device *device = devices; device < devices + n; device++) {
		const struct fencing_plug *plug = fencing_device_plug(device, node);
		struct fencing_result result;

		if (!plug)
			continue;
		device_ask(way, "on", device, plug, &result);
		if (ret->outcome == CL_DONE)
			*ret = result;
	}
}

int fencing_describe(const struct fencing_way *way, const char *agent, char **ret_json,
		     char error[FENCING_LINE_MAX])
{
	const char *why = NULL;
	json_t *answer;
	int rc;

	*ret_json = NULL;
	answer = ask(way, agent ? "metadata" : "list", agent, "", 2 * SLACK_MS + GONE_MS + 10000,
		     &rc);
	if (answer)
		json_unpack(answer, "{s?s}", "error", &why);
	if (!answer || why) {
		snprintf(error, FENCING_LINE_MAX, "%s%s",
			 why ? "" : "fence-agent: ", why ? why : trouble(rc));
		rc = rc < 0 ? rc : -ENOENT;
	} else {
		*ret_json = json_dumps(answer, JSON_COMPACT);
		rc = *ret_json ? 0 : -ENOMEM;
	}
	json_decref(answer);
	return rc;
}
