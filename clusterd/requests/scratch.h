/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A round of registrations and fences on a LUN that an operator names; with other nodes.  Workers only. */
#ifndef CD_REQUEST_SCRATCH_H
#define CD_REQUEST_SCRATCH_H

#include <jansson.h>

#include "clusterd/validate/facts.h"

#define CD_SCRATCH_NAME_MAX 256u

struct cd_scratch {
	struct cd_facts self;
	char lun[CD_SCRATCH_NAME_MAX]; /* as the operator named it; its id after cd_scratch_free() */
	unsigned n; /* of the other nodes that answer */
	char name[CL_NODES_MAX][CL_NAME_MAX], address[CL_NODES_MAX][CORE_ADDRESS_MAX];
};

/* 0 if nothing is on the LUN, as far as this node sees; or -errno with one line. */
int cd_scratch_free(struct cd_scratch *scratch, char *error, size_t cap_bytes);
/* Adds a line (validate/judge.h) for each node. */
void cd_scratch_rounds(const struct cd_scratch *scratch, json_t *lines);

#endif
