/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill's pairs, options, results, report and disk check.  tests/sim/protect has its guard. */
#include "clusterd/drill/drill.h"

#include <fcntl.h>
#include <stdlib.h>

#include "clusterd/ctl/drill/pairs.h"
#include "clusterd/ctl/reply.h"
#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "drill/stamps/disk.h"
#include "tests/unit/clusterd/core_flow.h"
#include "tests/unit/clusterd/tree.h"
#include "tests/unit/unit.h"

static void pairs_grow_linearly(void)
{
	struct cl_cpu cpus[CL_NODES_MAX] = { 0 };
	struct drill_pair pairs[DRILL_PAIRS_MAX];
	unsigned count;

	CU_ASSERT_EQUAL(drill_pairs_choose(cpus, 1, pairs), 0);
	for (unsigned nodes = 2; nodes <= CL_NODES_MAX; nodes++) {
		count = drill_pairs_choose(cpus, nodes, pairs);
		CU_ASSERT_EQUAL(count, nodes <= 4 ? nodes * (nodes - 1) : 2 * nodes);
		for (unsigned i = 1; i < count; i++)
			CU_ASSERT_EQUAL(pairs[i].from, pairs[i - 1].to);
	}
	cpus[5].vendor = cpus[6].vendor = CL_CPU_INTEL;
	CU_ASSERT_EQUAL(drill_pairs_choose(cpus, CL_NODES_MAX, pairs), 2 * CL_NODES_MAX + 2);
}

static int steps_of(const char *text)
{
	json_auto_t *request = json_loads(text, 0, NULL);
	struct core_drill_options options;
	char error[CORE_TEXT_MAX];
	const int rc = cd_drill_options_read(&st, request, &options, error, sizeof(error));

	return rc < 0 ? rc : options.steps;
}

static void options_are_checked(void)
{
	flow_cluster();
	CU_ASSERT_EQUAL(steps_of("{}"), 1u << CORE_DRILL_CHECKER | 1u << CORE_DRILL_MIGRATE);
	CU_ASSERT_EQUAL(steps_of("{\"disruptive\": true, \"network\": \"a, b\"}"),
			CORE_DRILL_UNATTENDED);
	CU_ASSERT_EQUAL(steps_of("{\"steps\": \"safe, cable,\"}"),
			CORE_DRILL_SAFE | 1u << CORE_DRILL_CABLE);
	CU_ASSERT_EQUAL(steps_of("{\"steps\": \"every\"}"), -EINVAL);
	CU_ASSERT_EQUAL(steps_of("{\"network\": \"a;b\"}"), -EINVAL);
	CU_ASSERT_EQUAL(steps_of("{\"idle_volumes\": \"data,other\"}"), -ENOENT);
	CU_ASSERT_EQUAL(steps_of("{\"memory_mib\": -1}"), -EINVAL);
}

static int act(uint8_t action, uint8_t step, const char *subject, uint8_t finding)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_DRILL, "demo");

	cmd->level = action;
	cmd->node = 1;
	cmd->generation = st.drill.task;
	cmd->drill.options.steps = (uint16_t)(1u << step);
	cmd->drill.item =
		(struct core_drill_item){ .step = step, .finding = finding, .node = "n1" };
	cmd->drill.item.figures[CORE_FIGURE_WRITES] = 1;
	(void)snprintf(cmd->drill.item.subject, CL_NAME_MAX, "%s", subject);
	(void)snprintf(cmd->drill.item.text, CORE_DRILL_TEXT_MAX, "<b>secret-text");
	return flow_apply(cmd);
}

static void backup_drill(uint8_t finding)
{
	struct core_command *cmd;

	flow_wall_ms += 1000;
	CU_ASSERT_EQUAL(act(CORE_DRILL_START, CORE_DRILL_BACKUP, "", 0), 0);
	act(CORE_DRILL_RESULT, CORE_DRILL_CHECKER, "", 0);
	act(CORE_DRILL_FINISH, CORE_DRILL_CHECKER, "", 0);
	act(CORE_DRILL_RESULT, CORE_DRILL_BACKUP, "secret-nas", finding);
	act(CORE_DRILL_FINISH, CORE_DRILL_BACKUP, "", 0);
	cmd = flow_cmd(CORE_CMD_TASK, "");
	cmd->task = (struct core_task_command){ .id = st.drill.task,
						.action = CORE_TASK_DONE,
						.node = 1 };
	flow_apply(cmd);
}

static bool summary_lists(const char *key, const char *word)
{
	json_auto_t *summary = cd_drill_summary(&st);

	return ctl_lists(summary, key, word);
}

static void only_a_test_clears_a_failure(void)
{
	flow_cluster();
	backup_drill(CORE_FOUND_BACKUP_FAILED);
	CU_ASSERT_EQUAL(core_job_find(&st, st.drill.task)->state, CORE_JOB_FAILED);
	backup_drill(CORE_FOUND_NOT_READY);
	CU_ASSERT_EQUAL(st.drill.state, CORE_DRILL_INCOMPLETE);
	CU_ASSERT(summary_lists("failed_steps", "backup") && !st.drill.passed_ms);
	backup_drill(CORE_FOUND_NONE);
	CU_ASSERT(!summary_lists("failed_steps", "backup") &&
		  summary_lists("passed_steps", "backup"));
	CU_ASSERT_EQUAL(core_job_find(&st, st.drill.task)->state, CORE_JOB_DONE);
	for (unsigned night = 0; night < 3650; night++)
		backup_drill(CORE_FOUND_NONE);
	CU_ASSERT_EQUAL(st.drill.item_count, 2);

	core_drill_firmware_note(&st, 2, 7);
	CU_ASSERT(!summary_lists("changed", "firmware"));
	core_drill_firmware_note(&st, 2, 9);
	flow_apply(flow_cmd(CORE_CMD_NODE_ADD, "n4"));
	CU_ASSERT(summary_lists("changed", "firmware") && summary_lists("changed", "nodes"));
	CU_ASSERT(!summary_lists("changed", "luns") && summary_lists("outdated_steps", "backup"));
}

static char *page_of(const json_t *report)
{
	char *html = NULL;
	size_t len;
	FILE *out = open_memstream(&html, &len);

	cd_drill_page_write(out, report);
	(void)fclose(out);
	return html;
}

static void report_names_hardware_and_hides_names(void)
{
	json_auto_t *report = NULL, *shared = NULL, *luns = json_array(), *node = NULL,
		    *updated = NULL;
	CL_CLEANUP_FREE char *page = NULL, *shared_page = NULL, *shared_text = NULL;

	tree_begin();
	tree_do("put sys/class/dmi/id/product_name 'R650 <i>\xff  '");
	tree_do("put sys/class/dmi/id/product_serial secret-serial");
	tree_do("put sys/class/scsi_host/host3/fwrev 14.0.639");
	tree_do("put sys/class/scsi_host/host3/modelname LPe35002");
	node = cd_inventory_read(tree, "secret-node", luns);
	tree_do("put sys/class/scsi_host/host3/fwrev 14.2.455");
	updated = cd_inventory_read(tree, "secret-node", luns);
	CU_ASSERT_NOT_EQUAL(cd_inventory_digest(node), cd_inventory_digest(updated));
	tree_end();

	flow_cluster();
	backup_drill(CORE_FOUND_BACKUP_FAILED);
	report = cd_drill_results(&st);
	json_object_update_new(
		report, json_pack("{s:s s:[O]}", "cluster", "secret-cluster", "hardware", node));
	page = page_of(report);
	CU_ASSERT(strstr(page, "R650 &lt;i&gt;?,") && strstr(page, "HBA LPe35002 () 14.0.639"));
	CU_ASSERT(strstr(page, "&lt;b&gt;secret-text") && strstr(page, "secret-serial"));
	shared = cd_drill_report_anonymous(report);
	shared_page = page_of(shared);
	shared_text = json_dumps(shared, 0);
	CU_ASSERT(!strstr(shared_page, "secret") && !strstr(shared_text, "secret"));
	CU_ASSERT(strstr(shared_page, "LPe35002") && strstr(shared_text, "BACKUP_FAILED"));
}

static void any_file_occupies_a_volume(void)
{
	tree_begin();
	tree_do("put .holdfast/save/image");
	CU_ASSERT(!cd_drill_directory_is_occupied(open(tree, O_DIRECTORY)));
	tree_do("put a/b/.holdfast");
	CU_ASSERT(cd_drill_directory_is_occupied(open(tree, O_DIRECTORY)));
	CU_ASSERT(cd_drill_directory_is_occupied(-ENOTCONN));
	tree_end();
}

#define SLOTS 8192u

/* Writes so many stamps, leaves one out, and checks from `from` on. */
static json_int_t ring_finding(uint64_t count, uint64_t lost, json_int_t from)
{
	static uint8_t bytes[STAMP_SUPER_BYTES + SLOTS * STAMP_BYTES];
	struct stamp stamp = { .generation = 1 };
	json_auto_t *request = NULL, *verdict = NULL;
	CL_CLEANUP_CLOSE int fd = -1;

	memset(bytes, 0, sizeof(bytes));
	stamp_super_encode(&(struct stamp_super){ .slots = SLOTS }, bytes);
	for (stamp.seq = 1; stamp.seq <= count; stamp.seq++) {
		uint8_t block[STAMP_BYTES];

		stamp_encode(&stamp, block);
		stamp.prev_hash = stamp_hash(block);
		if (stamp.seq != lost)
			memcpy(bytes + stamp_slot_offset((stamp.seq - 1) % SLOTS), block,
			       STAMP_BYTES);
	}
	fd = cl_memory_file(bytes, sizeof(bytes));
	request = json_pack("{s:o s:I s:[{s:I s:o}]}", "path", json_sprintf("/proc/self/fd/%d", fd),
			    "from", from, "acks", "seq", (json_int_t)count, "hash",
			    json_sprintf("%llx", (unsigned long long)stamp.prev_hash));
	verdict = cd_drill_disk_check(request);
	return ctl_number(verdict, "finding");
}

static void disks_are_checked_in_windows(void)
{
	CU_ASSERT_EQUAL(ring_finding(3000, 0, 1001), CORE_FOUND_NONE);
	CU_ASSERT_EQUAL(ring_finding(3000, 500, 1001), CORE_FOUND_NONE);
	CU_ASSERT_EQUAL(ring_finding(3000, 500, 0), CORE_FOUND_WRITES_LOST);
	CU_ASSERT_EQUAL(ring_finding(3000, 1001, 1001), CORE_FOUND_WRITES_LOST);
	CU_ASSERT_EQUAL(ring_finding(3000, 3000, 1001), CORE_FOUND_WRITES_LOST);
	CU_ASSERT_EQUAL(ring_finding(20000, 0, 19000), CORE_FOUND_NONE);
	CU_ASSERT_EQUAL(ring_finding(20000, 19990, 19000), CORE_FOUND_WRITES_LOST);
	CU_ASSERT_EQUAL(ring_finding(0, 0, 0), CORE_FOUND_UNREADABLE);
}

UNIT_MAIN("drill", { "pairs grow linearly", pairs_grow_linearly },
	  { "options are checked", options_are_checked },
	  { "only a test clears a failure", only_a_test_clears_a_failure },
	  { "report names hardware and hides names", report_names_hardware_and_hides_names },
	  { "any file occupies a volume", any_file_occupies_a_volume },
	  { "disks are checked in windows", disks_are_checked_in_windows })
