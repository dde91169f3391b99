/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Private to admission/: its state, and the calls between its files. */
#ifndef CD_ADMISSION_INT_H
#define CD_ADMISSION_INT_H

#include <stdatomic.h>

#include "clusterd/admission/admission.h"
#include "clusterd/core/core.h"
#include "clusterd/corosync/corosync_conf.h"
#include "clusterd/daemon.h"
#include "common/cl_gate.h"
#include "common/cl_types.h"

#define CD_TOKENS_MAX 16u
#define CD_PORTS      2u

/* A join token given here: only its secret's hash is kept, also on disk. */
struct cd_token_record {
	bool there;
	uint8_t hash[32];
	int64_t expires_ms; /* wall clock */
	uint64_t expires_boot_ms; /* CLOCK_BOOTTIME of this boot */
	char node[CL_NAME_MAX]; /* the only node that may use it; "": any */
	char used_by[CL_NAME_MAX]; /* the node that has used it; "": none */
};

/* A TCP port that is open, or is tried again; ports.c. */
struct cd_port {
	struct cd *cd;
	int error; /* of the last try */
	int fd;	   /* 0: not open */
};

/* outside.c: whether this node was taken out of the cluster. */
struct cd_outside {
	uint64_t ask_ms; /* when the next question is due; 0: there is a majority; UINT64_MAX: one is on its way */
	uint32_t wait_ms;
	uint8_t asked;	 /* the node that was asked last */
	char text[320];	 /* one line for people, or "" */
	bool sure;	 /* certain: a member, or this node's own log, says so */
};

struct cd_admission {
	bool busy_setup;      /* create or join is running */
	uint64_t conf_digest; /* of the nodes in corosync.conf */
	atomic_bool reload_unsafe; /* because of a key change; workers read it */
	bool renamed;	      /* the cluster's name, or this node's address, in node.json is an old one */
	struct cd_token_record tokens[CD_TOKENS_MAX];
	uint64_t latest, latest_ms; /* the latest node that is still new, by its admission number, and when it was seen first */
	const void *adding; /* the request to join that is being served; NULL: none */
	uint64_t listed;    /* the entry whose list of nodes corosync has read last */
	unsigned joins;
	unsigned questions; /* of the joins: members' questions that keep a worker for seconds */
	struct cl_gate join_knocks; /* connections that have not sent a request yet */
	struct cd_port ports[CD_PORTS];
	struct cd_outside outside;
	uint64_t certs_ms; /* when they are looked at next; UINT64_MAX: they are being */
	bool certs_rekey;  /* the keys are changing */
	uint64_t leave_ms; /* when it goes at the latest, or tries again; 0: it stays; UINT64_MAX: it goes */
};

/* admit.c: a connection to the join port (taken over). */
void cd_cluster_admit(struct cd *cd, int fd);
/* outside.c: a member's answer to the peer whose certificate has this name and number. */
json_t *cd_outside_answer(struct cd *cd, const char *name, uint64_t admission);

/* ---- nodes.c: the nodes that corosync is to know, as the log has them at some entry ---- */
/* Adds them to an answer. */
void cd_nodes_tell(const struct core_state *st, json_t *answer);
/* Reads them from one.  0 or -EBADMSG. */
int cd_nodes_read(const json_t *answer, struct cd_conf *conf);
/* After each change of the state: corosync goes by its nodes. */
void cd_nodes_follow(struct cd *cd);
/* corosync goes by these, unless it knows newer ones. */
void cd_nodes_take(struct cd *cd, const struct cd_conf *conf);

#endif
