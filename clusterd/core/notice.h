/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who is told what happens, and how far they have been told.  A node sends (clusterd/notices/), then says here what it has
 * sent; so another one can go on from there.  What has a secret, such as a web hook's address, is never here: each node has it
 * in a file of its own (docs/design/security.md#secrets).
 */
#ifndef CLUSTERD_CORE_NOTICE_H
#define CLUSTERD_CORE_NOTICE_H

#include "clusterd/core/objects.h"

#define CORE_RECEIVERS_MAX   8u
#define CORE_NOTIFY_TRIES    12u /* of one message, each by the next node; then it is given up */

enum core_urgency {
	CORE_URGENCY_NONE = 0, /* nobody is told */
	CORE_URGENCY_INFO,
	CORE_URGENCY_WARNING,
	CORE_URGENCY_ERROR,
};

struct core_receiver {
	uint64_t id;	 /* entry that added it; 0: the slot is free */
	uint64_t secret; /* which of the nodes' files has its address; 0: place is all of it */
	uint64_t told;	 /* trace records up to this number were sent, or given up */
	uint8_t urgency; /* ... of those that are at least so urgent */
	uint8_t node;	 /* who sends, as long as it is there */
	uint8_t tries;	 /* that failed since */
	char place[CORE_CAUSE_MAX]; /* "mail:ADDRESS", or of a web hook what may be seen: "https://HOST/..." */
	char trouble[CORE_CAUSE_MAX]; /* of the last try; "": it went well */
};

struct core_notices {
	bool thin; /* the loss of one more node would end the majority */
	struct core_receiver receivers[CORE_RECEIVERS_MAX];
};

struct core_state;

/* Who is to send to it now; 0: nobody is there. */
uint8_t core_notice_sender(const struct core_state *st, const struct core_receiver *r);

#endif
