/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of host/ share.  Who calls whom: start.c -> membership.c, disk_space.c, witness.c -> host.c -> events.c, measure.c -> ages.c. */
#ifndef CD_HOST_INT_H
#define CD_HOST_INT_H

#include <stdatomic.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/store/space.h"
#include "quorum/qnetd.h"
#include "quorum/quorum.h"

struct cd_pending;
struct cd_early;

struct cd_event_line {
	uint64_t id;
	uint64_t number; /* of the core's record; 0: it happened on this node alone */
	json_t *json;
};


/* measure.c */
struct cd_measure {
	uint64_t commit;		 /* up to here it is known how long commits took */
	struct {
		uint64_t seq, ns;
	} written[LOG_WINDOW]; /* when entries went to this node's disk; by seq % LOG_WINDOW */
	uint32_t incarnation[CL_NODES_MAX + 1];
	bool over[CL_NODES_MAX + 1];
	uint64_t proofs[CORE_PROOFS];
	struct cd_lost_vm {
		uint64_t since_ms; /* when the loss of its node was noticed; 0: it is not lost */
		uint64_t generation;
	} lost[CORE_VMS_MAX];
};

/* ages.c */
struct cd_age {
	uint64_t core_ms; /* since_ms of the object when this was noted: with another one it says nothing */
	uint64_t wall_ms; /* since when it is as it is; 0: not known */
};
struct cd_ages {
	bool loaded; /* the store's events were looked through */
	struct cd_age nodes[CL_NODES_MAX + 1], volumes[CORE_VOLUMES_MAX], vms[CORE_VMS_MAX];
};

struct cd_witness_place {
	struct qrm_name name; /* id 0: there is none */
	char place[CORE_CAUSE_MAX];
};

/* beacon.c */
struct cd_beacon {
	struct qrm_qnetd session;
	bool connected; /* fd is open */
	int fd;
	uint64_t retry_ms;
};

struct cd_host {
	const struct cd_host_ops *ops;
	struct cd_store *store;
	struct replica *replica; /* NULL until there is a state file */
	bool member;
	bool changed; /* REPLICA_CHANGED since the last cd_host_notify() */
	char trouble[256];
	uint32_t level; /* as its file has it, 0: there is none */

	bool no_room;
	uint64_t no_room_ms;   /* when the state file is tried next */
	struct cd_space space; /* as it was seen last */
	uint64_t space_ms;     /* when it is looked at next; UINT64_MAX: it is being */

	struct cd_link *link;
	uint64_t corosync_try_ms; /* when to start corosync if it is not there */
	unsigned undelivered; /* timer ticks since corosync delivered a message */
	atomic_bool restart_due; /* of corosync; a delivery cancels a restart that waits for a worker */
	bool gathering;		 /* a request for a new membership is under way */
	char corosync_trouble[512]; /* ... and what came of the last try */
	uint64_t links_ms; /* when its links are looked at next; UINT64_MAX: they are being */
	struct cd_knet_link links[CL_NODES_MAX + 1][CD_KNET_LINKS];
	bool link_up;
	bool group_known, votes_known; /* since the link is up */
	struct cd_early *early;	       /* messages that came when only the group was known */
	core_nodes group_nodes, ring_nodes;
	struct cd_votes votes;

	void (*witness_ask)(struct cd *cd, const struct replica_out *out); /* witness.c, which calls host.c */
	struct cd_pool *witness_pool; /* jobs are keyed by the witness's id */
	uint64_t witness_id;	      /* of the witness that the fields below describe */
	bool witness_qnetd;
	unsigned witness_busy;	      /* its jobs that are queued or running ... */
	uint64_t witness_busy_ms;     /* ... and when the running one started */
	const char *witness_mount;    /* what is wrong with its mount options, static; NULL: nothing */
	uint64_t witness_mount_ms;    /* when they are checked next */
	uint64_t witness_op;	      /* what the log waits for; 0: nothing */
	uint64_t witness_until_ms, witness_look_ms;
	bool witness_seen; /* it was looked at */
	bool witness_guarded;	   /* its LUN was reserved at the last look ... */
	uint64_t witness_guard_ms; /* ... and when the next one is due */
	uint64_t witness_copied; /* the log was left there up to this entry */
	bool witness_older; /* which of its copies of the log is read next */
	struct cd_witness_place witness_place; /* as asked last */
	char witness_device[QRM_PATH_MAX];     /* of its LUN, as found last; "": not known */
	char witness_error[256]; /* "": it answers */
	struct qrm_qnetd qnetd;
	enum qrm_qnetd_state qnetd_told; /* what the replica knows of it; ENDED: there is no session */
	int qnetd_fd;
	struct cd_beacon beacon;

	struct cd_measure measure;
	struct cd_ages ages;
	uint64_t next_cookie;
	struct cd_pending *pending;

	struct cd_event_line events[CD_EVENTS_KEPT]; /* ring by id */
	uint64_t events_next;			     /* id of the next */
	uint64_t traced;			     /* core trace records taken over */
};

/* ---- events.c ---- */
void cd_events_take(struct cd *cd);
/* One line in the log, at once. */
void cd_event_log(const struct core_state *st, const struct core_trace *trace);
/* Takes over one that the store has, at the start. */
void cd_events_load(void *arg, const struct cd_event *event);

/* ---- ages.c ---- */
/* The core has noted something of that object at wall_ms; changed: it has another state. */
void cd_ages_note(struct cd_host *host, uint8_t object, const char *name, bool changed, uint64_t wall_ms);
/* The same of an event that the store had. */
void cd_ages_note_event(struct cd_host *host, const json_t *event);

/* ---- host.c ---- */
/* The replica's sink; arg is the struct cd. */
void cd_host_sink(void *arg, const struct replica_out *out);
/* -EPROTONOSUPPORT and why: the node's state is of a newer release.  level.c */
int cd_level_check(struct cd *cd, char **ret_error);
void cd_level_keep(struct cd *cd);
/* After each call into the replica: tells the others if the state has changed. */
void cd_host_notify(struct cd *cd);
/* Commands whose time is up are answered. */
void cd_host_commands_expire(struct cd *cd);

/* ---- measure.c ---- */
/* An entry of the log is on its way to the disk. */
void cd_measure_written(struct cd_host *host, uint64_t seq);
/* After each call into the replica. */
void cd_measure_look(struct cd *cd);

/* ---- membership.c ---- */
int cd_membership_start(struct cd *cd);

/* ---- witness.c ---- */
void cd_witness_ask(struct cd *cd, const struct replica_out *out);
/* From the timer. */
void cd_witness_keep(struct cd *cd);

/* ---- beacon.c ---- */
/* From the timer. */
void cd_beacon_keep(struct cd *cd);

/* ---- timing_warn.c ---- */
/* Looks whether corosync's times fit the settings, and logs what does not. */
void cd_timing_warn(struct cd *cd);

#endif
