/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Private to the files of the replica.
 * One object over several files: answered.c arbiter.c beat.c by_keys.c force.c hello.c issue.c own_vms.c pulses.c rejoin.c replica.c report.c upkeep.c witness_watch.c.
 */
#ifndef CLUSTERD_CORE_REPLICA_INT_H
#define CLUSTERD_CORE_REPLICA_INT_H

#include "clusterd/replica/replica.h"

#define BEAT_BYTES (4u + 8u + 8u + CL_NODES_MAX * 8u)

/* replica.c */
void replica_emit(struct replica *r, const struct replica_out *out);
void replica_emit_task(struct replica *r, const struct replica_task *task);
void replica_emit_local(struct replica *r, enum replica_task_kind kind, const char *why); /* a task without a volume */
/* One command at a time, cleared but for its report. */
struct core_command *replica_fresh(struct replica *r);
struct core_command *replica_report(struct replica *r, uint8_t kind); /* a fresh command about this node */
/* Its cookie; 0: not now. */
uint64_t replica_propose(struct replica *r, struct core_command *cmd, uint8_t voter_add);
/* The log's incarnation of n began in this boot. */
bool replica_is_this_boot(const struct replica *r, const struct core_node *n);
void replica_witness_take(struct replica *r, uint64_t op, const struct log_slot *slots);

/* arbiter.c: qnetd as the witness */
void replica_arbiter_step(struct replica *r);
void replica_arbiter_say(struct replica *r);
/* An own proposal is resolved. */
void replica_arbiter_said(struct replica *r, uint64_t cookie, bool accepted);
void replica_arbiter_take(struct replica *r, enum core_session session);

/* force.c: `quorum force` */
/* 0, or an error of replica_force(). */
int replica_force_check(const struct replica *r);
void replica_force_step(struct replica *r);
/* The client's command with this cookie was answered or withdrawn. */
void replica_force_end(struct replica *r, uint64_t cookie);

/* witness_watch.c: the witness as every node observes it */
void replica_witness_reach_say(struct replica *r);
void replica_witness_slots_note(struct replica *r, uint64_t now_ms, uint64_t id, const struct log_slot *slots);
/* 0: no missing node is seen to write its slot; -EBUSY: one is; -EAGAIN: too early to tell. */
int replica_witness_idle(const struct replica *r);
bool replica_witness_yields(struct replica *r);
/* None of the LUNs on which this node is registered answers. */
bool replica_storage_lost(const struct replica *r);

/* upkeep.c: members, votes and time, where this node is the lowest that speaks */
void replica_members_propose(struct replica *r);
void replica_ticks_propose(struct replica *r);
/* This node's own TICK was applied just now. */
void replica_tick_applied(struct replica *r);

/* hello.c: what runs here */
/* It changes now: it must be told anew before anything goes on. */
void replica_hello_anew(struct replica *r);
void replica_hello_propose(struct replica *r);

/* report.c: what this node has found out */
/* Its incarnation can run nothing any more: it is to be admitted anew. */
void replica_over_say(struct replica *r, const char *volume);
void replica_notes_propose(struct replica *r);
/* The end of the VM that fx would start, with that generation, is on its way to the log. */
bool replica_end_is_noted(const struct replica *r, const struct core_effect *fx);
void replica_space_say(struct replica *r);
void replica_certs_say(struct replica *r);
void replica_processor_say(struct replica *r);

/* issue.c: effects of this node */
/* What is no longer wanted is called off. */
void replica_issues_forget(struct replica *r);
void replica_effects_issue(struct replica *r);
/*
 * This node is at starting that generation of the VM.  If a process of it ends meanwhile, the effect's result tells what
 * came of it, or the watch that begins after it.
 */
bool replica_start_is_out(struct replica *r, const char *name, uint64_t generation);
void replica_results_propose(struct replica *r);

/* A majority is here: as corosync says or, where there is a witness, as the log counts. */
bool replica_quorate(const struct replica *r);

/* own_vms.c: freeze, kill, thaw and lease of this node's VMs */
/* Others may decide without this node. */
bool replica_is_cut(const struct replica *r);
void replica_own_vms_rules(struct replica *r);
void replica_freeze(struct replica *r, const char *why);
/* Until when it may register keys.  Only while the log is open and has this node's HELLO. */
void replica_own_keys_rules(struct replica *r);

/* by_keys.c: VMs run on without a majority */
/* There was one until now. */
void replica_alone(struct replica *r);
/* When a look began that found the own keys on all LUNs; 0: no such proof. */
uint64_t replica_keys_proof_ms(const struct replica *r);
/*
 * Of a node without a majority: nothing is to be done about its VMs.  With by_keys set, the keys renew their lease; else that
 * is being found out.
 */
bool replica_runs_by_keys(struct replica *r, uint32_t kill_ms);
/* From CORE_LEVEL_R5 on: replica_keys_proof_ms() if the keys are to renew the lease now, else 0. */
uint64_t replica_keys_renewal_ms(struct replica *r);

/* rejoin.c: lost nodes that are expected back */
void replica_rejoin_start(struct replica *r);
/* Before the new configuration is stored. */
void replica_rejoin_config(struct replica *r, core_nodes members, core_nodes alive);
void replica_rejoin_step(struct replica *r);
struct core_awaited replica_awaited(const struct replica *r, core_nodes alive);

/* answered.c: what the hold of a lost node's VMs counts from */
/* Whom this node has answered until now is not known, or no longer says who made a majority. */
void replica_answered_anew(struct replica *r);
void replica_answered_say(struct replica *r);

/* pulses.c: fast failover */
void replica_fast_rules(struct replica *r);
void replica_fast_say(struct replica *r);
/* corosync's ring may lack healthy nodes, this one too, because it was hurried. */
bool replica_is_hurried(const struct replica *r);
bool replica_is_answered(const struct replica *r); /* a majority answers this node's pulses */

/* beat.c: who hears whom */
void replica_beat_config(struct replica *r, core_nodes members);
void replica_beat_timer(struct replica *r);
/* A majority was found moments ago, and its first answers are on their way. */
bool replica_beat_is_due(const struct replica *r);
bool replica_beat_is(const void *data, size_t len_bytes);
int replica_beat_take(struct replica *r, uint8_t node, const void *data, size_t len_bytes);
/* Members whose clusterd speaks; self included. */
core_nodes replica_beat_present(const struct replica *r);
/* When this node was last sure to be heard by a majority (it counts itself), 0: not yet. */
uint64_t replica_beat_proof_ms(const struct replica *r);
/* The witness was asked, and was ours: it has heard what we had heard when it was asked. */
void replica_beat_witness(struct replica *r, const uint64_t heard[CL_NODES_MAX + 1]);
/* As replica_beat_proof_ms(), without the witness. */
uint64_t replica_beat_nodes_proof_ms(const struct replica *r);
/* True if the nodes' answers alone are no fresh proof. */
bool replica_beat_needs_witness(const struct replica *r);
bool replica_beat_member_stalls(const struct replica *r);

#endif
