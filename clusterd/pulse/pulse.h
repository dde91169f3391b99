/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The decisions of pulsed: it renews the short lease, suspects silent nodes, and reports on fenced
 * ones (docs/design/fast-failover.md). Pure; the caller serialises the calls.
 */
#ifndef PULSE_PULSE_H
#define PULSE_PULSE_H

#include "clusterd/pulse/message.h"
#include "clusterd/pulse/view.h"
#include "common/cl_moment.h"

#define PULSE_MS	 100u
#define PULSE_MISSING_MS 300u	/* of silence, after which the other channels are checked */
#define PULSE_WATCH_MS	 10000u /* ... and until which */
#define PULSE_PROMPT_MS	 200u	/* a slower probe of a LUN says nothing about other nodes */
#define PULSE_IDLE_MS	 1000u	/* between probes of LUNs and BMCs while all nodes are heard */

struct pulse_peer {
	uint64_t key;	      /* of its latest incarnation that was answered */
	uint64_t sent_ms;     /* of its newest pulse, by its own clock; 0: none has arrived */
	uint64_t heard_ms;    /* when that pulse arrived */
	uint64_t answered_ms; /* when our newest pulse that it echoed was sent */
	uint64_t bmc_ms, pinged_ms;
	uint64_t fenced_ms; /* since when a report is wanted */
	core_nodes silent;  /* this and the next two from its newest pulse */
	bool prompt;
	uint8_t ring;
	struct pulse_counter {
		uint64_t key, count;
		uint64_t since_ms; /* the end of the first read that showed them */
	} counters[CORE_PULSE_LUNS];
};

struct pulse_lun {
	uint32_t generation; /* changes with the volume and with the own key */
	bool busy;
	uint64_t begun_ms;   /* of the latest probe */
	uint64_t proof_ms;   /* of the latest one that wrote, and then found the key */
	uint64_t read_ms;    /* of the latest one that read the counters */
	uint64_t trouble_ms; /* the end of the latest one that failed or was slow */
};

struct pulse_ring {
	enum pulse_ring_state state;
	uint64_t seen_ms;
	uint64_t joins, commits; /* corosync's counters when the peer went missing */
};

struct pulse {
	struct pulse_terms terms;
	struct pulse_view view;
	struct pulse_peer peers[CL_NODES_MAX + 1];
	struct pulse_lun luns[CORE_PULSE_LUNS];
	struct pulse_ring ring;
	struct cl_moments moments;
	uint64_t awake_ms;   /* since when this process has run without a stall */
	uint64_t hurried_ms; /* when any node last hurried corosync; 0: never */
	core_nodes suspects;
	core_nodes accused; /* all that were suspects during that hurry and are not evicted */
	bool hurrying;	    /* this node did it */
	bool gathering;	    /* ... and has not taken the second step */
};

/* Write the own counter, then READ KEYS, then perhaps read all counters: in this order. */
struct pulse_probe {
	unsigned lun;
	uint32_t generation;
	uint64_t begun_ms; /* also the count to write */
	bool reads;
	/* results */
	bool written, registered, read;
	uint64_t pending_ms; /* of an earlier probe that was still writing on another path; or 0 */
	struct pulse_counter counters[CL_NODES_MAX + 1]; /* key 0: no valid block */
};

/* ---- pulse.c ---- */
/* before: the last view of an earlier process, or zeros. */
void pulse_init(struct pulse *p, uint64_t now_ms, const struct pulse_view *before);
void pulse_terms_set(struct pulse *p, uint64_t now_ms, const struct pulse_terms *terms);
/* Every PULSE_MS, before the pulses are sent. True: expire corosync's timer now. */
bool pulse_tick(struct pulse *p, const struct cl_moment *now, struct cl_short_lease *lease);
/* False: that node gets no pulse. */
bool pulse_compose(const struct pulse *p, uint64_t now_ms, uint8_t to, struct pulse_message *ret);
/* An authentic message; now_ms was read after its arrival. */
void pulse_receive(struct pulse *p, uint64_t now_ms, const struct pulse_message *m);
/* False: no probe is due. Otherwise answer with pulse_probe_end(). */
bool pulse_probe_begin(struct pulse *p, uint64_t now_ms, unsigned lun, struct pulse_probe *ret);
void pulse_probe_end(struct pulse *p, uint64_t now_ms, const struct pulse_probe *probe);

/* ---- suspicion.c ---- */
/* Peers that were heard, but not for at least from_ms and less than to_ms. */
core_nodes pulse_silent(const struct pulse *p, uint64_t now_ms, uint64_t from_ms, uint64_t to_ms);
/* True: ping that node's BMC now. */
bool pulse_bmc_due(struct pulse *p, uint64_t now_ms, uint8_t node);
void pulse_bmc_answer(struct pulse *p, uint64_t now_ms, uint8_t node);
/* No node with a lower id is heard, except perhaps that one. */
bool pulse_is_lowest(const struct pulse *p, uint8_t but);
/* For pulse_tick(). */
void pulse_suspect(struct pulse *p, uint64_t now_ms);

/* ---- hurry.c ---- */
/* After each tick. True: ask corosync, and report if it has links to all of view.heard. */
bool pulse_ring_is_wanted(const struct pulse *p, uint64_t now_ms);
void pulse_ring_seen(struct pulse *p, uint64_t begun_ms, uint64_t joins, uint64_t commits);
/* For pulse_tick(), with its result. */
bool pulse_hurry(struct pulse *p, uint64_t now_ms);

#endif
