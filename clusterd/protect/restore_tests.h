/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts the restore tests that are due, and removes their VMs. protect/jobs runs each test. */
#ifndef CD_PROTECT_RESTORE_TESTS_H
#define CD_PROTECT_RESTORE_TESTS_H

#include "clusterd/core/core.h"

struct cd;

/* Starts the test of one VM; free() it. */
struct core_command *cd_restore_test_command(const struct cd *cd, const char *vm, const char *job);
/* On the node that keeps the schedules. */
void cd_restore_tests_keep(struct cd *cd, uint64_t now_ms);

#endif
