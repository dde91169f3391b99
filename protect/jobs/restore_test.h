/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `backup-job test`. Nothing here reads a target or a guest's data: a restore task does that. */
#ifndef PROTECT_RESTORE_TEST_H
#define PROTECT_RESTORE_TEST_H

#include "protect/worker/volume.h"

/* restore_test.c */
int pr_restore_test_run(const char *name, const json_t *request);

/* test_files.c. A screenshot is named after its test's task, and lasts as long as that result. */
int pr_screenshot_take(const char *vm, const char *volume, uint64_t task);
/* record: the test's, as text. */
int pr_screenshot_read(const char *record, const char *unused, json_t *reply);
/* Deletes outdated screenshots, and the disk files of tests that have neither a task nor a VM. */
void pr_test_files_sweep(void);

#endif
