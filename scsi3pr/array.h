/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What differs between storage arrays: ALUA states, mode pages, and registrations that several
 * paths share (docs/design/volumes.md#arrays).  Errors, blocking and threads are as in scsi3pr.h.
 */
#ifndef SCSI3PR_ARRAY_H
#define SCSI3PR_ARRAY_H

#include "scsi3pr/scsi3pr.h"

/* ---- alua.c ---- */

/* The asymmetric access state of a path (SPC-4 5.15.2.4), in the order of preference. */
enum scsi3pr_alua {
	SCSI3PR_ALUA_OPTIMIZED,
	SCSI3PR_ALUA_NONE,    /* the target has no ALUA: all paths are equal */
	SCSI3PR_ALUA_UNKNOWN, /* the target has ALUA but gave no valid state */
	SCSI3PR_ALUA_NON_OPTIMIZED,
	SCSI3PR_ALUA_STANDBY, /* accepts reservation commands, but no reads or writes */
	SCSI3PR_ALUA_TRANSITIONING,
	SCSI3PR_ALUA_UNAVAILABLE,
	SCSI3PR_ALUA_OFFLINE,
};

const char *scsi3pr_alua_name(enum scsi3pr_alua state);

static inline bool scsi3pr_alua_is_active(enum scsi3pr_alua state)
{
	return state < SCSI3PR_ALUA_STANDBY;
}

/* Needs no registration.  Fails only if the path does not answer. */
int scsi3pr_alua_read(struct scsi3pr_dev *dev, enum scsi3pr_alua *ret_state);
/* The target port group in VPD page 0x83.  -ENODATA: the page names none; -EBADMSG. */
int scsi3pr_port_group_decode(const uint8_t *page, size_t len_bytes, uint16_t *ret_group);
/* The state of a group in REPORT TARGET PORT GROUPS data.  -ENODATA: not listed; -EBADMSG. */
int scsi3pr_alua_decode(const uint8_t *buf, size_t len_bytes, uint16_t group,
			enum scsi3pr_alua *ret_state);

/* ---- mode.c ---- */

enum scsi3pr_bit { SCSI3PR_BIT_UNKNOWN, SCSI3PR_BIT_OFF, SCSI3PR_BIT_ON };

struct scsi3pr_modes {
	enum scsi3pr_bit write_cache; /* WCE: a write is stable only after a flush */
	enum scsi3pr_bit tas; /* TAS: a command that another initiator aborts gets a status */
};

/* A bit is UNKNOWN if the target lacks its page.  -EBADE: this path is not registered. */
int scsi3pr_modes_read(struct scsi3pr_dev *dev, struct scsi3pr_modes *ret_modes);
/* Takes the bit of a caching or control page from MODE SENSE(10) or (6) data.  0 or -EBADMSG. */
int scsi3pr_mode_decode(const uint8_t *buf, size_t len_bytes, bool ten, uint8_t page,
			enum scsi3pr_bit *ret_bit);

/* The TAS bit alone. */
int scsi3pr_tas_read(struct scsi3pr_dev *dev, enum scsi3pr_bit *ret_tas);
/* Turns the write cache off, until the next reset, and flushes it.  0 or -errno. */
int scsi3pr_write_cache_disable(struct scsi3pr_dev *dev);

/* ---- path_choice.c ---- */

/* True if the error concerns this path only, so that another path may succeed. */
bool scsi3pr_is_path_error(int error);

/* Reads block 0.  -EBADE: the path is active but not registered. */
int scsi3pr_path_read(struct scsi3pr_dev *dev);

/*
 * True if the path answers, key and the reservation are in place, and the path is not registered:
 * the precondition of scsi3pr_path_admit().  n_paths: how many paths this node has to the LUN.
 */
bool scsi3pr_path_lacks_key(struct scsi3pr_dev *dev, uint64_t key, unsigned n_paths);

/* The admissions of one node's paths to one LUN, one at a time.  Starts zeroed. */
struct scsi3pr_admission {
	char unverified[SCSI3PR_TEXT_MAX]; /* a path whose admission may have raced with a fence */
};

/* True if the path lacks the key and does not share its registration with the data path. */
bool scsi3pr_admission_check(struct scsi3pr_admission *admission, struct scsi3pr_dev *path,
			     uint64_t key, unsigned n_paths);

/* scsi3pr_path_admit(), with its preconditions, for a path that has passed the check. */
int scsi3pr_admission_run(struct scsi3pr_admission *admission, struct scsi3pr_dev *path,
			  uint64_t key);

/* Clears admission->unverified if the data path is still registered. */
void scsi3pr_admission_verify(struct scsi3pr_admission *admission, struct scsi3pr_dev *data_path,
			      uint64_t key);

/*
 * On a target with TAS off, scsi3pr_fence_any() waits this long between the removal of the key and
 * the reset, so that the other nodes can notice the removal and suspend their I/O.
 */
#define SCSI3PR_RESET_NOTICE_MS 700u

/*
 * scsi3pr_fence(), or scsi3pr_drain(), through the first active path that can complete it.
 * Returns the index of that path, or -1 if no path gave a final result.
 */
int scsi3pr_fence_any(struct scsi3pr_dev *const *paths, unsigned n, uint64_t own_key,
		      uint64_t victim_key, struct scsi3pr_fence *ret_fence);
int scsi3pr_drain_any(struct scsi3pr_dev *const *paths, unsigned n, uint64_t own_key,
		      uint64_t absent_key, struct scsi3pr_fence *ret_fence);

/* ---- path_trial.c ---- */

/*
 * What a real path failover has shown about a LUN.  "Twins" are paths that READ FULL STATUS lists
 * with one initiator name and one target port, so that only the iSCSI session tells them apart.
 * The values are part of the replicated state.
 */
enum scsi3pr_trial {
	SCSI3PR_TRIAL_NONE = 0,	  /* fewer than two active paths, or a path failed meanwhile */
	SCSI3PR_TRIAL_PASSED = 1, /* without twins */
	SCSI3PR_TRIAL_TWINS_PASSED = 2, /* SCST */
	SCSI3PR_TRIAL_TWINS_FAILED = 3, /* LIO; says nothing about paths that are no twins */
	SCSI3PR_TRIAL_FAILED = 4,
};

/*
 * Fences each path in turn as if it had failed, and checks who can read.  paths: all are
 * registered with key, and the LUN is reserved with type 8.  The LUN is reset, so nobody may be
 * using it.  The paths get the key back as far as they answer.  status is work space; text
 * (SCSI3PR_TEXT_MAX bytes) says what was seen.  -ETIMEDOUT: a key may still change.
 */
int scsi3pr_path_trial(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
		       struct scsi3pr_full_status *status, enum scsi3pr_trial *ret_trial,
		       char *text);

/* ---- path_fence.c ---- */

/* Whether a node can fence one of its own paths and continue on another one. */
enum scsi3pr_failover {
	SCSI3PR_FAILOVER_PER_PATH,
	SCSI3PR_FAILOVER_PER_INITIATOR, /* ALL_TG_PT: only to a path of another HBA port */
	SCSI3PR_FAILOVER_ONE_PATH,	/* this and the following: not possible */
	SCSI3PR_FAILOVER_ALL_TG_PT,	/* ... and the node has no second HBA port */
	SCSI3PR_FAILOVER_SHARED,	/* the registrations do not match the paths one to one */
	SCSI3PR_FAILOVER_TRUNCATED,	/* more registrations than READ FULL STATUS returns */
	SCSI3PR_FAILOVER_NO_STATUS,	/* the target lacks READ FULL STATUS */
	SCSI3PR_FAILOVER_TRIAL_FAILED,
	SCSI3PR_FAILOVER_UNKNOWN,
};

static inline bool scsi3pr_failover_is_possible(enum scsi3pr_failover failover)
{
	return failover <= SCSI3PR_FAILOVER_PER_INITIATOR;
}

/* One word, as `validate` carries it between nodes; and a sentence for an administrator. */
const char *scsi3pr_failover_name(enum scsi3pr_failover failover);
const char *scsi3pr_failover_text(enum scsi3pr_failover failover);

/* paths: all that are registered with key.  trial: the LUN's.  status is work space. */
enum scsi3pr_failover scsi3pr_failover_read(struct scsi3pr_dev *const *paths, unsigned n,
					    uint64_t key, enum scsi3pr_trial trial,
					    struct scsi3pr_full_status *status);
/* True if two registrations of key are twins. */
bool scsi3pr_has_twins(const struct scsi3pr_full_status *status, uint64_t key);

/*
 * scsi3pr_path_fence() for any target.  If the target keeps one registration for all paths of an
 * initiator port, the whole port of the failed path is fenced.  failed_initiator: as
 * scsi3pr_disk_initiator() gives it.  status is work space.  -EXDEV: the failed path cannot be
 * fenced separately.
 */
int scsi3pr_path_failover(struct scsi3pr_dev *const *paths, unsigned n, int failed_initiator,
			  uint64_t key, struct scsi3pr_full_status *status,
			  struct scsi3pr_fence *ret_fence);

#endif
