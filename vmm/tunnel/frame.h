/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What two tunnels say to each other on one connection: a greeting, then frames (docs/formats/migration.md, "Between tunnels").
 * No I/O.  What comes in is hostile: -EBADMSG.
 */
#ifndef VMM_TUNNEL_FRAME_H
#define VMM_TUNNEL_FRAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define VMM_STREAMS_MAX	     8u
#define VMM_GREETING_BYTES   8u
#define VMM_FRAME_HEAD_BYTES 8u
#define VMM_FRAME_BYTES	     (256u << 10) /* of the vmm's stream in one frame, at most */

enum vmm_page_mode {
	VMM_PAGES_IN_STREAM,
	VMM_PAGES_ENCRYPTED, /* on count more connections (pages.h), with the indexes from count on */
	VMM_PAGES_CLEAR,
};

struct vmm_greeting {
	uint8_t index, count; /* this connection among all */
	uint8_t mode;	      /* enum vmm_page_mode */
};

struct vmm_frame {
	uint32_t plain_bytes; /* 1 to VMM_FRAME_BYTES */
	uint32_t wire_bytes;  /* that follow the head; fewer than plain_bytes: an LZ4 block */
};

unsigned vmm_greeting_connections(struct vmm_greeting g);
void vmm_greeting_encode(struct vmm_greeting g, uint8_t out[VMM_GREETING_BYTES]);
int vmm_greeting_decode(struct vmm_greeting *ret, const uint8_t in[VMM_GREETING_BYTES]);
void vmm_frame_encode(struct vmm_frame f, uint8_t out[VMM_FRAME_HEAD_BYTES]);
int vmm_frame_decode(struct vmm_frame *ret, const uint8_t in[VMM_FRAME_HEAD_BYTES]);

/* out has room for plain_bytes.  Returns the block's length, or plain_bytes if it would not be shorter: then out is of no use. */
uint32_t vmm_frame_compress(const uint8_t *plain, uint32_t plain_bytes, uint8_t *out);
/* out has room for f.plain_bytes. */
int vmm_frame_expand(struct vmm_frame f, const uint8_t *wire, uint8_t *out);

/* Running means, by which a sender knows whether compressing a frame takes less time than it saves.  All zeros at first. */
struct vmm_payoff {
	uint64_t send_ns, compress_ns; /* for each KiB */
	uint64_t saved;		       /* of 1024 bytes */
	unsigned skipped;	       /* frames since one was compressed */
	bool known;
};

/* Also true now and then when it does not pay: memory and the link change. */
bool vmm_payoff_compress(struct vmm_payoff *p);
void vmm_payoff_compressed(struct vmm_payoff *p, struct vmm_frame f, uint64_t took_ns);
void vmm_payoff_sent(struct vmm_payoff *p, struct vmm_frame f, uint64_t took_ns);

#endif
