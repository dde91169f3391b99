/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A replica at the receiving site. Its lock admits one receiver or task in the cluster. */
#ifndef PROTECT_SITES_H
#define PROTECT_SITES_H

#include "protect/engine/store.h"
#include "protect/sites/link.h"
#include "protect/worker/volume.h"

#define PR_TEST_DIRECTORY "test"
#define PR_TEST_VM_FILE	  "vm-uuid" /* in that directory */
#define PR_TEST_RUNS	  "a test failover is running; end it with `replica test --stop`"

struct pr_replica {
	const char *name;
	json_t *view, *record; /* the newest; as it was locked */
	struct pr_dir dir;
	struct pr_store store;
	int lock;
	bool tests;	      /* for a test failover, beside which receivers come and go */
	bool cramped;	      /* the volume has no space for a separation */
	uint64_t separate_ms; /* of its next step; 0: there was none yet */
};

/* A VM that is being made from a replica. */
struct pr_promotion {
	json_t *point; /* manifest, position and time_ms */
	json_t *files; /* "disks", in the manifest's order */
	size_t index;  /* of the point; SIZE_MAX: the newest cut */
	uint64_t overlay, map_id;
};

/* open.c */
int pr_replica_find(struct pr_replica *r);
int pr_replica_lock(struct pr_replica *r);
/* origin: what the sender says of its first state, or NULL for a task. */
int pr_replica_open(struct pr_replica *r, const char *origin);
/* Deletes the history, and the disks that no VM has taken. */
void pr_replica_erase(struct pr_replica *r);
/* Deletes the history that an interrupted failover has left. Disks stay: one may be detached. */
void pr_replica_leftovers_erase(const char *name);
int pr_replica_list(const char *name, const char *unused, json_t *reply);

/* separate.c */
/* The second name of a disk's file, in the test directory. Valid until the next call. */
const char *pr_test_link_name(const json_t *disk);
/* A test VM exists, or is being created. */
bool pr_replica_is_tested(const struct pr_replica *r);
/* A test VM reads the replica's disks. */
bool pr_replica_is_frozen(const struct pr_replica *r);
/* For the receiver of a frozen store, which it finally unfreezes. Returns as pr_store_work(). */
int pr_separation_work(struct pr_replica *r);
/* With the lock: before a new test; and before the store is opened. */
int pr_separation_reset(const struct pr_replica *r);
int pr_separation_recover(const struct pr_replica *r, const json_t *state);

/* promote.c */
/* Applies the journal, and selects "" or "latest", "application", or a point's number. */
int pr_promotion_begin(struct pr_replica *r, const char *point, struct pr_promotion *p);
/* Makes the files of that point: for a failover, or in `test` for a test VM, which releases the
 * lock as soon as the disks are frozen. */
int pr_promotion_files(struct pr_replica *r, struct pr_promotion *p, struct pr_dir *test);
json_t *pr_promotion_request(const struct pr_replica *r, const struct pr_promotion *p,
			     const char *mode);

/* listen.c, receive.c */
int pr_listen(void);
int pr_receive(struct pr_link *link, const char *peer);

/* failover.c */
int pr_failover_run(const char *name, const json_t *request);
int pr_test_run(const char *name, const json_t *request);
int pr_remove_run(const char *name, const json_t *request);

#endif
