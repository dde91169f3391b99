/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The connection between two sites: records in a zstd stream in mutual TLS. Writes block. */
#ifndef PROTECT_LINK_H
#define PROTECT_LINK_H

#include "protect/worker/worker.h"

#define PR_PORT	    7404u
#define PR_VERSION  1
#define PR_REPLY_MS 300000u /* a receiver may have to read a long journal first */

/* Of a waiting vmm's replies that may be on their way. */
#define PR_MEMORY_REPLY_BYTES 2048u

struct pr_link;

/* peer: its settings. Tries each of its addresses, beginning with one that `spread` selects. */
int pr_link_connect(const json_t *peer, uint64_t spread, struct pr_link **ret_link);
size_t pr_link_addresses(const json_t *peer);
/* The caller checks pr_link_is() before it reads. */
int pr_link_accept(int fd, struct pr_link **ret_link);
bool pr_link_is(const struct pr_link *link, const json_t *peer);
int pr_link_fd(const struct pr_link *link);
uint64_t pr_link_sent(const struct pr_link *link);
int pr_link_send(struct pr_link *link, const struct cl_record *record);
int pr_link_flush(struct pr_link *link);
/* Takes over json, and flushes. */
int pr_link_say(struct pr_link *link, uint16_t kind, json_t *json);
/* As pr_stream_next(). */
int pr_link_next(struct pr_link *link, struct cl_record *ret_record);
/* Waits for a MESSAGE, which replaces *message. */
int pr_link_hear(struct pr_link *link, json_t **message);
/* Sends pr_error, and gives the other side time to read it. */
void pr_link_refuse(struct pr_link *link, int rc);

#endif
