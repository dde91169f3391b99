/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How much a guest may ask of its disks; limits.c says how it hears of a change. */
#ifndef CLUSTERD_CORE_LIMITS_H
#define CLUSTERD_CORE_LIMITS_H

#include <stdint.h>

#define CORE_IOPS_MAX  10000000u
#define CORE_MBPS_MAX  1000000u
#define CORE_LIMIT_SAME UINT32_MAX /* in a command: it stays as it is */

/* Of a VM. */
struct core_limits {
	uint64_t seq; /* the entry that changed them last; 0: its process goes by them, or there is none */
	uint64_t retry_ms, wrong_ms;
};

struct core_answer;
struct core_command;
struct core_disk;
struct core_effect;
struct core_result;
struct core_state;
struct core_vm;

/* sound.c.  ans->err: the disk cannot have the limits that it names. */
void core_limits_sane(const struct core_state *st, const char *vm, const struct core_disk *disk, struct core_answer *ans);
void core_disk_limit_check(const struct core_state *st, const struct core_vm *vm, const struct core_command *cmd,
			   struct core_answer *ans);
void core_op_disk_limit(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
			struct core_answer *ans);
void core_limits_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
			const struct core_result *result);
void core_limits_reconcile(struct core_state *st, struct core_vm *vm);

#endif
