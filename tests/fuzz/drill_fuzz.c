/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a drill reads from its guests: a line of the serial port, and a disk.  The input is also
 * XORed over a sound disk, which must pass exactly if nothing of its stamps has changed.
 *
 * fuzz-sources: drill/stamps/check.c drill/stamps/disk.c drill/stamps/stamp.c
 * fuzz-sources: common/cl_file.c common/cl_types.c common/cl_wire.c
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "drill/stamps/disk.h"

#define SLOTS  16u
#define STAMPS 12u

static uint8_t sound[STAMP_SUPER_BYTES + SLOTS * STAMP_BYTES], changed[sizeof(sound)];

static struct check_ack sound_make(void)
{
	struct stamp stamp = { .generation = 1 };

	stamp_super_encode(&(struct stamp_super){ .slots = SLOTS }, sound);
	for (stamp.seq = 1; stamp.seq <= STAMPS; stamp.seq++) {
		uint8_t *block = sound + stamp_slot_offset(stamp.seq - 1);

		stamp_encode(&stamp, block);
		stamp.prev_hash = stamp_hash(block);
	}
	return (struct check_ack){ .seq = STAMPS, .hash = stamp.prev_hash };
}

static bool passes(const struct check_ack *ack)
{
	static struct check_result result;
	CL_CLEANUP_CLOSE int fd = cl_memory_file(changed, sizeof(changed));
	struct stamp_disk disk;
	char path[64];
	bool passed;

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	passed = stamp_disk_read(path, 0, ack->seq, &disk) == 0 &&
		 check_run(&(struct check_input){ .slots = disk.slots,
						  .slots_count = disk.slots_count,
						  .disk_id = disk.super.disk_id,
						  .acks = ack,
						  .acks_count = 1 },
			   &result);
	free(disk.slots);
	return passed;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *line = strndup((const char *)data, size);
	const struct check_ack newest = sound_make();
	struct check_ack ack;
	uint64_t generation;

	if (stamp_ack_parse(line, &ack, &generation) && !strpbrk(line, "\r\n"))
		abort();
	free(line);
	memcpy(changed, sound, sizeof(sound));
	for (size_t i = 0; i + 2 < size; i += 3)
		changed[(data[i] << 8 | data[i + 1]) % sizeof(changed)] ^= data[i + 2];
	if (passes(&newest) ? memcmp(changed + STAMP_SUPER_BYTES, sound + STAMP_SUPER_BYTES,
				     (size_t)STAMPS * STAMP_BYTES) != 0
			    : memcmp(changed, sound, sizeof(sound)) == 0)
		abort();
	return 0;
}
