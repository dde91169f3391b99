/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The members of struct core_protect, as in vm/settings/fields.h. `bit` names the kinds that have
 * one. */
#ifndef CLUSTERD_CORE_PROTECT_FIELDS_H
#define CLUSTERD_CORE_PROTECT_FIELDS_H

#define CORE_FOR(kind) (1u << CORE_PROTECT_##kind)
#define CORE_FOR_VM    (CORE_FOR(OUTGOING) | CORE_FOR(INCOMING) | CORE_FOR(BACKUP) | CORE_FOR(RESTORE))
#define CORE_FOR_RUN   (CORE_FOR(ROUTINE) | CORE_FOR(TEST))
#define CORE_REPORTED  (1u << CORE_PROTECT_KINDS) /* by workers */
/* Has its default below CORE_LEVEL_R4, so it is in no entry or snapshot of an older level. */
#define CORE_FROM_R4 (2u << CORE_PROTECT_KINDS)
/* Likewise below CORE_LEVEL_R5. Such a member has both bits. */
#define CORE_FROM_R5 (4u << CORE_PROTECT_KINDS)
#define CORE_COUNTER(PART, tag, member, more)                                                      \
	PART(tag, member, NUMBER, #member, "", "", "", .bit = CORE_FOR_VM | (more),                \
	     .max = INT64_MAX)

/* clang-format off */
#define CORE_PROTECT_FIELDS(X, PART) \
X(1, place, LINE, "address", "address", "HOST[,HOST]...", "", "Addresses", \
  "Names or addresses of the other cluster's nodes", .bit = CORE_FOR(PEER), .required = true) \
X(2, fingerprint, LINE, "fingerprint", "fingerprint", "64 hexadecimal digits", "", "Fingerprint", \
  "As the other cluster shows it", .bit = CORE_FOR(PEER), .valid = core_fingerprint_valid, \
  .required = true) \
X(3, storage, NAME, "volume", "volume", "VOLUME", "", "Volume", \
  "Stores the peer's replicas; by default the first volume", \
  .bit = CORE_FOR(PEER) | CORE_FOR(INCOMING), .nullable = true, \
  .control = "volume", .common = true) \
X(4, list, LINE, "map", "map", "THEIRS=OURS[,...]", "", "Network map", \
  "For example lan=dr-lan; *=* keeps all names. Unmapped NICs are isolated", \
  .bit = CORE_FOR(PEER), .valid = core_network_map_valid, .nullable = true, \
  .control = "network-map", .common = true) \
X(5, limit, LINE, "limit", "limit", "[HH-HH=]RATE[,...], as 08-18=10M,100M", "", "Bandwidth limit", \
  "Bytes a second by local hour, as 08-18=10M,100M", \
  .bit = CORE_FOR(PEER) | CORE_FOR(JOB) | CORE_FOR(RESTORE), .valid = core_rates_valid, \
  .nullable = true, .control = "rates") \
X(6, history_s, NUMBER, "history_s", "history", "TIME", "", "History", \
  "How long recovery points are kept here", \
  .bit = CORE_FOR(PEER), .unit = "s", .max = 366 * 86400ull, .value = 86400, .common = true) \
X(7, text, PATH, "boot_directory", "boot-directory", "DIRECTORY", "", "Boot directory", \
  "Where the peer's VMs may take a kernel and initrd from; by default nowhere", \
  .bit = CORE_FOR(PEER), .nullable = true, .control = "directory") \
X(8, place, LINE, "location", "location", "DIRECTORY|URI", "", "Location", \
  "A repository: repo:/DIRECTORY on a share that all nodes mount, or s3:https://HOST/BUCKET. " \
  "Unencrypted images: /DIRECTORY, or nbd://HOST/{name}", \
  .bit = CORE_FOR(TARGET), .required = true, .control = "location") \
X(60, region, NAME, "region", "region", "REGION", "", "S3 region", \
  "By default the one that the server names", \
  .bit = CORE_FOR(TARGET) | CORE_FROM_R4, .nullable = true) \
X(61, ca_file, PATH, "ca_file", "ca-file", "FILE", "", "S3 CA file", \
  "On every node: the certificates to trust in place of the system's", \
  .bit = CORE_FOR(TARGET) | CORE_FROM_R4, .nullable = true) \
X(65, s3_style, CHOICE, "s3_style", "s3-style", "auto|path|host", "", "S3 addressing", \
  "Whether a request names the bucket in its path or in its host name", \
  .bit = CORE_FOR(TARGET) | CORE_FROM_R4, .choices = "auto|path|host") \
X(62, object_lock_s, NUMBER, "object_lock_s", "object-lock", "TIME", "", "S3 object lock", \
  "How long nobody can delete a new backup; 0: no lock", \
  .bit = CORE_FOR(TARGET) | CORE_FROM_R4, .unit = "s", .max = 3660 * 86400ull, .common = true) \
X(67, as_of, LINE, "as_of", "as-of", "YYYY-MM-DD HH:MM[:SS]", "", "S3 as of", \
  "Local time before an intrusion. Later objects are ignored, and the target is read-only", \
  .bit = CORE_FOR(TARGET) | CORE_FROM_R4 | CORE_FROM_R5, .valid = core_date_valid, \
  .nullable = true, .control = "date") \
X(9, storage, NAME, "target", "target", "TARGET", "", "Target", "Where the backups are stored", \
  .bit = CORE_FOR(JOB) | CORE_FOR(RESTORE), .required = true, .control = "backup-target") \
X(10, list, LINE, "vms", "vms", "VM[,VM]...|*", "", "VMs", "Names, or * for all", \
  .bit = CORE_FOR(JOB), .nullable = true, .control = "vms", .common = true) \
X(11, text, LINE, "tags", "tags", "TAG[,TAG]...", "", "Tags", "Also the VMs with any of these", \
  .bit = CORE_FOR(JOB), .nullable = true, .control = "tags", .common = true) \
X(12, place, LINE, "schedule", "schedule", "[DAYS] HH:MM[,HH:MM]..., every TIME, or manual", "", \
  "Schedule", "Local time, as 22:00, mon-fri 12:00,22:00, every 4h, or manual", \
  .bit = CORE_FOR(JOB), .valid = core_schedule_valid, .required = true, .control = "schedule") \
X(13, keep_last, NUMBER, "keep_last", "keep-last", "N", "", "Keep last", "Newest backups to keep", \
  .bit = CORE_FOR(JOB), .min = 1, .max = 200, .value = 7, .common = true) \
X(14, keep_daily, NUMBER, "keep_daily", "keep-daily", "N", "", "Keep daily", \
  "Days whose last backup is kept", .bit = CORE_FOR(JOB), .max = 366, .common = true) \
X(15, keep_weekly, NUMBER, "keep_weekly", "keep-weekly", "N", "", "Keep weekly", \
  "Weeks whose last backup is kept", .bit = CORE_FOR(JOB), .max = 156, .common = true) \
X(16, keep_monthly, NUMBER, "keep_monthly", "keep-monthly", "N", "", "Keep monthly", \
  "Months whose last backup is kept", .bit = CORE_FOR(JOB), .max = 120, .common = true) \
X(17, verify_s, NUMBER, "verify_s", "verify-every", "TIME", "", "Verify every", \
  "How often all backups are read back; 0: never", \
  .bit = CORE_FOR(JOB), .unit = "s", .max = 366 * 86400ull, .value = 7 * 86400ull) \
X(70, copy_to, NAME, "copy_to", "copy-to", "TARGET", "", "Copy to", \
  "A second repository that receives a copy of each backup", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .nullable = true, .control = "repository") \
X(71, copy_keep_last, NUMBER, "copy_keep_last", "copy-keep-last", "N", "", \
  "Copies: keep last", "Newest copies to keep; if all four are 0, the job's rules apply", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .max = 200) \
X(72, copy_keep_daily, NUMBER, "copy_keep_daily", "copy-keep-daily", "N", "", \
  "Copies: keep daily", "Days whose last copy is kept", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .max = 366) \
X(73, copy_keep_weekly, NUMBER, "copy_keep_weekly", "copy-keep-weekly", "N", "", \
  "Copies: keep weekly", "Weeks whose last copy is kept", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .max = 156) \
X(74, copy_keep_monthly, NUMBER, "copy_keep_monthly", "copy-keep-monthly", "N", "", \
  "Copies: keep monthly", "Months whose last copy is kept", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .max = 120) \
X(18, freeze_s, NUMBER, "freeze_s", "freeze-every", "TIME", "", "Freeze every", \
  "Interval of application-consistent points, which need the guest agent; 0: none", \
  .bit = CORE_FOR(OUTGOING) | CORE_FOR(INCOMING), .unit = "s", .max = 86400, .value = 3600, \
  .common = true) \
X(19, max_lag_s, NUMBER, "max_lag_s", "max-lag", "TIME", "", "Maximum lag", \
  "A higher lag raises a notification", \
  .bit = CORE_FOR(OUTGOING) | CORE_FOR(INCOMING), .unit = "s", .min = 5, .max = 7 * 86400ull, \
  .value = 300, .common = true) \
X(80, no_copy, CHOICE, "copy", "copy", "on|off", "", "Background copy", \
  "Off: only the blocks that the guest uses are copied", \
  .bit = CORE_FOR(RESTORE) | CORE_FROM_R4, .choices = "on|off") \
X(81, accepts_damage, CHOICE, "damage", "damage", "fail|accept", "", "Damaged data", \
  "fail: the guest gets I/O errors there; accept: zeros replace the data", \
  .bit = CORE_FOR(RESTORE) | CORE_FROM_R4, .choices = "fail|accept") \
X(21, vlans, LINE, "vlans", "vlans", "VLAN[-VLAN][+...] (1 to 4094)", "", "VLANs", \
  "VLANs that the peer's VMs may use on a mapped switch, as 10-20+30; by default none", \
  .bit = CORE_FOR(PEER) | CORE_FROM_R4, .valid = core_trunk_valid, .nullable = true) \
X(20, no_freeze, CHOICE, "freeze", "freeze", "on|off", "", "Freeze", \
  "Whether the guest agent freezes the file systems for a backup", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .choices = "on|off") \
X(90, compare_s, NUMBER, "compare_s", "compare-every", "TIME", "", "Compare every", \
  "How often a backup reads the whole disks instead of trusting the change map; 0: never", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .unit = "s", .max = 366 * 86400ull) \
X(91, no_configuration, CHOICE, "configuration", "configuration", "on|off", "", "Configuration", \
  "Whether the job also backs up the cluster's configuration", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .choices = "on|off") \
X(92, test_schedule, LINE, "test_schedule", "test-schedule", \
  "[DAYS] HH:MM[,HH:MM]..., every TIME, or manual", "", "Restore tests", \
  "When each VM is started from its newest backup, as sun 06:00; by default never", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .valid = core_schedule_valid, .nullable = true, \
  .control = "schedule") \
X(93, test_timeout_s, NUMBER, "test_timeout_s", "test-timeout", "TIME", "", "Test timeout", \
  "How long a restore test waits for the guest agent", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .unit = "s", .min = 1, .max = 7200, .value = 600) \
X(94, excluded, LINE, "excluded", "excluded", "SERIAL[,SERIAL]...", "", "Excluded disks", \
  "Serial numbers, as `backup-job exclude` sets them", \
  .bit = CORE_FOR(JOB) | CORE_FROM_R4, .valid = core_serials_valid, .nullable = true) \
PART(32, state, CHOICE, "state", "", "", "", .bit = CORE_FOR_VM | CORE_FOR_RUN | CORE_REPORTED, \
  .choices = "waiting|copying|ok|error|failed-over|superseded") \
PART(63, secrets_id, NUMBER, "secrets_id", "", "", "", .bit = CORE_FOR(TARGET) | CORE_FROM_R4, \
  .max = INT64_MAX) \
PART(64, sheet_pending, BOOL, "sheet_pending", "", "", "", .bit = CORE_FOR(TARGET) | CORE_FROM_R4) \
PART(66, resume, LINE, "resume", "", "", "", .bit = CORE_FOR(BACKUP) | CORE_REPORTED | CORE_FROM_R4) \
PART(33, text, LINE, "text", "", "", "", .bit = CORE_FOR_VM | CORE_FOR_RUN | CORE_REPORTED) \
PART(34, place, LINE, "origin", "", "", "", .bit = CORE_FOR_VM) \
PART(35, alarm, BOOL, "alarm", "", "", "", .bit = CORE_FOR_VM | CORE_FOR_RUN) \
CORE_COUNTER(PART, 36, point_ms, CORE_FOR_RUN | CORE_REPORTED) \
CORE_COUNTER(PART, 37, verified_ms, CORE_REPORTED) \
CORE_COUNTER(PART, 38, left_bytes, CORE_REPORTED) \
CORE_COUNTER(PART, 39, read_bytes, CORE_REPORTED) \
CORE_COUNTER(PART, 40, sent_bytes, CORE_REPORTED) \
CORE_COUNTER(PART, 41, repairs, CORE_REPORTED) \
CORE_COUNTER(PART, 42, points, CORE_REPORTED) \
CORE_COUNTER(PART, 43, reported_ms, CORE_FOR_RUN) \
CORE_COUNTER(PART, 44, lineage, 0) \
CORE_COUNTER(PART, 45, session, CORE_FOR_RUN) \
CORE_COUNTER(PART, 46, confirmed_seq, 0) \
CORE_COUNTER(PART, 47, resyncs, 0) \
CORE_COUNTER(PART, 48, created_seq, 0) \
CORE_COUNTER(PART, 49, created_ms, CORE_FOR(JOB)) \
PART(50, list, LINE, "vm_tags", "", "", "", .bit = CORE_FOR(INCOMING)) \
PART(51, priority, NUMBER, "priority", "", "", "", .bit = CORE_FOR(INCOMING), .max = 3) \
PART(82, list, LINE, "point", "", "", "", .bit = CORE_FOR(RESTORE)) \
PART(83, origin_uuid, LINE, "origin_uuid", "", "", "", .bit = CORE_FOR(RESTORE)) \
PART(84, only_key, NUMBER, "only_key", "", "", "", .bit = CORE_FOR(RESTORE), .max = UINT32_MAX) \
PART(85, total_bytes, NUMBER, "total_bytes", "", "", "", .bit = CORE_FOR(RESTORE), .max = INT64_MAX) \
PART(86, zeroed_bytes, NUMBER, "zeroed_bytes", "", "", "", \
  .bit = CORE_FOR(RESTORE) | CORE_REPORTED, .max = INT64_MAX) \
PART(87, digest, NUMBER, "digest", "", "", "", .bit = CORE_FOR(RESTORE) | CORE_REPORTED, \
  .max = INT64_MAX) \
PART(52, warning, LINE, "warning", "", "", "", \
  .bit = CORE_FOR_VM | CORE_FOR(TEST) | CORE_REPORTED | CORE_FROM_R4) \
CORE_COUNTER(PART, 53, oldest_ms, CORE_REPORTED | CORE_FROM_R4) \
CORE_COUNTER(PART, 54, dropped_points, CORE_REPORTED | CORE_FROM_R4) \
CORE_COUNTER(PART, 55, stored_bytes, CORE_REPORTED | CORE_FROM_R4) \
PART(56, backed_up, BOOL, "backed_up", "", "", "", .bit = CORE_FOR(INCOMING) | CORE_FROM_R4) \
PART(95, compared_ms, NUMBER, "compared_ms", "", "", "", \
  .bit = CORE_FOR(BACKUP) | CORE_REPORTED | CORE_FROM_R4, .max = INT64_MAX) \
PART(99, held_points, NUMBER, "held_points", "", "", "", \
  .bit = CORE_FOR(BACKUP) | CORE_REPORTED | CORE_FROM_R4, .max = UINT32_MAX) \
PART(100, tampered, BOOL, "tampered", "", "", "", \
  .bit = CORE_FOR(BACKUP) | CORE_REPORTED | CORE_FROM_R4) \
PART(101, agent, CHOICE, "agent", "", "", "", .choices = "unknown|absent|seen", \
  .bit = CORE_FOR(BACKUP) | CORE_FOR(OUTGOING) | CORE_REPORTED | CORE_FROM_R4 | CORE_FROM_R5) \
PART(96, started_ms, NUMBER, "started_ms", "", "", "", .bit = CORE_FOR_RUN, .max = INT64_MAX) \
PART(97, day, NUMBER, "day", "", "", "", .bit = CORE_FOR(ROUTINE), .max = INT64_MAX) \
PART(98, storage, NAME, "screenshot_volume", "", "", "", .bit = CORE_FOR(TEST), .nullable = true) \
PART(57, pause_ms, NUMBER, "pause_ms", "", "", "", \
  .bit = CORE_FOR(OUTGOING) | CORE_FOR(INCOMING) | CORE_FROM_R4, .max = INT64_MAX)
/* clang-format on */

#endif
