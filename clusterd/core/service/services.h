/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Resources, for the other files of the core. */
#ifndef CLUSTERD_CORE_SERVICES_H
#define CLUSTERD_CORE_SERVICES_H

#include "clusterd/core/internal.h"

/* config.c: of commands and snapshots alike */
void core_service_code(struct coder *c, struct core_service_config *config);
bool core_effect_of_service(uint8_t kind);
/* Something of a resource is or may be active there. */
bool core_services_at(const struct core_state *st, uint8_t node);
/* other names s among those that it comes after. */
bool core_service_follows(const struct core_service *other, const struct core_service *s);

/* place.c: where each resource should be active now, and if nowhere, why. */
struct core_goal_cause {
	uint16_t reason; /* enum core_reason */
	uint8_t node;
};
struct core_goals {
	uint8_t node[CORE_SERVICES_MAX];
	struct core_goal_cause why[CORE_SERVICES_MAX];
	uint16_t active[CL_NODES_MAX + 1]; /* resources on each node */
};
void core_service_goals(const struct core_state *st, struct core_goals *ret);

/* service.c */
void core_services_node_lost(struct core_state *st, const struct core_node *n);
void core_services_node_over(struct core_state *st, const struct core_node *n, enum core_proof proof);
void core_service_failed(struct core_state *st, const struct core_command *cmd);
void core_service_result(struct core_state *st, const struct core_effect *fx, const struct core_result *result);
void core_service_set(struct core_state *st, struct core_service *s, uint8_t state, struct core_cause cause);
void core_services_reconcile(struct core_state *st);
/* The next moment at which something of them changes by itself; 0: none. */
uint64_t core_services_wait_ms(const struct core_state *st);

/* service_verbs.c */
void core_op_service_add(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_service_set(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
/* What commands before this one in a batch add or change: st does not have it yet. */
struct core_coming {
	unsigned services, added; /* added: of the services, the others change */
	char service[CORE_SERVICES_MAX][CL_NAME_MAX];
	char after[CORE_SERVICES_MAX][CORE_AFTER_MAX][CL_NAME_MAX];
};
/* ans->err says whether it would be taken; coming NULL: nothing else comes before. */
void core_service_add_check(const struct core_state *st, const struct core_service_config *c,
			    const struct core_coming *coming, struct core_answer *ans);
void core_service_set_check(const struct core_state *st, const struct core_service_config *c,
			    const struct core_coming *coming, struct core_answer *ans);
void core_op_service_remove(struct core_state *st, struct core_service *s, const struct core_command *cmd,
			    struct core_answer *ans);
void core_op_service_start(struct core_state *st, struct core_service *s, const struct core_command *cmd,
			   struct core_answer *ans);
void core_op_service_stop(struct core_state *st, struct core_service *s, const struct core_command *cmd,
			  struct core_answer *ans);
void core_op_service_move(struct core_state *st, struct core_service *s, const struct core_command *cmd,
			  struct core_answer *ans);

#endif
