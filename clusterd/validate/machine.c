/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CPU, clock, name, address and watchdog of this node, from /proc and /sys. */
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <arpa/inet.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timex.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "clusterd/iscsi/records.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/watchdog.h"
#include "clusterd/validate/validate_int.h"
#include "common/cl_cleanup.h"

#define CLOCK_MS 10000
#define CPUINFO_MAX  (4u << 20)

/* ---- CPU ------------------------------------------------------------------------------------ */

/* The value of "KEY\t: value" in the first CPU's lines. */
static json_t *cpu_field(const char *cpuinfo, const char *key)
{
	size_t len = strlen(key);

	for (const char *line = cpuinfo; *line && *line != '\n';) {
		size_t n = strcspn(line, "\n");
		const char *colon = memchr(line, ':', n);

		if (colon && strncmp(line, key, len) == 0 &&
		    strspn(line + len, "\t ") == (size_t)(colon - line) - len) {
			const char *value = colon + 1 + strspn(colon + 1, " \t");

			return value > line + n ? json_string("") :
						  json_stringn(value, (size_t)(line + n - value));
		}
		line += n + (line[n] == '\n');
	}
	return json_string("");
}

json_t *cd_machine_cpu(const char *cpuinfo)
{
	return json_pack("{s:o s:o s:o}", "vendor", cpu_field(cpuinfo, "vendor_id"), "model",
			 cpu_field(cpuinfo, "model name"), "flags", cpu_field(cpuinfo, "flags"));
}

/* "" or why no VM can run here. */
static const char *kvm_trouble(void)
{
	CL_CLEANUP_CLOSE int fd = open("/dev/kvm", O_RDWR | O_CLOEXEC);

	return fd < 0 ? strerror(errno) : "";
}

/* ---- address -------------------------------------------------------------------------------- */

#define ADDRESSES_MAX 32u

json_t *cd_facts_addresses(void)
{
	json_t *list = json_array();
	struct ifaddrs *all;

	if (getifaddrs(&all) < 0) {
		json_decref(list);
		return json_null();
	}
	for (const struct ifaddrs *i = all; i && json_array_size(list) < ADDRESSES_MAX; i = i->ifa_next) {
		const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)i->ifa_addr;
		char text[INET6_ADDRSTRLEN] = "";

		if (!i->ifa_addr || i->ifa_flags & IFF_LOOPBACK)
			continue;
		if (i->ifa_addr->sa_family == AF_INET)
			inet_ntop(AF_INET, &((const struct sockaddr_in *)i->ifa_addr)->sin_addr, text, sizeof(text));
		else if (i->ifa_addr->sa_family == AF_INET6 && !IN6_IS_ADDR_LINKLOCAL(&v6->sin6_addr))
			inet_ntop(AF_INET6, &v6->sin6_addr, text, sizeof(text));
		if (text[0])
			json_array_append_new(list, json_pack("{s:s s:s}", "address", text, "interface", i->ifa_name));
	}
	freeifaddrs(all);
	return list;
}

/* ---- what a cloned disk has twice ----------------------------------------------------------- */

static json_t *machine_id(void)
{
	CL_CLEANUP_FREE char *text = NULL;
	int rc = cd_file_read("/etc/machine-id", 256, &text, NULL);

	if (rc < 0)
		return rc == -ENOENT ? json_string("") : json_null();
	return json_stringn(text, strcspn(text, "\n"));
}

/* clusterd.service forbids adjtimex(), even to read. Null: not known. */
static json_t *clock_synced(void)
{
	const char *const argv[] = { "timedatectl", "show", "--property=NTPSynchronized", "--value", NULL };
	const int state = adjtimex(&(struct timex){ 0 });
	char answer[16] = "";

	if (state >= 0)
		return json_boolean(state != TIME_ERROR);
	if (cd_exec_run(argv, CLOCK_MS, answer, sizeof(answer)) != 0)
		return json_null();
	return !strncmp(answer, "yes", 3) ? json_true() : !strncmp(answer, "no", 2) ? json_false() : json_null();
}

void cd_machine_read(const struct cd_facts *ask, json_t *facts)
{
	CL_CLEANUP_FREE char *cpuinfo = NULL;
	struct utsname host;

	if (cd_file_read("/proc/cpuinfo", CPUINFO_MAX, &cpuinfo, NULL) < 0)
		cpuinfo = NULL;
	json_object_set_new(facts, "cpu", cd_machine_cpu(cpuinfo ? cpuinfo : ""));
	json_object_set_new(facts, "kvm", json_string(kvm_trouble()));
	json_object_set_new(facts, "clock_synced", clock_synced());
	json_object_set_new(facts, "watchdog", cd_watchdogs_read("/sys"));
	json_object_set_new(facts, "address", json_string(ask->address));
	json_object_set_new(facts, "addresses", cd_facts_addresses());
	json_object_set_new(facts, "initiator", cd_iscsi_initiator("/etc/iscsi/initiatorname.iscsi"));
	json_object_set_new(facts, "machine_id", machine_id());
	if (uname(&host) < 0)
		return;
	json_object_set_new(facts, "host", json_string(host.nodename));
	json_object_set_new(facts, "kernel", json_string(host.release));
}
