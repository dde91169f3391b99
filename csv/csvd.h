/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon: who this node is, who the others are, and the sockets. Made by main(), never freed.
 */
#ifndef CSV_CSVD_H
#define CSV_CSVD_H

#include "common/cl_gate.h"
#include "common/cl_types.h"

#include <stdatomic.h>
#include <pthread.h>
#include <stdint.h>

#define CSVD_TEXT    512u /* an error message for people, with its NUL */
#define CSVD_ADDRESS 64u
#define CSVD_PATH    256u
#define CSVD_LEVEL_R4 10u

struct cl_ctl_server;
struct cl_tls_creds;
struct csv_vol;

struct csvd_member {
	char via[CSVD_ADDRESS]; /* its address on a host network for volume traffic, or "" */
	char name[CL_NAME_MAX]; /* "" = no such node */
	char address[CSVD_ADDRESS];
	uint64_t admission; /* the number in its certificate */
};

struct csvd {
	pthread_mutex_t configuring; /* one configure or keys at a time */
	pthread_mutex_t lock;	     /* node to vols; the order of locks: vol.h */
	uint32_t node;		     /* 0 until the first `configure` has succeeded */
	char name[CL_NAME_MAX];
	char address[CSVD_ADDRESS];
	uint64_t epoch;
	struct csvd_member members[CL_NODES_MAX];
	struct csv_vol *vols; /* attached */
	struct csv_vol *changing; /* being attached or detached */
	uint64_t instance;    /* a random number: another csvd on this node has another one */
	uint64_t began_ms;
	atomic_bool posix; /* the functional level allows the operations from CSV_OP_LOCK on */
	atomic_uint level; /* the functional level; 0 from a clusterd that knows no level 10 */
	atomic_bool write_same; /* the cluster setting, from CSVD_LEVEL_R4 on */
	char run_dir[CSVD_PATH];
	char state_dir[CSVD_PATH];
	char storage_dir[CSVD_PATH];
	struct cl_ctl_server *ctl;
	struct cl_tls_creds *creds;
	uint32_t patience_ms; /* how long a device-mapper command that fails is repeated; 0: 50 s */
	bool rpc_several;     /* csvd also listens on host networks */
	int rpc_fd;	      /* listening, or -1 */
	int disk_fd;	      /* csv.sock */
	struct cl_gate rpc_members, rpc_others; /* connections whose HELLO has not been answered */
	struct cl_gate disk_knocks;   /* csv.sock: sessions without a HELLO, except root's */
	atomic_uint seals_changed; /* a seal has got another disk since: sessions read theirs again */
	struct cl_gate disk_sessions; /* csv.sock: all sessions, except root's */
	atomic_bool stopping;	      /* the volumes are being released and unmounted */
	int stopped_fd;		      /* an eventfd: that is done */
};

#endif
