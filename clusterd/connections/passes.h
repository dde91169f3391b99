/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What lanes.c calls.  All of it blocks.  root: as in iscsi/records.h. */
#ifndef CD_CONNECTIONS_PASSES_H
#define CD_CONNECTIONS_PASSES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct cd_connection_pass {
	const char *root, *node;
	json_t *definitions; /* by name: the settings, with `seq` and `secrets_id` */
	/* The IDs of the cluster's LUNs.  NULL: the state may be old, so nothing is removed. */
	json_t *luns;
	bool discovers; /* asks the portals for their targets again */
	uint64_t now_ms;
};

#define CD_SECRETS_AWAITED "this node has not received the password yet"
/* A new object with the definition's passwords, or NULL and a new *ret_problem. */
json_t *cd_connection_secrets(const json_t *definition, json_t **ret_problem);

/*
 * One caller at a time for each.  They return an object with an entry for each definition: `seq`,
 * and `problem` if there is one.  A target also has `records`, a share perhaps `size` and `free`.
 */
json_t *cd_targets_pass(const struct cd_connection_pass *pass);
json_t *cd_shares_pass(const struct cd_connection_pass *pass);
/* Adds what the sessions show to a target's entry: `state`, `text` and `luns`. */
void cd_target_describe(const char *root, json_t *entry);

/* scsi.c: {ID: bytes} of the disks of an iSCSI session; with 0, of all SCSI disks. */
json_t *cd_scsi_luns(const char *root, unsigned session);
/* Whether the session has a LUN whose disk the kernel has not attached yet. */
bool cd_scsi_session_is_probing(const char *root, unsigned session);
/* Whether a disk of the session may be one of `luns`, is mounted, or is part of another device. */
bool cd_scsi_session_is_used(const char *root, unsigned session, const json_t *luns);
/* [{type, name}] */
json_t *cd_scsi_initiators(const char *root);
/* Looks for new and grown LUNs on each storage adapter, and adds sentences to `problems`. */
void cd_scsi_scan(const char *root, json_t *problems);

#endif
