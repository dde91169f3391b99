/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node's inventory and directory, from a tree and from scripts that answer as the tools do. */
#include <unistd.h>

#include "clusterd/system/field.h"
#include "clusterd/system/unix_socket.h"
#include "clusterd/validate/directory.h"
#include "clusterd/validate/node_inventory.h"
#include "tests/unit/clusterd/tree.h"

#define PATIENT_MS 120000u

/* `expected` is JSON with ' for ". */
static bool has(const json_t *json, const char *key, const char *expected)
{
	char *seen = json_dumps(json_object_get(json, key), JSON_COMPACT | JSON_ENCODE_ANY);
	bool same;

	for (char *at = seen; at && (at = strchr(at, '"'));)
		*at = '\'';
	same = seen && !strcmp(seen, expected);
	if (!same)
		printf("\n%s: %s\n", key, seen ? seen : "is missing");
	free(seen);
	return same;
}

static void test_inventory(void)
{
	json_auto_t *found = NULL, *many = NULL;

	tree_begin();
	tree_do("put proc/self/mounts '/dev/a / ext4 rw 0 0' 'auto /mnt/b autofs rw 0 0'"
		" 'nas:/b /mnt/b nfs4 rw 0 0' '/dev/b /srv/a\\040b xfs rw 0 0'"
		" '/dev/c /srvx xfs rw 0 0' '//nas/c /data cifs rw 0 0'"
		" 'holdfast-share /mnt/holdfast/x tmpfs ro 0 0';"
		"a=usr/lib/ocf/resource.d/heartbeat; put $a/IPaddr2 x; put $a/.shell x;"
		"put $a/README x; chmod +x $a/IPaddr2 $a/.shell;"
		"for u in nginx masked getty@ systemd-udevd clusterd; do"
		" put lib/systemd/system/$u.service x; done; e=etc/systemd/system;"
		"put $e/app.service x; ln -s /dev/null $e/masked.service;"
		"ln -s /lib/systemd/system/nginx.service $e/alias.service;"
		"put usr/share/misc/pci.ids '#' '8086  Intel' '\t1000  Old' '# x' '\t\t1572 1  Sub'"
		" '\t1572  X710' '9000  Next' '\t0001  Other';"
		"pci() { d=sys/bus/pci/devices/$1; put $d/class $2; put $d/vendor $3;"
		" put $d/device $4; }; pci 0 0x060000 0x8086 0x1000; pci 2 0x030000 0x8086 0x0001;"
		"pci 1 0x020000 0x8086 0x1572; put $d/sriov_totalvfs 64; ln -s ../i40e $d/driver");
	found = cd_node_inventory_read(tree, "n1");
	CU_ASSERT(has(found, "mounts",
		      "[{'directory':'/data','source':'//nas/c','type':'cifs'},"
		      "{'directory':'/mnt/b','source':'nas:/b','type':'nfs4'},"
		      "{'directory':'/srv/a b','source':'/dev/b','type':'xfs'}]"));
	CU_ASSERT(has(found, "resource_agents", "['ocf:heartbeat:IPaddr2']"));
	CU_ASSERT(has(found, "units", "['app.service','nginx.service']"));
	CU_ASSERT(has(found, "pci",
		      "[{'address':'1','name':'Intel X710','class':'network','driver':'i40e',"
		      "'vfs_max':64,'iommu_group':null,'physical_function':null},"
		      "{'address':'2','name':'Intel device 0001','class':'display','driver':null,"
		      "'vfs_max':0,'iommu_group':null,'physical_function':null}]"));
	CU_ASSERT(has(found, "problems", "[]"));
	tree_do("rm proc/self/mounts; cd etc/systemd/system; touch $(seq -f %g.service 1000)");
	many = cd_node_inventory_read(tree, "n1");
	CU_ASSERT(has(many, "problems",
		      "['the mounts could not be read',"
		      "'only 1000 of 1002 systemd units are listed']"));
	tree_end();
}

static json_t *directory;

static bool becomes(const char *script, unsigned timeout_ms, const char *state, const char *text)
{
	tree_do(script);
	json_decref(directory);
	directory = cd_directory_read(tree, "n1", timeout_ms);
	if (!strcmp(cd_field_text(directory, "state"), state) &&
	    strstr(cd_field_text(directory, "text"), text))
		return true;
	json_dumpf(directory, stdout, 0);
	return false;
}

/* Each tool runs the file of its name in the tree. */
static void tools_begin(void)
{
	char path[128];

	tree_begin();
	tree_do("for t in sssctl getent wbinfo; do put bin/$t '#!/bin/sh' \". $0/$t\"; : > $t; "
		"done;"
		"chmod +x bin/*; mkdir -p var/lib/sss/pipes;"
		"put etc/passwd al:x:1000:1000:: alice:x:1001:1001:: bob:x:1002:990:: broken;"
		"put etc/group adm:x:4:al staff:x:1000: nogroup:x:65534: holdfast-console:x:991:"
		" holdfast-admin:x:990:gone,alice");
	snprintf(path, sizeof(path), "%s/bin:/usr/bin:/bin", tree);
	setenv("PATH", path, 1);
}

static void test_sssd(void)
{
	char path[128];
	int fd;

	tools_begin();
	CU_ASSERT(
		becomes("put etc/nsswitch.conf 'passwd: files sss'", PATIENT_MS, "none", "local"));
	CU_ASSERT(has(directory, "administrators", "['alice','bob']"));
	CU_ASSERT(has(directory, "groups", "['holdfast-admin','staff']"));
	CU_ASSERT(becomes("put etc/sssd/conf.d/a.conf x", PATIENT_MS, "offline", "not running"));
	snprintf(path, sizeof(path), "%s/var/lib/sss/pipes/nss", tree);
	fd = cd_socket_listen(path, 0600);
	CU_ASSERT(becomes("put ./sssctl 'exit 127'", PATIENT_MS, "unknown", "sssd-tools"));
	CU_ASSERT(becomes("put ./sssctl 'exit 1'", PATIENT_MS, "unknown", "sssd-dbus"));
	CU_ASSERT(becomes("put ./sssctl 'exec sleep 1000'", 200, "unknown", "does not respond"));
	CU_ASSERT(becomes("put ./sssctl 'echo a.example'", PATIENT_MS, "unknown", "a.example"));
	CU_ASSERT(becomes("put ./sssctl 'case $3 in a) echo Online status: Online ;;'"
			  " 'b) echo Online status: Offline ;; *) echo a; echo b ;; esac';"
			  "put ./getent 'seq -f \"group %g:*:7000:\" 600'",
			  PATIENT_MS, "offline", "domain b"));
	CU_ASSERT(has(directory, "domains",
		      "[{'name':'a','online':true},{'name':'b','online':false}]"));
	CU_ASSERT_EQUAL(json_array_size(json_object_get(directory, "groups")), 500);
	CU_ASSERT(has(directory, "groups_truncated", "true"));
	CU_ASSERT(becomes("rm etc/nsswitch.conf etc/group; mkdir etc/nsswitch.conf", PATIENT_MS,
			  "unknown", "could not be read"));
	CU_ASSERT_EQUAL(json_array_size(json_object_get(directory, "problems")), 1);
	close(fd);
	tree_end();
}

static void test_winbind(void)
{
	tools_begin();
	CU_ASSERT(becomes("put etc/nsswitch.conf 'passwd: ldap'", PATIENT_MS, "unknown", "ldap"));
	CU_ASSERT(becomes("put etc/nsswitch.conf 'passwd: winbind'; put ./wbinfo 'exit 1'",
			  PATIENT_MS, "offline", "not running"));
	CU_ASSERT(becomes("put ./wbinfo 'echo BUILTIN : active connection'"
			  " 'echo EXAMPLE : active connection; echo FAR : no active connection'",
			  PATIENT_MS, "online", "winbind"));
	CU_ASSERT(has(directory, "domains",
		      "[{'name':'EXAMPLE','online':true},{'name':'FAR','online':null}]"));
	CU_ASSERT(
		becomes("echo '[ $1 != --ping-dc ]' >> wbinfo", PATIENT_MS, "offline", "EXAMPLE"));
	tree_end();
}

UNIT_MAIN("choices", { "inventory", test_inventory }, { "SSSD", test_sssd },
	  { "winbind", test_winbind })
