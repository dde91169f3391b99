/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm agent`, and what `vm show` says of a guest. */
#include <stdio.h>
#include <string.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"

#define ASK_MS	 60000
#define GUEST_MS 20000

static void line(const char *name, const char *text)
{
	char out[512];

	ctl_clean_text(out, sizeof(out), text);
	if (out[0])
		printf("%-12s %s\n", name, out);
}

void ctl_show_guest(const json_t *guest)
{
	const json_t *interface, *address;
	char text[512];
	size_t i, k;

	line("guest", ctl_text(guest, "host_name"));
	snprintf(text, sizeof(text), "%.200s%s%.200s", ctl_text(guest, "os"), ctl_text(guest, "kernel")[0] ? ", kernel " : "",
		 ctl_text(guest, "kernel"));
	line("system", text);
	json_array_foreach(json_object_get(guest, "interfaces"), i, interface) {
		json_array_foreach(json_object_get(interface, "addresses"), k, address) {
			snprintf(text, sizeof(text), "%.100s on %.100s", json_string_value(address) ? json_string_value(address) : "",
				 ctl_text(interface, "name"));
			line("address", text);
		}
	}
}

void ctl_guest_add(struct ctl *ctl, json_t *vm)
{
	json_t *reply = NULL;

	if (strcmp(ctl_text(vm, "state"), "running") != 0 || !json_is_true(json_object_get(json_object_get(vm, "policy"), "guest_agent")))
		return;
	if (ctl_ask(ctl, json_pack("{s:s s:s}", "do", "vm-guest", "name", ctl_text(vm, "name")), GUEST_MS, &reply) == 0 &&
	    json_is_true(json_object_get(reply, "ok")))
		json_object_set(vm, "guest", json_object_get(reply, "guest"));
	json_decref(reply);
}

static int shown(struct ctl *ctl, const char *name, const char *action, const json_t *guest)
{
	json_int_t n = ctl_number(guest, "file_systems");

	if (strcmp(action, "ping") == 0)
		printf("VM %s: guest agent answered in %.1f ms\n", name, (double)ctl_number(guest, "round_trip_us") / 1000);
	else if (strcmp(action, "shutdown") == 0)
		printf("VM %s: guest shutdown requested\n", name);
	else if (strcmp(action, "fsfreeze") == 0)
		printf("VM %s: %lld file systems are frozen, for %lld s at most\n", name, (long long)n,
		       (long long)(ctl_number(guest, "time_ms") / 1000));
	else if (strcmp(action, "addresses") == 0)
		ctl_show_guest(guest);
	else if (json_is_true(json_object_get(guest, "held")))
		printf("VM %s: %lld file systems thawed\n", name, (long long)n);
	else
		return ctl_error(ctl, CTL_FAILED, "ESTALE",
				 "VM %s: the file systems were already thawed; a copy made meanwhile may be inconsistent", name);
	return CTL_OK;
}

int ctl_vm_agent(struct ctl *ctl)
{
	static const char *const actions[] = { "ping", "shutdown", "fsfreeze", "fsthaw", "addresses" };
	const char *name = ctl->argv[0], *action = ctl->argv[1];
	json_t *request, *reply = NULL, *guest;
	unsigned known = 0;
	uint64_t ms = 0;
	int rc;

	for (unsigned i = 0; i < CL_ARRAY_LEN(actions); i++)
		known += strcmp(action, actions[i]) == 0;
	if (!known)
		return ctl_usage_error(ctl, "expected ping, shutdown, fsfreeze, fsthaw or addresses");
	if (!cl_name_valid(name))
		return ctl_usage_error(ctl, "invalid VM name");
	if (ctl->time && (strcmp(action, "fsfreeze") != 0 || ctl_period_parse(ctl->time, 1000, &ms) < 0 || !ms))
		return ctl_usage_error(ctl, "--time: expected the maximum `fsfreeze` duration, such as 10s");
	if (strcmp(action, "addresses") == 0)
		request = json_pack("{s:s s:s}", "do", "vm-guest", "name", name);
	else
		request = json_pack("{s:s s:s s:s}", "do", "vm-agent", "name", name, "action", action);
	if (ms)
		json_object_set_new(request, "time_ms", json_integer((json_int_t)ms));
	rc = ctl_call(ctl, request, ASK_MS, &reply);
	if (rc != CTL_OK)
		return rc;
	guest = json_object_get(reply, "guest");
	if (ctl->json && (strcmp(action, "fsthaw") != 0 || json_is_true(json_object_get(guest, "held"))))
		return ctl_json(reply);
	rc = shown(ctl, name, action, guest);
	json_decref(reply);
	return rc;
}
