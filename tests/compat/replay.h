/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * RELEASE/log.xz: log entries as a release applied them. record_log.c writes the file and
 * replay_test.c reads it. Each record is this header, little-endian, and then len_bytes of data.
 */
#ifndef TESTS_COMPAT_REPLAY_H
#define TESTS_COMPAT_REPLAY_H

#include <stdint.h>

#define REPLAY_DATA_MAX (4u << 20)

struct replay_record {
	uint64_t seq; /* of the entry; 0: the data is a snapshot, which replaces the state */
	uint32_t len_bytes;
	uint32_t state_crc; /* CRC-32C of the snapshot of the state after this record */
	int32_t err;	    /* the entry's answer */
	uint32_t reserved;
};

#endif
