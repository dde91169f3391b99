/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What `clusterctl cluster set` can change: CORE_SETTING(name, field, min, max, default, unit, text), field
 * being a uint32_t of struct core_state.  Snapshots, commands, `config export` and the command line
 * follow from this list.  Included several times.  Append only: the numbers are in entries.
 * A unit of the form "a|b" names the values from 0 on.
 */
#ifndef CORE_SETTING
#define CORE_SETTING(name, field, min, max, value, unit, text)
#endif
CORE_SETTING("freeze-kill-ms", timing.freeze_kill_ms, 1000, 600000, CORE_FREEZE_KILL_MS, "ms",
	     "only below functional level 11: an isolated node kills its VMs this long after freezing them")
CORE_SETTING("takeover-ms", timing.takeover_ms, 3000, 1200000, CORE_TAKEOVER_MS, "ms",
	     "takeover delay: time before the VMs of a lost node start elsewhere, unless fast failover applies")
CORE_SETTING("silent-ms", timing.silent_ms, 5000, 3600000, CORE_SILENT_MS, "ms",
	     "time before a node is fenced if only its clusterd stops responding")
CORE_SETTING("retry-ms", timing.retry_ms, 100, 60000, CORE_RETRY_MS, "ms",
	     "delay before a failed step is retried")
CORE_SETTING("quarantine-losses", quarantine.losses, 0, 8, CORE_QUARANTINE_LOSSES, "",
	     "losses within the period after which a node is quarantined (0: never)")
CORE_SETTING("quarantine-period-s", quarantine.period_s, 60, 86400, CORE_QUARANTINE_PERIOD_S, "s",
	     "period in which losses count towards quarantine")
CORE_SETTING("quarantine-s", quarantine.time_s, 60, 604800, CORE_QUARANTINE_S, "s",
	     "duration of a quarantine; `node resume` lifts it early")
CORE_SETTING("migrations-out", settings.migrations_out, 1, CORE_MIGRATIONS_MAX, CORE_MIGRATIONS_OUT, "",
	     "concurrent outgoing migrations per node, for drains and failback")
CORE_SETTING("migrations-in", settings.migrations_in, 1, CORE_MIGRATIONS_MAX, CORE_MIGRATIONS_IN, "",
	     "concurrent incoming migrations per node, for drains and failback")
CORE_SETTING("spare", settings.spare, 0, CORE_SPARE_MAX, 0, "nodes",
	     "node failures for which capacity is reserved when a VM starts (--force overrides)")
CORE_SETTING("cpu-overcommit", settings.overcommit, 0, CORE_OVERCOMMIT_MAX, CORE_OVERCOMMIT, "",
	     "vCPUs per host CPU (0: no limit)")
CORE_SETTING("storage-ms", settings.storage_ms, 5000, 3600000, CORE_STORAGE_MS, "ms",
	     "time before a node is evicted if it cannot reach a LUN that other nodes reach")
CORE_SETTING("sanlock", settings.sanlock, 0, 2, 1, "",
	     "VMs hold a lease on their volume's LUN (0: never, 1: on nodes where sanlock runs, 2: required)")
CORE_SETTING("multipath", settings.multipath, 0, 1, 1, "",
	     "1: exclude the LUNs of volumes from multipathd (0: leave its configuration unchanged)")
CORE_SETTING("balance", settings.balance, 0, 1, 0, "",
	     "1: migrate VMs automatically from busy nodes to idle ones")
CORE_SETTING("balance-threshold", settings.balance_threshold, 5, 95, CORE_BALANCE_THRESHOLD, "%",
	     "balance: difference in CPU or memory use between nodes that counts as an imbalance")
CORE_SETTING("balance-busy", settings.balance_busy, 0, 95, CORE_BALANCE_BUSY, "%",
	     "balance: minimum load of a node before its VMs are migrated")
CORE_SETTING("balance-hold-s", settings.balance_hold_s, 30, 86400, CORE_BALANCE_HOLD_S, "s",
	     "balance: minimum duration of an imbalance, and minimum time between migrations")
CORE_SETTING("balance-gain", settings.balance_gain, 1, 50, CORE_BALANCE_GAIN, "%",
	     "balance: minimum reduction of the peak load that a migration must achieve")
CORE_SETTING("balance-rest-s", settings.balance_rest_s, 60, 604800, CORE_BALANCE_REST_S, "s",
	     "balance: time before a VM is migrated again; applies to all VMs after a failure")
CORE_SETTING("tie-break", settings.tie_break, 0, 1, 0, "",
	     "1: with an even number of nodes and no witness, one node has no vote, so that one half of a split keeps quorum")
CORE_SETTING("migration-mbps", settings.migration_mbps, 0, 100000, 0, "MB/s",
	     "bandwidth limit of each live migration (0: no limit)")
CORE_SETTING("migration-streams", settings.migration_streams, 0, 8, 0, "",
	     "parallel streams per live migration (0: one per four CPUs of the source, at most 4)")
CORE_SETTING("migration-compress", settings.migration_compress, 0, 1, 0, "",
	     "1: live migrations compress memory with LZ4 while that is faster than sending it uncompressed")
CORE_SETTING("storage-grace-s", settings.storage_grace_s, 0, 86400, CORE_STORAGE_GRACE_S, "s",
	     "after an outage of the storage or the network, no node is evicted for up to this long after the first nodes have recovered")
CORE_SETTING("storage-limit-s", settings.storage_limit_s, 0, 604800, 0, "s",
	     "VMs are powered off when no node has reached their LUN for this long (0: they stay paused)")
CORE_SETTING("storage-redirect", settings.storage_redirect, 0, 1, 1, "",
	     "1: a node without a path to a LUN continues through the volume's owner (0: the node is evicted)")
CORE_SETTING("balance-volumes-s", settings.balance_volumes_s, 0, 86400, 300, "s",
	     "volume owners are spread over the nodes after this long without a change (0: never)")
CORE_SETTING("overcommit-percent", settings.overcommit_percent, 0, 100000, 0, "%",
	     "the sizes of a volume's disks may total this share of the volume's size (0: no limit)")
CORE_SETTING("share-watchdog", settings.share_watchdog, 0, 1, 0, "",
	     "1: a node's hardware watchdog counts as its fence on SMB shares")
CORE_SETTING("storage-offload", settings.storage_offload, 0, 1, 0, "",
	     "1: the array copies files, on LUNs that pass a test when they are formatted")
CORE_SETTING("storage-write-same", settings.storage_write_same, 0, 1, 1, "",
	     "1: new disk space is zeroed by WRITE SAME on LUNs that support it")
CORE_SETTING("fast-failover", settings.fast_failover, 0, 3, 0, "auto|off|observe|on",
	     "on: a node is evicted after 1 s of silence on all channels; observe: such silences are only counted; auto: on where the channels are independent")
CORE_SETTING("migration-encrypt", settings.migration_encrypt, 0, 1, 1, "",
	     "1: live migrations encrypt guest memory (0: only for a trusted migration network)")
CORE_SETTING("backup-report-hour", settings.backup_report_hour, 0, 24, 7, "",
	     "local hour at which the daily backup report is sent (24: no report)")
CORE_SETTING("host-reserve-mib", settings.host_reserve_mib, 0, 1048576, 0, "MiB",
	     "memory of each node that VMs do not get (0: by the node's size)")
