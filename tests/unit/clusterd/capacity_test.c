/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The core at each of its limits and one past it, and the pools and caches behind the limits. */
#include <errno.h>
#include <stdio.h>

#include "clusterd/core/capacity/idle.h"
#include "tests/unit/clusterd/core_flow.h"
#include "tests/unit/unit.h"

static struct core_state other;
static uint8_t bytes[16u << 20], again[sizeof(bytes)];

static bool refused(int err, int wanted, const char *limit)
{
	return err == -wanted && strstr(ans.text, limit);
}

/* A VM whose disks exist, with paths and MACs that name the VM. */
static struct core_command *vm_command(unsigned number, unsigned disks, unsigned nics)
{
	struct core_command *cmd = flow_vm_cmd("", 1);

	(void)snprintf(cmd->vm.name, sizeof(cmd->vm.name), "vm%05u", number);
	cmd->vm.disk_count = (uint8_t)disks;
	cmd->vm.net_count = (uint8_t)nics;
	cmd->vm.disks[0].size_bytes = 0;
	cmd->adopt = true;
	for (unsigned i = 0; i < disks; i++) {
		memcpy(cmd->volume_names[i], "data", 5);
		(void)snprintf(cmd->vm.disks[i].path, CORE_PATH_MAX, "vm%05u/%u", number, i);
	}
	for (unsigned i = 0; i < nics; i++)
		cmd->vm.nets[i] = (struct core_net){ .network = "br0",
						     .mac = { 2, 0, 0, (uint8_t)(number >> 8),
							      (uint8_t)number, (uint8_t)i } };
	return cmd;
}

static void batch_add(const struct core_command *cmd)
{
	uint8_t *at = st.batch.bytes + st.batch.len_bytes;
	long len = core_command_encode(cmd, at + 2, UINT16_MAX);

	at[0] = (uint8_t)len;
	at[1] = (uint8_t)(len >> 8);
	st.batch.len_bytes += 2 + (uint32_t)len;
}

static int batch_apply(void)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_BATCH_APPLY, "");

	st.batch.id = cmd->batch = 1;
	cmd->offset = st.batch.len_bytes;
	return flow_apply(cmd);
}

static int vms_import(unsigned first, unsigned count, unsigned disks)
{
	for (unsigned i = first; i < first + count; i++)
		batch_add(vm_command(i, disks, 1));
	return batch_apply();
}

/* The state survives a snapshot and a copy, and the copy shares nothing with its source. */
static void round_trip(void)
{
	long len = core_snapshot_encode(&st, bytes, sizeof(bytes));
	uint64_t digest = core_config_digest(&st);

	CU_ASSERT_PTR_NULL(core_idle_stale(&st));
	CU_ASSERT_FATAL(len > 0 && !core_snapshot_decode(&other, bytes, (size_t)len));
	CU_ASSERT(!memcmp(other.pools.used, st.pools.used, sizeof(st.pools.used)));
	core_state_copy(&st, &other);
	memset(other.pools.disks, 0, other.pools.used[CORE_POOL_DISKS] * sizeof(struct core_disk));
	CU_ASSERT(core_snapshot_encode(&st, again, sizeof(again)) == len);
	CU_ASSERT(!memcmp(bytes, again, (size_t)len) && core_config_digest(&st) == digest);
}

static void vms(void)
{
	struct core_command *cmd;

	flow_cluster();
	CU_ASSERT(refused(vms_import(0, 8000, 1), ENOSPC, "8000 VMs per cluster"));
	CU_ASSERT(st.vm_count == 1 && !vms_import(0, 7998, 1));
	cmd = vm_command(5, 1, 0);
	cmd->vm.name[0] = 'x';
	batch_add(cmd);
	CU_ASSERT(refused(batch_apply(), EBUSY, "vm00005"));
	cmd = vm_command(6, 0, 1);
	cmd->vm.name[0] = 'x';
	batch_add(cmd);
	CU_ASSERT(refused(batch_apply(), EEXIST, "vm00006"));
	CU_ASSERT(!flow_apply(vm_command(9000, 1, 1)));
	CU_ASSERT(refused(flow_apply(vm_command(9001, 1, 1)), ENOSPC, "8000 VMs per cluster"));
	CU_ASSERT(!flow_apply(flow_cmd(CORE_CMD_VM_DELETE, "vm00100")));
	flow_settle(0);
	CU_ASSERT(!flow_apply(vm_command(9001, 1, 1)));
	CU_ASSERT_EQUAL(core_busy_next(&st, 0), 8000);
	round_trip();
}

static void vms_of_a_node(void)
{
	flow_cluster();
	CU_ASSERT(!vms_import(0, 1025, 1));
	for (unsigned i = 1; i <= 1025; i++) {
		struct core_command *cmd = flow_cmd(CORE_CMD_VM_START, st.vms[i].config.name);

		memcpy(cmd->target, "n3", 3);
		CU_ASSERT(i <= 1024 ? !flow_apply(cmd) : refused(flow_apply(cmd), ENOMEM, "1024"));
		flow_settle(0);
	}
	flow_lose(3);
	while (st.effect_count)
		flow_settle(0);
	for (unsigned i = 1; i <= 1024; i++)
		CU_ASSERT(st.vms[i].state == CORE_VM_RUNNING && st.vms[i].node != 3);
	round_trip();
}

static void devices(void)
{
	flow_cluster();
	CU_ASSERT(refused(flow_apply(vm_command(0, 65, 1)), EINVAL, "64 disks per VM"));
	CU_ASSERT(!flow_apply(vm_command(0, 64, 16)));
	CU_ASSERT(refused(flow_apply(flow_cmd(CORE_CMD_VM_START, "vm00000")), EINVAL, "8 disks"));
	CU_ASSERT(!vms_import(1, 1022, 64) && !flow_apply(vm_command(2000, 63, 1)));
	CU_ASSERT(refused(flow_apply(vm_command(2001, 1, 1)), ENOSPC, "65536 disks per cluster"));
	round_trip();
}

static int volume_add(unsigned number)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_VOLUME_ADD, "");

	(void)snprintf(cmd->name, sizeof(cmd->name), "v%u", number);
	(void)snprintf(cmd->lun, sizeof(cmd->lun), "naa.2%u", number);
	return flow_apply(cmd);
}

static void volumes(void)
{
	flow_cluster();
	for (unsigned i = 1; i < 256; i++) {
		if (i == 16) {
			st.level = CORE_LEVEL_R2;
			CU_ASSERT(refused(volume_add(i), ENOSPC, "16 volumes per cluster"));
			st.level = CORE_LEVEL;
		}
		CU_ASSERT(!volume_add(i));
		flow_settle(0);
	}
	CU_ASSERT(refused(volume_add(256), ENOSPC, "256 volumes per cluster"));
	flow_lose(1);
	while (st.effect_count)
		flow_settle(0);
	for (unsigned i = 0; i < 256; i++)
		CU_ASSERT(st.volumes[i].state == CORE_VOLUME_ACTIVE && st.volumes[i].owner != 1);
	round_trip();
}

static struct core_command *resource_command(unsigned number)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_SERVICE_ADD, "");
	struct core_service_config *s = &cmd->service;

	*s = (struct core_service_config){ .agent = "systemd:a" };
	(void)snprintf(s->name, sizeof(s->name), "r%u", number);
	s->start_ms = s->stop_ms = s->monitor_ms = s->every_ms = 20000;
	return cmd;
}

static void resources(void)
{
	unsigned on_first = 0;

	flow_cluster();
	for (unsigned i = 0; i < 1024; i++)
		batch_add(resource_command(i));
	CU_ASSERT(!batch_apply());
	CU_ASSERT(
		refused(flow_apply(resource_command(1024)), ENOSPC, "1024 resources per cluster"));
	while (st.effect_count)
		flow_settle(0);
	for (unsigned i = 0; i < 1024; i++) {
		CU_ASSERT_EQUAL(st.services[i].state, CORE_SERVICE_RUNNING);
		on_first += st.services[i].at == 1;
	}
	CU_ASSERT_EQUAL(on_first, 342);
	round_trip();
}

static void released_limits(void)
{
	flow_cluster();
	st.level = CORE_LEVEL_R2;
	CU_ASSERT(!vms_import(0, 1023, 1));
	CU_ASSERT(refused(flow_apply(vm_command(2000, 1, 1)), ENOSPC, "1024 VMs per cluster"));
	for (unsigned i = 0; i < 65; i++)
		batch_add(resource_command(i));
	CU_ASSERT(refused(batch_apply(), ENOSPC, "64 resources per cluster"));
}

static bool has_own_devices(const struct core_vm_config *vm)
{
	bool own = true;

	for (uint8_t i = 0; i < vm->disk_count; i++)
		own &= !strncmp(vm->disks[i].path, vm->name, strlen(vm->name));
	for (uint8_t i = 0; i < vm->net_count; i++)
		own &= vm->nets[i].mac[4] == vm->name[6] - '0' && vm->nets[i].mac[5] == i;
	return own;
}

static void slices_move(void)
{
	static const uint8_t kinds[] = { CORE_CMD_VM_CREATE,	    CORE_CMD_VM_DELETE,
					 CORE_CMD_DISK_ADD,	    CORE_CMD_DISK_REMOVE,
					 CORE_CMD_VM_MACHINE,	    CORE_CMD_CHECKPOINT_CREATE,
					 CORE_CMD_CHECKPOINT_DELETE };
	unsigned accepted = 0;

	flow_cluster();
	for (uint32_t step = 0; step < 1500; step++) {
		uint64_t dice = cl_hash64(1, &step, sizeof(step)) >> 8;
		struct core_command *cmd = vm_command(dice % 10, 1, dice / 10 % 17);
		unsigned kind = dice / 1000 % CL_ARRAY_LEN(kinds);

		cmd->kind = kinds[kind];
		cmd->machine = CORE_SET_NETS;
		cmd->target[0] = 'c';
		cmd->vm.disks[0].path[8] = (char)('0' + dice / 10000 % 4);
		memcpy(cmd->name, cmd->vm.name, sizeof(cmd->name));
		memcpy(cmd->disk, cmd->vm.disks[0].path, CORE_PATH_MAX);
		core_command_mean(&st, cmd);
		accepted |= flow_apply(cmd) ? 0 : 1u << kind;
		flow_settle(0);
		for (uint16_t i = 0; i < st.vm_count; i++)
			CU_ASSERT_FATAL(has_own_devices(&st.vms[i].config));
		if (step % 100 == 0)
			round_trip();
	}
	CU_ASSERT_EQUAL(accepted, (1u << CL_ARRAY_LEN(kinds)) - 1);
}

static size_t cause_bytes_kept(uint32_t level)
{
	flow_cluster();
	st.level = level;
	for (size_t i = 0; i < 500; i += 2)
		memcpy(st.vms[0].cause.text + i, "ä", 3);
	CU_ASSERT(!core_snapshot_decode(&other, bytes,
					(size_t)core_snapshot_encode(&st, bytes, sizeof(bytes))));
	return strlen(other.vms[0].cause.text);
}

static void long_causes(void)
{
	CU_ASSERT_EQUAL(cause_bytes_kept(CORE_LEVEL_R3), 500);
	CU_ASSERT_EQUAL(cause_bytes_kept(CORE_LEVEL_R2), 190); /* whole characters only */
}

UNIT_MAIN("capacity", { "VMs", vms }, { "VMs of a node", vms_of_a_node }, { "devices", devices },
	  { "volumes", volumes }, { "resources", resources },
	  { "the released limits", released_limits }, { "slices move", slices_move },
	  { "long causes", long_causes })
