/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the lab's checker on guests' disks.  Only a running VM's own node may read its disk. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/drill/drill.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "drill/stamps/disk.h"

json_t *cd_drill_disks_resolve(const struct core_state *st, const json_t *disks)
{
	json_t *copy = json_array();
	const json_t *disk;

	for (size_t i = 0; (disk = json_array_get(disks, i)); i++) {
		const struct core_vm *vm = core_vm_find(st, cd_field_text(disk, "name"), NULL);
		json_t *entry = json_is_object(disk) ? json_deep_copy(disk) : json_object();
		char path[CD_PATH_MAX] = "";

		if (vm && vm->drill && vm->config.disks[0].volume < st->volume_count)
			cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/%s",
				st->volumes[vm->config.disks[0].volume].name,
				vm->config.disks[0].path);
		json_object_set_new(entry, "path", json_string(path));
		json_array_append_new(copy, entry);
	}
	return copy;
}

/* A missing stamp breaks the chain too, so a gap is looked for before a fork. */
static enum core_finding worst_finding(const struct check_result *result, enum check_kind *ret_kind)
{
	static const struct {
		enum check_kind kind;
		enum core_finding finding;
	} order[CHECK_KINDS] = {
		{ CHECK_GAP, CORE_FOUND_WRITES_LOST },
		{ CHECK_ACK_LOST, CORE_FOUND_WRITES_LOST },
		{ CHECK_BLOCK, CORE_FOUND_DATA_CHANGED },
		{ CHECK_SLOT, CORE_FOUND_DATA_CHANGED },
		{ CHECK_DISK, CORE_FOUND_DATA_CHANGED },
		{ CHECK_CHAIN, CORE_FOUND_TWO_WRITERS },
		{ CHECK_GENERATION, CORE_FOUND_TWO_WRITERS },
		/* With a whole chain, a successor has found the stamp missing and written its own.
		 */
		{ CHECK_ACK_CHANGED, CORE_FOUND_WRITES_LOST },
		{ CHECK_READ_BACK, CORE_FOUND_DATA_CHANGED },
		{ CHECK_BOOT, CORE_FOUND_GUEST_RESTARTED },
		{ CHECK_RAM, CORE_FOUND_MEMORY_CHANGED },
		{ CHECK_CLOCK, CORE_FOUND_MEMORY_CHANGED },
		{ CHECK_IO_ERROR, CORE_FOUND_IO_ERROR },
	};

	for (unsigned i = 0; i < CHECK_KINDS; i++)
		if (result->counts[order[i].kind]) {
			*ret_kind = order[i].kind;
			return order[i].finding;
		}
	return CORE_FOUND_NONE;
}

static json_t *verdict_json(const struct check_result *result)
{
	enum check_kind kind = CHECK_BLOCK;
	const enum core_finding finding = worst_finding(result, &kind);

	return json_pack("{s:i s:I s:o}", "finding", finding, "last", (json_int_t)result->last_seq,
			 "text",
			 finding ? json_sprintf("%s (%llu times, first at write %llu)",
						check_kind_text(kind),
						(unsigned long long)result->counts[kind],
						(unsigned long long)result->first[kind].seq)
				 : json_string(""));
}

json_t *cd_drill_disk_check(const json_t *request)
{
	const json_t *list = json_object_get(request, "acks");
	const size_t count = json_array_size(list);
	struct check_ack *acks = calloc(count + 1, sizeof(*acks));
	struct check_result result;
	struct stamp_disk disk = { 0 };
	uint64_t newest = 0;
	int rc;

	if (!acks)
		abort();
	for (size_t i = 0; i < count; i++) {
		acks[i].seq = cd_field_count(json_array_get(list, i), "seq");
		acks[i].hash = strtoull(cd_field_text(json_array_get(list, i), "hash"), NULL, 16);
		newest = acks[i].seq > newest ? acks[i].seq : newest;
	}
	rc = newest ? stamp_disk_read(cd_field_text(request, "path"),
				      cd_field_count(request, "from"), newest, &disk)
		    : -ENOMSG;
	if (rc == 0)
		(void)check_run(&(struct check_input){ .slots = disk.slots,
						       .slots_count = disk.slots_count,
						       .from_seq = disk.from_seq,
						       .disk_id = disk.super.disk_id,
						       .acks = acks,
						       .acks_count = count },
				&result);
	free(disk.slots);
	free(acks);
	if (rc == 0)
		return verdict_json(&result);
	return json_pack("{s:i s:s}", "finding",
			 rc == -ENODATA	  ? CORE_FOUND_WRITES_LOST
			 : rc == -EBADMSG ? CORE_FOUND_DATA_CHANGED
					  : CORE_FOUND_UNREADABLE,
			 "text", strerror(-rc));
}

json_t *cd_drill_disks_check(const json_t *disks)
{
	json_t *verdicts = json_array();

	for (size_t i = 0; i < json_array_size(disks); i++)
		json_array_append_new(verdicts, cd_drill_disk_check(json_array_get(disks, i)));
	return json_pack("{s:b s:o}", "ok", 1, "verdicts", verdicts);
}
