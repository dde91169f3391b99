/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What `clusterctl cluster set` can change: CORE_SETTING(name, field, min, max, default, unit, text), field
 * being a uint32_t of struct core_state.  Snapshots, commands, `config export` and the command line
 * follow from this list.  Included several times.  Append only: the numbers are in entries.
 */
#ifndef CORE_SETTING
#define CORE_SETTING(name, field, min, max, value, unit, text)
#endif
CORE_SETTING("freeze-kill-ms", timing.freeze_kill_ms, 1000, 600000, CORE_FREEZE_KILL_MS, "ms",
	     "a node that is cut off kills its VMs this long after it froze them")
CORE_SETTING("takeover-ms", timing.takeover_ms, 3000, 1200000, CORE_TAKEOVER_MS, "ms",
	     "VMs of a lost node start elsewhere this long after its loss, or later")
CORE_SETTING("silent-ms", timing.silent_ms, 5000, 3600000, CORE_SILENT_MS, "ms",
	     "a node that corosync sees is left alone this long while its clusterd is silent")
CORE_SETTING("retry-ms", timing.retry_ms, 100, 60000, CORE_RETRY_MS, "ms",
	     "pause before a failed step is tried again")
CORE_SETTING("quarantine-losses", quarantine.losses, 0, 8, CORE_QUARANTINE_LOSSES, "",
	     "a node that is lost this often within the period stays out (0: never)")
CORE_SETTING("quarantine-period-s", quarantine.period_s, 60, 86400, CORE_QUARANTINE_PERIOD_S, "s",
	     "period in which losses count")
CORE_SETTING("quarantine-s", quarantine.time_s, 60, 604800, CORE_QUARANTINE_S, "s",
	     "how long a node stays out; `node resume` ends it")
CORE_SETTING("migrations-out", settings.migrations_out, 1, CORE_MIGRATIONS_MAX, CORE_MIGRATIONS_OUT, "",
	     "migrations that leave one node at a time, for drains and failback")
CORE_SETTING("migrations-in", settings.migrations_in, 1, CORE_MIGRATIONS_MAX, CORE_MIGRATIONS_IN, "",
	     "migrations into one node at a time, for drains and failback")
CORE_SETTING("spare", settings.spare, 0, CORE_SPARE_MAX, 0, "nodes",
	     "VMs start only while the loss of this many nodes leaves room for all (--force: anyway)")
CORE_SETTING("cpu-overcommit", settings.overcommit, 0, CORE_OVERCOMMIT_MAX, CORE_OVERCOMMIT, "",
	     "vCPUs of VMs for each CPU of a node (0: CPUs are not counted)")
CORE_SETTING("storage-ms", settings.storage_ms, 5000, 3600000, CORE_STORAGE_MS, "ms",
	     "after this long without an answer from a LUN that answers others, a node has lost it: "
	     "its VMs start elsewhere")
CORE_SETTING("sanlock", settings.sanlock, 0, 2, 1, "",
	     "VMs hold a lease on their volume's LUN (0: never, 1: on nodes where sanlock runs, 2: or do not start)")
CORE_SETTING("multipath", settings.multipath, 0, 1, 1, "",
	     "1: each node tells multipathd to leave the LUNs of volumes alone (0: its files are not touched)")
CORE_SETTING("balance", settings.balance, 0, 1, 0, "",
	     "1: VMs move live by themselves, from nodes that have much to do to nodes that have little")
CORE_SETTING("balance-threshold", settings.balance_threshold, 5, 95, CORE_BALANCE_THRESHOLD, "%",
	     "balance: nodes are uneven if one uses so much more of its processors or memory than another")
CORE_SETTING("balance-busy", settings.balance_busy, 0, 95, CORE_BALANCE_BUSY, "%",
	     "balance: a node that uses less than this is left as it is")
CORE_SETTING("balance-hold-s", settings.balance_hold_s, 30, 86400, CORE_BALANCE_HOLD_S, "s",
	     "balance: a node must be uneven for so long; and the last move must be so long ago")
CORE_SETTING("balance-gain", settings.balance_gain, 1, 50, CORE_BALANCE_GAIN, "%",
	     "balance: after a move both nodes must use so much less than the one did before")
CORE_SETTING("balance-rest-s", settings.balance_rest_s, 60, 604800, CORE_BALANCE_REST_S, "s",
	     "balance: a VM that was moved stays for so long; after a failed move all do")
CORE_SETTING("tie-break", settings.tie_break, 0, 1, 0, "",
	     "1: of an even number of nodes without a witness one has no vote, so that one half of a split goes on")
CORE_SETTING("migration-mbps", settings.migration_mbps, 0, 100000, 0, "MB/s",
	     "each live migration sends no more than this (0: no limit)")
CORE_SETTING("migration-streams", settings.migration_streams, 0, 8, 0, "",
	     "connections of each live migration (0: one for every four CPUs of its source, at most 4)")
CORE_SETTING("migration-compress", settings.migration_compress, 0, 1, 0, "",
	     "1: live migrations compress memory with LZ4 while that is faster than sending it as it is")
CORE_SETTING("storage-grace-s", settings.storage_grace_s, 0, 86400, CORE_STORAGE_GRACE_S, "s",
	     "after a storage outage, no node is evicted for this long after the first node has recovered")
CORE_SETTING("storage-limit-s", settings.storage_limit_s, 0, 604800, 0, "s",
	     "VMs are powered off when no node has reached their LUN for this long (0: they stay paused)")
