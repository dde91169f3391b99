/* SPDX-License-Identifier: GPL-2.0-or-later */
/* LUNs as all nodes see them: the matrix of `lun list`, and the lines of `validate`. */
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "clusterd/validate/judge_int.h"
#include "clusterd/validate/scratch.h"
#include "common/cl_types.h"

#define US_MAX	       20000
#define LUNS_MAX       2048u /* of all nodes together */
#define NODE_LUNS_MAX  512u  /* of one, and no more paths of a LUN than that: others say nonsense */
#define NODE_PATHS_MAX 32u
#define LINES_MAX      2000u

/* ---- what a node says of a LUN -------------------------------------------------------------- */

static const json_t *luns_of(const json_t *node)
{
	const json_t *luns = json_object_get(json_object_get(node, "facts"), "luns");

	return json_is_array(luns) && json_array_size(luns) <= NODE_LUNS_MAX ? luns : NULL;
}

static const json_t *lun_at(const json_t *node, const char *id)
{
	const json_t *lun;
	size_t i;

	json_array_foreach(luns_of(node), i, lun)
		if (strcasecmp(cd_said(lun, "id"), id) == 0)
			return lun;
	return NULL;
}

struct paths {
	unsigned all, good;
	unsigned active; /* good, and not in standby */
	const json_t *bad; /* the first that is not well */
};

static struct paths paths_of(const json_t *lun)
{
	const json_t *list = json_object_get(lun, "paths"), *path;
	struct paths paths = { 0 };
	size_t i;

	if (json_array_size(list) > NODE_PATHS_MAX)
		return paths;
	json_array_foreach(list, i, path) {
		bool active = strcmp(cd_said(path, "state"), "ok") == 0;
		bool good = active || strcmp(cd_said(path, "state"), "standby") == 0;

		paths.all++;
		paths.active += active;
		paths.good += good;
		if (!good && !paths.bad)
			paths.bad = path;
	}
	return paths;
}

/* As many as any node has: one that has fewer has lost some, or never got them. */
static unsigned paths_most(const json_t *nodes, const char *id)
{
	const json_t *node;
	unsigned most = 0;
	size_t i;

	json_array_foreach(nodes, i, node) {
		unsigned all = paths_of(lun_at(node, id)).all;

		most = all > most ? all : most;
	}
	return most;
}

/* ---- the matrix ----------------------------------------------------------------------------- */

static const char *state_of(const json_t *node, const json_t *lun, unsigned most)
{
	struct paths paths = paths_of(lun);

	if (!luns_of(node))
		return "unknown";
	if (!lun)
		return "missing";
	if (!paths.active)
		return "unknown"; /* it is there and says nothing */
	return paths.good < most ? "degraded" : "optimal";
}

static json_t *cell(const json_t *node, const json_t *lun, unsigned most, bool details)
{
	struct paths paths = paths_of(lun);
	json_t *cell = json_pack("{s:s s:i s:i}", "state", state_of(node, lun, most), "answering",
				 (int)paths.good, "of", (int)most);

	if (details && paths.all)
		json_object_set(cell, "paths", json_object_get(lun, "paths"));
	return cell;
}

/* lun is how that node sees it.  Without an id it is the same as no other. */
static json_t *cells(const json_t *nodes, const json_t *node, const json_t *lun, bool details)
{
	const char *id = cd_said(lun, "id");
	unsigned most = id[0] ? paths_most(nodes, id) : paths_of(lun).all;
	json_t *cells = json_object();
	const json_t *other;
	size_t i;

	json_array_foreach(nodes, i, other)
		if (id[0] || other == node)
			json_object_set_new(cells, cd_said(other, "name"),
					    cell(other, id[0] ? lun_at(other, id) : lun, most, details));
	return cells;
}

json_t *cd_judge_luns(const json_t *nodes, bool details)
{
	json_t *list = json_array(), *ids = json_object();
	const json_t *node, *lun;
	size_t i, k;

	json_array_foreach(nodes, i, node)
		json_array_foreach(luns_of(node), k, lun) {
			const char *id = cd_said(lun, "id");
			json_t *row;

			if (json_array_size(list) >= LUNS_MAX || (id[0] && json_object_get(ids, id)))
				continue;
			/* Without an id it is not the same as any other. */
			if (id[0])
				json_object_set_new(ids, id, json_true());
			row = json_pack("{s:s}", "id", id);
			for (unsigned m = 0; m < 5; m++) {
				static const char *const members[] = { "size", "block", "vendor", "product",
								       "found" };

				json_object_set(row, members[m], json_object_get(lun, members[m]));
			}
			json_object_set_new(row, "nodes", cells(nodes, node, lun, details));
			json_array_append_new(list, row);
		}
	json_decref(ids);
	return list;
}

/* ---- the lines ------------------------------------------------------------------------------ */

struct finding {
	enum cd_verdict verdict;
	const char *todo;
	char seen[SEEN_MAX];
};

/* The worst of what is found counts, and what to do about it. */
static void find(struct finding *f, enum cd_verdict verdict, const char *todo)
{
	if (verdict <= f->verdict)
		return;
	f->verdict = verdict;
	f->todo = todo;
}

static void size_judge(struct finding *f, const json_t *lun, const json_t *first)
{
	json_int_t size, block, other;

	if (!cd_said_number(lun, "size", 1, INT64_MAX, &size) || !cd_said_number(lun, "block", 1, 1 << 20, &block)) {
		cd_seen_add(f->seen, "size not known");
		find(f, CD_VERDICT_UNKNOWN, "see `scsi3pr luns` on that node");
		return;
	}
	cd_seen_add(f->seen, "%lld MiB in blocks of %lld", (long long)(size >> 20), (long long)block);
	if ((cd_said_number(first, "size", 1, INT64_MAX, &other) && other != size) ||
	    (cd_said_number(first, "block", 1, 1 << 20, &other) && other != block)) {
		cd_seen_add(f->seen, ", another node sees another size");
		find(f, CD_VERDICT_FAILED, "rescan the disk on that node; two LUNs must not have the same id");
	}
}

/* What the target can do, by a path that answers. */
static void target_judge(struct finding *f, const json_t *path)
{
	const json_t *type = json_object_get(path, "all_registrants"), *aptpl = json_object_get(path, "aptpl");
	json_int_t us;

	if (json_is_false(type) || json_is_false(aptpl)) {
		cd_seen_add(f->seen, "; the target lacks %s%s%s", json_is_false(type) ? "reservation type 8" : "",
			    json_is_false(type) && json_is_false(aptpl) ? " and " : "",
			    json_is_false(aptpl) ? "APTPL" : "");
		find(f, CD_VERDICT_FAILED, "enable persistent reservations and APTPL on the array; if it lacks them, as TrueNAS CORE does, use an NFS 4.1 share");
	} else if (!json_is_true(type) || !json_is_true(aptpl)) {
		cd_seen_add(f->seen, "; the target does not report its reservation types");
		find(f, CD_VERDICT_UNKNOWN, "try a spare LUN of that array: `clusterctl validate --scratch LUN`");
	}
	if (!cd_said_number(path, "us", 0, 1 << 30, &us)) {
		find(f, CD_VERDICT_UNKNOWN, "see `scsi3pr check` on that node");
		return;
	}
	cd_seen_add(f->seen, "; answers within %lld ms", (long long)(us / 1000 + 1));
	if (us > US_MAX)
		find(f, CD_VERDICT_WARNING, "check the load on the array and the storage network");
}

static void paths_judge(struct finding *f, const json_t *lun, unsigned most)
{
	static const struct {
		const char *state;
		enum cd_verdict verdict;
		const char *todo;
	} rows[] = {
		{ "silent", CD_VERDICT_WARNING, "check the cable, the port and the session of that path" },
		{ "standby", CD_VERDICT_OK, "" },
		{ "transitioning", CD_VERDICT_WARNING, "the array is moving the LUN between controllers: try again" },
		{ "unavailable", CD_VERDICT_WARNING, "check the array's controller behind that path" },
		{ "offline", CD_VERDICT_WARNING, "check the array's port behind that path" },
		{ "other-lun", CD_VERDICT_FAILED, "the LUNs were remapped: rescan the disks of that node" },
		{ "no-reservations", CD_VERDICT_FAILED, "enable persistent reservations on the array" },
		{ "lost-nexus", CD_VERDICT_WARNING, "the path came back unregistered: see `clusterctl why volume`" },
		{ "lost-key", CD_VERDICT_FAILED, "the node was fenced there: see `clusterctl why node`" },
		{ "lost-reservation", CD_VERDICT_FAILED, "find out who removed the reservation: see `clusterctl why volume`" },
	};
	struct paths paths = paths_of(lun);
	const json_t *path;
	size_t i;

	cd_seen_add(f->seen, "; %u of %u path%s answer%s", paths.good, most, most == 1 ? "" : "s",
		    paths.good == 1 && most == 1 ? "s" : "");
	if (paths.bad)
		cd_seen_add(f->seen, " (%.32s: %.20s: %.100s)", cd_said(paths.bad, "device"),
			    cd_said(paths.bad, "state"), cd_said(paths.bad, "text"));
	if (!paths.active)
		find(f, CD_VERDICT_UNKNOWN, "the LUN hangs or is gone: see `clusterctl lun list --paths`");
	else if (paths.all < most)
		find(f, CD_VERDICT_WARNING, "other nodes have more paths: present the LUN through the same ports");
	else if (most == 1)
		find(f, CD_VERDICT_WARNING, "add a second path: if this path fails, the node loses the LUN");
	json_array_foreach(json_object_get(lun, "paths"), i, path) {
		const char *state = cd_said(path, "state");
		unsigned r = 0;

		while (r < CL_ARRAY_LEN(rows) && strcmp(state, rows[r].state) != 0)
			r++;
		if (r < CL_ARRAY_LEN(rows))
			find(f, rows[r].verdict, rows[r].todo);
		else if (strcmp(state, "ok") != 0)
			find(f, CD_VERDICT_UNKNOWN, "see `clusterctl lun list --paths`");
	}
	json_array_foreach(json_object_get(lun, "paths"), i, path)
		if (paths.good && strcmp(cd_said(path, "state"), "ok") == 0) {
			target_judge(f, path);
			break;
		}
}

static const char *volume_of(const json_t *volumes, const char *id)
{
	const json_t *volume;
	size_t i;

	json_array_foreach(volumes, i, volume)
		if (strcasecmp(cd_said(volume, "id"), id) == 0)
			return cd_said(volume, "name");
	return "";
}

/* Disks of one node that come from no network are its own. */
static bool shared(const json_t *nodes, const char *id, const char *volume)
{
	const json_t *node;
	unsigned n = 0;
	size_t i;

	json_array_foreach(nodes, i, node) {
		const json_t *lun = lun_at(node, id);

		if (json_is_true(json_object_get(lun, "san")))
			return true;
		n += lun != NULL;
	}
	return n > 1 || volume[0];
}

static void lun_judge(json_t *lines, const json_t *nodes, const json_t *first, const char *volume)
{
	const char *id = cd_said(first, "id");
	unsigned most = paths_most(nodes, id), well = 0;
	char subject[128], silent[SEEN_MAX] = "", seen[SEEN_MAX] = "";
	struct cd_about about = { "lun", "", subject,
				  "the same size on all nodes; 2 paths or more, all answer within 20 ms;"
				  " reservation type 8, APTPL", "" };
	struct cd_lun_view views[CL_NODES_MAX];
	unsigned n_views = 0;
	const json_t *node;
	size_t i;

	snprintf(subject, sizeof(subject), "%.80s%s%.40s", id, volume[0] ? ", " : "", volume);
	json_array_foreach(nodes, i, node) {
		const json_t *lun = lun_at(node, id);
		struct finding f = { .todo = "" };

		if (n_views < CL_NODES_MAX)
			views[n_views++] = (struct cd_lun_view){ cd_said(node, "name"), lun };
		if (!luns_of(node)) {
			cd_seen_add(silent, "%s%.63s", silent[0] ? ", " : "", cd_said(node, "name"));
			continue;
		}
		if (!lun) {
			cd_seen_add(f.seen, "missing");
			find(&f, volume[0] ? CD_VERDICT_FAILED : CD_VERDICT_WARNING,
			     "present the LUN to this node, too, and rescan its disks");
		} else {
			size_judge(&f, lun, first);
			paths_judge(&f, lun, most);
		}
		if (f.verdict == CD_VERDICT_OK) {
			memcpy(seen, f.seen, sizeof(seen));
			well++;
			continue;
		}
		about.node = cd_said(node, "name");
		about.todo = f.todo;
		cd_line(lines, &about, f.verdict, f.seen);
	}
	about.node = "";
	about.todo = "see why the other nodes do not answer";
	if (well && well < json_array_size(nodes))
		cd_seen_add(seen, " (%u of %u nodes)", well, (unsigned)json_array_size(nodes));
	if (silent[0])
		cd_seen_add(seen, "%snot known for %s", seen[0] ? "; " : "", silent);
	if (well || silent[0])
		cd_line(lines, &about, silent[0] ? CD_VERDICT_UNKNOWN : CD_VERDICT_OK, seen);
	cd_judge_array_lines(lines, subject, views, n_views);
}

void cd_judge_lun_lines(json_t *lines, const json_t *nodes, const json_t *volumes)
{
	struct cd_about about = { "lun", "", "list", "all LUNs can be checked", "see clusterd's log on that node" };
	json_t *luns = cd_judge_luns(nodes, false);
	const json_t *node, *lun, *volume;
	size_t i;

	json_array_foreach(nodes, i, node)
		if (json_is_object(json_object_get(node, "facts")) && !luns_of(node)) {
			about.node = cd_said(node, "name");
			cd_line(lines, &about, CD_VERDICT_UNKNOWN,
				cd_said(json_object_get(node, "facts"), "luns_error"));
		}
	json_array_foreach(luns, i, lun) {
		const char *id = cd_said(lun, "id"), *name = volume_of(volumes, id);

		if (!id[0] || !shared(nodes, id, name))
			continue;
		if (json_array_size(lines) >= LINES_MAX) {
			about.node = "";
			about.todo = "see `clusterctl lun list`";
			cd_line(lines, &about, CD_VERDICT_UNKNOWN, "too many LUNs for the report");
			break;
		}
		lun_judge(lines, nodes, lun, name);
	}
	/* One that no node sees. */
	about.allowed = "seen by all nodes";
	about.todo = "present the LUN to the nodes, and rescan their disks";
	json_array_foreach(volumes, i, volume) {
		bool found = false;
		size_t k;

		json_array_foreach(luns, k, lun)
			found |= strcasecmp(cd_said(lun, "id"), cd_said(volume, "id")) == 0;
		about.node = "";
		about.subject = cd_said(volume, "name");
		if (!found)
			cd_line(lines, &about, CD_VERDICT_UNKNOWN, "no node that answered sees the volume's LUN");
	}
	json_decref(luns);
}

void cd_judge_scratch(json_t *lines, const char *node, const char *lun, int rc, const char *seen)
{
	struct cd_about about = {
		"scratch", node, lun, "registered, fenced by PREEMPT AND ABORT, then refused by the LUN",
		"do not create a volume on this array: a lost node could keep writing; ask the vendor about SCSI-3 "
		"persistent reservations"
	};

	if (!cd_scratch_target(rc))
		about.todo = "specify an empty LUN that all nodes see, and try again";
	cd_line(lines, &about,
		rc == 0			? CD_VERDICT_OK :
		cd_scratch_target(rc) ? CD_VERDICT_FAILED :
					  CD_VERDICT_UNKNOWN,
		seen);
}
