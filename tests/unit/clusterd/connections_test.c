/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The definitions of targets and shares, and open-iscsi's records in a directory.  Real ones:
 * t-connections. */
#include "clusterd/config/netdef_json.h"
#include "clusterd/connections/passes.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/iscsi/logins.h"
#include "clusterd/system/field.h"
#include "tests/unit/clusterd/core_flow.h"
#include "tests/unit/clusterd/tree.h"

static void portals(void)
{
	static const char *const good[][2] = { { "10.0.0.1", "10.0.0.1:3260" },
					       { " san-a.example:860,", "san-a.example:860" },
					       { "fd00::1", "[fd00::1]:3260" },
					       { "[fd00::1]:65535", "[fd00::1]:65535" } };
	static const char *const bad[] = {
		",",  "10.0.0.1:3260,1", "10.0.0.256", "a:65536", "a:0", "a:",
		"-p", "[fd00::1",	 "[x]",	       "a/b",	  "a;b"
	};
	char out[CORE_WORD_MAX];

	for (size_t i = 0; i < CL_ARRAY_LEN(good); i++) {
		const char *list = good[i][0];

		CU_ASSERT_EQUAL(core_portal_next(&list, out), 1);
		CU_ASSERT_STRING_EQUAL(out, good[i][1]);
		CU_ASSERT_EQUAL(core_portal_next(&list, out), 0);
	}
	for (size_t i = 0; i < CL_ARRAY_LEN(bad); i++)
		CU_ASSERT_FALSE(core_portals_valid(bad[i]));
	CU_ASSERT_FALSE(core_target_valid("iqn.a/../b"));
}

static void sources(void)
{
	static const char *const good[][3] = { { "nas:/", "nfs", "nas:/" },
					       { "nfs://[fd00::1]/a b", "nfs", "[fd00::1]:/a b" },
					       { "\\\\nas\\backup$\\vms", "cifs",
						 "//nas/backup$/vms" },
					       { "smb://nas/b", "cifs", "//nas/b" } };
	static const char *const bad[] = { "nas",    "nas:a",	    "/mnt/a",	 "//nas",
					   "//nas/", "//u:p@nas/b", "//nas/a,b", "-o:/" };
	char out[CORE_SOURCE_MAX], long_option[2 * CORE_WORD_MAX];

	for (size_t i = 0; i < CL_ARRAY_LEN(good); i++) {
		CU_ASSERT_STRING_EQUAL(core_share_parse(good[i][0], out) ?: "", good[i][1]);
		CU_ASSERT_STRING_EQUAL(out, good[i][2]);
	}
	for (size_t i = 0; i < CL_ARRAY_LEN(bad); i++)
		CU_ASSERT_FALSE(core_source_valid(bad[i]));
	CU_ASSERT_TRUE(core_mount_options_valid("vers=4.1,nconnect=4"));
	CU_ASSERT_FALSE(core_mount_options_valid("ro,password=x"));
	CU_ASSERT_FALSE(core_mount_options_valid("bind"));
	snprintf(long_option, sizeof(long_option), "ro,password=%0*d", (int)CORE_WORD_MAX, 0);
	CU_ASSERT_FALSE(core_mount_options_valid(long_option));
}

static int define(const char *kind, const char *name, json_t *settings)
{
	json_auto_t *json =
		json_pack("{s:s s:s s:o}", "kind", kind, "name", name, "settings", settings);
	struct core_command *cmd = flow_cmd(CORE_CMD_NET_DEFINE, name);
	char error[CORE_TEXT_MAX];

	CU_ASSERT_EQUAL(cd_netdef_read(json, core_netdef_find(&st, name), &cmd->netdef, error,
				       sizeof(error)),
			0);
	cmd->netdef.secrets_id = 7;
	return flow_apply(cmd);
}

static void definitions(void)
{
	flow_cluster();
	st.level = CORE_LEVEL_R4;
	CU_ASSERT_NOT_EQUAL(define("share", "nas", json_pack("{s:s}", "source", "nas:/a")), 0);
	st.level = CORE_LEVEL_R5;
	CU_ASSERT_EQUAL(define("share", "nas", json_pack("{s:s}", "source", "nas:/a")), 0);
	CU_ASSERT_EQUAL(core_netdef_find(&st, "nas")->secrets_id, 7);
	CU_ASSERT_EQUAL(
		define("iscsi", "a", json_pack("{s:s s:s}", "portals", "p,q", "target", "iqn.a")),
		0);
	CU_ASSERT_NOT_EQUAL(define("iscsi", "b", json_pack("{s:s}", "portals", "q:3260")), 0);
	CU_ASSERT_EQUAL(
		define("iscsi", "b", json_pack("{s:s s:s}", "portals", "q", "target", "iqn.b")), 0);
	CU_ASSERT_NOT_EQUAL(define("iscsi", "c", json_object()), 0);
	(void)snprintf(st.witness.place, sizeof(st.witness.place),
		       CORE_SHARES_DIRECTORY "/nas/witness");
	CU_ASSERT_NOT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NET_DELETE, "nas")), 0);
	CU_ASSERT_NOT_EQUAL(define("share", "nas", json_pack("{s:s}", "source", "nas:/b")), 0);
	(void)snprintf(st.witness.place, sizeof(st.witness.place), CORE_SHARES_DIRECTORY "/nas2");
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NET_DELETE, "nas")), 0);
}

#define NODES "var/lib/iscsi/nodes"
/* Knows the arguments in the order that targets.c gives them. */
static const char iscsiadm[] =
	"put bin/iscsiadm '#!/bin/sh' \"cd $0\" 'echo \"$*\" >> calls' 'd=" NODES "/$4/${6%%:*}' "
	"'case $* in *discovery*) cat offered; exit;; *=delete) rm -r $d;; *logout) rm -r sys;;' "
	"'*=new) mkdir -p $d; printf \"node.name = $4\\\\nnode.conn[0].address = ${6%%:*}\\\\n\" > "
	"$d/default;; esac'; "
	"chmod +x bin/iscsiadm; mkdir state; ";

/* portal NULL: no definition.  lun NULL: the state may be old.  Then runs the shell's check. */
static void pass_expect(const char *portal, const char *lun, bool discovers, const char *problem,
			const char *check)
{
	json_auto_t *all = portal ? json_pack("{s:{s:s s:i}}", "san", "portals", portal, "seq", 1)
				  : json_object(),
		    *luns = lun ? json_pack("[s]", lun) : NULL, *results = NULL;

	tree_do(": > calls");
	results = cd_targets_pass(
		&(struct cd_connection_pass){ tree, "n1", all, luns, discovers, 0 });
	CU_ASSERT_EQUAL(!problem[0], !cd_field_text(json_object_get(results, "san"), "problem")[0]);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(cd_field_text(json_object_get(results, "san"), "problem"), problem));
	tree_do(check);
}

#define SESSION                                                                                    \
	"s=sys/class/iscsi_session/session1 c=sys/class/iscsi_connection/connection1:0; "          \
	"put $s/targetname iqn.a; put $s/state LOGGED_IN; put $s/ifacename default; "              \
	"put $c/persistent_address p; put $c/persistent_port 3260; "
#define LUNS "sys/class/iscsi_session/session1/device/target2"

static void begin(void)
{
	static char path[256], state[64];

	tree_begin();
	tree_do(iscsiadm);
	(void)snprintf(path, sizeof(path), "%s/bin:/usr/bin:/bin", tree);
	(void)snprintf(state, sizeof(state), "%s/state", tree);
	setenv("PATH", path, 1);
	setenv("HOLDFAST_STATE_DIR", state, 1);
}

static void records(void)
{
	begin();
	pass_expect("p", "", false, "discovery at p:3260", "test ! -e var");
	tree_do("put ./offered 'p:3260,1 iqn.a' 'q:3260,2 iqn.q' 'p:3260,1 iqn../../x' 'p:3260,1 "
		"iqn.hand'; "
		"put " NODES "/iqn.hand/p/default 'node.name = iqn.hand' 'node.conn[0].address = "
		"p'; cp -r var before");
	pass_expect("p", "", false, "is `manual`",
		    "test \"$(echo $(ls " NODES
		    "))\" = 'iqn.a iqn.hand'; grep -q 'startup = automatic' " NODES
		    "/iqn.a/p/default");
	/* A boot without the array, after another program has reset the record. */
	tree_do("rm offered; sed -i s/automatic/manual/ " NODES "/iqn.a/p/default");
	pass_expect("p", "", false, "is `manual`",
		    "test ! -s calls; grep -q automatic " NODES "/iqn.a/p/default");
	pass_expect("p", "", true, "discovery", "grep -q automatic " NODES "/iqn.a/p/default");
	tree_do(SESSION "put " LUNS "/2/block/sdb/device/wwid naa.6a; put dev/sdb");
	tree_do("put ./offered 'p:3260,1 iqn.hand'");
	pass_expect("p", "naa.6a", true, "is `manual`",
		    "grep -q automatic " NODES "/iqn.a/p/default");
	pass_expect(NULL, NULL, false, "",
		    "test ! -s calls; grep -q automatic " NODES "/iqn.a/p/default");
	pass_expect(NULL, "naa.6a", false, "",
		    "test ! -s calls; grep -q automatic " NODES "/iqn.a/p/default");
	tree_do("mv dev/sdb dev/held"); /* as a disk that cannot be opened exclusively */
	pass_expect(NULL, "naa.6b", false, "",
		    "test ! -s calls; grep -q manual " NODES
		    "/iqn.a/p/default; mv dev/held dev/sdb");
	pass_expect(NULL, "naa.6b", false, "",
		    "grep -q logout calls; rmdir " NODES
		    "/iqn.a; diff -r var before; ! grep iqn state/*");
	tree_end();
}

static void state_expect(const char *state)
{
	json_auto_t *entry = json_pack("{s:{s:n}}", "records", "iqn.a p:3260 default");

	cd_target_describe(tree, entry);
	CU_ASSERT_STRING_EQUAL(cd_field_text(entry, "state"), state);
}

static void slow_disks(void)
{
	json_auto_t *problems = json_array();

	begin();
	tree_do("put ./offered 'p:3260,1 iqn.a'");
	pass_expect("p", "", false, "", "test -d " NODES "/iqn.a");
	state_expect("connecting");
	cd_iscsi_logins_retry(tree, 1000);
	tree_do(SESSION);
	state_expect("connecting");
	/* A controller, a disk, and a disk that is being probed. */
	tree_do("mkdir -p " LUNS "/0 " LUNS "/1/block/sdb " LUNS "/2; cd " LUNS "; "
		"printf '\\14' > 0/inquiry; printf '\\0' | tee 1/inquiry > 2/inquiry");
	state_expect("connecting");
	tree_do("mkdir -p " LUNS "/2/block/sdc");
	state_expect("up");
	tree_do("rm -r " LUNS "/2/block");
	cd_iscsi_logins_retry(tree, 1000 + CD_ISCSI_SCAN_MS);
	state_expect("up");

	/* The disk appears only after a scan has begun. */
	tree_do("h=sys/class/scsi_host/host2 d=sys/class/scsi_device/2:0:0:2; "
		"mkdir -p $h $d sys/class/iscsi_host/host2; : > $h/scan; "
		"ln -s $PWD/" LUNS "/2 $d/device; "
		"(until test -s $h/scan; do sleep 0.1; done; sleep 0.3; "
		"mkdir -p $d/device/block/sdc) > /dev/null &");
	cd_scsi_scan(tree, problems);
	CU_ASSERT_FALSE(cd_scsi_session_is_probing(tree, 1));
	CU_ASSERT_EQUAL(json_array_size(problems), 0);
	tree_end();
}

static void initiators(void)
{
	json_auto_t *list = NULL;

	tree_begin();
	tree_do("put etc/iscsi/initiatorname.iscsi InitiatorName=iqn.n1; put "
		"sys/class/fc_host/host3/port_name 0x21000024ff0a0b0c");
	list = cd_scsi_initiators(tree);
	CU_ASSERT_STRING_EQUAL(cd_field_text(json_array_get(list, 0), "name"), "iqn.n1");
	CU_ASSERT_STRING_EQUAL(cd_field_text(json_array_get(list, 1), "name"),
			       "21:00:00:24:ff:0a:0b:0c");
	tree_do("mkdir -p sys/class/scsi_host/host3; : > sys/class/scsi_host/host3/scan; put "
		"sys/class/scsi_device/3:0:0:1/device/rescan; mkdir sys/class/fc_host/host4");
	json_array_clear(list);
	cd_scsi_scan(tree, list);
	tree_do("grep -qx -e '- - -' sys/class/scsi_host/host3/scan; grep -q 1 "
		"sys/class/scsi_device/*/device/rescan");
	CU_ASSERT_EQUAL(json_array_size(list), 1); /* host4 cannot be scanned */
	tree_end();
}

UNIT_MAIN("connections", { "portals", portals }, { "sources", sources },
	  { "definitions", definitions }, { "records", records }, { "slow disks", slow_disks },
	  { "Fibre Channel", initiators })
