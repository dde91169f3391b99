/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The drill's worker (docs/design/drill.md).  It may end at any line, and a successor on another
 * node then continues.  So what a verdict needs is in the replicated state or in the agents'
 * journals, and an item whose order is in the phase GO is awaited and never begun again.
 */
#ifndef CTL_DRILL_WORKER_H
#define CTL_DRILL_WORKER_H

#include "clusterd/ctl/ctl.h"
#include "clusterd/drill/drill.h"

#define DRILL_START_MS	180000 /* for guests to write, and for a cluster to recover */
#define DRILL_RETURN_MS 900000 /* for a server to boot */
#define DRILL_ERROR_MAX CORE_TEXT_MAX

#define EACH(item, parent, key)                                                                    \
	for (size_t item##_index = 0;                                                              \
	     ((item) = json_array_get(json_object_get(parent, key), item##_index));                \
	     item##_index++)

struct drill {
	struct ctl *ctl;
	json_int_t task;
	json_t *view;	  /* the reply to `drill-state`; drill_look() replaces it */
	json_t *journals; /* by node: its newest reply to `drill-journal`, and `skew_ms` */
	json_t *judged;	  /* by guest: the stamp up to which its disk was checked */
	json_t *spoiled;  /* by guest: true if its disk has failed a check */
	struct core_drill_item item;
	bool is_last;	/* of its step: the disks are checked from their beginning */
	bool has_begun; /* a predecessor has given the item's order its GO */
};

/* link.c: the cluster, and the item's result. */
/* Ends the process if the drill has ended, or has moved to another node. */
void drill_look(struct drill *d);
/* Pauses and looks.  False: the time is over. */
bool drill_wait(struct drill *d, long end_ms);
/* These take over the request.  False: error says why. */
bool drill_change(struct drill *d, json_t *request, char error[DRILL_ERROR_MAX]);
bool drill_act(struct drill *d, const char *action, json_t *more, char error[DRILL_ERROR_MAX]);
const json_t *drill_node(const struct drill *d, const char *name);
/* False: the node has no current journal. */
bool drill_journal_read(struct drill *d, const char *node);
/* Asks each member for its journal.  False: one has no current journal; error names the node. */
bool drill_journals_read(struct drill *d, char error[DRILL_ERROR_MAX]);
/* A part of the node's journal: "node", "order" or "guests". */
const json_t *drill_journal(const struct drill *d, const char *node, const char *part);
/* A time of that node's journal by this node's clock; 0 stays 0. */
json_int_t drill_time(const struct drill *d, const char *node, json_int_t ms);
/* Records a finding, unless the item has one with a result that is at least as bad.  False. */
__attribute__((format(printf, 3, 4))) bool drill_find(struct drill *d, enum core_finding finding,
						      const char *format, ...);
bool drill_has_failed(const struct drill *d);
/* Keeps the larger of the item's figure and this value, which is at least 1. */
void drill_figure(struct drill *d, enum core_drill_figure figure, json_int_t value);

/* guests.c.  A resident lives on one node and volume for the whole drill; an extra for one step. */
struct drill_guest_spec {
	const char *node, *volume; /* volume NULL: the first */
	const char *network;	   /* or NULL */
	unsigned memory_mib;	   /* 0: the least */
	bool is_resident;
};
const json_t *drill_guest(const struct drill *d, const char *name);
bool drill_guest_is_extra(const json_t *guest);
/* What the guest's node has heard of its present generation. */
const json_t *drill_guest_record(const struct drill *d, const json_t *guest);
/* The first network of the options in out, or NULL. */
const char *drill_network(const struct drill *d, char out[CL_NAME_MAX]);
/* Those that return false have recorded a finding. */
bool drill_guest_claim(struct drill *d, const char *role, char ret_name[CL_NAME_MAX]);
bool drill_guest_start(struct drill *d, const struct drill_guest_spec *spec,
		       char ret_name[CL_NAME_MAX]);
void drill_guest_delete(struct drill *d, const char *name);
void drill_guests_delete(struct drill *d, bool only_extras);
bool drill_residents_ensure(struct drill *d);
/* Until each guest that is not stopped has written again.  False: error names one that has not. */
bool drill_guests_await(struct drill *d, long end_ms, char error[DRILL_ERROR_MAX]);

/* disks.c */
void drill_disk_path(const json_t *guest, char *out, size_t cap_bytes);
/* For cd_drill_disk_check(): from each node, the guest's newest acknowledgement of each generation.
 */
json_t *drill_disk_request(const struct drill *d, const char *guest, json_int_t from);
/* A verdict for each request, from that node. */
json_t *drill_disks_check(struct drill *d, const char *node, json_t *requests);
void drill_disks_judge(struct drill *d);

/* order.c: the course of an item. */
/* PREPARE, until each agent has its baseline.  False: the item has a finding. */
bool drill_order_prepare(struct drill *d, uint32_t hold_ms);
bool drill_order_go(struct drill *d);
/* Until the victim's agent has ended its action, or the node has rebooted. */
bool drill_action_await(struct drill *d, long end_ms);
/* Until all nodes, volumes and guests work again; then judges the disks. */
bool drill_recovery_await(struct drill *d, long end_ms);
/* Judges what happened to the nodes and guests other than the victim's, or with NULL to all. */
void drill_bystanders_judge(struct drill *d, const char *victim);

/* step_*.c.  items(): [[node, subject]], where "" is none.  run() carries d->item out. */
struct drill_step {
	json_t *(*items)(struct drill *d);
	void (*run)(struct drill *d);
};
void drill_item_add(json_t *items, const char *node, const char *subject);
extern const struct drill_step drill_checker, drill_networks, drill_migrations, drill_backups,
	drill_daemons, drill_paths, drill_evictions, drill_power, drill_watchdogs, drill_operator;
/* step_network.c: until the guest is answered by all these members (a bit for each node's ID). */
bool drill_peers_await(struct drill *d, const char *guest, unsigned members);

#endif
