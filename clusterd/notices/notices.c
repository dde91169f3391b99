/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who sends what, and when.  The queue of a receiver is the history of events from the record on that the log says it was told
 * last; so it is bounded, survives this process, and another node goes on from the same place.
 *
 *   timer: is it our turn?  anything worth telling?  -> worker: sendmail or curl -> NOTIFIED in the log
 *
 * A node that dies between the last two steps is the only cause of a message that comes twice.
 */
#include "clusterd/notices/notices.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/admission/secrets.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/protect/daily_report.h"
#include "clusterd/system/field.h"
#include "clusterd/system/node_file.h"
#include "clusterd/vms/freezes.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define THREADS	    4u
#define EVENTS_MAX  20u	    /* in one message */
#define WAIT_MS	    5000u   /* after the first failure; then twice as long, up to ... */
#define WAIT_MAX_MS 300000u
#define FETCH_MS    30000u  /* until the others are asked again for a secret */
#define SETTLE_MS   15000	/* what lasts so long is news */
#define HOUR_MS	    3600000

/* What this node knows of a receiver beside the log. */
struct receiver {
	uint64_t id, secret;
	uint64_t looked; /* records up to this number have nothing for it */
	uint64_t sent;	 /* ... were sent, and the log may not know it yet */
	uint64_t due_ms;
	uint8_t tries; /* as of which due_ms is */
	bool busy;
	bool has_secret;
	uint64_t fetch_ms;
};

struct cd_notices {
	struct cd_pool *pool;
	struct receiver receivers[CORE_RECEIVERS_MAX];
	uint64_t freeze_told_ms; /* the start of the last freeze that was notified without the log */
};

struct cd_notices *cd_notices_new(void)
{
	return calloc(1, sizeof(struct cd_notices));
}

static struct cd_pool *pool_of(struct cd *cd)
{
	if (!cd->notices->pool && cd_pool_new(cd->calls, THREADS, &cd->notices->pool) < 0)
		return NULL;
	return cd->notices->pool;
}

/* ---- the worker ----------------------------------------------------------------------------- */

struct sending {
	struct cd_job job;
	struct cd *cd;
	struct receiver *mine; /* NULL: a test */
	struct core_receiver receiver;
	struct core_device_config secret;
	char addresses[CL_NODES_MAX + 1][CORE_ADDRESS_MAX];
	struct cd_message *message; /* NULL: only its secret is fetched */
	uint64_t up_to;
	uint32_t events; /* but those that say that something could not be told */
	char error[CD_NOTICE_ERROR_MAX];
	void (*done)(void *arg, const char *error);
	void *arg;
};

/* The file of a receiver's secret, as those of fence devices. */
static void secret_name(const struct core_receiver *r, struct core_device_config *config)
{
	snprintf(config->name, sizeof(config->name), "notify-%016" PRIx64, r->secret);
	config->secrets = r->secret;
}

static struct sending *sending_new(struct cd *cd, const struct core_receiver *r)
{
	const struct core_state *st = cd_state(cd);
	struct sending *s = calloc(1, sizeof(*s));

	if (!s)
		abort();
	s->cd = cd;
	s->receiver = *r;
	secret_name(r, &s->secret);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (id != cd->self->id && (st->members & CORE_NODE_BIT(id)))
			memcpy(s->addresses[id], st->nodes[id].address, CORE_ADDRESS_MAX);
	return s;
}

static void sending_free(struct sending *s)
{
	cd_message_free(s->message);
	free(s);
}

static void sending_run(struct cd_job *job)
{
	struct sending *s = (struct sending *)job;
	char *text = NULL, why[FENCING_LINE_MAX];
	int rc = 0;

	if (s->receiver.secret) {
		rc = cd_secrets_ensure(&s->secret, (const char(*)[CORE_ADDRESS_MAX])s->addresses, why) ?
			     cd_power_secrets_give(s->secret.name, s->secret.secrets, &text) :
			     -ENOKEY;
		if (rc == 0 && strncmp(text, "url=", 4) != 0)
			rc = -EBADMSG;
		if (rc == 0)
			text[strcspn(text, "\n")] = '\0';
		else
			snprintf(s->error, sizeof(s->error), "no node that is up has the recipient's URL: remove the recipient and add it again");
	}
	if (rc == 0 && s->message)
		(void)cd_notice_deliver(s->receiver.place, text ? text + 4 : NULL, s->message, s->error);
	cl_secret_free(text);
}

/* ---- what there is to tell ------------------------------------------------------------------ */

static bool same(const json_t *a, const json_t *b, const char *key)
{
	return strcmp(cd_field_text(a, key), cd_field_text(b, key)) == 0;
}

static json_int_t ts_of(const json_t *event)
{
	return json_integer_value(json_object_get(event, "ts_ms"));
}

/* It was told within the last hour, and nothing has become better since. */
static bool is_repeated(const struct cd *cd, uint64_t id, const json_t *event)
{
	for (uint64_t i = id - 1; i >= cd_host_events_first(cd); i--) {
		const json_t *before = cd_host_event_get(cd, i);

		if (!before || ts_of(event) - ts_of(before) > HOUR_MS)
			return false;
		if (!same(before, event, "name") || !same(before, event, "object"))
			continue;
		if (cd_notice_urgency(before) == CORE_URGENCY_INFO)
			return false;
		if (same(before, event, "reason"))
			return true;
	}
	return false;
}

/* What it says of the object is over. */
static bool is_over(const struct cd *cd, uint64_t id, const json_t *event)
{
	for (uint64_t i = id + 1; i < cd_host_events_next(cd); i++) {
		const json_t *after = cd_host_event_get(cd, i);

		if (same(after, event, "name") && same(after, event, "object") && !same(after, event, "new"))
			return true;
	}
	return false;
}

/* That a message did not reach it is told to the others only. */
static bool is_about(const json_t *event, const struct core_receiver *r)
{
	return strcmp(cd_field_text(event, "reason"), "NOTIFY_FAILED") == 0 &&
	       json_integer_value(json_object_get(event, "n2")) == (json_int_t)r->id;
}

static bool is_report(const json_t *event)
{
	return strncmp(cd_field_text(event, "reason"), "BACKUP_REPORT", strlen("BACKUP_REPORT")) == 0;
}

enum worth { TELL, SKIP, LATER };

static enum worth judge(const struct cd *cd, uint64_t id, const json_t *event, const struct core_receiver *r)
{
	enum cd_habit habit = cd_notice_habit(event);
	json_int_t age_ms = cd_wall_ms() - ts_of(event);

	/* A good report is sent too, so that a missing one means something. */
	if (is_report(event) && r->urgency <= CORE_URGENCY_WARNING)
		return TELL;
	if (cd_notice_urgency(event) < r->urgency || is_about(event, r))
		return SKIP;
	if (habit != CD_HABIT_ONCE && is_repeated(cd, id, event))
		return SKIP;
	if (habit != CD_HABIT_SETTLES)
		return TELL;
	if (is_over(cd, id, event))
		return SKIP;
	/* Another node's clock may be ahead. */
	return age_ms >= 0 && age_ms < SETTLE_MS ? LATER : TELL;
}

/* The oldest kept event whose record comes after number. */
static uint64_t event_after(const struct cd *cd, uint64_t number)
{
	uint64_t first = cd_host_events_next(cd);

	for (uint64_t id = first - 1; id >= cd_host_events_first(cd); id--) {
		uint64_t its = cd_host_event_number(cd, id);

		if (its && its <= number)
			break;
		if (its)
			first = id;
	}
	return first;
}

/* Fills in s what the receiver is to be told; false: nothing now. */
static bool message_make(struct cd *cd, struct receiver *mine, struct sending *s)
{
	uint64_t from = s->receiver.told > mine->looked ? s->receiver.told : mine->looked, up_to = from;
	json_t *events = json_array();
	unsigned more = 0;

	for (uint64_t id = event_after(cd, from); id < cd_host_events_next(cd); id++) {
		json_t *event = cd_host_event_get(cd, id);
		uint64_t number = cd_host_event_number(cd, id);
		enum worth worth = number ? judge(cd, id, event, &s->receiver) : SKIP;

		if (worth == LATER || (worth == TELL && is_report(event) && json_array_size(events)))
			break;
		if (number)
			up_to = number;
		if (worth == SKIP)
			continue;
		s->events += strcmp(cd_field_text(event, "reason"), "NOTIFY_FAILED") != 0;
		if (json_array_size(events) == EVENTS_MAX) {
			more++;
			continue;
		}
		event = json_copy(event);
		json_object_del(event, "id"); /* differs between nodes */
		json_object_set_new(event, "number", json_integer((json_int_t)number));
		json_object_set_new(event, "urgency", json_string(cd_urgency_name((uint8_t)cd_notice_urgency(event))));
		json_array_append_new(events, event);
		if (is_report(event)) { /* a message of its own, which EVENTS_MAX cannot cut off */
			json_object_set_new(event, "report", cd_backup_report(cd_state(cd), (uint64_t)cd_wall_ms()));
			break;
		}
	}
	if (json_array_size(events))
		s->message = cd_message_new(cd_state(cd)->name, cd->self->name, events, more, false);
	else
		mine->looked = up_to;
	s->up_to = up_to;
	json_decref(events);
	return s->message != NULL;
}

/* ---- what became of it ---------------------------------------------------------------------- */

static void told_answer(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	((struct receiver *)arg)->busy = false; /* where it failed, it is proposed again */
}

static void told_propose(struct cd *cd, struct receiver *mine, uint64_t up_to, uint32_t events, const char *error)
{
	struct core_command *cmd = calloc(1, sizeof(*cmd));

	if (!cmd)
		abort();
	cmd->kind = CORE_CMD_NOTIFIED;
	cmd->node = (uint8_t)cd->self->id;
	cmd->generation = mine->id;
	cmd->epoch = up_to;
	cmd->delta_ms = events;
	snprintf(cmd->text, sizeof(cmd->text), "%.*s", (int)CORE_CAUSE_MAX - 1, error);
	mine->busy = true;
	cd_host_command(cd, cmd, 0, told_answer, mine);
	free(cmd);
}

static void sending_done(struct cd_job *job)
{
	struct sending *s = (struct sending *)job;
	struct receiver *mine = s->mine;

	if (!mine) {
		s->done(s->arg, s->error);
	} else if (!s->message) {
		mine->busy = false;
		mine->has_secret = !s->error[0];
	} else {
		if (s->error[0])
			cl_warning("%s could not be notified of %u events: %s", s->receiver.place, s->events, s->error);
		else
			mine->sent = s->up_to;
		told_propose(s->cd, mine, s->up_to, s->events, s->error);
	}
	sending_free(s);
}

static void submit(struct cd *cd, struct sending *s)
{
	s->job = (struct cd_job){ .run = sending_run, .done = sending_done };
	cd_pool_submit(pool_of(cd), &s->job);
}

/* ---- from the timer ------------------------------------------------------------------------- */

/* The slot has another receiver, or none. */
static void receiver_follow(struct receiver *mine, const struct core_receiver *r)
{
	struct core_device_config secret = { 0 };

	if (mine->secret) {
		secret_name(&(struct core_receiver){ .secret = mine->secret }, &secret);
		cd_power_secrets_remove(secret.name);
	}
	*mine = (struct receiver){ .id = r->id, .secret = r->secret, .has_secret = !r->secret };
}

/* So that it is here when it is this node's turn. */
static bool secret_fetch(struct cd *cd, struct receiver *mine, const struct core_receiver *r, uint64_t now)
{
	struct sending *s;

	if (mine->has_secret || now < mine->fetch_ms)
		return false;
	mine->fetch_ms = now + FETCH_MS;
	s = sending_new(cd, r);
	s->mine = mine;
	mine->busy = true;
	submit(cd, s);
	return true;
}

static void receiver_keep(struct cd *cd, struct receiver *mine, const struct core_receiver *r)
{
	const struct core_state *st = cd_state(cd);
	uint64_t now = cd_now_ms();
	struct sending *s;

	if (mine->busy)
		return;
	if (mine->id != r->id)
		receiver_follow(mine, r);
	if (!r->id || secret_fetch(cd, mine, r, now) || core_notice_sender(st, r) != cd->self->id)
		return;
	if (r->tries != mine->tries) {
		mine->tries = r->tries;
		mine->due_ms = now + (r->tries > 6 ? WAIT_MAX_MS : (WAIT_MS << r->tries) / 2);
		if (!r->tries)
			mine->due_ms = 0;
	}
	if (r->told == st->trace_total || mine->looked == st->trace_total || now < mine->due_ms)
		return;
	if (mine->sent > r->told) { /* it was sent, and the log did not take it */
		told_propose(cd, mine, mine->sent, 0, "");
		return;
	}
	s = sending_new(cd, r);
	s->mine = mine;
	if (!message_make(cd, mine, s)) {
		sending_free(s);
		return;
	}
	mine->busy = true;
	submit(cd, s);
}

/* One event, past the log and without retries. */
static void send_direct(struct cd *cd, struct sending *s, const char *object, const char *name, enum core_urgency urgency,
			const char *text, bool test)
{
	json_t *events = json_pack("[{s:I s:s s:s s:s s:s}]", "ts_ms", (json_int_t)cd_wall_ms(), "object", object, "name", name,
				   "urgency", cd_urgency_name(urgency), "text", text);

	s->message = cd_message_new(cd_state(cd)->name, cd->self->name, events, 0, test);
	json_decref(events);
	submit(cd, s);
}

static void freeze_sent(void *arg, const char *error)
{
	if (error[0])
		cl_warning("a recipient could not be notified of the frozen VMs: %s", error);
}

/* The log is closed while a node is cut off, but the network to the recipients may work. */
static void freeze_notify(struct cd *cd)
{
	const struct core_receiver *receivers = cd_state(cd)->notices.receivers;
	const char *cause;
	const uint64_t since_ms = cd_freeze_since_ms(cd, &cause);
	char text[CD_FREEZE_TEXT_MAX + 200];

	if (!since_ms || since_ms == cd->notices->freeze_told_ms || cd_now_ms() - since_ms < SETTLE_MS || !pool_of(cd))
		return;
	cd->notices->freeze_told_ms = since_ms;
	snprintf(text, sizeof(text), "node %s: VMs are frozen: %s; they continue when the cluster network or the storage returns",
		 cd->self->name, cause);
	for (const struct core_receiver *r = receivers; r < receivers + CORE_RECEIVERS_MAX; r++) {
		struct sending *s = r->id ? sending_new(cd, r) : NULL;

		if (!s)
			continue;
		s->done = freeze_sent;
		send_direct(cd, s, "node", cd->self->name, CORE_URGENCY_ERROR, text, false);
	}
}

void cd_notices_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	struct cd_host_status status = cd_host_status(cd);

	if (status.frozen)
		freeze_notify(cd);
	if (!status.open || !status.safe || !pool_of(cd))
		return;
	for (unsigned i = 0; i < CORE_RECEIVERS_MAX; i++)
		receiver_keep(cd, &cd->notices->receivers[i], &st->notices.receivers[i]);
}

/* ---- a test --------------------------------------------------------------------------------- */

void cd_notices_test(struct cd *cd, const struct core_receiver *receiver, void (*done)(void *arg, const char *error),
		     void *arg)
{
	struct sending *s = sending_new(cd, receiver);
	char text[200];

	snprintf(text, sizeof(text), "test notification sent by node %s", cd->self->name);
	s->done = done;
	s->arg = arg;
	send_direct(cd, s, "cluster", cd_state(cd)->name, CORE_URGENCY_INFO, text, true);
}
