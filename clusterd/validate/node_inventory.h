/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What this node has for an administrator to choose from. Runs no program, and enters no mount. */
#ifndef CD_NODE_INVENTORY_H
#define CD_NODE_INVENTORY_H

#include <jansson.h>

/* Of each list, so that the lists of all nodes fit into one reply. */
#define CD_NODE_INVENTORY_MAX 1000u

/* Worker: one of `nodes` in the reply to `node-inventory`. root is "", or a test's tree. */
json_t *cd_node_inventory_read(const char *root, const char *node);
/* Worker: the answer to the members' question "node-inventory". */
json_t *cd_node_inventory_describe(const char *node);

#endif
