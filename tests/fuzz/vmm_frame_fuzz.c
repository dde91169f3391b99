/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What another node's tunnel sends: a greeting, then frames.
 *
 * fuzz-sources: vmm/tunnel/frame_lz4.c common/cl_wire.c
 * fuzz-flags: -llz4
 */
#include "vmm/tunnel/frame.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct vmm_greeting g;
	struct vmm_frame f;
	size_t at = VMM_GREETING_BYTES;

	if (len >= at && vmm_greeting_decode(&g, data) == 0 && (g.count > VMM_STREAMS_MAX || g.index >= (g.mode ? 2 : 1) * g.count))
		abort();
	while (at + VMM_FRAME_HEAD_BYTES <= len && vmm_frame_decode(&f, data + at) == 0) {
		uint8_t *out;

		at += VMM_FRAME_HEAD_BYTES;
		if (f.plain_bytes > VMM_FRAME_BYTES)
			abort();
		if (f.wire_bytes > len - at)
			break;
		out = malloc(f.plain_bytes);
		(void)vmm_frame_expand(f, data + at, out);
		free(out);
		at += f.wire_bytes;
	}
	return 0;
}
