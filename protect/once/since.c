/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See since.h. */
#include "protect/once/since.h"

/* Leaves the space of any epoch below PR_ID_MASK. */
static uint64_t origin_of(const json_t *point, uint64_t basis)
{
	uint64_t hash = basis;
	const json_t *disk;

	for (size_t i = 0; (disk = pr_disk_at(point, i)); i++) {
		const uint64_t facts[] = { pr_number(disk, "key"), pr_number(disk, "image"),
					   pr_number(disk, "size") };

		hash = pr_hash(hash, facts, sizeof(facts));
	}
	return 1 + hash % (PR_ID_MASK - UINT32_MAX);
}

uint64_t pr_since_encode(const json_t *point)
{
	const struct pr_position position = pr_position_read(pr_get(point, "position"));

	return origin_of(point, position.basis) +
	       (position.epoch <= UINT32_MAX ? position.epoch : 0);
}

bool pr_since_decode(json_t *point, uint64_t basis, uint64_t since)
{
	struct pr_position position = { .basis = basis, .epoch = since - origin_of(point, basis) };
	const json_t *disk;

	if (!position.epoch || position.epoch > UINT32_MAX)
		return false;
	/* The keys are the same, so the exports have the read-only disks. */
	for (size_t i = 0; (disk = pr_disk_at(point, i)); i++)
		position.constants += pr_disk_is_constant(disk) ? pr_number(disk, "key") : 0;
	json_object_set_new(point, "position", pr_position_json(&position));
	return true;
}
