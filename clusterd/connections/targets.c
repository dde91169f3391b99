/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives open-iscsi an `automatic` record for each target, portal and interface of the definitions.
 *
 * The file RECORDS lists them, by "TARGET PORTAL INTERFACE", and says which are `own`.  Only those
 * are ever changed or deleted, and each is listed before it is created.  The file also keeps what
 * the portals have advertised, so that a boot needs no discovery.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/connections/discovery.h"
#include "clusterd/connections/passes.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/iscsi/logins.h"
#include "clusterd/iscsi/records.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define RECORDS	     "iscsi-records.json"
#define COMMAND_MS   10000
#define OUTPUT_BYTES (256u << 10)
#define KEY_BYTES    640u
#define IFACE_PREFIX "holdfast-"

struct work {
	const struct cd_connection_pass *pass;
	json_t *known, *stored; /* RECORDS, and what is on the disk of it */
	json_t *wanted;		/* the keys that a definition still has */
	struct cd_iscsi_login *records;
	int n_records;
	char *output;
	/* Of the definition in turn: */
	const char *name;
	json_t *result;
};

static void problem_set(const struct work *w, json_t *text)
{
	if (json_object_get(w->result, "problem"))
		json_decref(text);
	else
		json_object_set_new(w->result, "problem", text);
}

static const char *key_of(const char *target, const char *portal, const char *interface,
			  char out[KEY_BYTES])
{
	(void)snprintf(out, KEY_BYTES, "%s %s %s", target, portal, interface);
	return out;
}

static const struct cd_iscsi_login *record_find(const struct cd_iscsi_login *records, int n,
						const char *key)
{
	char other[KEY_BYTES];

	for (const struct cd_iscsi_login *r = records; r < records + n; r++)
		if (!strcasecmp(key, key_of(r->target, r->portal, r->interface, other)))
			return r;
	return NULL;
}

static int records_load(struct work *w)
{
	free(w->records);
	w->records = NULL;
	w->n_records = cd_iscsi_records_read_all(w->pass->root, &w->records);
	return w->n_records;
}

static int known_store(struct work *w)
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[CD_PATH_MAX];
	int rc;

	if (json_equal(w->known, w->stored))
		return 0;
	cd_path(path, sizeof(path), CD_DIR_STATE, RECORDS);
	text = json_dumps(w->known, JSON_INDENT(1));
	rc = text ? cd_file_write(path, 0600, text, strlen(text)) : -ENOMEM;
	if (rc == 0) {
		json_decref(w->stored);
		w->stored = json_deep_copy(w->known);
	}
	return rc;
}

#define ISCSIADM(w, ...)                                                                           \
	cd_exec_run((const char *[]){ "iscsiadm", __VA_ARGS__, NULL }, COMMAND_MS, (w)->output,    \
		    OUTPUT_BYTES)

static int node_command(const struct work *w, const json_t *entry, const char *portal,
			const char *operation)
{
	return ISCSIADM(w, "-m", "node", "-T", cd_field_text(entry, "target"), "-p", portal, "-I",
			cd_field_text(entry, "interface"), operation);
}

/* iscsiadm refuses to update an interface that a session uses, which then has the right NIC. */
static void interface_make(const struct work *w, const char *interface)
{
	if (strncmp(interface, IFACE_PREFIX, strlen(IFACE_PREFIX)) != 0)
		return;
	if (ISCSIADM(w, "-m", "iface", "-I", interface) != 0)
		(void)ISCSIADM(w, "-m", "iface", "-I", interface, "-o", "new");
	(void)ISCSIADM(w, "-m", "iface", "-I", interface, "-o", "update", "-n",
		       "iface.net_ifacename", "-v", interface + strlen(IFACE_PREFIX));
}

/* tag: of the portal group, if a discovery has given one. */
static void want(const struct work *w, const char *target, const char *portal,
		 const char *interface, long tag)
{
	char key[KEY_BYTES];
	json_t *entry = json_object_get(w->known, key_of(target, portal, interface, key));

	if (!entry) {
		entry = json_pack("{s:s s:s s:s}", "target", target, "portal", portal, "interface",
				  interface);
		json_object_set_new(w->known, key, entry);
	}
	json_object_set_new(entry, "definition", json_string(w->name));
	if (tag >= 0)
		json_object_set_new(entry, "tag", json_integer(tag));
	json_object_set_new(json_object_get(w->result, "records"), key, json_true());
}

/*
 * Some arrays have a target for each port, so only those at this portal count, unless `any`:
 * behind NAT or a host name, no line of the discovery has the portal.
 */
static unsigned advertised_want(const struct work *w, const char *portal, const char *interface,
				bool any)
{
	const char *lines = w->output;
	struct cd_advertised found;
	unsigned count = 0;

	while (cd_advertised_next(&lines, &found))
		if (any || !strcasecmp(found.portal, portal)) {
			want(w, found.target, portal, interface, found.tag);
			count++;
		}
	return count;
}

static bool may_be_used(const struct work *w, const struct cd_iscsi_login *record)
{
	return !w->pass->luns ||
	       (record && record->state != CD_ISCSI_NO_SESSION &&
		cd_scsi_session_is_used(w->pass->root, record->session, w->pass->luns));
}

/* What an earlier discovery has found stays while the portal is away, and while it is in use. */
static unsigned remembered_want(const struct work *w, const char *portal, const char *interface,
				bool only_used)
{
	unsigned count = 0;
	const char *key;
	json_t *entry;

	json_object_foreach(w->known, key, entry)
	{
		if (json_object_get(entry, "tag") &&
		    !strcmp(cd_field_text(entry, "portal"), portal) &&
		    !strcmp(cd_field_text(entry, "interface"), interface) &&
		    !strcmp(cd_field_text(entry, "definition"), w->name) &&
		    (!only_used || may_be_used(w, record_find(w->records, w->n_records, key)))) {
			json_object_set_new(json_object_get(w->result, "records"), key,
					    json_true());
			count++;
		}
	}
	return count;
}

static void discovered_want(const struct work *w, const char *portal, const char *interface)
{
	bool found;
	int rc;

	if (!w->pass->discovers && remembered_want(w, portal, interface, false))
		return;
	interface_make(w, interface);
	rc = ISCSIADM(w, "-m", "discovery", "-t", "sendtargets", "-p", portal, "-I", interface,
		      "-o", "nonpersistent");
	found = rc == 0 && (advertised_want(w, portal, interface, false) ||
			    advertised_want(w, portal, interface, true));
	(void)remembered_want(w, portal, interface, found);
	if (!found)
		problem_set(w, json_sprintf("the discovery at %s has failed%s", portal,
					    cd_iscsi_status_cause(rc)));
}

static void routes_want(const struct work *w, const json_t *definition)
{
	const char *portals = cd_field_text(definition, "portals"),
		   *target = cd_field_text(definition, "target");
	char portal[CORE_WORD_MAX], list[CORE_WORD_MAX], nic[CORE_WORD_MAX], interface[72];

	while (core_portal_next(&portals, portal) > 0) {
		const char *nics = core_node_value(cd_field_text(definition, "interfaces"),
						   w->pass->node, list);
		bool bound = core_word_next(&nics, "+", nic);

		do {
			(void)snprintf(interface, sizeof(interface), "%s%.15s",
				       bound ? IFACE_PREFIX : "default", bound ? nic : "");
			if (target[0])
				want(w, target, portal, interface, -1);
			else
				discovered_want(w, portal, interface);
		} while (core_word_next(&nics, "+", nic));
	}
}

static const struct cd_iscsi_login *record_make(struct work *w, const char *key, json_t *entry)
{
	const json_t *tag = json_object_get(entry, "tag");
	const struct cd_iscsi_login *record;
	char portal[KEY_BYTES];
	int rc;

	json_object_set_new(entry, "own", json_true());
	rc = known_store(w);
	if (rc < 0) {
		problem_set(w, json_sprintf("cannot write " RECORDS ": %s", strerror(-rc)));
		return NULL;
	}
	/* A login corrects a wrong tag.  Without one, the interfaces would share a record. */
	(void)snprintf(portal, sizeof(portal), "%s,%lld", cd_field_text(entry, "portal"),
		       tag ? json_integer_value(tag) : 1);
	interface_make(w, cd_field_text(entry, "interface"));
	rc = node_command(w, entry, portal, "--op=new");
	record = records_load(w) < 0 ? NULL : record_find(w->records, w->n_records, key);
	if (!record)
		problem_set(w, json_sprintf("iscsiadm has not created a record for %s (status %d)",
					    key, rc));
	return record;
}

static void record_keep(struct work *w, const char *key, const struct cd_iscsi_chap *chap)
{
	const struct cd_iscsi_login *record = record_find(w->records, w->n_records, key);
	json_t *entry = json_object_get(w->known, key);
	int rc = 0;

	if (!record)
		record = record_make(w, key, entry);
	if (record && json_object_get(entry, "own"))
		rc = cd_iscsi_record_configure(record, chap);
	else if (record && !record->automatic)
		problem_set(w,
			    json_sprintf("an administrator's record for %s is `manual`; delete the "
					 "record with iscsiadm, or make it `automatic`",
					 key));
	if (rc < 0)
		problem_set(w, json_sprintf("cannot write %s: %s", record->path, strerror(-rc)));
	if (rc > 0)
		cd_iscsi_logins_hurry();
}

static void definition_keep(struct work *w, const json_t *definition)
{
	json_t *problem = NULL, *records = json_object_get(w->result, "records");
	json_auto_t *secrets = cd_connection_secrets(definition, &problem);
	const struct cd_iscsi_chap chap = { cd_field_text(definition, "user"),
					    cd_field_text(secrets, "password"),
					    cd_field_text(definition, "mutual_user"),
					    cd_field_text(secrets, "mutual_password") };

	if (problem)
		problem_set(w, problem);
	routes_want(w, definition);
	json_object_update(w->wanted, records);
	for (void *at = json_object_iter(records); at && secrets && w->n_records >= 0;
	     at = json_object_iter_next(records, at))
		record_keep(w, json_object_iter_key(at), &chap);
}

static bool session_has(const struct work *w, const struct cd_iscsi_login *record, const char *lun)
{
	json_auto_t *luns = record->state == CD_ISCSI_NO_SESSION
				    ? NULL
				    : cd_scsi_luns(w->pass->root, record->session);

	return json_object_get(luns, lun);
}

/* Whether a record that stays brings the LUN back after a boot. */
static bool is_served(const struct work *w, const char *lun)
{
	char key[KEY_BYTES];

	for (const struct cd_iscsi_login *r = w->records; r < w->records + w->n_records; r++) {
		key_of(r->target, r->portal, r->interface, key);
		if (r->automatic &&
		    (json_object_get(w->wanted, key) ||
		     !json_object_get(json_object_get(w->known, key), "own")) &&
		    session_has(w, r, lun))
			return true;
	}
	return false;
}

/* A mistyped `iscsi set` must not cost the node a volume at its next boot. */
static bool is_last_path(const struct work *w, const struct cd_iscsi_login *record)
{
	for (size_t i = 0; i < json_array_size(w->pass->luns); i++) {
		const char *lun = json_string_value(json_array_get(w->pass->luns, i));

		if (session_has(w, record, lun) && !is_served(w, lun))
			return true;
	}
	return false;
}

/*
 * True: the entry can be forgotten.  A session that is in use is never ended: it lasts until the
 * node's next boot.  Its record keeps no secret, which iscsid has in memory for a reconnection.
 */
static bool record_retire(const struct work *w, const char *key, const json_t *entry)
{
	const struct cd_iscsi_login *record = record_find(w->records, w->n_records, key);
	const char *portal = cd_field_text(entry, "portal");

	if (!record || !json_object_get(entry, "own"))
		return true;
	if (is_last_path(w, record) || cd_iscsi_record_configure(record, NULL) < 0)
		return false;
	if (may_be_used(w, record) || (record->state != CD_ISCSI_NO_SESSION &&
				       node_command(w, entry, portal, "--logout") != 0))
		return false;
	if (node_command(w, entry, portal, "--op=delete") != 0)
		return false;
	cl_notice("removed the iSCSI record of %s", key);
	return true;
}

static void unwanted_retire(const struct work *w)
{
	json_t *entry;
	const char *key;
	void *next;

	json_object_foreach_safe(w->known, next, key, entry)
	{
		if (json_object_get(w->wanted, key))
			continue;
		json_object_del(entry, "definition");
		if (record_retire(w, key, entry))
			json_object_del(w->known, key);
	}
}

static int known_load(struct work *w)
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[CD_PATH_MAX];
	int rc;

	cd_path(path, sizeof(path), CD_DIR_STATE, RECORDS);
	rc = cd_file_read(path, 16u << 20, &text, NULL);
	w->stored = rc == -ENOENT ? json_object() : rc == 0 ? json_loads(text, 0, NULL) : NULL;
	w->known = json_deep_copy(w->stored);
	return json_is_object(w->known) ? 0 : rc ? rc : -EBADMSG;
}

json_t *cd_targets_pass(const struct cd_connection_pass *pass)
{
	struct work w = { .pass = pass, .wanted = json_object() };
	json_t *results = json_object(), *definition;
	const int rc = known_load(&w);

	w.output = malloc(OUTPUT_BYTES);
	if (!w.output)
		abort();
	if (json_object_size(w.known) || json_object_size(pass->definitions))
		(void)records_load(&w);
	json_object_foreach(pass->definitions, w.name, definition)
	{
		w.result = json_pack("{s:O s:{}}", "seq", json_object_get(definition, "seq"),
				     "records");
		json_object_set_new(results, w.name, w.result);
		if (rc == 0 && w.n_records >= 0)
			definition_keep(&w, definition);
		if (rc < 0 || w.n_records < 0)
			problem_set(&w, json_sprintf("cannot read %s: %s",
						     rc < 0 ? RECORDS : "open-iscsi's records",
						     strerror(rc < 0 ? -rc : -w.n_records)));
	}
	if (rc == 0 && w.n_records >= 0 && pass->luns)
		unwanted_retire(&w);
	if (rc == 0)
		(void)known_store(&w); /* the next pass tries again */
	json_decref(w.known);
	json_decref(w.stored);
	json_decref(w.wanted);
	free(w.records);
	free(w.output);
	return results;
}

void cd_target_describe(const char *root, json_t *entry)
{
	/* In this order, and before the records: a round of logins may end at any time. */
	const bool hurried = cd_iscsi_logins_are_hurried();
	const bool scanning = cd_iscsi_logins_may_scan();
	CL_CLEANUP_FREE struct cd_iscsi_login *records = NULL;
	const int n = cd_iscsi_records_read_all(root, &records);
	json_t *keys = json_object_get(entry, "records"), *luns = json_object();
	bool connecting = !strcmp(cd_field_text(entry, "state"), "connecting");
	unsigned up = 0;

	for (void *at = json_object_iter(keys); at; at = json_object_iter_next(keys, at)) {
		const struct cd_iscsi_login *r = record_find(records, n, json_object_iter_key(at));

		if (r && r->state != CD_ISCSI_NO_SESSION) {
			connecting |= scanning && (r->state == CD_ISCSI_NO_LUN ||
						   cd_scsi_session_is_probing(root, r->session));
			json_object_update_new(luns, cd_scsi_luns(root, r->session));
		}
		up += r && r->state == CD_ISCSI_UP;
		if (r && r->state == CD_ISCSI_UP)
			continue;
		connecting |= r && hurried;
		if (!cd_field_text(entry, "text")[0])
			json_object_set_new(entry, "text",
					    r ? cd_iscsi_login_problem(r)
					      : json_string("a record of open-iscsi is missing"));
	}
	json_object_update_new(entry, json_pack("{s:s s:i s:o}", "state",
						connecting			   ? "connecting"
						: !cd_field_text(entry, "text")[0] ? "up"
						: up				   ? "degraded"
										   : "down",
						"sessions", up, "luns", luns));
	json_object_del(entry, "records");
}
