/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who belongs to the cluster, as the rest of clusterd sees it.  All on the loop's thread. */
#ifndef CD_ADMISSION_H
#define CD_ADMISSION_H

#include <jansson.h>
#include <stdbool.h>

struct cd;
struct cd_ipc_call;

struct cd_admission *cd_admission_new(void);

/* ---- cluster.c: requests of operators, answered ---- */
void cd_cluster_create(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_cluster_join(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* On a node that can create or join a cluster, adds its host name and addresses to the summary. */
void cd_cluster_choices(const struct cd *cd, json_t *summary);
/* After each change of the state: this node's files and corosync's follow it. */
void cd_cluster_changed(struct cd *cd);

/* ---- admit.c ---- */
void cd_cluster_token(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_cluster_tokens_load(struct cd *cd);

/* ---- outside.c: is this node still a member? ---- */
/* Called by the timer: without a majority, this node asks the others. */
void cd_outside_keep(struct cd *cd);
/*
 * One line for people if this node is no longer a member, else "".  Borrowed.  *ret_sure (may be
 * NULL): the removal is certain.
 */
const char *cd_outside_text(const struct cd *cd, bool *ret_sure);

/* ---- certs.c ---- */
/* Called by the timer: what ends soon is made anew, and the others are told. */
void cd_certs_keep(struct cd *cd);
/* After each change of the state: new keys are looked at when their change is over. */
void cd_certs_changed(struct cd *cd);

/* ---- leave.c: `node leave` ---- */
/* Called by the timer: when the others need nothing of this node any more, it goes. */
void cd_leave_keep(struct cd *cd);

/* ---- ports.c ---- */
/* Listens on this node's cluster address; retries until that address exists. */
void cd_ports_listen(struct cd *cd);
/* That address is another one now. */
void cd_ports_move(struct cd *cd);

#endif
