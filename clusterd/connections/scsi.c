/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's SCSI disks and storage adapters, as sysfs has them.  See passes.h. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/connections/passes.h"
#include "clusterd/iscsi/records.h"
#include "clusterd/system/errand.h"
#include "clusterd/system/exec.h"
#include "common/cl_cleanup.h"
#include "common/cl_file.h"

#define SCAN_MS	  30000u
#define PROBE_MS  10000u
#define LOOK_MS	  100
#define HOSTS_MAX 256u
#define ID_MAX	  256u

#define MATCHES __attribute__((cleanup(globfree))) glob_t

static glob_t matches(const char *format, ...) __attribute__((format(printf, 1, 2)));

static glob_t matches(const char *format, ...)
{
	char pattern[PATH_MAX];
	glob_t found = { 0 };
	va_list args;

	va_start(args, format);
	(void)vsnprintf(pattern, sizeof(pattern), format, args);
	va_end(args);
	(void)glob(pattern, GLOB_BRACE, NULL, &found);
	return found;
}

/* The first line, as printable ASCII. */
static const char *line_read(const char *directory, const char *name, char out[ID_MAX])
{
	(void)cl_attribute_read(out, ID_MAX, "%s/%s", directory, name);
	out[strcspn(out, "\n")] = '\0';
	for (char *at = out; *at; at++)
		if (*at < ' ' || *at > '~')
			*at = '?';
	return out;
}

static glob_t disks_of(const char *root, unsigned session)
{
	return session ? matches("%s/sys/class/iscsi_session/session%u/device/target*/*/block/*",
				 root, session)
		       : matches("%s/sys/block/sd*", root);
}

json_t *cd_scsi_luns(const char *root, unsigned session)
{
	MATCHES disks = disks_of(root, session);
	json_t *luns = json_object();
	char id[ID_MAX], sectors[ID_MAX];

	for (size_t i = 0; i < disks.gl_pathc; i++) {
		const json_int_t bytes =
			512 * strtoll(line_read(disks.gl_pathv[i], "size", sectors), NULL, 10);

		/* A passive path may have no size. */
		if (line_read(disks.gl_pathv[i], "device/wwid", id)[0] &&
		    bytes >= json_integer_value(json_object_get(luns, id)))
			json_object_set_new(luns, id, json_integer(bytes));
	}
	return luns;
}

/*
 * A scan returns when it has found the LUNs; the kernel then probes their disks in the background.
 * Some disks never appear, such as the members of a controller's RAID, so each wait needs a limit.
 */
static bool is_probing(const glob_t *devices)
{
	for (size_t i = 0; i < devices->gl_pathc; i++) {
		MATCHES disk = matches("%s/block/*", devices->gl_pathv[i]);
		char inquiry[ID_MAX];

		/* The first byte is 0 for a disk that is connected. */
		if (!disk.gl_pathc &&
		    cl_attribute_read(inquiry, ID_MAX, "%s/inquiry", devices->gl_pathv[i]) == 0 &&
		    inquiry[0] == 0)
			return true;
	}
	return false;
}

bool cd_scsi_session_is_probing(const char *root, unsigned session)
{
	MATCHES devices =
		matches("%s/sys/class/iscsi_session/session%u/device/target*/*", root, session);

	return is_probing(&devices);
}

bool cd_scsi_session_is_used(const char *root, unsigned session, const json_t *luns)
{
	MATCHES disks = disks_of(root, session);
	char id[ID_MAX], device[PATH_MAX];

	for (size_t i = 0; i < disks.gl_pathc; i++) {
		CL_CLEANUP_CLOSE int fd = -1;

		/* Only these kinds of ID are spelled as the cluster spells them. */
		line_read(disks.gl_pathv[i], "device/wwid", id);
		if (strncmp(id, "naa.", 4) != 0 && strncmp(id, "eui.", 4) != 0)
			return true;
		for (size_t k = 0; k < json_array_size(luns); k++)
			if (!strcasecmp(id, json_string_value(json_array_get(luns, k))))
				return true;
		(void)snprintf(device, sizeof(device), "%s/dev%s", root,
			       strrchr(disks.gl_pathv[i], '/'));
		fd = open(device, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
		if (fd < 0 && errno != ENXIO) /* an offline disk serves nobody */
			return true;
	}
	return false;
}

static void initiator_add(json_t *list, const char *type, const char *name)
{
	if (name[0])
		json_array_append_new(list, json_pack("{s:s s:s}", "type", type, "name", name));
}

json_t *cd_scsi_initiators(const char *root)
{
	MATCHES ports = matches("%s/sys/class/fc_host/host*", root);
	json_t *list = json_array();
	json_auto_t *iqn = NULL;
	char name[ID_MAX], path[PATH_MAX], wwpn[24];

	(void)snprintf(path, sizeof(path), "%s/etc/iscsi/initiatorname.iscsi", root);
	iqn = cd_iscsi_initiator(path);
	/* Debian generates the name at the first start of iscsid. */
	if (!json_string_length(iqn) && cd_exec_has_units() && access(path, F_OK) == 0 &&
	    cd_exec_unit("start", "iscsid.service", name, sizeof(name)) == 0) {
		json_decref(iqn);
		iqn = cd_iscsi_initiator(path);
	}
	initiator_add(list, "iscsi", json_is_string(iqn) ? json_string_value(iqn) : "");
	for (size_t i = 0; i < ports.gl_pathc; i++) {
		const uint64_t number =
			strtoull(line_read(ports.gl_pathv[i], "port_name", name), NULL, 16);

		for (size_t k = 0; k < 8; k++)
			(void)snprintf(wwpn + 3 * k, sizeof(wwpn) - 3 * k, "%02x%s",
				       (unsigned)(number >> (56 - 8 * k) & 0xff), k < 7 ? ":" : "");
		initiator_add(list, "fc", number ? wwpn : "");
	}
	return list;
}

struct scan {
	struct cd_errand errand;
	const char *root;
	unsigned host;
	int rc;
};

static void probes_await(const char *root, unsigned host)
{
	MATCHES devices = matches("%s/sys/class/scsi_device/%u:*/device", root, host);

	for (unsigned ms = 0; ms < PROBE_MS && is_probing(&devices); ms += LOOK_MS)
		(void)poll(NULL, 0, LOOK_MS);
}

static void scan_run(struct cd_errand *errand)
{
	struct scan *scan = (struct scan *)errand;
	MATCHES devices =
		matches("%s/sys/class/scsi_device/%u:*/device/rescan", scan->root, scan->host);
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/sys/class/scsi_host/host%u/scan", scan->root,
		       scan->host);
	scan->rc = cl_attribute_write(path, "- - -");
	for (size_t i = 0; i < devices.gl_pathc; i++) {
		const int rc = cl_attribute_write(devices.gl_pathv[i], "1");

		if (rc < 0 && rc != -ENOENT)
			scan->rc = rc;
	}
	probes_await(scan->root, scan->host);
}

/* With node.session.scan = manual, the administrator chooses the LUNs. */
static bool is_scanned_by_hand(const char *host, const struct cd_iscsi_login *records, int n)
{
	for (int i = 0; i < n; i++) {
		MATCHES session = matches("%s/device/session%u", host, records[i].session);

		if (!records[i].scans && session.gl_pathc)
			return true;
	}
	return false;
}

void cd_scsi_scan(const char *root, json_t *problems)
{
	MATCHES hosts = matches("%s/sys/class/{iscsi,fc,sas}_host/host*", root);
	CL_CLEANUP_FREE struct cd_iscsi_login *records = NULL;
	const int n = cd_iscsi_records_read_all(root, &records);
	struct cd_errand *errands[HOSTS_MAX];
	unsigned numbers[HOSTS_MAX], count = 0;

	for (size_t i = 0; i < hosts.gl_pathc && count < HOSTS_MAX; i++) {
		struct scan *scan;

		if (is_scanned_by_hand(hosts.gl_pathv[i], records, n))
			continue;
		scan = malloc(sizeof(*scan));
		if (!scan)
			abort();
		numbers[count] = (unsigned)strtoul(strrchr(hosts.gl_pathv[i], 't') + 1, NULL, 10);
		*scan = (struct scan){ { scan_run, cd_errand_free }, root, numbers[count], 0 };
		errands[count++] = &scan->errand;
	}
	if (hosts.gl_pathc > HOSTS_MAX)
		json_array_append_new(problems,
				      json_sprintf("only %u SCSI hosts were scanned", count));
	cd_errands_run(errands, count, SCAN_MS);
	for (unsigned i = 0; i < count; i++) {
		const int rc = errands[i] ? ((struct scan *)errands[i])->rc : -ETIMEDOUT;

		if (rc < 0)
			json_array_append_new(problems, json_sprintf("the scan of SCSI host %u: %s",
								     numbers[i], strerror(-rc)));
		free(errands[i]);
	}
}
