/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The target: target SOCKET LOG.  One thread, one command at a time. */
#include "tests/cluster/target.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "tests/contract/pr_model.h"

struct unit {
	unsigned number;
	struct model_lun lun;
	struct pr_model_nexus nexus[MODEL_LUN_NEXUSES];
	struct scsi3pr_dev dev[MODEL_LUN_NEXUSES];
};

struct served {
	struct unit *units[TARGET_LUNS]; /* created on first use */
	struct unit *unit;		 /* of the current request */
	uint32_t drop, silent;
	FILE *log;
};

static void write_note(struct served *s, const struct target_request *q, uint8_t status)
{
	struct timespec ts;
	char text[512];

	snprintf(text, sizeof(text), "%.*s", (int)(q->data_bytes < 511 ? q->data_bytes : 511),
		 (const char *)q->data);
	text[strcspn(text, "\n")] = '\0';
	clock_gettime(CLOCK_MONOTONIC, &ts);
	fprintf(s->log, "%lld %u %s %s\n", ts.tv_sec * 1000000000LL + ts.tv_nsec, q->nexus,
		status == SCSI3PR_STATUS_GOOD	    ? "written"
		: status == SCSI3PR_STATUS_CONFLICT ? "conflict"
						    : "attention",
		text);
	fflush(s->log);
}

/* The model has one NAA id; LUN n gets naa.60014051...n. */
static void identity_set(struct target_answer *a, unsigned number)
{
	uint8_t *naa = memmem(a->data, a->data_bytes, "\x60\x01\x40\x50", 4);

	if (!naa || !number)
		return;
	naa[3] = 0x51;
	naa[14] = (uint8_t)(number >> 8);
	naa[15] = (uint8_t)number;
}

/* True if an answer is to be sent. */
static bool command_run(struct served *s, struct target_request *q, struct target_answer *a)
{
	struct scsi3pr_command c = { .cdb_bytes = q->cdb_bytes,
				     .to_target = q->to_target,
				     .data = q->to_target ? q->data : a->data,
				     .data_bytes = q->data_bytes };
	uint32_t bit;

	memset(a, 0, TARGET_HEAD(target_answer));
	if (q->nexus == TARGET_CONTROL) {
		s->drop = q->drop;
		s->silent = q->silent;
		return true;
	}
	if (q->nexus >= MODEL_LUN_NEXUSES)
		return false;
	bit = 1u << q->nexus;
	if (s->drop & bit)
		return false;
	memcpy(c.cdb, q->cdb, sizeof(c.cdb));
	s->unit->dev[q->nexus].transport->execute(s->unit->dev[q->nexus].ctx, &c);
	if (q->cdb[0] == 0x2a)
		write_note(s, q, c.status);
	a->status = c.status;
	a->sense_bytes = (uint32_t)c.sense_bytes;
	memcpy(a->sense, c.sense, sizeof(a->sense));
	a->data_bytes = q->to_target ? 0 : (uint32_t)c.transferred;
	if (q->cdb[0] == 0x12) /* INQUIRY */
		identity_set(a, s->unit->number);
	return !(s->silent & bit);
}

/* LOGICAL UNIT RESET has no CDB; 0xff stands for it on this wire. */
static bool reset_run(struct served *s, const struct target_request *q, struct target_answer *a)
{
	memset(a, 0, TARGET_HEAD(target_answer));
	if (q->nexus >= MODEL_LUN_NEXUSES || s->drop & 1u << q->nexus)
		return false;
	s->unit->dev[q->nexus].transport->reset(s->unit->dev[q->nexus].ctx, 0);
	return !(s->silent & 1u << q->nexus);
}

static struct unit *unit_get(struct served *s, unsigned lun)
{
	struct unit *u = s->units[lun];

	if (u)
		return u;
	u = s->units[lun] = calloc(1, sizeof(*u));
	if (!u)
		abort();
	u->number = lun;
	model_lun_init(&u->lun);
	for (unsigned i = 0; i < MODEL_LUN_NEXUSES; i++) {
		u->nexus[i] = (struct pr_model_nexus){ .lun = &u->lun, .nexus = i };
		pr_model_open(&u->dev[i], &u->nexus[i], "model");
	}
	return u;
}

static void client_serve(struct served *s, int fd)
{
	static struct target_request q;
	static struct target_answer a;
	ssize_t n = recv(fd, &q, sizeof(q), 0);
	bool answer;

	if (n <= 0) {
		close(fd);
		return;
	}
	if ((size_t)n < TARGET_HEAD(target_request) || q.data_bytes > TARGET_DATA_MAX ||
	    (q.to_target && (size_t)n < TARGET_HEAD(target_request) + q.data_bytes))
		return;
	if (q.nexus >> TARGET_LUN_SHIFT < TARGET_LUNS) {
		s->unit = unit_get(s, q.nexus >> TARGET_LUN_SHIFT);
		q.nexus &= (1u << TARGET_LUN_SHIFT) - 1;
	}
	answer = q.cdb[0] == 0xff ? reset_run(s, &q, &a) : command_run(s, &q, &a);
	/* One who does not take his answers loses them: nobody else waits for him. */
	if (answer && send(fd, &a, TARGET_HEAD(target_answer) + a.data_bytes,
			   MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
		return;
}

static int watch(int epoll, int fd)
{
	return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){ .events = EPOLLIN, .data.fd = fd });
}

int target_serve(const char *socket_path, const char *log_path)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	struct served *s = calloc(1, sizeof(*s));
	int listener, epoll = epoll_create1(EPOLL_CLOEXEC);

	if (!s || strlen(socket_path) >= sizeof(address.sun_path))
		return -ENAMETOOLONG;
	s->log = fopen(log_path, "ae");
	if (!s->log)
		return -errno;
	strcpy(address.sun_path, socket_path);
	unlink(socket_path);
	listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (listener < 0 || bind(listener, (struct sockaddr *)&address, sizeof(address)) < 0 ||
	    listen(listener, SOMAXCONN) < 0 || watch(epoll, listener) < 0)
		return -errno;
	for (;;) {
		struct epoll_event events[64];
		int n = epoll_wait(epoll, events, 64, -1);

		if (n < 0 && errno != EINTR)
			return -errno;
		for (int i = 0; i < n; i++)
			if (events[i].data.fd != listener)
				client_serve(s, events[i].data.fd);
			else if (watch(epoll, accept4(listener, NULL, NULL, SOCK_CLOEXEC)) < 0)
				return -errno;
	}
}
