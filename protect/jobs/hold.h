/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `backup-target hold` and `release`. A hold is recorded on the target, and appears in the "holds"
 * of a point. In a directory it is an empty file, created under the lock that retention needs.
 * In a repository it is a second snapshot of the same tree, so it keeps the data even against a
 * retention run that has not seen it.
 */
#ifndef PROTECT_HOLD_H
#define PROTECT_HOLD_H

#include <jansson.h>

int pr_hold_run(const char *name, const json_t *request);

#endif
