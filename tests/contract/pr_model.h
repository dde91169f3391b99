/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The model of tests/sim as a transport of scsi3pr: CDBs in, status and sense out.
 */
#ifndef TESTS_CONTRACT_PR_MODEL_H
#define TESTS_CONTRACT_PR_MODEL_H

#include "scsi3pr/device.h"
#include "tests/sim/model_lun.h"

enum pr_model_all_tg_pt {
	PR_MODEL_PER_NEXUS,
	PR_MODEL_ALL_TG_PT_FLAGGED, /* one registration per initiator port, listed with the flag */
	PR_MODEL_ALL_TG_PT_LISTED,  /* the same, listed once per target port and without the flag */
};

/* A target's profile: where it differs from LIO.  All zero: it does not. */
struct pr_model_array {
	bool capacity_for_all; /* SCST: READ CAPACITY needs no registration; MODE SENSE does */
	bool write_cache;
	bool tas_off;	   /* a reset drops the command of every other busy nexus without a status */
	/*
	 * SCST 3.11 lets MODE SELECT turn TAS on, but its iSCSI target drops aborted commands all the
	 * same (iscsi.c, __cmnd_abort() and iscsi_xmit_response()).  With tas_off: the page says "on".
	 */
	bool tas_claimed;
	bool reset_enables_cache; /* SCST, whatever write_through says (vdisk_task_mgmt_fn_done()) */
	unsigned flushes;
	/*
	 * LIO checks access by one mark for all sessions of an initiator to a portal group; each new
	 * registration sets it, and each removal clears it.  If one of them holds the reservation, the
	 * others are refused (target_core_pr.c, core_scsi3_pr_seq_non_holder()).  SCST checks each session.
	 */
	bool twins_share_mark;
	bool unmarked[MODEL_LUN_NEXUSES];
	uint8_t port[MODEL_LUN_NEXUSES]; /* its relative target port; 0: one of its own.  SCST has one for all portals */
	bool mode_sense6;  /* it lacks MODE SENSE(10) */
	bool no_modes;	   /* it lacks the caching and control pages */
	bool alua;	   /* each nexus is a port group of its own */
	bool no_full_status;
	bool iscsi;	   /* otherwise Fibre Channel */
	enum pr_model_all_tg_pt all_tg_pt;
	unsigned strangers; /* further registrations in READ FULL STATUS, of other hosts */
	uint8_t state[MODEL_LUN_NEXUSES];     /* PR_MODEL_OPTIMIZED, ... */
	uint8_t initiator[MODEL_LUN_NEXUSES]; /* its initiator port, from 1; 0: one of its own */
	bool busy[MODEL_LUN_NEXUSES];	      /* its next command counts as under way */
	bool dropped[MODEL_LUN_NEXUSES];      /* by a reset, with tas_off */
};

/* As in REPORT TARGET PORT GROUPS. */
enum {
	PR_MODEL_OPTIMIZED = 0x0,
	PR_MODEL_NON_OPTIMIZED = 0x1,
	PR_MODEL_STANDBY = 0x2,
	PR_MODEL_UNAVAILABLE = 0x3,
	PR_MODEL_OFFLINE = 0xe,
	PR_MODEL_TRANSITIONING = 0xf,
};

/* dev is the caller's; scsi3pr_close() must not be called on it. */
struct pr_model_nexus {
	struct model_lun *lun;
	unsigned nexus;
	struct pr_model_array *array; /* shared by all nexuses; NULL: LIO without ALUA */
	unsigned lose_at; /* n: the nth command from now gets no answer; 0: none */
	bool lose_reply;  /* it is carried out all the same */
	bool lies;	  /* a broken target: every write is accepted */
	bool refuses_reset;
	unsigned resets_unsent; /* Linux: so many resets meet another one on the SCSI host */
	unsigned paused_ms;
	bool busy;	  /* every other command is answered BUSY */
	unsigned pauses;  /* asked for by the library */
};

/* True if both nexuses have one registration. */
bool pr_model_shared(const struct pr_model_array *array, unsigned a, unsigned b);
/* True if the target accepts the nexus's writes. */
bool pr_model_may_write(const struct pr_model_nexus *nexus);
void pr_model_open(struct scsi3pr_dev *dev, struct pr_model_nexus *nexus, const char *name);

#endif
