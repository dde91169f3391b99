/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/iscsi on records and sessions in a directory.  The real open-iscsi: t-late-array. */
#include "clusterd/iscsi/logins.h"
#include "tests/unit/clusterd/tree.h"

/* record FILE TARGET ADDRESS STARTUP [LINE]; session NUMBER TARGET ADDRESS STATE; disk NUMBER */
#define TOOLS                                                                                      \
	"record() { put $1 '# BEGIN RECORD' \"node.name = $2\" \"node.conn[0].address = $3\" "     \
	"'node.conn[0].port = 3260' \"node.startup = $4\" \"${5:-}\"; }; "                         \
	"session() { s=sys/class/iscsi_session/session$1 c=sys/class/iscsi_connection/"            \
	"connection$1:0; put $s/targetname $2; put $s/state $4; put $s/ifacename default; "        \
	"put $c/persistent_address $3; put $c/persistent_port 3260; }; "                           \
	"disk() { mkdir -p sys/class/iscsi_session/session$1/device/target2:0:0/2:0:0:1/block; "   \
	"}; "                                                                                      \
	"n=var/lib/iscsi/nodes/t; "

static uint64_t now_ms = 1000;

static void begin(void)
{
	static char path[4096];

	tree_begin();
	tree_do("put bin/iscsiadm '#!/bin/sh' \"cd $0\" 'echo \"$*\" >> calls' 'exit $(cat "
		"status)'; "
		"chmod +x bin/iscsiadm; echo 8 > status; : > calls");
	(void)snprintf(path, sizeof(path), "%s/bin:/usr/bin:/bin", tree);
	setenv("PATH", path, 1);
}

/* One round, so much later; calls: iscsiadm's arguments, sorted, each followed by ';'. */
static void round_expect(uint64_t later_ms, const char *calls)
{
	char script[512];

	now_ms += later_ms;
	cd_iscsi_logins_retry(tree, now_ms);
	(void)snprintf(script, sizeof(script),
		       "got=$(LC_ALL=C sort calls | tr '\\n' ';'); : > calls; echo $got; [ "
		       "\"$got\" = '%s' ]",
		       calls);
	tree_do(script);
}

static void problem_expect(size_t count, const char *first)
{
	json_auto_t *list = cd_iscsi_logins_problems(tree);

	CU_ASSERT_EQUAL_FATAL(json_array_size(list), count);
	if (count)
		CU_ASSERT_STRING_EQUAL(json_string_value(json_array_get(list, 0)), first);
}

#define LOGIN_A "-m node -T iqn.t -p 192.0.2.1:3260 -I default --login;"
#define LOGIN_B "-m node -T iqn.t -p [2001:db8::1]:3260 -I default --login;"

static void late_array(void)
{
	begin();
	tree_do(TOOLS "record $n/a/default iqn.t 192.0.2.1 automatic; "
		      "record $n/b iqn.t 2001:db8::1 automatic; "
		      "record $n/c/default iqn.t 192.0.2.3 manual; "
		      "record etc/iscsi/nodes/t/d/default iqn.stale 192.0.2.4 automatic");
	round_expect(0, LOGIN_A LOGIN_B);
	round_expect(300000, LOGIN_A LOGIN_B);

	tree_do(TOOLS "session 12 iqn.t 2001:db8::1 LOGGED_IN; disk 12; "
		      "session 3 iqn.other 192.0.2.1 LOGGED_IN; disk 3");
	round_expect(5000, LOGIN_A);
	problem_expect(1, "no iSCSI login to iqn.t at 192.0.2.1:3260: the portal does not answer");
	tree_do("echo 24 > status");
	round_expect(900000, LOGIN_A);
	problem_expect(1, "no iSCSI login to iqn.t at 192.0.2.1:3260: the target refuses the "
			  "initiator name or the CHAP secret");
	round_expect(5000, "");
	round_expect(55000, LOGIN_A);

	/* The array accepts logins before it has mapped its LUNs. */
	tree_do(TOOLS "session 4 iqn.t 192.0.2.1 LOGGED_IN");
	round_expect(60000, "-m session -r 4 --rescan;");
	problem_expect(1, "the iSCSI session to iqn.t at 192.0.2.1:3260 has no LUN");
	tree_do(TOOLS "disk 4");
	round_expect(60000, "");
	problem_expect(0, NULL);

	tree_do(TOOLS "session 4 iqn.t 192.0.2.1 FAILED");
	round_expect(60000, "");
	round_expect(60000, "");
	problem_expect(1, "the iSCSI session to iqn.t at 192.0.2.1:3260 is down");

	/* An administrator has logged out, and may be about to delete the record. */
	tree_do("rm -r sys/class/iscsi_session/session4");
	round_expect(5000, "");
	round_expect(CD_ISCSI_GRACE_MS - 1, "");
	round_expect(1, LOGIN_A);
	tree_end();
}

static void variants(void)
{
	begin();
	problem_expect(0, NULL);
	tree_do(TOOLS
		"n=etc/iscsi/nodes/t; "
		"record $n/a/default iqn.l 192.0.2.1 automatic 'node.leading_login = Yes'; "
		"record $n/b/default iqn.l 192.0.2.2 automatic 'node.leading_login = Yes'; "
		"record $n/c/eth iqn.t 192.0.2.3 automatic 'iface.iscsi_ifacename = eth'; "
		"record $n/d/default iqn.t 192.0.2.3 automatic 'node.session.scan = manual'; "
		"session 1 iqn.t 192.0.2.3 LOGGED_IN; put $n/e/default 'node.startup = automatic'");
	round_expect(0, "");
	round_expect(
		CD_ISCSI_GRACE_MS,
		"-m node --loginall=automatic;-m node -T iqn.t -p 192.0.2.3:3260 -I eth --login;");
	tree_do(TOOLS "session 2 iqn.l 192.0.2.2 LOGGED_IN; disk 2");
	problem_expect(1, "no iSCSI login to iqn.t at 192.0.2.3:3260 through eth: the portal does "
			  "not answer");
	tree_do("head -c 70000 /dev/zero > etc/iscsi/nodes/t/e/default");
	problem_expect(1, "the iSCSI logins cannot be checked: File too large");
	tree_end();
}

static void stale_lock(void)
{
	begin();
	tree_do(TOOLS "record $n/z/default iqn.t 192.0.2.1 automatic; put run/lock/iscsi/lock; "
		      "ln run/lock/iscsi/lock run/lock/iscsi/lock.write");
	round_expect(0, "");
	round_expect(CD_ISCSI_GRACE_MS, LOGIN_A);
	/* Another program has the lock now. */
	tree_do("cd run/lock/iscsi; was=$(stat -c %z lock); "
		"while [ \"$was\" = \"$(stat -c %z lock)\" ]; do ln -f lock x; rm x; done");
	round_expect(CD_ISCSI_LOCK_MS, LOGIN_A);
	round_expect(CD_ISCSI_LOCK_MS - 1, LOGIN_A);
	tree_do("test -e run/lock/iscsi/lock.write");
	round_expect(1, LOGIN_A);
	tree_do("test ! -e run/lock/iscsi/lock.write && test -e run/lock/iscsi/lock");
	tree_end();
}

static void slow_scan(void)
{
	begin();
	tree_do(TOOLS "record $n/a/default iqn.t 192.0.2.1 automatic");
	cd_iscsi_logins_hurry();
	CU_ASSERT_TRUE(cd_iscsi_logins_are_hurried());
	round_expect(0, LOGIN_A);
	CU_ASSERT_FALSE(cd_iscsi_logins_are_hurried() || cd_iscsi_logins_may_scan());
	tree_do("echo 0 > status");
	cd_iscsi_logins_hurry();
	round_expect(0, LOGIN_A);
	CU_ASSERT_TRUE(cd_iscsi_logins_may_scan());
	tree_do(TOOLS "session 1 iqn.t 192.0.2.1 LOGGED_IN");
	round_expect(5000, "-m session -r 1 --rescan;");
	CU_ASSERT_TRUE(cd_iscsi_logins_may_scan());
	tree_do(TOOLS "disk 1");
	round_expect(CD_ISCSI_SCAN_MS - 5000 - 1, "");
	CU_ASSERT_TRUE(cd_iscsi_logins_may_scan()); /* for the LUNs after the first */
	round_expect(1, "");
	CU_ASSERT_FALSE(cd_iscsi_logins_may_scan());

	/* The array maps no LUN. */
	tree_do("rm -r sys/class/iscsi_*");
	cd_iscsi_logins_hurry();
	round_expect(0, LOGIN_A);
	tree_do(TOOLS "session 1 iqn.t 192.0.2.1 LOGGED_IN");
	round_expect(CD_ISCSI_SCAN_MS, "-m session -r 1 --rescan;");
	CU_ASSERT_FALSE(cd_iscsi_logins_are_hurried() || cd_iscsi_logins_may_scan());
	tree_end();
}

UNIT_MAIN("iscsi", { "a late array", late_array }, { "variants of records", variants },
	  { "the lock of a killed iscsiadm", stale_lock }, { "a slow scan", slow_scan })
