/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who is a local administrator, by the passwd and group files. */
#include "common/cl_account.h"
#include "common/cl_file.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char dir[] = "/tmp/holdfast-account-XXXXXX";

/* text NULL: deletes the file. */
static void put(const char *name, const char *text)
{
	char path[80];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	CU_ASSERT_EQUAL(text ? cl_file_replace(path, 0600, text, strlen(text), 0) : unlink(path),
			0);
}

static void test_administrators(void)
{
	static const char *const admins[] = { "root", "alice", "carol", "primary" };
	static const char *const others[] = { "otto", "ali", "ALICE", "remote", "+", "+nis", "" };

	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(dir));
	put("passwd", "root:x:0:0::/:\nalice:x:1000:1000::/:\ncarol:x:1001:1001::/:\n"
		      "primary:x:1002:27::/:\notto:x:1003:1003::/:\nali:x:1004:1004::/:\n"
		      "+nis::::::\n+::::::\n");
	put("group", "sudoers:x:26:otto\nsudo:x:27:remote,alice\nholdfast-admin:x:101:carol\n"
		     "holdfast-operator:x:102:otto\n");
	for (unsigned i = 0; i < sizeof(admins) / sizeof(admins[0]); i++)
		CU_ASSERT_TRUE(cl_account_is_local_admin(dir, admins[i]));
	for (unsigned i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		CU_ASSERT_FALSE(cl_account_is_local_admin(dir, others[i]));
	CU_ASSERT_TRUE(cl_account_in_group(dir, "carol", CL_ACCOUNT_ADMINS));
	CU_ASSERT_FALSE(cl_account_in_group(dir, "alice", CL_ACCOUNT_ADMINS));
	CU_ASSERT_FALSE(cl_account_in_group(dir, "root", "absent"));
	put("group", NULL);
	CU_ASSERT_FALSE(cl_account_is_local_admin(dir, "alice"));
	put("passwd", NULL);
	CU_ASSERT_FALSE(cl_account_is_local_admin(dir, "root"));
	CU_ASSERT_EQUAL(rmdir(dir), 0);
}

UNIT_MAIN("account", { "local administrators", test_administrators })
