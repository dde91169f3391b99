/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A volume's access mode, which an operator sets; see mode.c. */
#ifndef CLUSTERD_CORE_VOLUME_MODE_H
#define CLUSTERD_CORE_VOLUME_MODE_H

#include <stdbool.h>
#include <stdint.h>

enum core_volume_mode {
	CORE_MODE_DIRECT,
	CORE_MODE_REDIRECTED,
	CORE_MODE_MAINTENANCE,
	CORE_MODES,
};

struct core_access {
	uint8_t mode;
	bool closed;  /* nobody may mount the volume: a repair may be running */
	uint16_t due; /* nodes that have yet to confirm the mode */
	uint64_t wrong_ms, retry_ms;
	uint64_t job;
};

struct coder;
struct core_answer;
struct core_command;
struct core_effect;
struct core_result;
struct core_state;

const char *core_mode_name(uint8_t mode);
/* CORE_MODES: there is no such mode. */
uint8_t core_mode_find(const char *name);
void core_op_volume_mode(struct core_state *st, const struct core_command *cmd,
			 struct core_answer *ans);
void core_mode_reconcile(struct core_state *st, uint16_t index);
void core_mode_result(struct core_state *st, const struct core_effect *fx,
		      const struct core_result *result);
void core_mode_code(struct coder *c, struct core_access *access);

#endif
