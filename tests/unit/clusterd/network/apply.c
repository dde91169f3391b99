/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * apply: gives its network namespace each wanted state that it reads, a line each, and prints the
 * plan that is left. For an empty line it prints the node's health and warnings.
 */
#include <stdlib.h>

#include "clusterd/network/network.h"
#include "clusterd/network/node_int.h"

static json_t *apply(json_t *wanted)
{
	json_auto_t *outcome = NULL;

	net_publish(json_incref(wanted));
	outcome = net_converge();
	if (json_object_get(wanted, "segments"))
		net_probes_start();
	return json_incref(json_object_get(outcome, "plan"));
}

int main(void)
{
	char *line = NULL;

	for (size_t cap = 0; getline(&line, &cap, stdin) > 0;) {
		json_auto_t *wanted = json_loads(line, 0, NULL),
			    *reply = wanted ? apply(wanted) : cd_network_facts();

		if (json_dumpf(reply, stdout, 0) < 0 || puts("") < 0 || fflush(stdout))
			break;
	}
	free(line);
	_Exit(0); /* the threads have no end */
}
