/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of VM settings, its encodings, and pending changes. */
#include <errno.h>

#include "clusterd/config/field_json.h"
#include "clusterd/core/vm/settings/tagged.h"
#include "tests/unit/clusterd/core_flow.h"
#include "tests/unit/unit.h"

static union object {
	struct core_vm_config config;
	struct core_vm_policy policy;
} object, back;

static int decode(enum core_scope scope, const void *bytes, size_t len)
{
	struct cl_reader r;

	cl_reader_init(&r, bytes, len);
	core_tagged_code(&(struct coder){ .r = &r }, scope, &back, CORE_ALL_FIELDS);
	return cl_reader_done(&r);
}

static void sample(const struct core_field *f)
{
	char *at = core_field_at(f, &object);

	if (f->type == CORE_FIELD_NUMBER)
		core_field_put(f, &object, f->max);
	else if (f->choices && strstr(f->choices, "||")) /* not every number is a choice */
		(void)core_field_choose(f, strrchr(f->choices, '|') + 1, &object);
	else if (core_field_is_number(f))
		core_field_put(f, &object, !f->value);
	else if (f->valid && f->valid("00:00:5e:00:01:01"))
		snprintf(at, f->size, "00:00:5e:00:01:01");
	else if (f->valid)
		memcpy(at, f->valid("1-9") ? "1-9" : f->valid("mac") ? "mac" : "::1", 4);
	else if (core_field_is_text(f))
		memset(at, f->type == CORE_FIELD_PATH ? '/' : 'x',
		       f->type == CORE_FIELD_INTERFACE ? 15 : f->size - 1u);
	else
		at[0] = f->type == CORE_FIELD_MAC ? 2 : 1;
}

static void round_trip(enum core_scope scope, const struct core_field *f)
{
	uint8_t bytes[2048];
	struct cl_writer w;
	char error[256];
	uint64_t hash;
	json_t *json;

	core_fields_default(scope, &object);
	hash = core_fields_hash(scope, &object, 0);
	sample(f);
	CU_ASSERT_NOT_EQUAL(core_fields_hash(scope, &object, 0), hash);
	cl_writer_init(&w, bytes, sizeof(bytes));
	core_tagged_code(&(struct coder){ .w = &w }, scope, &object, CORE_ALL_FIELDS);
	CU_ASSERT(!decode(scope, bytes, w.pos) && core_field_equal(f, &object, &back));
	if (!f->key)
		return;
	core_fields_default(scope, &back);
	json = cd_setting_json(&st, f, &object);
	CU_ASSERT(!cd_setting_read(&st, f, json, &back, error, sizeof(error)));
	CU_ASSERT(core_field_equal(f, &object, &back));
	if (!json_integer_set(json, (json_int_t)f->max + 1))
		CU_ASSERT(cd_setting_read(&st, f, json, &back, error, sizeof(error)) < 0);
	json_decref(json);
}

static void every_row(void)
{
	flow_cluster();
	for (enum core_scope scope = 0; scope < CORE_SCOPES; scope++)
		for (const struct core_field *f = core_fields(scope); f->tag; f++) {
			CU_ASSERT(!f[1].tag || f[1].tag > f->tag);
			round_trip(scope, f);
		}
}

static void one_encoding(void)
{
#define DECODE(bytes) decode(CORE_SCOPE_POLICY, bytes, sizeof(bytes))
	CU_ASSERT(!DECODE("\1\1\0\3\5\1\0\1") && back.policy.priority == CORE_PRIORITY_HIGH);
	CU_ASSERT(DECODE("\5\1\0\1\1\1\0\3")); /* out of order */
	CU_ASSERT(DECODE("\1\1\0\3\1\1\0\3")); /* repeated */
	CU_ASSERT(DECODE("\1\1\0\2"));	       /* the default */
	CU_ASSERT(DECODE("\1\1\0\4"));	       /* out of range */
	CU_ASSERT(DECODE("\1\2\0\3\0"));       /* wrong length */
	CU_ASSERT(DECODE("\377\1\0\1"));       /* unknown */
}

static int take(const char *key, const char *text)
{
	json_t *json = json_loads(text, JSON_DECODE_ANY, NULL);
	char error[256];
	int rc = cd_setting_read(&st, core_field_find(CORE_SCOPE_POLICY, key), json, &object, error,
				 sizeof(error));

	CU_ASSERT_PTR_NOT_NULL(json);
	json_decref(json);
	return rc;
}

static void typed_text(void)
{
	CU_ASSERT(!take("tags", "[\"prod\", \" 本番 \", \"prod\", \"pro\"]"));
	CU_ASSERT_STRING_EQUAL(object.policy.tags, "prod,本番,pro");
	CU_ASSERT(take("tags", "[\"a,b\"]") && take("tags", "[\" \"]") && take("tags", "\"a\""));
	CU_ASSERT(!take("description", "\"one\\r\\ntwo\""));
	CU_ASSERT_STRING_EQUAL(object.policy.description, "one\ntwo");
	CU_ASSERT(take("display_name", "\"a\\nb\"") && take("description", "\"\\u001b[2J\""));
}

static int set_memory(uint32_t mib)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_VM_MACHINE, "");

	memcpy(cmd->vm.name, "web", 4);
	cmd->machine = mib ? CORE_SET_MEMORY : 0;
	cmd->vm.memory_mib = mib;
	cmd->revert = !mib;
	return flow_apply(cmd);
}

static void run(uint8_t kind)
{
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(kind, "web")), 0);
	flow_settle(0);
}

static void pending_until_cold(void)
{
	static uint8_t bytes[1 << 18];
	uint64_t digest;

	flow_cluster();
	digest = core_config_digest(&st);
	CU_ASSERT(!set_memory(2048) && core_config_digest(&st) != digest);
	CU_ASSERT(!set_memory(0) && core_config_digest(&st) == digest);
	CU_ASSERT(!set_memory(2048) && !set_memory(1024) && !flow_web()->pending.set);
	CU_ASSERT(!set_memory(2048));
	run(CORE_CMD_VM_MIGRATE);
	CU_ASSERT(!core_snapshot_decode(&st, bytes,
					(size_t)core_snapshot_encode(&st, bytes, sizeof(bytes))));
	CU_ASSERT_EQUAL(flow_web()->config.memory_mib, 1024);
	run(CORE_CMD_VM_STOP);
	CU_ASSERT(flow_web()->config.memory_mib == 2048 && !flow_web()->pending.set);
	st.level = CORE_LEVEL_R2;
	CU_ASSERT_EQUAL(set_memory(0), -EBADMSG); /* as a node of that release answers */
}

static void policy_pending_until_cold(void)
{
	static const struct core_vm_policy scsi = { .scsi = 1, .priority = CORE_PRIORITY_HIGH };
	static uint8_t bytes[1 << 18];

	flow_cluster();
	CU_ASSERT(!flow_vm_set("web", CORE_SET_SCSI | CORE_SET_PRIORITY, &scsi));
	run(CORE_CMD_VM_MIGRATE);
	CU_ASSERT(!core_snapshot_decode(&st, bytes,
					(size_t)core_snapshot_encode(&st, bytes, sizeof(bytes))));
	CU_ASSERT_EQUAL(flow_web()->pending.policy_set, CORE_SET_SCSI);
	CU_ASSERT(!set_memory(0) && !flow_web()->pending.policy_set && !flow_web()->policy.scsi);
	CU_ASSERT_EQUAL(flow_web()->policy.priority, CORE_PRIORITY_HIGH);
	CU_ASSERT(!flow_vm_set("web", CORE_SET_SCSI, &scsi));
	run(CORE_CMD_VM_STOP);
	CU_ASSERT(!flow_web()->pending.policy_set && flow_web()->policy.scsi);
}

static uint32_t memory_after_restart(uint32_t pending_mib)
{
	flow_cluster();
	CU_ASSERT(!set_memory(pending_mib));
	flow_exit(flow_web(), CORE_EXIT_RESET);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_STARTING);
	return flow_web()->config.memory_mib;
}

static void restart_comes_first(void)
{
	CU_ASSERT_EQUAL(memory_after_restart(2048), 2048);
	CU_ASSERT_EQUAL(memory_after_restart(65536), 1024);
	CU_ASSERT_EQUAL(flow_web()->pending.set, CORE_SET_MEMORY);
}

static int set_medium(uint8_t role, const char *path)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_VM_MEDIA, "web");

	cmd->tagged = true;
	cmd->vm.disk_count = 1;
	if (!role && flow_web()->config.disk_count > 1)
		memcpy(cmd->text, flow_web()->config.disks[1].path, CORE_PATH_MAX);
	memcpy(cmd->volume_names[0], "data", 5);
	cmd->vm.disks[0] =
		(struct core_disk){ .role = role,
				    .readonly = role != CORE_DISK_NVRAM,
				    .size_bytes = role == CORE_DISK_NVRAM ? 1 << 20 : 0 };
	memcpy(cmd->vm.disks[0].path, path, strlen(path) + 1);
	return flow_apply(cmd);
}

static void cd_waits_for_a_planned_start(void)
{
	static uint8_t bytes[1 << 18];
	uint64_t digest;

	flow_cluster();
	digest = core_config_digest(&st);
	CU_ASSERT(!set_medium(CORE_DISK_CDROM, "a.iso") && core_config_digest(&st) != digest);
	CU_ASSERT(!set_memory(0) && core_config_digest(&st) == digest);
	CU_ASSERT_EQUAL(set_medium(CORE_DISK_CDROM, "web.img"), -EBUSY);
	CU_ASSERT(!set_medium(CORE_DISK_CDROM, "a.iso"));
	run(CORE_CMD_VM_MIGRATE);
	flow_lose(flow_web()->node);
	flow_settle(0);
	CU_ASSERT(!core_snapshot_decode(&st, bytes,
					(size_t)core_snapshot_encode(&st, bytes, sizeof(bytes))));
	CU_ASSERT(flow_web()->state == CORE_VM_RUNNING && flow_web()->config.disk_count == 1);
	flow_exit(flow_web(), CORE_EXIT_RESET);
	flow_settle(0);
	CU_ASSERT_STRING_EQUAL(flow_web()->config.disks[1].path, "a.iso");
	CU_ASSERT(!set_medium(CORE_DISK_CDROM, "b.iso"));
	flow_exit(flow_web(), CORE_EXIT_RESET);
	CU_ASSERT_FATAL(flow_effect(CORE_FX_DISK_DELETE, 0) && !flow_effect(CORE_FX_VM_START, 0));
	CU_ASSERT_EQUAL(flow_effect(CORE_FX_DISK_DELETE, 0)->flags, CORE_FLAG_KEEP);
	flow_settle(0);
	CU_ASSERT(flow_web()->state == CORE_VM_RUNNING && flow_web()->config.disk_count == 2);
	CU_ASSERT_STRING_EQUAL(flow_web()->config.disks[1].path, "b.iso");
	CU_ASSERT(!set_medium(CORE_DISK_CDROM, "") && flow_web()->pending.media);
	CU_ASSERT(!set_medium(CORE_DISK_CDROM, "b.iso") && !flow_web()->pending.media);
}

static void seed_replace(const char *path, bool old_file_kept)
{
	static uint8_t bytes[1 << 18];

	CU_ASSERT(!set_medium(CORE_DISK_PLAIN, path));
	CU_ASSERT(!core_snapshot_decode(&st, bytes,
					(size_t)core_snapshot_encode(&st, bytes, sizeof(bytes))));
	flow_exit(flow_web(), CORE_EXIT_RESET);
	CU_ASSERT_FATAL(flow_effect(CORE_FX_DISK_DELETE, 0) && !flow_effect(CORE_FX_VM_START, 0));
	CU_ASSERT_EQUAL(flow_effect(CORE_FX_DISK_DELETE, 0)->flags == CORE_FLAG_KEEP,
			old_file_kept);
	flow_settle(0);
	CU_ASSERT(flow_web()->state == CORE_VM_RUNNING && flow_web()->config.disk_count == 2);
	CU_ASSERT_STRING_EQUAL(flow_web()->config.disks[1].path, path);
}

static void only_own_seeds_are_deleted(void)
{
	flow_cluster();
	CU_ASSERT(!set_medium(CORE_DISK_PLAIN, "mine.img"));
	flow_exit(flow_web(), CORE_EXIT_RESET);
	flow_settle(0);
	seed_replace("web-seed-1.img", true);
	seed_replace("web-seed-2.img", false);
}

static void taken_cd_is_discarded(void)
{
	static char why[32768];

	flow_cluster();
	CU_ASSERT(!set_medium(CORE_DISK_CDROM, "other"));
	CU_ASSERT_PTR_NOT_NULL(flow_create(flow_vm_cmd("other", 256)));
	flow_exit(flow_web(), CORE_EXIT_RESET);
	CU_ASSERT(flow_web()->state == CORE_VM_STARTING && flow_web()->config.disk_count == 1);
	core_why(&st, CORE_OBJECT_VM, "web", why, sizeof(why));
	CU_ASSERT(!flow_web()->pending.media && strstr(why, "other"));
}

static void start_waits_for_uefi(void)
{
	struct core_command *cmd;

	flow_cluster();
	CU_ASSERT_EQUAL(set_medium(CORE_DISK_NVRAM, "web.nvram"), -EINVAL);
	cmd = flow_cmd(CORE_CMD_VM_MACHINE, "");
	memcpy(cmd->vm.name, "web", 4);
	cmd->machine = CORE_SET_KERNEL;
	CU_ASSERT(!flow_apply(cmd) && !set_medium(CORE_DISK_NVRAM, "web.nvram"));
	run(CORE_CMD_VM_STOP);
	CU_ASSERT(!flow_apply(flow_cmd(CORE_CMD_VM_START, "web")) &&
		  !flow_effect(CORE_FX_VM_START, 0));
	flow_settle(0);
	CU_ASSERT(flow_web()->state == CORE_VM_RUNNING && core_vm_nvram(&flow_web()->config));
}

static void migration_task_covers_cleanup(void)
{
	for (unsigned source_lost = 0; source_lost < 2; source_lost++) {
		uint8_t source;
		uint64_t task;

		flow_cluster();
		source = flow_web()->node;
		CU_ASSERT(!flow_apply(flow_cmd(CORE_CMD_VM_MIGRATE, "web")));
		task = ans.job;
		flow_answer(CORE_FX_VM_INCOMING, 0, CL_DONE, 0);
		flow_answer(CORE_FX_VM_AWAIT, 0, CL_DONE, 0);
		flow_answer(CORE_FX_VM_RESUME, 0, CL_DONE, 0);
		CU_ASSERT(flow_web()->state == CORE_VM_RUNNING && flow_web()->node != source);
		CU_ASSERT_EQUAL(core_job_find(&st, task)->state, CORE_JOB_RUNNING);
		if (source_lost)
			flow_members(7 & ~CORE_NODE_BIT(source), 7);
		else
			flow_settle(0);
		CU_ASSERT_EQUAL(core_job_find(&st, task)->state, CORE_JOB_DONE);
	}
}

/* By its type, or by a placeholder in its syntax. */
static bool names_an_object(const struct core_field *f)
{
	static const char *const placeholders[] = { "VM",     "NODE",	"VOLUME", "TARGET",
						    "SWITCH", "BRIDGE", "NIC",	  "POOL",
						    "ACL",    "TAG",	"GROUP",  "OURS" };
	bool named = f->type == CORE_FIELD_NAME || f->type == CORE_FIELD_INTERFACE ||
		     f->type == CORE_FIELD_TAGS;

	for (unsigned i = 0; f->syntax && i < CL_ARRAY_LEN(placeholders); i++)
		named |= core_field_is_text(f) && strstr(f->syntax, placeholders[i]);
	/* A region is the S3 server's, and a row without a label is in no form. */
	return named && f->label[0] && strcmp(f->key, "region") != 0;
}

static void objects_are_picked(void)
{
	unsigned picked = 0;

	for (enum core_scope scope = 0; scope <= CORE_SCOPE_PROTECT; scope++)
		for (const struct core_field *f = core_fields(scope); f->tag; f++) {
			if (!names_an_object(f))
				continue;
			if (!f->control)
				printf("%s names an object, and needs a .control\n", f->key);
			CU_ASSERT_PTR_NOT_NULL(f->control);
			picked++;
		}
	CU_ASSERT(picked >= 15);
}

UNIT_MAIN("VM settings", { "a CD change waits for a planned start", cd_waits_for_a_planned_start },
	  { "a replaced seed is deleted only if Holdfast wrote it", only_own_seeds_are_deleted },
	  { "a CD that another VM has taken is discarded", taken_cd_is_discarded },
	  { "the start waits for the UEFI variables", start_waits_for_uefi },
	  { "settings can be changed once a migration's task has ended",
	    migration_task_covers_cleanup },
	  { "every row is stored, hashed, and written and read as JSON", every_row },
	  { "other encodings are refused", one_encoding }, { "text as people type it", typed_text },
	  { "a change stays pending while the guest exists", pending_until_cold },
	  { "policy settings are pending too", policy_pending_until_cold },
	  { "no object's name is a bare text field in the console", objects_are_picked },
	  { "a change that fits no node does not block a restart", restart_comes_first })
