/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The inside of a struct scsi3pr_dev: what a transport has to offer.  Transports: transport_sgio.c,
 * transport_iscsi.c, and the model of tests/sim.
 */
#ifndef SCSI3PR_DEVICE_H
#define SCSI3PR_DEVICE_H

#include "scsi3pr/codec.h"
#include "scsi3pr/sense.h"

enum scsi3pr_delivery {
	SCSI3PR_CMD_ANSWERED = 0, /* status and sense are the target's */
	SCSI3PR_CMD_NOT_SENT = 1, /* certainly never reached the target */
	SCSI3PR_CMD_NO_ANSWER = 2 /* may have reached the target */
};

/* One command. The transport fills the second half and never sends a command twice. */
struct scsi3pr_command {
	uint8_t cdb[SCSI3PR_CDB_MAX];
	unsigned cdb_bytes;
	bool to_target; /* direction of data */
	void *data;	/* borrowed for the call */
	size_t data_bytes;
	unsigned timeout_ms;

	enum scsi3pr_delivery delivery;
	uint8_t status;
	uint8_t sense[SCSI3PR_SENSE_MAX];
	size_t sense_bytes;
	size_t transferred; /* bytes of data that came */
	char note[64];	    /* why it was not answered, "" or static words of the transport */
};

struct scsi3pr_transport {
	void (*execute)(void *ctx, struct scsi3pr_command *command);
	void (*pause)(void *ctx, unsigned ms); /* between two tries of a busy target */
	/*
	 * LOGICAL UNIT RESET: 0 when the target says done; -EAGAIN: not sent, because the SCSI host is
	 * busy with another reset; else -errno as in scsi3pr.h.
	 */
	int (*reset)(void *ctx, unsigned timeout_ms);
	void (*close)(void *ctx);
};

/* Owned by who opened it (scsi3pr_open, or a test); ctx is freed by transport->close. */
struct scsi3pr_dev {
	const struct scsi3pr_transport *transport;
	void *ctx;
	char name[SCSI3PR_TEXT_MAX];
	unsigned timeout_ms;
	int initiator;	       /* paths with the same number share an initiator port; < 0: not known */
	unsigned attentions;   /* SCSI3PR_UA_* since last asked */
	unsigned notice_ms;    /* a fence waits so long before its reset; see SCSI3PR_RESET_NOTICE_MS */
	uint32_t block_bytes;  /* 0 = not asked yet */
	struct scsi3pr_sense sense; /* of the last command */
	char error[SCSI3PR_TEXT_MAX];
	/* Answers are too large for a worker's stack. */
	uint8_t answer[SCSI3PR_FULL_BYTES];
	struct scsi3pr_keys keys;
};

void scsi3pr_dev_init(struct scsi3pr_dev *dev, const struct scsi3pr_transport *transport, void *ctx,
		      const char *name, unsigned timeout_ms);
/*
 * Sends the command, consumes unit attentions, waits for a busy target; 0 or the errno of
 * scsi3pr.h, with dev->error.  what is its name in error texts.
 */
int scsi3pr_dev_execute(struct scsi3pr_dev *dev, struct scsi3pr_command *command, const char *what);
/* Sends a command that returns data into dev->answer: the number of bytes, or -errno. */
int scsi3pr_dev_data_in(struct scsi3pr_dev *dev, const uint8_t cdb[SCSI3PR_CDB_MAX],
			unsigned cdb_bytes, size_t cap_bytes, const char *what);
/*
 * LOGICAL UNIT RESET (SAM-5 7.7): every command of every nexus is ended before the answer. 0 or
 * -errno with dev->error.
 */
int scsi3pr_dev_reset(struct scsi3pr_dev *dev);
/* An all-registrants reservation is in place: the only kind that outlives its maker. */
bool scsi3pr_held_by_all(const struct scsi3pr_reservation *now);
/* READ(10) of one block at 0 into dev->answer. */
int scsi3pr_dev_read_block0(struct scsi3pr_dev *dev);
/* WRITE(10) of one block of byte values at lba, for the contract tests. */
int scsi3pr_dev_write_block(struct scsi3pr_dev *dev, uint32_t lba, uint8_t value);

/* Adds a path; beyond SCSI3PR_LUN_PATHS it is only counted. */
void scsi3pr_lun_path_add(struct scsi3pr_lun *lun, const char *path);

#endif
