/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The drill in the replicated state, from CORE_LEVEL_R5 on (docs/design/drill.md).
 *
 * A worker (ctl/drill/) runs the steps.  All that it knows is here, so its task can move to another
 * node at any time.  Nothing disturbs a node or a LUN without an order in the phase GO, and the
 * core gives that only while the cluster has nothing else to lose.
 *
 *   NONE -> PREPARE -> GO [-> CONFIRMED | SKIPPED, by the operator] -> NONE, with the result
 *
 * Each node's agent (drill/agent/) takes its baseline in PREPARE, and acts in GO.
 */
#ifndef CLUSTERD_CORE_DRILL_H
#define CLUSTERD_CORE_DRILL_H

#include "clusterd/core/objects.h"

#define CORE_DRILL_ITEMS_MAX	1024u
#define CORE_DRILL_TEXT_MAX	256u
#define CORE_DRILL_SCHEDULE_MAX 96u
#define CORE_DRILL_GUEST	"drill-" /* begins the name of each guest */

enum core_drill_step {
#define CORE_DRILL_STEP(id, ...) CORE_DRILL_##id,
#include "clusterd/core/drill/steps.h"
#undef CORE_DRILL_STEP
	CORE_DRILL_STEPS,
};

/* Sets of steps. */
#define CORE_DRILL_SAFE	      ((1u << CORE_DRILL_DAEMONS) - 1)
#define CORE_DRILL_UNATTENDED ((1u << CORE_DRILL_CONTROLLER) - 1)
#define CORE_DRILL_ALL	      ((1u << CORE_DRILL_STEPS) - 1)

enum core_drill_result { CORE_DRILL_PASS, CORE_DRILL_FAIL, CORE_DRILL_NOT_TESTED };

enum core_finding {
#define CORE_FINDING(id, ...) CORE_FOUND_##id,
#include "clusterd/core/drill/findings.h"
#undef CORE_FINDING
	CORE_FINDINGS,
};

enum core_drill_figure {
	CORE_FIGURE_DOWNTIME,
	CORE_FIGURE_BANDWIDTH,
	CORE_FIGURE_RESTART,
	CORE_FIGURE_PREDICTED_RESTART,
	CORE_FIGURE_LONGEST_WRITE,
	CORE_FIGURE_RETURN,
	CORE_FIGURE_WATCHDOG,
	CORE_FIGURE_PREDICTED_WATCHDOG,
	CORE_FIGURE_BACKUP,
	CORE_FIGURE_RESTORE,
	CORE_FIGURE_WRITES,
	CORE_FIGURES,
};

/* One result: a step on one node, pair of nodes, path, daemon, network or target. */
struct core_drill_item {
	uint8_t step, finding;
	uint64_t task, at_ms;
	uint32_t figures[CORE_FIGURES]; /* 0: not measured */
	char node[CL_NAME_MAX], subject[CL_NAME_MAX], text[CORE_DRILL_TEXT_MAX];
};

struct core_drill_options {
	uint16_t steps;
	uint32_t memory_mib; /* of the guest that migrates */
	char networks[CORE_DRILL_TEXT_MAX], target[CL_NAME_MAX];
	/* By index: volumes that have files, and those that the operator has declared idle. */
	uint8_t occupied[CORE_VOLUMES_MAX / 8], idle[CORE_VOLUMES_MAX / 8];
};

enum core_drill_phase {
	CORE_ORDER_NONE,
	CORE_ORDER_PREPARE,
	CORE_ORDER_GO,
	CORE_ORDER_CONFIRMED,
	CORE_ORDER_SKIPPED,
};

struct core_drill_order {
	uint64_t id;
	uint8_t phase, step;
	uint8_t node;	      /* the victim, or 0 */
	core_nodes keys_lost; /* nodes that have found their key gone since PREPARE */
	uint32_t hold_ms; /* the predicted restart time with a margin; a node hangs at least so long
			   */
	uint32_t incarnations[CL_NODES_MAX + 1];
	char subject[CL_NAME_MAX];
};

enum core_drill_aspect {
	CORE_ASPECT_NODES,
	CORE_ASPECT_LUNS,
	CORE_ASPECT_FIRMWARE,
	CORE_ASPECTS,
};

/* When a step last passed, and digests of what it passed on. */
struct core_drill_pass {
	uint64_t task, at_ms, digests[CORE_ASPECTS];
};

enum core_drill_state {
	CORE_DRILL_NEVER,
	CORE_DRILL_RUNNING,
	CORE_DRILL_PASSED,
	CORE_DRILL_FAILED,
	CORE_DRILL_INCOMPLETE,
	CORE_DRILL_CANCELLED,
};

struct core_drill {
	uint8_t state; /* this and the next nine are of the latest run */
	bool cancel;   /* the worker cleans up and ends */
	uint16_t finished;
	uint32_t guests; /* created so far */
	uint64_t task, started_ms, ended_ms;
	struct core_drill_options options;
	struct core_drill_order order;
	char claim[CL_NAME_MAX]; /* the next VM that is created with this name is a guest */
	uint64_t passed_ms;	 /* of the latest run that passed in all its steps */
	uint16_t passed_steps;
	struct core_drill_pass passes[CORE_DRILL_STEPS];
	uint64_t firmware[CL_NODES_MAX + 1]; /* as each node has reported it, or 0 */
	char schedule[CORE_DRILL_SCHEDULE_MAX];
	uint64_t scheduled_ms; /* when the schedule was set, or last started a run */
	struct core_drill_options scheduled;
	uint16_t item_count; /* of core_state.drill_items: the newest results of each step */
};

/* The `level` of CORE_CMD_DRILL, whose `node` is the proposer. */
#define CORE_DRILL_WORKER_ACTIONS "claim|prepare|go|result|finish"
enum core_drill_action {
	/* These come from the worker; generation: its task. */
	CORE_DRILL_CLAIM,   /* name */
	CORE_DRILL_PREPARE, /* item: the step, node and subject; delta_ms: hold_ms */
	CORE_DRILL_GO,
	CORE_DRILL_RESULT,    /* item */
	CORE_DRILL_FINISH,    /* item.step has all its results */
	CORE_DRILL_START,     /* options; force: disruptive steps have consent */
	CORE_DRILL_START_DUE, /* generation: the time at which the schedule was due */
	CORE_DRILL_SCHEDULE,  /* options; text: when, or "" */
	CORE_DRILL_ANSWER,    /* force: the operator skips the step */
	CORE_DRILL_FIRMWARE,  /* generation: the node's digest */
};

struct core_drill_command {
	struct core_drill_options options;
	struct core_drill_item item;
};

struct coder;
struct core_answer;
struct core_command;
struct core_state;

static inline bool core_drill_has(const uint8_t *volumes, unsigned index)
{
	return volumes[index / 8] >> index % 8 & 1;
}

/* drill_words.c */
struct core_drill_step_words {
	const char *name, *does, *risk;
};
struct core_finding_words {
	const char *code;
	uint8_t result;
	const char *cause, *remedy;
};
struct core_figure_words {
	const char *key, *label, *unit;
};
const struct core_drill_step_words *core_drill_step(unsigned step);
/* CORE_DRILL_STEPS: there is none. */
unsigned core_drill_step_find(const char *name);
const struct core_finding_words *core_finding(unsigned finding);
const struct core_figure_words *core_figure(unsigned figure);

/* drill_guard.c */
/* Why the step may not run now, in ans.  node: the victim, or 0 for any. */
void core_drill_check(const struct core_state *st, const struct core_drill_options *options,
		      unsigned step, uint8_t node, struct core_answer *ans);
/* A disruptive step is under way: other VMs and resources wait, and a lost node is no fault. */
bool core_drill_disrupts(const struct core_state *st);
/* The fence devices may switch this node off now. */
bool core_drill_may_power_off(const struct core_state *st, uint8_t node);

/* drill_record.c */
uint64_t core_drill_digest(const struct core_state *st, enum core_drill_aspect aspect);
void core_drill_item_put(struct core_state *st, const struct core_drill_item *item,
			 struct core_answer *ans);
void core_drill_step_finish(struct core_state *st, uint8_t step);
void core_drill_firmware_note(struct core_state *st, uint8_t node, uint64_t digest);
/* Gives the run and its ended task their verdict. */
void core_drill_conclude(struct core_state *st);

/* drill_actions.c */
void core_op_drill(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
/* After each entry. */
void core_drill_reconcile(struct core_state *st, const struct core_command *cmd);

/* drill_encoding.c */
void core_drill_command_code(struct coder *c, struct core_command *cmd);
void core_drill_code(struct coder *c, struct core_state *st);

#endif
