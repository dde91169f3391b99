/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One node's replica: log and core put together, still pure.  clusterd feeds it
 * events and carries out what it says; the simulator does the same with models.  So what is tested
 * is what is shipped, the glue included.
 *
 * Everything leaves through one sink, called synchronously from within replica_*().  The sink
 * must not call replica_*() again: queue, and go on after the call has returned.
 */
#ifndef CLUSTERD_CORE_REPLICA_H
#define CLUSTERD_CORE_REPLICA_H

#include "clusterd/core/core.h"
#include "clusterd/log/log.h"
#include "clusterd/pulse/view.h"

enum replica_out_kind {
	REPLICA_MULTICAST = 1, /* data: CPG, agreed order */
	REPLICA_STORE,	       /* log: a LOG_OUT_STORE; answer with replica_durable(op) */
	REPLICA_EFFECT,	       /* effect: carry out, answer with replica_result() */
	REPLICA_EFFECT_VOID,   /* effect.id: no longer wanted; stop if that is easy, answer or not */
	REPLICA_TASK,	       /* local: do it; no answer */
	REPLICA_ANSWER,	       /* cookie, answer: reply to the client of replica_command() */
	REPLICA_TRACE,	       /* trace: print; clients that follow events get it */
	REPLICA_CHANGED,       /* the committed state changed: wake what waits on it */
	REPLICA_WITNESS,       /* log: a LOG_OUT_WITNESS, or _COPY; answer with replica_witness(op), or _copy() */
	REPLICA_ARBITER,       /* arbiter: what to do with the session with qnetd; tell of it by replica_arbiter() */
};

/* After CLOSE nothing more is told of that session. */
enum replica_arbiter_op {
	REPLICA_ARBITER_CONNECT = 1,
	REPLICA_ARBITER_CLAIM,
	REPLICA_ARBITER_CLOSE,
	REPLICA_ARBITER_CLAIM_LOW, /* a claim that loses against every ordinary one */
};

/* arbiter.c */
enum replica_arbiter_state {
	REPLICA_ARBITER_IDLE,
	REPLICA_ARBITER_OPENING,
	REPLICA_ARBITER_OPEN,
	REPLICA_ARBITER_ARMED,
	REPLICA_ARBITER_CLAIMED,
	REPLICA_ARBITER_OWNER,
	REPLICA_ARBITER_OUT,
};

struct replica_arbiter {
	enum replica_arbiter_state state;
	uint64_t id; /* of the witness; 0: it is no qnetd */
	uint64_t cookie, open_ms;
	struct log_slot slot; /* OWNER: all that the witness knows */
};

/* witness_watch.c */
struct replica_witness_watch {
	uint64_t id; /* of the witness that the other fields describe */
	bool qnetd;
	bool probed;		    /* the daemon has tried to reach it */
	bool led;		    /* this node led the last epoch, in which the nodes were a majority */
	char error[CORE_CAUSE_MAX]; /* "": it is reachable */
	uint64_t failing_since_ms, reported_ms;
	uint64_t first_read_ms, last_read_ms;
	uint64_t counters[CL_NODES_MAX + 1];   /* of the slots, as read last */
	uint64_t written_ms[CL_NODES_MAX + 1]; /* when a read last showed a new counter; 0: never */
};

enum replica_task_kind {
	REPLICA_FREEZE = 1,   /* this node's lease has expired, or was ended just before */
	REPLICA_THAW,	      /* the lease is renewed again: starts may go on */
	REPLICA_KILL,	      /* kill every vmm of this node, now */
	REPLICA_CONFIGURE,    /* csvd configure: the nodes or their addresses changed */
	REPLICA_VOLUME_OWNER, /* volume, term, owner (0: nobody): csvd owner */
	REPLICA_LIST,	      /* look what runs here and call replica_hello() */
	REPLICA_LEASE,	      /* at once: every vmm of this node may run until until_ms, not longer */
	REPLICA_MARK,	      /* volume: mark its LUN: this node runs on by its key there; then replica_marked() */
	REPLICA_END,	      /* kill every vmm of this node and start no more; then say so on its LUNs, for this key */
	REPLICA_KEYS,	      /* at once: until until_ms this node may register keys that it may not have registered before */
	REPLICA_SHORT_ON,     /* at once: the vmms obey the short lease, too */
	REPLICA_SHORT_OFF,    /* at once: they do not */
	REPLICA_CUT_OFF,      /* others may decide without this node: it must not power a node off */
};

/* rejoin.c */
struct replica_rejoin {
	uint64_t seen_ms[CL_NODES_MAX + 1]; /* when each node was last in the ring */
	core_nodes lives;		    /* missing nodes with another sign of life than their disk heartbeat */
	core_nodes unseen;		    /* nodes that were in the group before this node's corosync restarted, and not since */
	core_nodes proposed;		    /* missing nodes that this node has named as awaited */
	core_nodes restarting;		    /* their disk heartbeat says that their corosync restarts */
	bool restarts;			    /* so does this node's */
	uint64_t outage_since_ms;	    /* 0: this node has a majority and its storage */
	uint64_t grace_until_ms;
	bool blind; /* during the outage this node could not read the disk heartbeats */
};

/* pulses.c */
struct replica_fast {
	bool connected; /* replica_pulse() was called */
	bool caught_up; /* this process knows all that an earlier one had applied */
	uint8_t facts;
	enum replica_task_kind enforcement; /* as ordered last; 0: the page is as an earlier process left it */
	uint64_t terms, terms_ms;	    /* that the page enforces, and since when */
	uint64_t steady_ms, unsteady_ms;    /* when the pulses last worked, and last did not */
	uint64_t cookie;
	struct pulse_view view;
	struct pulse_counts logged;
};

struct replica_task {
	enum replica_task_kind kind;
	uint16_t volume;
	uint8_t owner;
	uint64_t term;
	uint64_t until_ms; /* LEASE, KEYS: on the clock of all calls; 0: no longer */
	uint64_t proof_ms; /* LEASE, KEYS: when this node was sure to be heard */
	uint64_t round;	   /* LIST: comes back with the inventory */
	uint64_t key;	   /* END */
	const char *why; /* one line, static */
};

struct replica_out {
	enum replica_out_kind kind;
	enum replica_arbiter_op arbiter;
	const void *data;
	size_t len_bytes;
	const struct log_out *log;
	const struct core_effect *effect;
	const struct replica_task *task;
	const struct core_trace *trace;
	uint64_t cookie;
	const struct core_answer *answer;
};

typedef void (*replica_sink)(void *arg, const struct replica_out *out);

/* What this node knows of an effect that names it.  Not replicated: lost with the process. */
struct replica_issue {
	uint64_t id; /* 0: free */
	bool have_result;
	uint64_t cookie; /* of the proposal that carries the result; 0: none is out */
	uint64_t proposed_ms;
	struct core_result result;
};

/* Something to tell the others, kept until it is committed. */
struct replica_note {
	bool used;
	uint64_t ended; /* generation of the VM whose end it reports; 0: another kind of note */
	uint64_t vm;	/* hash of that VM's name */
	uint64_t cookie;
	uint32_t len_bytes;
	uint8_t bytes[CORE_TEXT_MAX + 128];
};

struct replica_client {
	uint64_t log_cookie; /* 0: free */
	uint64_t cookie;
};

#define REPLICA_NOTES_MAX  32u
#define REPLICA_BEATS_MAX  32u	 /* own beats whose answers still count */
#define REPLICA_ROUNDS_MAX 5u	 /* rounds of the log whose times are kept */
#define REPLICA_AGAIN_MS   3000u /* a LIST that was not answered is asked again */

struct replica_beat {
	uint64_t number;
	uint64_t sent_ms;
};

/* Caller owns the memory (a few MiB).  One thread. */
struct replica {
	replica_sink sink;
	void *sink_arg;
	uint64_t now_ms;
	uint64_t wall_ms; /* for people only */
	uint8_t self;
	uint8_t boot_id[CL_UUID_BYTES];
	bool started;
	bool snapshot_failed;	   /* the state did not fit into the last snapshot */
	bool damaged;		   /* a snapshot from another node could not be read: halted */
	core_nodes members, alive; /* as corosync says now */
	core_nodes serving;	   /* as their heartbeats on the LUNs say */
	bool quorate;
	uint64_t next_cookie;

	/* local rules, see core/timing.h */
	bool cut;  /* a majority may be there without this node */
	bool safe; /* part of a majority */
	bool frozen, killed; /* frozen: this node has ended its lease, and only a HELLO lets it be renewed */
	const char *frozen_why;
	bool lapsed;	     /* the lease has expired by itself; any proof renews it */
	bool key_gone;	     /* a LUN has answered without this node's key */
	bool cut_told;	     /* REPLICA_CUT_OFF was given since the last majority */
	bool standing; /* this process was a member in good standing once */
	uint64_t epoch;	 /* of the log, since which it is with a majority; 0: it is not */
	uint64_t epoch_ms; /* ... and when it found that majority */
	uint64_t cut_since_ms;
	uint64_t ended_key; /* others asked this node to end its VMs for as long as this is its key */
	uint64_t lease_ms; /* the VMs' lease as this process gave it; 0: none or ended */
	uint64_t lease_last_ms; /* when it would have ended by itself */
	uint64_t keys_until_ms; /* as REPLICA_KEYS said last */
	uint32_t lease_takeover_ms; /* takeover_ms that it was made from */
	uint64_t storage_ms[CORE_VOLUMES_MAX];	/* when it was last reported whether the LUN answers */
	uint64_t watchdog_ms[CORE_VOLUMES_MAX]; /* ... and whether a watchdog is armed there */
	bool space_known;			/* the daemon has looked */
	uint8_t space, space_used_percent;	/* what it saw last; enum core_space */
	uint32_t space_free_mib;
	uint64_t space_ms;			/* when that was said last */
	uint64_t service_ms[CORE_SERVICES_MAX]; /* when it was last reported that it has failed */
	bool certs_known;			/* the daemon has looked */
	struct core_certs certs;
	uint64_t certs_ms;			/* when they were told last */
	struct cl_cpu cpu;			/* what this node's processors offer; vendor UNKNOWN: it is not known yet */
	uint8_t smm;				/* enum core_node_smm */
	uint64_t cpu_ms;			/* when it was told last */
	uint64_t key_seen_ms[CORE_VOLUMES_MAX]; /* begin of the last look that found the own key there */

	/* by_keys.c */
	bool by_keys; /* there is no majority; the keys renew the VMs' lease */
	bool keys_marked; /* every LUN has the mark, so the keys renew the lease */
	uint64_t marked_key[CORE_VOLUMES_MAX]; /* the key of the mark that is on the LUN */
	uint64_t mark_asked_ms, alone_since_ms;

	/* beat.c */
	core_nodes present; /* members whose clusterd speaks */
	uint64_t beat_ms, beat_number;
	uint64_t beat_epoch, beat_epoch_ms; /* the log's last open epoch, and when it opened here */
	struct replica_beat beats[REPLICA_BEATS_MAX];
	uint64_t heard[CL_NODES_MAX + 1];	/* number of each one's last beat */
	uint64_t heard_ms[CL_NODES_MAX + 1];	/* when any message of it came */
	uint64_t answered_ms[LOG_WITNESS + 1];	/* when the own beat was sent that it had last */
	uint8_t witness_by;			  /* who has spoken for it last */
	uint64_t witness_heard[CL_NODES_MAX + 1]; /* heard, when the witness was asked last */

	struct replica_rejoin rejoin;
	struct replica_fast fast;
	struct replica_arbiter arbiter;
	struct replica_witness_watch witness_watch;

	core_nodes heartbeats; /* nodes whose disk heartbeat advances */

	/* force.c */
	uint64_t force_cookie; /* the client's, of the CORE_CMD_QUORUM_FORCED that is pending; 0: none is */

	/* answered.c */
	uint64_t had_ms[CL_NODES_MAX + 1]; /* when each one's last beat came */
	uint64_t answers_since_ms;	   /* what was answered before is not known */
	struct log_slot slots[CL_NODES_MAX + 1]; /* the witness's, as read last */
	uint64_t slots_id, slots_ms;		 /* which witness (0: none); since when the others' are known to be so */

	/* own proposals of each kind that are out; 0: none */
	uint64_t answered_cookie, tick_cookie, members_cookie, vote_cookie, hello_cookie;
	uint64_t tick_base_ms, tick_base_seq;
	uint64_t tick_end_ms; /* the own TICK that is out has measured up to this moment */
	bool tick_armed;

	bool hello_done; /* our HELLO is committed: the cluster knows what runs here */
	bool hello_asked, hello_have;
	bool hello_stale;  /* the one under way is from before a freeze or a kill */
	uint64_t hello_round; /* a list that was asked for before something changed is none of this one */
	uint64_t hello_asked_ms, hello_seq;
	uint32_t hello_len;
	uint8_t hello[LOG_ENTRY_MAX];

	uint64_t told_term[CORE_VOLUMES_MAX];
	uint8_t told_owner[CORE_VOLUMES_MAX];
	bool told[CORE_VOLUMES_MAX];
	uint64_t told_nodes; /* digest of the node table */
	uint64_t told_nodes_seq;
	uint64_t traced, changed_seq;

	struct replica_client clients[LOG_PENDING_MAX];
	uint16_t issue_count;
	struct replica_issue issues[CORE_EFFECTS_MAX];
	uint64_t round_count, rounds_ms[REPLICA_ROUNDS_MAX]; /* a ring */
	struct replica_note notes[REPLICA_NOTES_MAX];

	struct core_command scratch;
	struct core_state st;
	struct log log;
	uint8_t snapshot[LOG_SNAPSHOT_MAX];
};

/*
 * instance: random, new in each process.  Then, from the store, in this order,
 * replica_restore_*(); then replica_start().  -EBADMSG: the store is damaged.
 */
void replica_init(struct replica *r, uint8_t self, const uint8_t boot_id[CL_UUID_BYTES],
		  uint64_t instance, replica_sink sink, void *sink_arg);
int replica_restore_promise(struct replica *r, uint64_t epoch, const void *data, size_t len_bytes);
int replica_restore_snapshot(struct replica *r, struct log_mark mark, log_nodes voters,
			     const void *data, size_t len_bytes);
int replica_restore_entry(struct replica *r, const struct log_entry *entry);
int replica_start(struct replica *r, uint64_t now_ms, uint64_t commit_hint);
/* Instead of restoring: first node of a new cluster.  cmd is CORE_CMD_INIT. */
int replica_bootstrap(struct replica *r, const struct core_command *cmd);

/* members: clusterds in the CPG group; alive: nodes in corosync's membership. */
void replica_config(struct replica *r, uint64_t now_ms, core_nodes members, core_nodes alive,
		    bool quorate);
int replica_message(struct replica *r, uint64_t now_ms, uint8_t node, const void *data,
		    size_t len_bytes);
void replica_durable(struct replica *r, uint64_t now_ms, uint64_t op);
/*
 * log_force(); then propose CORE_CMD_QUORUM_FORCED.  Withdrawing that command cancels the request.  Also -EOPNOTSUPP: the
 * functional level is too low; -ENOTCONN: no corosync; -EINPROGRESS: a request is pending; -EADDRINUSE: a missing node writes
 * its disk heartbeat; -EAGAIN: the witness has not been observed for long enough.
 */
int replica_force(struct replica *r, uint64_t now_ms);
/* The nodes whose disk heartbeat advances on some LUN.  Call it often. */
void replica_heartbeats(struct replica *r, core_nodes nodes);
/* This node's corosync has stopped, and has not found a majority since.  Its disk heartbeat is to say so. */
bool replica_restarts(const struct replica *r);
/* The nodes whose disk heartbeat says that.  Call it often. */
void replica_restarting(struct replica *r, core_nodes nodes);
/* The result of the latest attempt to reach the cluster's witness; "": it answered in time. */
void replica_witness_reach(struct replica *r, uint64_t now_ms, const char *error);
/* This node leads a cluster with a missing node, and is to show that on the witness. */
bool replica_announces(const struct replica *r);
/* The witness has answered (log_witness_answer()). */
void replica_witness(struct replica *r, uint64_t now_ms, uint64_t op, const struct log_slot *slots);
/* The slots of that witness were read without the log asking.  Do so every few seconds: it shortens a lost node's hold. */
void replica_witness_seen(struct replica *r, uint64_t now_ms, uint64_t id, const struct log_slot *slots);
/* What another node has left there of the log; NULL: nothing (log_witness_copy()). */
void replica_witness_copy(struct replica *r, uint64_t now_ms, uint64_t op, const void *bytes, size_t len_bytes);
/* The session with qnetd is open, its claim was granted, or it has ended for any reason. */
void replica_arbiter(struct replica *r, uint64_t now_ms, enum core_session session);
/* Call at least every 100 ms; now_ms counts suspend too (CLOCK_BOOTTIME); wall_ms is the wall clock, for people only. */
void replica_timer(struct replica *r, uint64_t now_ms, uint64_t wall_ms);
/* Before each replica_timer() and replica_config(): pulsed's view, read before now_ms, and a set of enum core_fast_fact. */
void replica_pulse(struct replica *r, uint64_t now_ms, const struct pulse_view *view, uint8_t facts);
/* False: pulsed must keep the terms that it has. */
bool replica_pulse_terms(const struct replica *r, struct pulse_terms *ret_terms);
/* The nodes for which corosync was just hurried. */
core_nodes replica_suspects(const struct replica *r);
/* The result of an effect. */
void replica_result(struct replica *r, uint64_t now_ms, const struct core_result *result);
/* How long this node's latest results took from proposal to commit: the median; 0 if there was none. */
uint64_t replica_round_ms(const struct replica *r);
/* What runs on this node, and what it has for VMs. */
struct replica_inventory {
	const struct core_seen *seen;
	uint16_t count; /* <= CORE_REPORT_MAX */
	uint16_t cpus;
	uint32_t memory_mib;
	uint64_t csvd; /* the instance that runs, 0 if it did not say */
	uint64_t round; /* of the task */
};

/* Answer to REPLICA_LIST. */
void replica_hello(struct replica *r, uint64_t now_ms, const struct replica_inventory *here);
/* A vmm of this node ended by itself. */
void replica_vm_exit(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation,
		     enum core_exit exit, const char *text);
/* A resource that runs here, as the log says, does not, or not well.  Say so as long as that is so. */
void replica_service_failed(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation, const char *text);
/*
 * A VM of this node has trouble, or no longer has. For people: the report may be lost, and there is none below
 * CORE_LEVEL_R2.
 */
void replica_vm_trouble(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation,
			enum core_trouble trouble, const char *text);
/* The same for whether its guest boots. */
void replica_vm_boot(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation, struct cl_boot boot);
/* seen: enum core_smm_seen. */
void replica_vm_smm(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation, uint8_t seen);
/* VMs of this node were frozen for so long, and run again.  For people, like replica_vm_trouble(). */
void replica_thawed(struct replica *r, uint64_t now_ms, uint64_t for_ms, const char *text);
/* Why this node's lease is not renewed; NULL: it is.  Static. */
const char *replica_frozen_why(const struct replica *r);
/* How much room this node has for its own state; the log is told when that changes. */
/* Until when this node's certificates are good, and whether it has the CA's key. */
void replica_certs(struct replica *r, uint64_t now_ms, const struct core_certs *certs);
void replica_processor(struct replica *r, uint64_t now_ms, const struct cl_cpu *cpu, enum core_node_smm smm);
void replica_space(struct replica *r, uint64_t now_ms, enum core_space space, uint8_t used_percent,
		   uint32_t free_mib);
/* The volume's LUN has not answered this node on any path for so long; reported again while that lasts. */
void replica_storage_mute(struct replica *r, uint64_t now_ms, const char *volume, uint64_t for_ms, bool redirects);
/* This node's generation in the volume's lockspace; 0: it has none, or no watchdog.  Call it often. */
void replica_watchdog(struct replica *r, uint64_t now_ms, uint16_t volume, uint64_t generation);
/* Own key or the reservation is gone from the volume's LUN. */
void replica_key_lost(struct replica *r, uint64_t now_ms, const char *volume);
/* A look at the volume's LUN that began at looked_ms found the own key and the reservation. */
void replica_key_seen(struct replica *r, uint64_t now_ms, const char *volume, uint64_t looked_ms);
/* The volume's LUN has the mark of this node with that key. */
void replica_marked(struct replica *r, uint64_t now_ms, const char *volume, uint64_t key);
/*
 * This node has left, and nobody needs it any more.  Only who is in step knows that: what is on the disk of one that is being
 * filled may tell of its life before it was joined anew.
 */
bool replica_may_go(const struct replica *r);
/*
 * Nodes that still write to their LUNs, and whose VMs' clients reach them: not needed for safety. Call it often.
 */
void replica_serving(struct replica *r, core_nodes serving);
/* Who is about to fence this node asks it to end its VMs, for as long as that is its key. */
void replica_end_asked(struct replica *r, uint64_t now_ms, uint64_t key);
/* csvd died on this node and was started again, empty.  False: the node has rebooted, which HELLO reports. */
bool replica_csvd_lost(struct replica *r, uint64_t now_ms);
/*
 * An operator's command; the answer comes as REPLICA_ANSWER with this cookie (-ETIMEDOUT is the
 * caller's to decide).  0, -EAGAIN, -EMSGSIZE, -EINVAL.  Without quorum it waits.
 */
int replica_command(struct replica *r, uint64_t now_ms, uint64_t cookie,
		    const struct core_command *cmd);
void replica_withdraw(struct replica *r, uint64_t cookie);

/* The votes that are here: of the members, and the witness's if it hears us. */
log_nodes replica_votes(const struct replica *r);

#endif
