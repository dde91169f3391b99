/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What an operator wishes for a VM and for the cluster as a whole.  Shapes only; place.c, drain.c and
 * policy.c act on them.  None of it is needed for safety: a wish that was lost or misread
 * makes a VM wait or run elsewhere, never twice.
 */
#ifndef CLUSTERD_CORE_POLICY_H
#define CLUSTERD_CORE_POLICY_H

#include <stdbool.h>
#include <stdint.h>

#include "clusterd/core/tolerance/state.h"
#include "common/cl_types.h"

enum core_priority {
	CORE_PRIORITY_NONE = 0, /* never restarted by itself */
	CORE_PRIORITY_LOW,
	CORE_PRIORITY_MEDIUM,
	CORE_PRIORITY_HIGH,
};

/* Who decides where a VM runs and whether it is started again. */
enum core_manager {
	CORE_MANAGER_CLUSTER = 0,
	CORE_MANAGER_PACEMAKER, /* nothing is done with it that nobody asked for; it stays as safe as any other */
};

/* When a VM goes home after its node, or its first preferred owner, is back. */
enum core_failback {
	CORE_FAILBACK_NEVER = 0,
	CORE_FAILBACK_IMMEDIATE,
	CORE_FAILBACK_WINDOW, /* at certain hours of the day, UTC */
};

/*
 * A drain's ladder: each rung is tried when the one before did not move the VM.  A policy names the last one
 * allowed; LIVE there stands for all three live ones.
 */
enum core_rung {
	CORE_RUNG_LIVE = 0,  /* CORE_PAUSE_MS of pause, the guest is not held back */
	CORE_RUNG_THROTTLED, /* the guest is held back as far as it takes */
	CORE_RUNG_PAUSE,     /* ... and a pause of up to max_pause_ms */
	CORE_RUNG_QUICK,     /* save and restore */
	CORE_RUNG_SHUTDOWN,  /* the guest shuts down and boots elsewhere */
	CORE_RUNG_OVER,
};

#define CORE_LIMIT_AUTO	      0xffu   /* failover_limit: nodes - 1, at least 2 */
#define CORE_LIMIT_MAX	      100u
#define CORE_PERIOD_S	      21600u  /* 6 hours */
#define CORE_PERIOD_MAX_S     2592000u
#define CORE_RESTART_WAIT_S   30u
#define CORE_RESTART_WAIT_MAX_S 3600u
#define CORE_MAX_PAUSE_MS     10000u
#define CORE_MAX_PAUSE_MAX_MS 600000u
#define CORE_ISOLATION_S      60u
#define CORE_ISOLATION_MAX_S  3600u
#define CORE_HEARTBEAT_MIN_S  30u
#define CORE_HEARTBEAT_MAX_S  3600u
#define CORE_MIGRATIONS_OUT   1u
#define CORE_MIGRATIONS_IN    1u
#define CORE_MIGRATIONS_MAX   16u
#define CORE_OVERCOMMIT	      8u /* vCPUs of VMs for each CPU of a node */
#define CORE_OVERCOMMIT_MAX   64u
#define CORE_SPARE_MAX	      3u
#define CORE_NUMA_MAX	      8u
#define CORE_NUMA_CPUS	      16u /* a VM that is larger than this, or the next, has several nodes */
#define CORE_NUMA_MIB	      (128u << 10)
#define CORE_BALANCE_THRESHOLD 30u  /* per cent of a node, as the next two */
#define CORE_BALANCE_BUSY     60u
#define CORE_BALANCE_GAIN     1u /* a VM has few processors, and a node may have many */
#define CORE_BALANCE_HOLD_S   600u
#define CORE_BALANCE_REST_S   3600u
#define CORE_CPU_WEIGHT	      100u
#define CORE_CPU_WEIGHT_MAX   10000u
#define CORE_CPU_LIMIT_MIN    5u /* per cent of one host CPU, as the next */
#define CORE_CPU_PERCENT_MAX  (CL_VM_CPUS_MAX * 100u)

#define CORE_SET_CPU_WEIGHT	 (1ull << 40)
#define CORE_SET_CPU_RESERVATION (1ull << 41)
#define CORE_SET_CPU_LIMIT	 (1ull << 42)
#define CORE_SET_NUMA_BINDING	 (1ull << 43)

/* What becomes of a VM whose guest's kernel panicked. */
enum core_panic {
	CORE_PANIC_RESTART = 0,
	CORE_PANIC_STOP,
	CORE_PANIC_PAUSE, /* it stands still, for somebody to look */
};

struct core_vm_policy {
	uint8_t priority;	/* enum core_priority */
	uint8_t failback;	/* enum core_failback */
	uint8_t failback_from;	/* WINDOW: hours 0 to 23, [from, to) */
	uint8_t failback_to;
	uint8_t drain;		/* enum core_rung: LIVE, QUICK or SHUTDOWN */
	uint8_t failover_limit; /* failures within the period, or CORE_LIMIT_AUTO */
	bool apart_hard;	/* the group's VMs never share a node, rather than if it can be helped */
	uint16_t possible;	/* set of nodes; 0: all */
	uint16_t restart_wait_s; /* how long lower classes wait for this VM */
	uint32_t failover_period_s;
	uint32_t max_pause_ms;
	uint32_t isolation_s; /* how long it is left on a node that is cut off, while its clients reach it there; 0: not */
	uint8_t manager;     /* enum core_manager */
	bool agent;	     /* its machine has a port for the agent in the guest, from its next start on */
	uint8_t cpu;	     /* this and the next two are of its next boot: enum cl_cpu_level */
	uint8_t numa;	     /* nodes that its guest sees; 0: by its size */
	bool hyperv;	     /* its guest sees Hyper-V's interface */
	uint8_t on_panic;    /* enum core_panic */
	uint32_t heartbeat_s; /* restarted if its guest's agent, which answered, is silent for so long, without any I/O; 0: not */
	uint8_t preferred[CL_NODES_MAX]; /* node ids, best first, then 0 */
	char apart[CL_NAME_MAX];	 /* anti-affinity group, or "" */
	char together[CL_NAME_MAX];	 /* affinity group: rather on the node where most of it is */
	uint32_t memory_min_mib; /* this and the next three: memory.h; 0: config.memory_mib */
	uint32_t memory_max_mib; /* 0: the same; counts from its next boot on */
	uint16_t memory_buffer;	 /* per cent more than its guest needs */
	uint8_t memory_weight;	 /* who gets memory first, where there is too little for all */
	bool template;			 /* it is there to be cloned, and does not start */
	bool netboot;			 /* its firmware tries the first network first, from its next start on */
	uint8_t scsi;			 /* enum core_bus of its disks, from its next start on */
	uint8_t tolerance; /* enum core_tolerance; from CORE_LEVEL_R4 on */
	uint16_t cpu_weight; /* of each vCPU; this and the next three from CORE_LEVEL_R5 on */
	uint16_t cpu_reservation, cpu_limit; /* per cent of one host CPU; 0: none */
	bool numa_unbound;
	char check[CL_NAME_MAX];	 /* restarted when this unit of systemd in its guest has failed; "": none */
	char description[1024];
	char tags[256];
	char display_name[256];
};

/* Which fields a command carries; the others keep their values, or their defaults. */
enum core_policy_field {
	CORE_SET_PRIORITY = 1 << 0,
	CORE_SET_FAILBACK = 1 << 1,
	CORE_SET_DRAIN = 1 << 2,
	CORE_SET_LIMIT = 1 << 3, /* and its period */
	CORE_SET_APART = 1 << 4, /* and hard */
	CORE_SET_POSSIBLE = 1 << 5,
	CORE_SET_PREFERRED = 1 << 6,
	CORE_SET_RESTART_WAIT = 1 << 7,
	CORE_SET_MAX_PAUSE = 1 << 8,
	CORE_SET_ISOLATION = 1 << 9, /* from CORE_LEVEL_R2 on */
	CORE_SET_MANAGER = 1 << 10, /* from CORE_LEVEL_R2 on */
	CORE_SET_TOGETHER = 1 << 11, /* the same */
	CORE_SET_AGENT = 1 << 12, /* from CORE_LEVEL_R2 on */
	CORE_SET_CPU = 1 << 13, /* from CORE_LEVEL_R2 on */
	CORE_SET_MEMORY_MIN = 1 << 14, /* this and the next three from CORE_LEVEL_R2 on */
	CORE_SET_MEMORY_MAX = 1 << 15,
	CORE_SET_MEMORY_BUFFER = 1 << 16,
	CORE_SET_MEMORY_WEIGHT = 1 << 17,
	CORE_SET_MEMORY_ALL = 15 << 14,
	CORE_SET_PANIC = 1 << 18, /* this and the next from CORE_LEVEL_R2 on */
	CORE_SET_HEARTBEAT = 1 << 19,
	CORE_SET_NUMA = 1 << 20, /* this and the next from CORE_LEVEL_R2 on */
	CORE_SET_HYPERV = 1 << 21,
	CORE_SET_TEMPLATE = 1 << 22, /* from CORE_LEVEL_R2 on */
	CORE_SET_NETBOOT = 1 << 23, /* from CORE_LEVEL_R2 on */
	CORE_SET_CHECK = 1 << 24, /* from CORE_LEVEL_R2 on */
	CORE_SET_SCSI = 1 << 25, /* from CORE_LEVEL_R2 on */
	CORE_SET_VM_ALL = (1 << 26) - 1, /* of the positional encoding; settings/fields.h has the later bits */
};

/* Of the cluster; rows of settings.h. */
struct core_settings {
	uint32_t migrations_out; /* at a time from one node, for drains and failback */
	uint32_t migrations_in;
	uint32_t spare;	     /* node losses that must stay affordable; 0: not asked */
	uint32_t overcommit; /* vCPUs for each CPU; 0: CPUs are not counted */
	uint32_t storage_ms; /* a LUN that does not answer a node so long is lost to it */
	uint32_t storage_grace_s, storage_limit_s; /* node/outage.c */
	uint32_t storage_redirect, balance_volumes_s, overcommit_percent, share_watchdog, storage_offload, storage_write_same; /* volume/ */
	uint32_t sanlock;    /* enum cd_leases_use: nothing that the core decides, like the next two */
	uint32_t migration_streams, migration_compress;
	uint32_t multipath;  /* each node keeps multipathd away from the cluster's LUNs */
	uint32_t balance;    /* this and the next: docs/design/services.md#balancing */
	uint32_t balance_threshold, balance_busy, balance_hold_s, balance_gain, balance_rest_s;
	uint32_t tie_break;
	uint32_t fast_failover; /* enum core_fast_mode */
	uint32_t migration_encrypt;
	uint32_t backup_report_hour;
	uint32_t host_reserve_mib; /* node/health.h */
	uint32_t migration_mbps; /* 10^6 bytes a second; nothing that the core decides */
};

#endif
