/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is worth telling people, and how urgent it is.  What is not in the table is in the history only. */
#include <errno.h>
#include <string.h>

#include "clusterd/notices/notices.h"
#include "clusterd/system/field.h"

#define ROW(name, urgency, habit) { #name, CORE_WHY_##name, CORE_URGENCY_##urgency, CD_HABIT_##habit }

static const struct {
	const char *name;
	enum core_reason reason; /* so that the compiler knows the name */
	enum core_urgency urgency;
	enum cd_habit habit;
} table[] = {
	/* nodes */
	ROW(NODE_GONE, ERROR, ONCE),
	ROW(DAEMON_HOLD_OVER, ERROR, ONCE),
	ROW(STORAGE_LOST, ERROR, ONCE),
	ROW(KEY_LOST, ERROR, ONCE),
	ROW(QUARANTINED, ERROR, ONCE),
	ROW(RESET_FAILED, ERROR, REPEATS),
	ROW(FENCE_NO_KEY, ERROR, REPEATS),
	ROW(FENCE_NO_EXECUTOR, ERROR, REPEATS),
	ROW(FENCE_NOTHING, ERROR, REPEATS),
	ROW(ALONE_LONG, ERROR, ONCE),
	ROW(SPACE_NONE, ERROR, ONCE),
	ROW(DRAIN_VM_BLOCKS, WARNING, REPEATS),
	ROW(DRAIN_LUN_BLOCKS, WARNING, REPEATS),
	ROW(FENCE_FAILED, WARNING, REPEATS),
	ROW(POWER_FAILED, WARNING, REPEATS),
	ROW(PROOF_PR, WARNING, ONCE),
	ROW(PROOF_POWER, WARNING, ONCE),
	ROW(SUSPICION_MISTAKEN, WARNING, ONCE),
	ROW(LEFT_ALONE, WARNING, ONCE),
	ROW(ISOLATED, WARNING, ONCE),
	ROW(CSVD_LOST, WARNING, ONCE),
	ROW(JOINED_WITHOUT, WARNING, REPEATS),
	ROW(SPACE_LOW, WARNING, ONCE),
	ROW(CERTS_SOON, WARNING, ONCE),
	ROW(DEVICE_FAILED, WARNING, REPEATS),
	ROW(DEVICE_OFF, WARNING, REPEATS),
	ROW(JOINED, INFO, ONCE),
	ROW(PROOF_REBOOT, INFO, ONCE),
	ROW(PROOF_OPERATOR, INFO, ONCE),
	ROW(QUARANTINE_OVER, INFO, ONCE),
	ROW(SPACE_BACK, INFO, ONCE),
	ROW(CERTS_GOOD, INFO, ONCE),
	ROW(REMOVED, INFO, ONCE),
	/* networks */
	ROW(NET_FAULT, ERROR, REPEATS),
	ROW(NET_DEGRADED, WARNING, REPEATS),
	ROW(NET_REPAIRED, WARNING, REPEATS),
	ROW(NET_RECOVERED, INFO, ONCE),
	/* replicas and backups */
	ROW(REPLICA_LAGS, ERROR, REPEATS),
	ROW(REPLICA_HEALTHY, INFO, ONCE),
	ROW(REPLICA_REPAIRED, WARNING, REPEATS),
	ROW(REPLICA_SUPERSEDED, ERROR, ONCE),
	ROW(ARRIVAL_BOOTS, WARNING, ONCE),
	ROW(REPLICA_FAILED_OVER, WARNING, ONCE),
	ROW(INSTANT_STALLED, ERROR, REPEATS),
	ROW(INSTANT_CONTINUES, INFO, ONCE),
	ROW(INSTANT_COMPLETE, INFO, ONCE),
	ROW(INSTANT_DAMAGED, ERROR, ONCE),
	ROW(BACKUP_FAILED, ERROR, REPEATS),
	ROW(BACKUP_OVERDUE, ERROR, REPEATS),
	ROW(BACKUP_HEALTHY, INFO, ONCE),
	ROW(BACKUP_VM_MISSING, ERROR, ONCE),
	ROW(BACKUP_LEFT_BEHIND, WARNING, ONCE),
	ROW(BACKUP_NOT_FROZEN, WARNING, REPEATS),
	ROW(REPLICA_NOT_FROZEN, WARNING, REPEATS),
	ROW(REPLICA_POINTS_DROPPED, WARNING, REPEATS),
	ROW(REPLICA_TEST_OLD, WARNING, ONCE),
	/* volumes */
	ROW(NO_OWNER, ERROR, SETTLES),
	ROW(STORAGE_MUTE, ERROR, REPEATS),
	ROW(LUN_OUTAGE, ERROR, REPEATS),
	ROW(LUN_UNREACHABLE, ERROR, REPEATS),
	ROW(LUN_REDIRECTED, WARNING, ONCE),
	ROW(VOLUME_FULL, ERROR, ONCE),
	ROW(VOLUME_FILLING, WARNING, ONCE),
	ROW(OVERCOMMITTED, WARNING, ONCE),
	ROW(VOLUME_ROOM, INFO, ONCE),
	ROW(LUN_RECOVERED, INFO, ONCE),
	ROW(OWN_FAILED, ERROR, REPEATS),
	ROW(OWNER_LOST, WARNING, ONCE),
	ROW(ATTACH_FAILED, WARNING, SETTLES),
	ROW(STORAGE_BACK, INFO, ONCE),
	ROW(OWNER_ACTIVE, INFO, ONCE),
	/* VMs */
	ROW(VM_GAVE_UP, ERROR, ONCE),
	ROW(VM_NO_ROOM, ERROR, SETTLES),
	ROW(VM_DIED, ERROR, ONCE),
	ROW(VM_PANIC, ERROR, ONCE),
	ROW(VM_PANIC_STAYS, ERROR, ONCE),
	ROW(VM_HUNG, ERROR, ONCE),
	ROW(VM_HUNG_STAYS, ERROR, ONCE),
	ROW(VM_CHECK, ERROR, ONCE),
	ROW(VM_CHECK_STAYS, ERROR, ONCE),
	ROW(VM_WATCHDOG, ERROR, ONCE),
	ROW(VM_NO_SPACE, ERROR, ONCE),
	ROW(VM_STORAGE_LIMIT, ERROR, ONCE),
	ROW(DRAIN_POWER_OFF, WARNING, ONCE),
	ROW(VM_IO_ERROR, ERROR, REPEATS),
	ROW(VM_HOST_PROVEN, WARNING, ONCE),
	ROW(VM_NO_RESTART, WARNING, ONCE),
	ROW(VM_START_FAILED, WARNING, REPEATS),
	ROW(VM_WAITS, WARNING, REPEATS),
	ROW(DRAIN_STUCK, WARNING, REPEATS),
	ROW(DISARMED_NO_START, WARNING, ONCE),
	ROW(VM_ROOM, INFO, ONCE),
	ROW(VM_STARTED, INFO, ONCE),
	/* the cluster */
	ROW(QUORUM_FORCED, ERROR, ONCE),
	ROW(MARGIN_NONE, ERROR, ONCE),
	ROW(KEYS_FAILED, WARNING, REPEATS),
	ROW(NOTIFY_FAILED, WARNING, ONCE),
	ROW(BALANCE_FAILED, WARNING, REPEATS),
	ROW(DISARMED, WARNING, ONCE),
	ROW(ARMED, INFO, ONCE),
	ROW(MARGIN_BACK, INFO, ONCE),
	ROW(WITNESS_UNREACHABLE, WARNING, ONCE),
	ROW(WITNESS_REACHABLE, INFO, ONCE),
};

static int row_of(const json_t *event)
{
	const char *reason = cd_field_text(event, "reason");

	for (unsigned i = 0; i < CL_ARRAY_LEN(table); i++)
		if (strcmp(table[i].name, reason) == 0)
			return (int)i;
	return -ENOENT;
}

/* Whoever has paused a node expects that it goes. */
static bool is_expected(const json_t *event)
{
	const char *old = cd_field_text(event, "old");

	return strcmp(cd_field_text(event, "object"), "node") == 0 &&
	       (strcmp(old, core_node_state_name(CORE_NODE_PAUSED)) == 0 ||
		strcmp(old, core_node_state_name(CORE_NODE_LEAVING)) == 0);
}

enum core_urgency cd_notice_urgency(const json_t *event)
{
	int row = row_of(event);

	if (row < 0)
		return CORE_URGENCY_NONE;
	return is_expected(event) ? CORE_URGENCY_INFO : table[row].urgency;
}

enum cd_habit cd_notice_habit(const json_t *event)
{
	int row = row_of(event);

	return row < 0 ? CD_HABIT_ONCE : table[row].habit;
}

static const char *const names[] = { "none", "info", "warning", "error" };

const char *cd_urgency_name(uint8_t urgency)
{
	return urgency < CL_ARRAY_LEN(names) ? names[urgency] : "?";
}

int cd_urgency_parse(const char *name, uint8_t *ret_urgency)
{
	for (uint8_t i = CORE_URGENCY_INFO; i < CL_ARRAY_LEN(names); i++)
		if (strcmp(names[i], name) == 0) {
			*ret_urgency = i;
			return 0;
		}
	return -EINVAL;
}
