/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A temporary directory that stands for a host's root, shaped by shell commands. */
#ifndef TESTS_CLUSTERD_TREE_H
#define TESTS_CLUSTERD_TREE_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/system/exec.h"
#include "tests/unit/unit.h"

static char tree[32];

/* Runs in the tree.  `put FILE LINE...` writes a file. */
static inline void tree_do(const char *script)
{
	static const char prelude[] = "cd $0; put() { f=$1; shift; mkdir -p \"${f%/*}\"; printf "
				      "'%s\\n' \"$@\" > \"$f\"; }; "
				      "eval \"$1\"";
	char out[512];
	const int rc = cd_exec_run((const char *[]){ "sh", "-ec", prelude, tree, script, NULL },
				   60000, out, sizeof(out));

	if (rc)
		printf("\n%s: %s\n", script, out);
	CU_ASSERT_EQUAL(rc, 0);
}

static inline void tree_begin(void)
{
	(void)snprintf(tree, sizeof(tree), "/tmp/hf-tree-XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(tree));
}

static inline void tree_end(void)
{
	tree_do("rm -r $0");
}

#endif
