/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A backup target, as a worker uses it. The order is fixed, because a confined process cannot read
 * the node's secrets, and a process with threads cannot be confined:
 *
 *   pr_target_load()     reads the settings and secrets, and nothing on the target
 *   pr_target_grant()    then pr_confine_as()
 *   pr_target_open()     in the process that does the work: a repository does not survive fork()
 */
#ifndef PROTECT_TARGET_H
#define PROTECT_TARGET_H

#include "clusterd/tasks/confine.h"
#include "protect/worker/worker.h"

#define PR_TARGET_AUTO __attribute__((cleanup(pr_target_free))) struct pr_target

enum pr_target_kind { PR_TARGET_DIRECTORY, PR_TARGET_NBD, PR_TARGET_REPOSITORY };

/* Zeroed, it can be freed. */
struct pr_target {
	enum pr_target_kind kind;
	const char *name;
	const char *location; /* of a repository: as restic and backend.h take it */
	json_t *record;	      /* as `backup-target list` has it; owns the two texts */
	/* Of a repository: */
	json_t *secrets;
	char cache[PR_PATH], locks[PR_PATH]; /* directories */
	struct pr_backend *backend;	     /* both NULL unless it is open */
	struct pr_repo *repo;
};

int pr_target_load(const char *name, struct pr_target *ret);
/* The same for a record that the cluster may not have yet. */
int pr_target_init(const json_t *record, struct pr_target *ret);
/* Fills up to one free readable and two free writable entries, and may set `network`. */
void pr_target_grant(const struct pr_target *target, bool write, struct cd_confinement *c);
/*
 * Grants and confines, with the relay's scope "catalog" (clusterd/tasks/scope.c). mode: "list";
 * "prune", which writes to the target; or "restore" of the VM `name`, which writes to the volumes.
 */
int pr_target_confine(const struct pr_target *target, const char *mode, const char *name);
/* Opens a repository unless it is open, and takes no lock. Other kinds are only checked. */
int pr_target_open(struct pr_target *target);
/* Ends the repository's threads and connections. The target can be opened again. */
void pr_target_close(struct pr_target *target);
void pr_target_free(struct pr_target *target);

#endif
