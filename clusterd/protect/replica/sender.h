/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The primary site's end of one replica. */
#ifndef PROTECT_SENDER_H
#define PROTECT_SENDER_H

#include "clusterd/protect/replica/link.h"
#include "clusterd/protect/worker/source.h"

struct pr_sender {
	struct pr_source source; /* first */
	const char *peer;
	bool planned;
	bool backed_up, backed_up_there; /* by a job of this site, and of the peer */
	bool level_10_there;
	unsigned attempts;
	json_t *record, *reply; /* as the connection began; the receiver's last message */
	struct pr_link *link;
	uint64_t cut_ms[64], acknowledged, point_ms; /* by a COMMIT's number; wall clock */
	uint64_t cut_due_ms, look_due_ms, report_due_ms, frozen_ms;
	bool reported_ok;
};

/* send.c */
int pr_sender_open(struct pr_sender *s);
/* Does what is due, and waits a little if nothing was and `also` (or -1) is not readable. */
int pr_sender_step(struct pr_sender *s, int also);
/* Takes over the message, and waits for the reply without streaming. */
int pr_sender_ask(struct pr_sender *s, json_t *message);
/* Replicates for as long as that is this node's job. */
int pr_send(const char *name, const char *peer);

/* planned.c */
int pr_planned_run(const char *name, const json_t *request);

#endif
