/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill's steps in their order: CORE_DRILL_STEP(ID, name, what it does, risk).  Append only. */
#ifndef CORE_DRILL_STEP
#define CORE_DRILL_STEP(...)
#endif
/* clang-format off */
CORE_DRILL_STEP(CHECKER, "checker",
	"Plants a lost write and a second writer on a guest's disk; the checker must find both",
	"None")
CORE_DRILL_STEP(NETWORK, "network",
	"Guests on all nodes call each other on each network that is given",
	"Each guest broadcasts one frame a second")
CORE_DRILL_STEP(MIGRATE, "migrate",
	"Migrates a guest live between each pair of nodes",
	"Each migration loads the migration network")
CORE_DRILL_STEP(BACKUP, "backup",
	"Backs a guest up to each backup target, restores the backup and compares",
	"A small backup is written to the target, and deleted")
CORE_DRILL_STEP(DAEMONS, "daemons",
	"Restarts each daemon on each node",
	"The node's volumes stall for seconds")
CORE_DRILL_STEP(PATHS, "paths",
	"Drops each storage path of each node",
	"A path failover resets the LUN, which stalls all nodes")
CORE_DRILL_STEP(EVICT, "evict",
	"Hangs each node's cluster software while its guests write to all LUNs",
	"The node is fenced, and every LUN is reset")
CORE_DRILL_STEP(POWER, "power",
	"Powers each node off and on by its fence device",
	"Power is cut without a shutdown; a wrong BMC address cuts another machine's power")
CORE_DRILL_STEP(WATCHDOG, "watchdog",
	"Lets each node's watchdog expire",
	"The node is reset without a shutdown")
CORE_DRILL_STEP(CONTROLLER, "controller",
	"Fail the array over to its other controller, and back",
	"Every user of the array is affected, also outside this cluster")
CORE_DRILL_STEP(SWITCH, "switch",
	"Reboot a switch that carries the cluster network or the storage",
	"Every user of the switch is affected, also outside this cluster")
CORE_DRILL_STEP(CABLE, "cable",
	"Pull one cluster or storage cable of a node for 30 s, and plug it in again",
	"A node without a second link is fenced")
CORE_DRILL_STEP(COLD_START, "cold-start",
	"Cut the power of all nodes and of the array, and restore it",
	"Every user of the array is affected, also outside this cluster")
/* clang-format on */
