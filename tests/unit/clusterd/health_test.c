/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checks of a host, on /proc and /sys in a directory, and what `validate` makes of them. */
#include <fcntl.h>
#include <unistd.h>

#include "clusterd/health/checks.h"
#include "clusterd/system/watchdog.h"
#include "clusterd/validate/judge_int.h"
#include "clusterd/validate/validate_int.h"
#include "tests/unit/clusterd/tree.h"

#define THP "sys/kernel/mm/transparent_hugepage/shmem_enabled"

/* part: NULL if the check must find nothing. */
static void check_expect(const char *check, const char *part)
{
	json_auto_t *found = cd_health_check(tree);
	const json_t *list = json_object_get(found, check);

	CU_ASSERT_TRUE(json_is_array(list));
	CU_ASSERT_EQUAL_FATAL(json_array_size(list), part ? 1 : 0);
	if (part)
		CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_array_get(list, 0)), part));
}

static void memory(void)
{
	tree_begin();
	check_expect("memory", "cannot be read");
	tree_do("put proc/meminfo 'MemTotal: 536870912 kB' 'MemAvailable: 8388608 kB'");
	check_expect("memory", NULL);
	tree_do("put proc/meminfo 'MemTotal: 536870912 kB' 'MemAvailable: 4194304 kB'");
	check_expect("memory", "less than 5306 MiB");
	tree_do("put proc/meminfo 'MemTotal: 1048576 kB' 'MemAvailable: 102400 kB'");
	check_expect("memory", NULL);
	tree_end();
}

static void spawn_with_score(int score)
{
	const struct cd_exec exec = { .argv = (const char *[]){ "true", NULL },
				      .log_fd = STDERR_FILENO,
				      .oom_score_adj = score,
				      .pass_fds = { -1, -1 } };
	pid_t pid;

	CU_ASSERT_EQUAL(cd_exec_spawn(&exec, &pid), 0);
}

static void settings(void)
{
	tree_begin();
	setenv("HOLDFAST_UNITS", "yes", 1);
	check_expect("settings", NULL);
	tree_do("put " THP " 'always within_size advise [never] deny force'");
	check_expect("settings", "no huge pages");
	tree_do("put " THP " 'always within_size [advise] never deny force'");
	check_expect("settings", NULL);
	spawn_with_score(1001); /* the kernel refuses it */
	check_expect("settings", "the OOM score of a VM or worker could not be set: Invalid");
	spawn_with_score(1000);
	check_expect("settings", NULL);
	unsetenv("HOLDFAST_UNITS");
	tree_end();
}

static void watchdogs(void)
{
	static const struct {
		const char *script, *problem;
	} rows[] = {
		{ "", "no watchdog" },
		{ "dog 0 wdat_wdt 60 active", NULL },
		{ "dog 0 wdat_wdt 60 inactive",
		  "no watchdog" }, /* wdmd 3.9.5 before a client asks */
		{ "dog 0 wdat_wdt 61 active", "longer" },
		{ "dog 0 wdat_wdt '' active", "not known" },
		{ "dog 0 '' 60 active", "not known" },
		{ "dog 0 iTCO_wdt 60 active", "twice" }, /* wdmd 3.8.5 */
		{ "dog 0 iTCO_wdt 30 active", NULL },	 /* wdmd 3.9.5 */
		{ "dog 0 'Software Watchdog' 60 active", "softdog" },
		{ "dog 0 wdat_wdt 60 active; dog 1 'Software Watchdog' 60 active", "softdog" },
		{ "dog 0 wdat_wdt 60 active; dog 1 'Software Watchdog' 60 inactive", NULL },
		{ "ipmi reset; put class/misc/watchdog/dev 10:130", NULL },
		{ "ipmi none; put class/misc/watchdog/dev 10:130", "no watchdog" },
		{ "ipmi reset", "no watchdog" },
		{ "put class/watchdog a-file", "no watchdog" },
	};

	for (unsigned i = 0; i < CL_ARRAY_LEN(rows); i++) {
		json_auto_t *list = NULL;
		const char *problem;
		char script[512];

		tree_begin();
		(void)snprintf(script, sizeof(script),
			       "dog() { d=class/watchdog/watchdog$1; put $d/identity \"$2\"; "
			       "put $d/timeout \"$3\"; put $d/state $4; }; "
			       "p=module/ipmi_watchdog/parameters; "
			       "ipmi() { put $p/action $1; put $p/timeout 60; }; %s",
			       rows[i].script);
		tree_do(script);
		list = cd_watchdogs_read(tree);
		CU_ASSERT_EQUAL(json_is_null(list), strstr(rows[i].script, "a-file") != NULL);
		problem = cd_watchdogs_proof_problem(list, 60);
		CU_ASSERT_TRUE(rows[i].problem ? problem && strstr(problem, rows[i].problem)
					       : !problem);
		tree_end();
	}
}

/* lo stands for the interface of the link: a bridge on a VLAN on a bond of two ports. */
static void adapters(void)
{
	static const struct {
		const char *disk, *verdict;
	} rows[] = {
		{ "iscsi", "shared" }, { "port2", "shared" }, { "port3", "apart" },
		{ "hba", "apart" },    { "gone", "unknown" },
	};
	static const struct cd_facts ask;

	tree_begin();
	tree_do("p=$0/devices/pci0000:00; n=class/net; dev() { mkdir -p $1 $2; ln -s $2 $1/device; "
		"}; "
		"dev $n/eno1 $p/0000:01:00.0; dev $n/eno2 $p/0000:01:00.1; "
		"mkdir -p $n/lo/lower_vlan $n/vlan/lower_bond $n/bond/lower_eno1 "
		"$n/bond/lower_eno2; "
		"dev block/port2 $p/0000:01:00.1/host1; dev block/port3 $p/0000:01:00.2/host2; "
		"dev block/hba $p/0000:02:00.0/host3; dev block/iscsi $0/devices/host4/session7/t; "
		"put class/iscsi_connection/connection7:0/persistent_address 127.0.0.1");
	for (unsigned i = 0; i < CL_ARRAY_LEN(rows); i++) {
		json_auto_t *facts = json_pack("{s:[{s:i s:s}] s:[{s:b s:[{s:s}]}]}", "links",
					       "link", 0, "address", "127.0.0.1", "luns", "san", 1,
					       "paths", "device", rows[i].disk);

		CU_ASSERT_STRING_EQUAL(cd_adapters_fact(tree, &ask, facts), rows[i].verdict);
		json_object_del(facts, "luns");
		CU_ASSERT_STRING_EQUAL(cd_adapters_fact(tree, &ask, facts), "");
		json_object_set_new(facts, "shares", json_pack("[{s:s}]", "server", "127.0.0.1"));
		CU_ASSERT_STRING_EQUAL(cd_adapters_fact(tree, &ask, facts), "shared");
	}
	tree_end();
}

static void lines(void)
{
	static const struct {
		const char *facts, *subject, *state; /* NULL: no such line */
	} rows[] = {
		{ "{'level':10}", "iSCSI logins", NULL },
		{ "{'level':11}", "iSCSI logins", "unknown" },
		{ "{'health':{'iscsi':[]}}", "iSCSI logins", "ok" },
		{ "{'health':{'iscsi':['no login']}}", "iSCSI logins", "warning" },
		{ "{'health':{'memory':[7]}}", "available memory", "unknown" },
		{ "{'health':{'settings':'none'}}", "settings", "unknown" },
		{ "{'health':{'total_mib':1000,'offered_mib':744}}", "memory reserve", "ok" },
		{ "{'health':{'total_mib':65536,'offered_mib':65280}}", "memory reserve",
		  "warning" },
		{ "{'health':{'total_mib':1000,'offered_mib':1001}}", "memory reserve", "unknown" },
		{ "{'adapters':'apart'}", "adapters", "ok" },
		{ "{'adapters':'shared'}", "adapters", "warning" },
		{ "{'adapters':'unknown'}", "adapters", "warning" },
		{ "{'adapters':''}", "adapters", NULL },
	};

	for (unsigned i = 0; i < CL_ARRAY_LEN(rows); i++) {
		json_auto_t *facts = NULL, *list = json_array();
		const char *state = "none";
		char text[128];

		(void)snprintf(text, sizeof(text), "%s", rows[i].facts);
		for (char *quote; (quote = strchr(text, '\''));)
			*quote = '"';
		facts = json_loads(text, 0, NULL);
		cd_judge_host_lines(list, "n1", facts);
		for (size_t k = 0; k < json_array_size(list); k++)
			if (!strcmp(cd_said(json_array_get(list, k), "subject"), rows[i].subject))
				state = cd_said(json_array_get(list, k), "state");
		CU_ASSERT_STRING_EQUAL(state, rows[i].state ? rows[i].state : "none");
	}
}

UNIT_MAIN("health", { "memory", memory }, { "settings", settings }, { "watchdogs", watchdogs },
	  { "adapters", adapters }, { "lines of validate", lines })
