/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The types of the API, for the OpenAPI document. schema.c includes this file once.
 *
 *   TYPE(name, members)     an object
 *   REPLY(verb, members)    a verb's reply, besides `ok`; a change without a row replies Change
 *   MEMBER(name, type)      a request member that verb_table.h only calls an object or an array
 *
 * A member is KEY:TYPE, or KEY?:TYPE if optional; @SCOPE adds the settings of that scope.
 * Types: s string, i integer, n number, b boolean, o any object, x|y one of these words,
 * Name a TYPE above, []T array, {}T map, ~T nullable, T/U either.
 */
#ifndef TYPE
#define TYPE(name, members)
#define REPLY(verb, members)
#define MEMBER(name, type)
#endif
/* clang-format off */
TYPE("Policy", "@policy")
TYPE("ClusterSettings", "@cluster")
TYPE("Nic", "@nic")
TYPE("NetworkStep", "node:s command:s")
TYPE("NetworkWarning", "node:s text:s")
TYPE("Uplink", "name:s state:up|down|active|standby|no-lacp-partner")
TYPE("NetworkState", "node:s state:up|down|unreachable|unknown|no-uplink text:s uplinks:[]Uplink")
TYPE("NetworkObject", "kind:" CORE_NETDEF_NOUNS " name:s settings:o nodes?:[]NetworkState")
#define DRILL "state:never|running|passed|failed|incomplete|cancelled task:i cancelling:b" \
	" started_ms:~i ended_ms:~i current:~DrillOrder results:i passed_ms:~i passed_steps:[]s passes:{}~i" \
	" failed_steps:[]s changed:[]s outdated_steps:[]s schedule:~s"
#define DRILL_STEP "name:s kind:safe|disruptive|operator does:s risk:s"
TYPE("DrillOrder", "step:s node:s subject:s asks:~s")
TYPE("DrillSummary", DRILL)
TYPE("DrillOptions", "steps:[]s network:s target:s memory_mib:i")
TYPE("DrillItem", "node:s subject:s result:pass|fail|not-tested finding:~s cause:s details:s remedy:s"
     " figures:{}i figures_text:s task:i ts_ms:i")
TYPE("DrillStep", DRILL_STEP " result:pass|fail|not-tested passed_ms:~i changed:[]s items:[]DrillItem")
TYPE("DrillPlanStep", DRILL_STEP " refusal:~s")
TYPE("Initiator", "type:iscsi|fc name:s")
TYPE("Connection", "node:s state:up|degraded|down|connecting text:s sessions?:i luns?:{}i size?:i"
     " free?:i")
TYPE("StorageObject", "kind:iscsi|share name:s settings:o directory?:s nodes:[]Connection")
TYPE("FoundLun", "id:s size:i former_size:~i")
TYPE("Rescan", "node:s luns:[]FoundLun problems:[]s")
TYPE("PlainBridge", "kind:s name:s settings:o nodes:[]NetworkState")
TYPE("AffectedPort", "node:s port:s")
TYPE("NetworkPort", "vm:s nic:i node:s network:s vlan:i tap:s connected:b sent_frames:i"
     " received_frames:i sent_bytes:i received_bytes:i blocked_frames:i")
TYPE("Protection", "kind:peer|backup-target|backup-job name:s settings:o secrets_id?:i"
     " sheet_pending?:b created_ms?:i")
TYPE("VmProtection", "kind:outgoing|incoming|backup name:s peer?:s job?:s settings:o"
     " state:waiting|copying|ok|error|failed-over|superseded text:s alarm:b lag_ms:~i point_ms:i"
     " verified_ms:i left_bytes:i read_bytes:i sent_bytes:i repairs:i points:i reported_ms:i"
     " resume?:s origin:s lineage:i session:i confirmed_seq:i resyncs:i created_seq:i created_ms:i"
     " vm_tags?:s priority?:i warning?:s oldest_ms?:i dropped_points?:i stored_bytes?:i"
     " backed_up?:b compared_ms?:i held_points?:i tampered?:b")
TYPE("RecoveryPoint", "vm:s id:s time_ms:i consistency:s job?:s problem?:s uuid?:s cluster?:s"
     " stored_ms?:i snapshot?:s expiring?:b stored_bytes?:i warning?:s holds?:[]s excluded?:[]o")
TYPE("NbdExport", "name:s state:starting|ready|stopping task?:i node?:s started_ms?:i uri?:s"
     " port?:i change_id?:s")
TYPE("ReportRow", "name:s job?:s text?:s")
TYPE("ReportSection", "key:s title:s problem:b rows:[]ReportRow")
TYPE("BackupSeries", "vm:s uuid:s cluster:s job:s points:i stored_bytes:i")
TYPE("GroupStep", "vm:s method:s request:o peer?:s priority?:s lag_ms?:~i problem?:~s warning?:s")
TYPE("Location", "volume:s path:s")
TYPE("Reservation", "key:s type:i access:none|read|write waits_for:s")
TYPE("Disk", "@disk reservation?:Reservation volume?:~s nvram?:b cdrom?:b first?:b serial?:s virtual_size?:i grows_to?:i moves_to?:Location")
TYPE("BootKey", "database:db|dbx|KEK sha256:s subject:s")
TYPE("Pending", "@vm @policy nets?:[]Nic cdrom?:s seed?:s firmware?:bios|uefi")
TYPE("Checkpoint", "name:s on:s ts_ms:i memory:b settings:b description:s")
TYPE("Layers", "files:[]i chain:[]i qcow2?:[]i busy:b")
TYPE("Merge", "state:running|waiting|cancelling|cancelled|failed mbps:i text:s disk?:i total?:i"
     " left?:i rate?:i")
TYPE("ToleranceFigures", "checkpoints_per_s:i bandwidth_bps:i latency_us:i pause_us:i slowed_pct:i"
     " held_ms?:i held_for?:reads|standby|writes|lease|cluster")
TYPE("Tolerance", "protected:b since_ts_ms:i standby:~s reason:~s reason_code:s"
     " figures:~ToleranceFigures cost:~s held?:~s")
TYPE("MigrationEstimate", "eta_ms:i est_downtime_ms:i dirty_bps:i throttle_pct:i")
TYPE("Progress", "pass?:i sent?:i left?:i rate?:i estimate?:MigrationEstimate")
TYPE("Migration", "phase:s quick:b rung:s source:s target:s progress:~Progress takeover?:b")
TYPE("Vm", "name:s uuid:s state:s run:b paused:b saved:b node:~s start_on:~s home:~s generation:i"
     " @vm disks:[]Disk nets:[]Nic policy:Policy pending:Pending reason:~s migration:~Migration"
     " since_ms:i failures:i processor:~s granted_mib:i firmware:s checkpoints:[]Checkpoint"
     " merge?:~Merge tolerance?:~Tolerance tolerance_warning?:s os_warning?:s tables_mib?:i"
     " checkpoint:s layers:~Layers paused_by_operator:b reason_code:s frozen?:b unreachable?:b"
     " boot_fault?:s boot_fault_cause?:s")
TYPE("VmRow", "name:s uuid:s state:s node?:s cpus:i memory_mib:i reason:~s volumes:[]s"
     " frozen?:b unreachable?:b boot_fault?:s boot_fault_cause?:s"
     " policy:Policy run?:b saved?:b paused?:b paused_by_operator?:b migration?:Migration"
     " tolerance?:Tolerance")
TYPE("Link", "address:s connected:~b used:b latency_us:i")
TYPE("Certificates", "end_s:i ca_end_s:i ca_key:b soon:b")
TYPE("FastFailover", "mode:off|observe|on advice:s lease_ms:i confirmed:b suspicions:i mistakes:i")
TYPE("Pulses", "running:b ready:b heard:[]s bmcs:[]s hurries:i rejected:i frozen_ms:i")
TYPE("Node", "id:i name:s address:s state:s self:b voter:b incarnation:i pr_key:s proof:s"
     " memory_mib:i used_mib:i cpus:i reason:~s since_ms:i pause:b drain:b corosync:b level:i"
     " losses:i space:~s admission:i links:[]Link certificates:~Certificates processor:~s"
     " shutdown:b keep_out:b reason_code:s fast_failover?:FastFailover warning?:~s"
     " version?:~s")
TYPE("Unreachable", "redirected:b node:s since_s:~i")
TYPE("VolumeAccess", "name?:s state:s reason?:~s since_ms?:i role?:s locks?:i lock_waiters?:i"
     " cluster_locks?:b offload?:Offload traffic?:VolumeTraffic smb_channels?:SmbChannels")
TYPE("SmbChannels", "in_use:i max:i addresses:[]s")
TYPE("VolumeTraffic", "requests:i direct_bytes:i redirected_bytes:i commits:i cache_hits:i"
     " cache_bytes:i lease_recalls:i")
TYPE("Offload", "xcopy:b zeroed:i copied:i write_same_faulty?:b")
TYPE("FileLock", "volume:s inode:i path:~s pid:i command:~s type:s mode:s start:i end:~i waiting:b")
TYPE("NodeLocks", "node:s locks:[]FileLock more:i")
TYPE("NodeVolumes", "node:s volumes:[]VolumeAccess")
TYPE("Volume", "name:s uuid:s lun:s size:i used:~i free:~i state:s owner:~s term:i attached:[]s"
     " registered:[]s mute:[]s reason:~s since_ms:i local:~VolumeAccess pass_through:b"
     " unreachable:[]Unreachable outage:b reconnecting:b reason_code:s mode:s provisioned:i")
TYPE("BackupFile", "name:s type:file|directory|link|special|unreadable size?:i modified_ms?:i"
     " mode?:i uid?:i gid?:i inode?:i device?:i link?:s filesystem?:s label?:s warning?:s problem?:s")
TYPE("Resource", "name:s agent:s parameters:{}s with:s after:[]s possible:[]s start_ms?:i"
     " stop_ms?:i monitor_ms?:i every_ms?:i state:s run:b node:s reason:~s reason_code:s")
TYPE("Plug", "node:s plug?:s seen_on?:b")
TYPE("FenceDevice", "name:s agent:s parameters:s secrets:b level:i off_ms:i delay_ms:i"
     " nodes:[]Plug able:[]s reason:~s failing:b")
TYPE("Witness", "kind:disk|share|qnetd place:s vote:yes|no|leaving here:b copied:b reserved:b"
     " trouble:s lost:b unreachable_from:[]s mount_problem:~s")
TYPE("Votes", "expected:i total:i needed:i")
TYPE("Disarmed", "by:s ts_ms:i")
TYPE("Spare", "losses:i wanted:i limit:s lost:[]s vm:~s")
TYPE("Task", "id:i command:s name:s state:s text:s user?:~s node?:~s progress?:~i started_ms?:~i"
     " ended_ms?:~i cancellable?:b cancelled?:b reason_code?:s")
TYPE("Event", "id:i ts_ms:i seq:i object:s name:s old:s new:s reason:s node:s text:s takeover?:b")
TYPE("PlanItem", "object:s name:s method:s from:~s to:~s before:s after:s begin_ms:i end_ms:i"
     " measured:b blocker:~s steps?:[]s disks?:[]Disk tolerance_estimate?:~ToleranceFigures")
TYPE("Pace", "what:s ms:i measured:i")
TYPE("Plan", "ok:b plan:b finished:b end_ms:i text:s items:[]PlanItem paces:[]Pace unchecked?:s")
TYPE("Change", "ok:b job:i state:running|done text:s unit_warnings?:[]Problem")
TYPE("Recipient", "number:i to:s level:info|warning|error node:s tries:i trouble:s error?:s")
TYPE("Problem", "path:s text:s reason_code?:s")
TYPE("Token", "name:s role:viewer|operator|admin user:~s created_ms:i expires_ms:~i tags:s")
TYPE("GroupRole", "name:s role:viewer|operator|admin tags:s require_totp:b")
TYPE("SecondFactor", "name:s confirmed:b locked:b failures:i recovery_codes:i")
TYPE("ConsoleSession", "id:s user:s from:s role:viewer|operator|admin node:s login_ms:i used_ms:i")
TYPE("ConsoleCertificate", "names:s expires_ms:i soon:b")
TYPE("ImportSource", "name:s url:s user:s secrets_id:i")
TYPE("SourceDisk", "label:s file:s datastore:s size_bytes:i")
TYPE("SourceNic", "mac:s network:s vlan:~s trunk:s")
TYPE("SourceRisk", "code:s blocks:s text:s")
TYPE("SourceVm", "id:s name:s path:s suggested_name:s uuid:s power:on|off|suspended tools:b os:s"
     " cpus:i memory_mib:i firmware:bios|uefi size_bytes:i used_bytes:i delta_bytes:~i"
     " snapshots:i import_snapshots:i disks:[]SourceDisk nics:[]SourceNic risks:[]SourceRisk")
TYPE("AuditEntry", "time_ms:i user:s node:s command:s name:s text:s")
TYPE("File", "name:s directory:b size:i modified_ms:i vm:~s")
TYPE("Setting", "scope:vm|policy|disk|nic key:s option:~s label:s group:s type:s unit:s"
     " nullable:b level:i applies:now|restart|create help:s min?:i max?:i choices?:[]s"
     " required?:b common?:b control?:s unset?:s syntax?:s")
TYPE("GuestOs", "memory_mib:i cpus:i disk_gib:i secure:b")
TYPE("LunPath", "device:s state:s alua?:~s text?:~s")
TYPE("LunAccess", "state:s answering?:i of?:i paths?:[]LunPath")
TYPE("Lun", "id:s size?:~i block?:~i vendor?:~s product?:~s volume?:~s nodes:{}LunAccess")
TYPE("Finding", "check:s node:s subject:s state:s seen:s allowed:s todo:s")
TYPE("Term", "term:s ms:i text:s")
TYPE("Move", "vm:s from:s to:s what:s before:[]n after:[]n")
TYPE("Interface", "name?:s mac?:s addresses?:[]s")
TYPE("Guest", "host_name?:s os?:s kernel?:s interfaces?:[]Interface")
TYPE("Sample", "t:i cpu:~n memory:~n disk_read:~n disk_write:~n net_in:~n net_out:~n")
TYPE("Totals", "measured_s:~i cpu_seconds:~n cpu_average:~n memory_average:~n disk_read_bytes:~i"
     " disk_write_bytes:~i net_in_bytes:~i net_out_bytes:~i")
TYPE("VmTotals", "name:s totals:~Totals")
TYPE("Rekey", "state:s awaited:[]s reason:~s")
TYPE("Exclusion", "text:s sure:b")
TYPE("Balancer", "on:b node:~s moves:i failures:i failed:b text:s")
TYPE("Lease", "volume:s state:s text:s watchdog:b")
TYPE("NodeLoad", "node:s processors:~n memory:~n")
TYPE("AgentParameter", "name:s type:s required:b default:~s about:s choices:[]s secret:b settable:b"
     " deprecated:b")
TYPE("KeptBackup", "time_ms:i age_s:i rule:last|daily|weekly|monthly")
TYPE("KeptBackups", "count:i oldest_age_s:i points:[]KeptBackup")
TYPE("HostNic", "name:s mac:s state:up|down speed_mbit:~i addresses:[]s master:~s mtu:i"
     " kind:physical|bond|vlan|bridge|other")
TYPE("HostMount", "directory:s source:s type:s")
TYPE("HostPciDevice", "address:s name:s class:storage|network|display|multimedia|usb|accelerator|other"
     " driver:~s vfs_max:i iommu_group:~s physical_function:~s")
TYPE("NodeInventory", "node:s nics:[]HostNic mounts:[]HostMount pci:[]HostPciDevice"
     " resource_agents:[]s units:[]s problems:[]s")
TYPE("DirectoryDomain", "name:s online:~b")
TYPE("NodeDirectory", "node:s state:none|online|offline|unknown service:~s domains:[]DirectoryDomain"
     " text:s administrators:[]s groups:[]s groups_truncated:b problems:[]s")
TYPE("AgentResult", "round_trip_us?:i file_systems?:i time_ms?:i held?:b")
TYPE("TimingRow", "phase:s what:s ms:i text:s")
TYPE("TimingRule", "formula:s sum_ms:i limit_ms:i holds:b safety:b otherwise:s")
TYPE("Histogram", "count:i sum_us:i buckets:[][]i")
TYPE("Attempts", "what:s outcome:s count:i")
TYPE("Measurements", "histograms:{}Histogram tries:[]Attempts")
TYPE("NumaBinding", "state:s host_nodes:[]i text:s")
TYPE("VmMetrics", "name:s generation:~i cpus:~i memory:~i resident?:~i cpu_us?:~i steal_us?:~i"
     " throttled_us?:~i numa?:~NumaBinding")
TYPE("NodeMetrics", "node:s at_us:i cpus:~i busy_us:~i vms:[]VmMetrics")
TYPE("Facts", "node:s version:s level:i clock_ms:i multipath?:s sanlock_io_s?:i luns_error?:s")
TYPE("ConfigCluster", "name?:s uuid?:s level?:i settings?:ClusterSettings")
TYPE("ConfigNode", "name:s id?:i address?:s vm_address?:s")
TYPE("ConfigVolume", "name:s lun:s uuid?:s size?:i pass_through?:b")
TYPE("ConfigDisk", "@disk volume:s nvram?:b cdrom?:b first?:b id?:i created?:b")
TYPE("ConfigLayer", "file:i qcow2?:b below:i checkpoint?:s description?:s ts_ms?:i current?:b")
TYPE("ConfigVm", "name:s uuid?:s @vm disks?:[]ConfigDisk nets?:[]Nic policy?:Policy"
     " layers?:[]ConfigLayer")
TYPE("ConfigFenceDevice", "name:s agent:s parameters?:s level?:i off_ms?:i delay_ms?:i"
     " nodes?:[]Plug")
TYPE("ConfigResource", "name:s agent:s parameters?:{}s with?:s after?:[]s possible?:[]s"
     " start_ms?:i stop_ms?:i monitor_ms?:i every_ms?:i")
TYPE("Config", "format:s version:i digest?:s cluster?:ConfigCluster nodes?:[]ConfigNode"
     " volumes?:[]ConfigVolume vms?:[]ConfigVm fence_devices?:[]ConfigFenceDevice"
     " resources?:[]ConfigResource networking?:[]NetworkObject protection?:[]Protection")
TYPE("Login", "user:s password:s code?:s")

TYPE("ImportVm", "id:s source:s title:s name:s identity:s state:new|copying|ready|interrupted|imported"
     " power:s cpus:i memory_mib:i networks:[]s problems:[]s risks:[]s volume?:s passes?:i"
     " bytes_per_s?:i size_bytes?:i needed_bytes?:i cutover_bytes?:i downtime_s?:i"
     " import_snapshots?:i ran:b")
TYPE("ImportResult", "name:s ok:b job?:i state?:s text?:s skipped?:b code?:s error?:s")
TYPE("ImportRecord", "name:s state:copying|ready|interrupted volume:s from:s source:s identity:s"
     " disks:[]s thin:b ready:b copied:b passes:i bytes:i bytes_per_s?:i updated_ms:i ran?:b")
MEMBER("vms", "[]s")
MEMBER("config", "Config")
MEMBER("settings", "o")
MEMBER("policy", "Policy")
MEMBER("sets", "ClusterSettings")
MEMBER("disks", "[]Disk")
MEMBER("nets", "[]Nic")
MEMBER("nodes", "[]Plug")
MEMBER("addresses", "[]s")
MEMBER("after", "[]s")
MEMBER("possible", "[]s")
MEMBER("secrets", "{}s")

REPLY("login", "user:s role:admin|operator|view csrf:s limited:b totp:off|on|required")
REPLY("session", "user:s role:admin|operator|view csrf:s limited:b totp:off|on|required")
#define STATUS "backup_targets?:[]Protection exports?:[]NbdExport " \
	"replicas?:[]VmProtection backups?:[]VmProtection unprotected?:[]s " \
	"state:s nodes:[]Node volumes:[]Volume vms:[]Vm jobs:[]Task cluster?:s uuid?:s" \
      " node?:s node_id?:i quorate?:b members_stale?:b votes?:Votes log?:{}i store?:{}i frozen?:b trouble?:s" \
      " level?:i level_here?:i disarmed?:~Disarmed rekey?:~Rekey witness?:~Witness" \
      " tie_breaker?:s by_keys?:b frozen_reason?:~s missing?:s voters?:[]s present?:[]s outside?:~Exclusion" \
      " fence_devices?:[]FenceDevice resources?:[]Resource settings?:ClusterSettings" \
      " spare?:Spare balance?:~Balancer leases?:[]Lease pulses?:Pulses" \
      " certificate?:~ConsoleCertificate drill?:DrillSummary"
REPLY("status", STATUS)
TYPE("OwnAddress", "address:s nic:s default_route:b")
REPLY("summary", STATUS " bridges:{}b host_name?:s host_name_error?:s addresses?:[]OwnAddress")
REPLY("vm-list", "vms:[]VmRow next:~i")
REPLY("vm-show", "vm:Vm")
#define FOUNDER " fingerprint?:s added_to_group?:s warning?:s"
REPLY("cluster-create", "job:i state:running|done text:s unit_warnings?:[]Problem" FOUNDER)
REPLY("cluster-join", "job?:i state?:s text?:s restarts?:b" FOUNDER)
REPLY("cluster-token", "token:s address:s join_information:s expires_s:i")
REPLY("cluster-balance", "seconds:i waits:s nodes:[]NodeLoad moves:[]Move more:b job?:i")
REPLY("notify-list", "receivers:[]Recipient")
REPLY("notify-test", "results:[]Recipient")
REPLY("network-create", "job?:i state?:s text?:s steps?:[]NetworkStep affected?:[]AffectedPort"
      " silent?:{}s")
REPLY("network-set", "job?:i state?:s text?:s steps?:[]NetworkStep affected?:[]AffectedPort"
      " silent?:{}s")
REPLY("network-list", "objects:[]NetworkObject ports:[]NetworkPort warnings:[]NetworkWarning"
      " bridges:[]PlainBridge settings:[]o silent:{}s")
REPLY("storage-list", "objects:[]StorageObject initiators:{}[]Initiator settings:[]o silent:{}s")
REPLY("drill-run", "job?:i state?:s text?:s steps?:[]DrillPlanStep")
REPLY("drill-show", DRILL " steps:[]DrillStep options:~DrillOptions scheduled:~DrillOptions")
REPLY("drill-report", "report:o html:s")
REPLY("lun-rescan", "nodes:[]Rescan silent:{}s")
REPLY("support-report", "id:s complete:b size?:i data?:s")
REPLY("replica-status", "fingerprint:s peers:[]Protection replicas:[]VmProtection fields:[]o")
REPLY("replica-points", "points:[]RecoveryPoint")
REPLY("backup-target-show", "points:[]RecoveryPoint series?:[]BackupSeries free_bytes?:i warning?:s")
REPLY("backup-target-sheet", "job?:i state?:s text?:s key?:s sheet?:s")
REPLY("backup-target-prune", "job?:i state?:s text?:s points?:[]RecoveryPoint")
REPLY("backup-target-delete", "job?:i state?:s text?:s points?:[]RecoveryPoint")
REPLY("backup-target-list", "targets:[]Protection jobs:[]Protection backups:[]VmProtection"
      " fields:[]o")
REPLY("backup-job-list", "targets:[]Protection jobs:[]Protection backups:[]VmProtection"
      " fields:[]o")
REPLY("replica-test", "job?:i state?:s text?:s steps?:[]GroupStep")
REPLY("replica-failover", "job?:i state?:s text?:s steps?:[]GroupStep")
REPLY("replica-reverse", "job?:i state?:s text?:s steps?:[]GroupStep")
REPLY("backup-job-run", "job?:i state?:s text?:s steps?:[]GroupStep")
REPLY("backup-job-report", "summary:s problems:i sections:[]ReportSection text:s")
REPLY("backup-job-screenshot", "png_hex:s")
REPLY("backup-job-test", "job?:i state?:s text?:s steps?:[]GroupStep")
REPLY("import-list", "vms:[]ImportVm warnings:[]s")
REPLY("import-plan", "vms:[]ImportVm warnings:[]s unmapped:[]s blocked:i needed_bytes?:i free_bytes?:i"
      " cutover_s?:i")
REPLY("import-run", "vms:[]ImportVm warnings:[]s unmapped:[]s blocked:i needed_bytes?:i free_bytes?:i"
      " cutover_s?:i results:[]ImportResult")
REPLY("import-status", "imports:[]ImportRecord warnings:[]s")
REPLY("backup-export-start", "task:i token:s")
REPLY("backup-export-list", "exports:[]NbdExport")
REPLY("token-create", "name:s role:viewer|operator|admin token:s")
REPLY("role-list", "groups:[]GroupRole")
REPLY("totp-enroll", "key:s uri:s recovery_codes:[]s")
REPLY("totp-list", "users:[]SecondFactor")
REPLY("session-list", "sessions:[]ConsoleSession silent:{}s")
REPLY("certificate-show", "certificate:~ConsoleCertificate")
REPLY("import-source-list", "sources:[]ImportSource")
REPLY("import-source-show", "product:s total:i next:s vms:[]SourceVm")
REPLY("token-list", "tokens:[]Token")
REPLY("audit", "entries:[]AuditEntry damaged:i silent:{}s")
REPLY("config-export", "config:Config")
REPLY("config-import", "state:done|plan|refused text:s changes:[]s warnings:[]s problems:[]Problem"
      " unchecked?:s")
REPLY("node-fail", "plan:b finished:b end_ms:i text:s items:[]PlanItem paces:[]Pace")
REPLY("fence-agents", "agents?:[]s descriptions?:{}s about?:s power?:b parameters?:[]AgentParameter")
REPLY("luns", "nodes:[]s luns:[]Lun silent:{}s keys:{}s")
REPLY("backup-file-list", "name:s target:s uuid:s point:s time_ms:i path:s entry:BackupFile"
      " entries:[]BackupFile total:i more:b verified:b warning:s problem:s")
REPLY("backup-file-close", "closed:i")
REPLY("volume-files", "files:[]File more:b truncated:b")
REPLY("volume-upload", "id:s offset:i complete:b")
REPLY("volume-locks", "nodes:[]NodeLocks silent:{}s")
REPLY("node-inventory", "nodes:[]NodeInventory silent:{}s")
REPLY("directory-show", "nodes:[]NodeDirectory silent:{}s")
REPLY("schedule-preview", "next_ms:[]i time_zone:s utc_offset_s:i kept?:KeptBackups")
REPLY("volume-state", "nodes:[]NodeVolumes silent:{}s")
REPLY("vm-settings", "settings:[]Setting systems?:{}GuestOs")
REPLY("vm-agent", "guest:AgentResult")
REPLY("vm-nmi", "name:s")
REPLY("vm-keys", "keys:[]BootKey")
REPLY("vm-keys-change", "keys:[]BootKey")
REPLY("vm-firmware", "running:s kept:s installed:s smm:b")
REPLY("vm-firmware-update", "running:s kept:s installed:s smm:b")
REPLY("vm-guest", "guest:Guest")
REPLY("job", "job:Task object:Vm/Volume/Node/~Rekey")
REPLY("task-list", "last?:i tasks:[]Task more:b")
REPLY("events", "last?:i newest:i events:[]Event")
REPLY("why", "object:s name:s here?:s text:s missing:s reason_code:s protected?:b")
REPLY("timing", "corosync:b detect_ms:i fence_ms:i restart_ms:i restart_worst_ms:i"
      " rows:[]TimingRow rules:[]TimingRule terms:[]Term refused:~s"
      " fast_failover?:{}FastFailover")
REPLY("meters", "node?:s lease_ms?:~i proofs?:{}i backup_files?:{}i measured?:Measurements"
      " nodes?:[]NodeMetrics silent?:{}s")
REPLY("validate", "ts_ms?:i nodes?:[]s counts?:{}i lines?:[]Finding facts?:~Facts")
REPLY("usage", "period:s step_s:i from_s:i to_s:i points:[]Sample totals:Totals"
      " recording_error?:~s")
REPLY("vm-usage", "period:s step_s:i from_s:i to_s:i vms:[]VmTotals next:~s recording_error?:~s")
/* clang-format on */
