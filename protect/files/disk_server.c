/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The only process of a session that reaches the target. It serves the backup's disks over NBD. */
#include <sys/socket.h>

#include "protect/backup/backup.h"
#include "protect/backup/reader.h"
#include "protect/export/server.h"
#include "protect/files/files.h"
#include "protect/files/guestfs.h"

#define CONNECTIONS_MAX (CL_TRACK_DISKS + 4u)

enum { POLL_REPORT, POLL_LISTENER, POLL_CONNECTIONS };

struct disk {
	size_t index; /* in the manifest */
	char name[32];
};

static struct {
	struct pr_reader *reader;
	int report;
	bool failed;
	struct disk disks[CL_TRACK_DISKS];
	struct pr_nbd_disk exports[CL_TRACK_DISKS];
	struct pr_nbd_connection connections[CONNECTIONS_MAX];
	size_t n_disks, n_connections;
} server;

static int point_select(const json_t *request, struct pr_target *target, json_t **ret_point)
{
	int rc = pr_target_load(pr_text(request, "target"), target);

	/* No lock keeps the next backup from overwriting an export while it is read. */
	if (rc == 0 && target->kind == PR_TARGET_NBD)
		return pr_fail(-EOPNOTSUPP, "single files cannot be read from an NBD target; use "
					    "`vm restore --only-disk`");
	rc = rc < 0 ? rc : pr_target_confine(target, "list", NULL);
	rc = rc < 0 ? rc : pr_reader_select(target, request, ret_point);
	if (rc == 0 && target->kind != PR_TARGET_REPOSITORY && !pr_backup_is_good(*ret_point))
		return pr_fail(-EUCLEAN,
			       "backup %lu is damaged, and only a repository shows which files "
			       "that affects; select another with --point",
			       pr_number(*ret_point, "id"));
	return rc;
}

int pr_files_select(const char *text, const char *unused, json_t *reply)
{
	json_auto_t *request = json_loads(text, 0, NULL), *point = NULL;
	PR_TARGET_AUTO target = { 0 };
	int rc = pr_guestfs_load();

	rc = rc < 0 ? rc : point_select(request, &target, &point);
	if (rc < 0)
		return rc;
	json_object_set_new(reply, "uuid", json_string(pr_backup_uuid(point)));
	json_object_set_new(reply, "point", json_sprintf("%lu", pr_number(point, "id")));
	pr_set(reply, "time_ms", pr_number(point, "time_ms"));
	return 0;
}

/* Takes over the reply. */
static void report_send(json_t *reply)
{
	CL_CLEANUP_FREE char *text = json_dumps(reply, JSON_COMPACT);

	server.failed =
		!text || send(server.report, text, strlen(text), 0) < 0 || !pr_flag(reply, "ok");
	json_decref(reply);
}

/*
 * Damage is an I/O error in the appliance, and costs only the files that it hits. Any other failure
 * ends the session: the appliance would remember an outage of the target as damage.
 */
static int disk_read(void *arg, uint64_t offset, void *data, size_t len_bytes)
{
	const struct disk *disk = arg;
	const int rc = pr_reader_read(server.reader, disk->index, offset, data, len_bytes);

	if (rc < 0 && rc != -EUCLEAN)
		report_send(pr_reply_new(rc));
	return rc;
}

/* As in the VM, where the excluded disks count too. */
static size_t disk_number(const json_t *point, size_t index)
{
	const json_t *excluded;

	for (size_t i = 0; (excluded = json_array_get(pr_get(point, "excluded"), i)); i++)
		index += pr_number(excluded, "index") <= index;
	return index + 1;
}

static json_t *exports_add(const json_t *point)
{
	json_t *list = json_array();
	const json_t *stored;

	for (size_t i = 0; (stored = pr_disk_at(point, i)); i++) {
		struct disk *disk = &server.disks[server.n_disks];

		if (pr_is(stored, "role", "nvram") || pr_is(stored, "role", "cdrom"))
			continue;
		disk->index = i;
		snprintf(disk->name, sizeof(disk->name), "disk%zu", disk_number(point, i));
		server.exports[server.n_disks++] =
			(struct pr_nbd_disk){ .name = disk->name,
					      .size_bytes = pr_number(stored, "size"),
					      .arg = disk,
					      .read = disk_read };
		json_array_append_new(list, json_pack("{s:s s:O}", "name", disk->name, "sector",
						      pr_get(stored, "sector")));
	}
	return list;
}

static void connection_accept(int listener)
{
	struct pr_nbd_connection c = { .fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC),
				       .disks = server.exports,
				       .n_disks = server.n_disks };

	if (c.fd < 0)
		return;
	if (server.n_connections < CONNECTIONS_MAX && pr_nbd_handshake(&c) == 0)
		server.connections[server.n_connections++] = c;
	else
		close(c.fd);
}

static void connections_serve(int listener)
{
	struct pollfd fds[POLL_CONNECTIONS + CONNECTIONS_MAX] = {
		[POLL_REPORT] = { .fd = server.report, .events = POLLIN },
		[POLL_LISTENER] = { .fd = listener, .events = POLLIN },
	};

	while (!server.failed && !fds[POLL_REPORT].revents) {
		for (size_t i = 0; i < server.n_connections; i++)
			fds[POLL_CONNECTIONS + i] =
				(struct pollfd){ .fd = server.connections[i].fd, .events = POLLIN };
		if (poll(fds, POLL_CONNECTIONS + server.n_connections, -1) < 0)
			continue;
		/* Backwards, because the last connection takes the place of a closed one. */
		for (size_t i = server.n_connections; i-- > 0;) {
			struct pr_nbd_connection *c = &server.connections[i];

			if (!fds[POLL_CONNECTIONS + i].revents || pr_nbd_answer(c) >= 0)
				continue;
			close(c->fd);
			*c = server.connections[--server.n_connections];
		}
		if (fds[POLL_LISTENER].revents)
			connection_accept(listener);
	}
}

void pr_files_disks_serve(const json_t *backup, int listener, int report)
{
	PR_TARGET_AUTO target = { 0 };
	json_auto_t *point = NULL;
	int rc = point_select(backup, &target, &point);

	server.report = report;
	rc = rc < 0 ? rc : pr_reader_open(&target, point, &server.reader);
	report_send(rc < 0 ? pr_reply_new(rc)
			   : json_pack("{s:b s:o s:b}", "ok", 1, "disks", exports_add(point),
				       "verified", pr_reader_verifies(server.reader)));
	connections_serve(listener);
	pr_reader_close(&server.reader);
}
