/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vmm/tunnel/frame_lz4.c: what tunnels say to each other, and when compressing pays. */
#include "vmm/tunnel/frame.h"

#include <errno.h>
#include <string.h>

#include "tests/unit/unit.h"

static int greeting(uint8_t index, uint8_t count)
{
	uint8_t bytes[VMM_GREETING_BYTES];
	struct vmm_greeting g;

	vmm_greeting_encode((struct vmm_greeting){ index, count, VMM_PAGES_IN_STREAM }, bytes);
	return vmm_greeting_decode(&g, bytes);
}

static int frame(uint32_t plain_bytes, uint32_t wire_bytes)
{
	uint8_t bytes[VMM_FRAME_HEAD_BYTES];
	struct vmm_frame f;

	vmm_frame_encode((struct vmm_frame){ plain_bytes, wire_bytes }, bytes);
	return vmm_frame_decode(&f, bytes);
}

static void bounds(void)
{
	struct vmm_greeting g;

	CU_ASSERT_EQUAL(greeting(7, 8), 0);
	CU_ASSERT_EQUAL(greeting(8, 8), -EBADMSG);
	CU_ASSERT_EQUAL(greeting(0, 9), -EBADMSG);
	CU_ASSERT_EQUAL(greeting(0, 0), -EBADMSG);
	CU_ASSERT_EQUAL(vmm_greeting_decode(&g, (const uint8_t *)"HFVMSTR\n"), -EBADMSG);
	CU_ASSERT_EQUAL(vmm_greeting_decode(&g, (const uint8_t *)"HFTN\1\2\17\10"), 0);
	CU_ASSERT_EQUAL(vmm_greeting_decode(&g, (const uint8_t *)"HFTN\1\1\20\10"), -EBADMSG);
	CU_ASSERT_EQUAL(vmm_greeting_decode(&g, (const uint8_t *)"HFTN\1\3\0\1"), -EBADMSG);
	CU_ASSERT_EQUAL(frame(VMM_FRAME_BYTES, VMM_FRAME_BYTES), 0);
	CU_ASSERT_EQUAL(frame(VMM_FRAME_BYTES + 1, 1), -EBADMSG);
	CU_ASSERT_EQUAL(frame(10, 11), -EBADMSG);
	CU_ASSERT_EQUAL(frame(10, 0), -EBADMSG);
}

static void a_block_has_the_length_that_its_head_says(void)
{
	static uint8_t plain[4096], wire[4096], back[4097];
	struct vmm_frame f = { sizeof(plain), 0 };

	memset(plain, 'x', sizeof(plain));
	f.wire_bytes = vmm_frame_compress(plain, f.plain_bytes, wire);
	CU_ASSERT(f.wire_bytes < 100);
	CU_ASSERT_EQUAL(vmm_frame_expand(f, wire, back), 0);
	CU_ASSERT_EQUAL(memcmp(plain, back, sizeof(plain)), 0);
	CU_ASSERT_EQUAL(vmm_frame_expand((struct vmm_frame){ 4095, f.wire_bytes }, wire, back), -EBADMSG);
	CU_ASSERT_EQUAL(vmm_frame_expand((struct vmm_frame){ 4097, f.wire_bytes }, wire, back), -EBADMSG);
	CU_ASSERT_EQUAL(vmm_frame_compress((const uint8_t *)"a", 1, wire), 1);
}

/* Of 320 frames, how many are compressed: at 2 ns a byte, to that many bytes, on a link that takes link_ns a byte. */
static unsigned compressed(struct vmm_payoff *p, uint32_t to_bytes, uint64_t link_ns)
{
	unsigned n = 0;

	for (unsigned i = 0; i < 320; i++) {
		struct vmm_frame f = { VMM_FRAME_BYTES, VMM_FRAME_BYTES };

		if (vmm_payoff_compress(p)) {
			f.wire_bytes = to_bytes;
			vmm_payoff_compressed(p, f, 2 * VMM_FRAME_BYTES);
			n++;
		}
		vmm_payoff_sent(p, f, f.wire_bytes * link_ns);
	}
	return n;
}

static void only_while_it_pays(void)
{
	struct vmm_payoff p = { 0 };

	CU_ASSERT(compressed(&p, VMM_FRAME_BYTES / 2, 1) < 20);
	CU_ASSERT(compressed(&p, VMM_FRAME_BYTES / 2, 8) > 300);
	CU_ASSERT(compressed(&p, VMM_FRAME_BYTES, 8) < 20);
	CU_ASSERT(compressed(&p, VMM_FRAME_BYTES / 4, 8) > 200);
}

UNIT_MAIN("tunnel frames", { "bounds", bounds }, { "a block has the length that its head says", a_block_has_the_length_that_its_head_says },
	  { "only while it pays", only_while_it_pays })
