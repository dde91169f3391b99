/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A plan: all that is chosen about a run before it begins.  The size of the world, its rates, and the
 * steps: faults and operators' commands, each at a time, or the first time (from then on) that
 * something happens.  What is left to chance during the run (delays, lost replies, order) comes from
 * world_seed.  So a run is a plan, a plan is a text (a scenario file), and a shorter plan is
 * a plan too: that is what the shrinker makes.
 *
 *   at 14000 vm-migrate vm=0 node=1 peer=2
 *   at 14000 when done VM_MIGRATE power node=other for=8000
 */
#ifndef TESTS_SIM_PLAN_H
#define TESTS_SIM_PLAN_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define PLAN_STEPS  160u
#define PLAN_EXPECT 24u
#define PLAN_WHERE  0u	 /* node: where the trigger was */
#define PLAN_OTHER  255u /* node: the other side of it */

enum plan_when {
	PLAN_NOW = 0,
	PLAN_BEGIN,   /* an effect's execution begins */
	PLAN_DONE,    /* it has happened; nobody knows yet */
	PLAN_ANSWER,  /* clusterd has been told */
	PLAN_SEND,    /* a message of this type of the log is ordered; arg: enum log_message_type */
	PLAN_DELIVER, /* ... is delivered to the first node */
	PLAN_DURABLE, /* a store operation is flushed, and clusterd not told; arg: enum log_store_kind */
	PLAN_WHENS,
};

enum plan_act {
	PLAN_ACT_NONE = 0,
	/* faults of nodes */
	PLAN_POWER,	/* node; for: back after, 0: when healed */
	PLAN_POWER_ALL, /* for: back after up to */
	PLAN_DAEMON,	/* node, for: clusterd killed */
	PLAN_STALL,	/* node, for: the whole node stands still; value 1: its clock, too (a paused
			   virtual machine) */
	PLAN_STOP,	/* node, for: clusterd stopped (SIGSTOP) */
	PLAN_CSVD,	/* node: csvd dies */
	PLAN_WALL,	/* node, value: its wall clock is set off by so many seconds */
	/* of the network */
	PLAN_ISOLATE, /* node; for: back after, 0: by mend or healing */
	PLAN_SPLIT,   /* value: set of the nodes on one side */
	PLAN_CUT,     /* node, peer: what node sends does not arrive at peer */
	PLAN_SEVER,   /* node, peer: both ways */
	PLAN_MEND,    /* all of the network */
	/* of disks and stores */
	PLAN_FSYNC,    /* node, for: its disk is stuck */
	PLAN_COPY,     /* node: somebody keeps a copy of its store */
	PLAN_OLD_DISK, /* node: power cut, and the copy is put back; for */
	PLAN_BAD_DISK, /* node: power cut, and its store is damaged: value 0 a record missing, 1 a byte; for */
	/* of the SAN */
	PLAN_KEY,    /* node, volume: somebody removes its key */
	PLAN_FORGET, /* volume: the target restarts and knows no key and no reservation */
	PLAN_NEXUS,  /* node, volume: new session; the key stands at the old nexus */
	PLAN_WRITES, /* volume, for: what is written arrives late */
	PLAN_PATHS,  /* node, volume, for: no command of the node reaches the LUN; value 1: also
			after healing */
	/* of VMs */
	PLAN_GUEST, /* node, vm: the guest ends; value: enum core_exit */
	PLAN_VMM,   /* node, vm: its process dies, whatever it was doing */
	PLAN_HANG,  /* node, vm, for: its process answers nothing */
	PLAN_REPLY, /* node, vm (or any): fate of what is under way there: value = enum sim_fate */
	PLAN_FAULTS_LAST = PLAN_REPLY,
	/* operators; node: whose clusterd is asked */
	PLAN_VM_CREATE,	  /* vm */
	PLAN_VM_START,	  /* vm */
	PLAN_VM_STOP,	  /* vm, value: force */
	PLAN_VM_DELETE,	  /* vm */
	PLAN_VM_MIGRATE,  /* vm, peer: target or 0, value: enum core_method */
	PLAN_VM_CANCEL,	  /* vm */
	PLAN_NODE_PAUSE,  /* peer, value: drain */
	PLAN_NODE_RESUME, /* peer, value: failback */
	PLAN_CONFIRM,	  /* peer: if it is off, somebody says so */
	PLAN_VOLUME_MOVE, /* volume, peer */
	PLAN_VM_SET,	  /* vm: something of its policy; value: 0, or enum core_panic + 1 */
	PLAN_CAPS,	  /* how many migrations at a time */
	PLAN_CLUSTER,	  /* value 1: disarm, 2: arm, more: takeover-ms; 0: chance chooses */
	PLAN_NODE_REMOVE, /* peer */
	PLAN_REINSTALL,	  /* peer: if it was taken out, its disk is emptied and it joins under its old name */
	PLAN_REKEY,	  /* the cluster changes its keys */
	/* of the witness */
	PLAN_WITNESS_LOST, /* peer (0: all), for: it does not answer */
	PLAN_WITNESS_COPY, /* somebody keeps a copy of it */
	PLAN_WITNESS_OLD,  /* ... and puts it back */
	PLAN_WITNESS_SWITCH, /* node; value 0: an operator removes it, 1: sets another */
	PLAN_NODE_CUT,	  /* peer: an operator has its keys taken */
	PLAN_NODE_FENCE,  /* peer: an operator has it powered off */
	PLAN_FORCE, /* node: an operator forces a quorum there, if it has all that was acknowledged */
	PLAN_NODE_LEAVE,  /* node: it leaves the cluster */
	PLAN_RENAME,	  /* value: the cluster gets that name */
	PLAN_ADDRESS,	  /* peer, value: its addresses, a digit for each of two links */
	/* of resources; vm: which one */
	PLAN_SERVICE_DIE,    /* node: it dies there */
	PLAN_SERVICE_HANG,   /* node, for: agents' stop hangs there */
	PLAN_SERVICE_SWITCH, /* node; value 0: an operator stops it, 1: starts it */
	PLAN_SERVICE_MOVE,   /* node, peer */
	PLAN_SERVICE_SET,    /* node, peer; its parameters change, and with value it may not run on peer */
	/* of fast failover */
	PLAN_PULSED,	  /* node, for: its pulsed is dead */
	PLAN_PULSES_LATE, /* node, for: its pulses take value ms, and are replayed */
	PLAN_BMC_MUTE,	  /* node, for: its BMC answers no ping */
	PLAN_RING_LAG,	  /* node, for: its corosync is not heard, but its pulses are; value 1: pulsed cannot tell */
	PLAN_FAST_MODE,	  /* node; value: enum core_fast_mode */
	/* of corosync */
	PLAN_COROSYNC,	/* node, for: it is restarted; value 1: clusterd, too */
	PLAN_SYNC_HANG, /* for: the rings stay, and deliver nothing */
	PLAN_ACTS,
};

struct plan_step {
	uint32_t at_ms;
	uint8_t when; /* enum plan_when */
	uint8_t arg;
	uint8_t on;  /* trigger: only there, 0: anywhere */
	uint8_t nth; /* trigger: not before it has happened so often */
	uint8_t act;
	uint8_t node, peer;
	uint8_t vm, volume;
	uint32_t for_ms;
	int32_t value;
};

/* What some worlds have beside their faults. */
enum plan_play {
	PLAN_PLAYS_MEMORY = 1 << 0,	/* guests want more memory, and give back (memory.c) */
	PLAN_PLAYS_PROCESSORS = 1 << 1, /* one node's processor has less than the others' (processor.c) */
	PLAN_PLAYS_EDITS = 1 << 2,	/* operators change VMs' machines and disks (edit.c) */
	PLAN_PLAYS_CHECKPOINTS = 1 << 3, /* VMs have checkpoints (checkpoint.c) */
	PLAN_PLAYS_TRANSFERS = 1 << 4,	 /* VMs leave for another cluster (transfer.c) */
	PLAN_PLAYS_RAW = 1 << 5,	 /* the second volume is a pass-through LUN: no marks, no mail, no leases */
	PLAN_PLAYS_OUTAGE = 1 << 6,	 /* the only fault is a storage outage on all nodes (outage.c) */
	PLAN_PLAYS_VM_POWER = 1 << 7,	 /* operators pause, save and restart VMs (vm_power.c) */
	PLAN_PLAYS_REDIRECT = 1 << 8,	 /* csvd can redirect, and operators change modes (redirect.c) */
	PLAN_PLAYS_PULSES = 1 << 9,	 /* the nodes run pulsed (pulses.c) */
	PLAN_PLAYS_BRIEF = 1 << 10,	 /* the run ends instead of healing */
	PLAN_PLAYS_HARMLESS = 1 << 11,	 /* no fault but a power cut may cost a node */
	PLAN_PLAYS_STANDBY = 1 << 12,	 /* VMs are fault-tolerant (standby.c) */
	PLAN_PLAYS_YEAR = 1 << 13,	 /* the only fault is an ordinary event (year.c) */
	PLAN_PLAYS_HEARTBEATS = 1 << 14, /* a lost node whose disk heartbeat advances is awaited; else it is fenced at once */
	PLAN_PLAYS_RESERVATIONS = 1 << 15, /* VMs have CPU reservations (reservation.c) */
	PLAN_PLAYS_ALL = (1 << 16) - 1,
};

enum plan_witness { PLAN_NO_WITNESS, PLAN_SLOTS, PLAN_QNETD, PLAN_TIE_BREAK };

#define PLAN_WATCHDOGS_RESET 0x80u

struct plan {
	uint64_t world_seed;
	uint8_t nodes, vms, volumes;
	uint8_t p_lost, p_fail; /* percent of effects: reply lost, failed */
	uint8_t p_slow;		/* percent of VM effects that take seconds */
	uint8_t store;		/* a crash: 0 keeps whole transactions, 1 any prefix of the operations */
	uint8_t witness;	/* enum plan_witness */
	uint8_t watchdogs;	/* set of nodes that have one: 1 << (node - 1); with PLAN_WATCHDOGS_RESET they are hardware */
	bool lazy_abort;	/* the target answers PREEMPT AND ABORT and aborts nothing */
	uint8_t managed;	/* set of VMs that Pacemaker manages: 1 << vm */
	uint8_t services;     /* resources */
	bool no_mail;		/* nodes read no mail on their LUNs: one that is lost is not heard of until it is fenced */
	uint16_t plays;		/* enum plan_play */
	uint8_t level;		/* the released functional level at which the cluster is created; 0: the current one */
	uint32_t raise_ms;	/* when an operator raises that level */
	uint32_t heal_ms;
	uint32_t slow_ms;     /* corosync takes so much longer to notice a loss */
	uint32_t stop_ms;     /* from a lease's end to a vmm's last instruction */
	int32_t drift_ppm[8]; /* of each node's clock */
	uint8_t bmc[8];	      /* each node's: enum sim_bmc */
	uint32_t count;
	struct plan_step steps[PLAN_STEPS];
	/* scenario files only */
	char title[128];
	int mutant;	   /* with this planted bug it must be caught */
	char caught[8];	   /* ... as this invariant */
	uint32_t expect_count;
	struct {
		bool never;
		char text[96];
	} expect[PLAN_EXPECT];
};

/* The plan of a seed: its own subset of faults, rates and triggers (swarm). */
void plan_make(struct plan *plan, uint64_t seed, uint32_t nodes, uint32_t fault_ms);
void plan_print(const struct plan *plan, FILE *file);
void plan_step_print(const struct plan_step *step, FILE *file);
/* 0, or -EBADMSG with one line in error: file, line, what was seen, what is allowed. */
int plan_read(struct plan *plan, const char *path, char *error, size_t cap_bytes);

#endif
