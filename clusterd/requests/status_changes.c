/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See status_changes.h.  A cursor names one reply and is valid once.  After a lost reply or a
 * restart the cursor is unknown, and the console gets the complete status.
 */
#include "clusterd/requests/status_changes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/balance/progress.h"
#include "clusterd/requests/access/access_requests.h"
#include "clusterd/requests/request.h"
#include "clusterd/requests/request_listing.h"
#include "clusterd/requests/vm_condition.h"
#include "clusterd/vms/moves.h"
#include "common/cl_delta.h"
#include "common/cl_reason.h"
#include "common/cl_time.h"

#define READERS_MAX 160u /* more than a console has open pages */
#define UNUSED_MS   30000u

struct reader {
	json_int_t cursor; /* 0: free */
	char *rights;
	uint64_t used_ms;
	struct cl_delta delta;
};

static struct reader readers[READERS_MAX];
static json_int_t last_cursor;

/* By VM slot: the row as of applied_seq, or null if the row must be built for each request. */
static struct {
	json_t *rows;
	uint64_t applied_seq, used_ms;
} cache;

/* Whether the VM's row has members that do not come from the replicated state. */
static bool has_local_facts(struct cd *cd, const struct core_vm *vm)
{
	char text[CD_CONDITION_TEXT_MAX];

	return vm->migration.phase || cd_moves_node(vm) || vm->standby.used ||
	       cd_vm_condition(cd, vm, text) != CD_VM_AS_LOGGED ||
	       cd_vm_unlogged_boot(cd, vm).fault;
}

static json_t *row_get(struct cd *cd, uint16_t slot)
{
	if (has_local_facts(cd, &cd_state(cd)->vms[slot]))
		return cd_listing_row(cd, slot);
	if (json_is_null(json_array_get(cache.rows, slot)))
		json_array_set_new(cache.rows, slot, cd_listing_row(cd, slot));
	return json_incref(json_array_get(cache.rows, slot));
}

static void rows_add(struct cd *cd, const struct cd_rights *rights, json_t *vms)
{
	const struct core_state *st = cd_state(cd);

	if (!cache.rows || cache.applied_seq != st->applied_seq) {
		json_decref(cache.rows);
		cache.rows = json_array();
		cache.applied_seq = st->applied_seq;
	}
	cache.used_ms = cd_now_ms();
	while (json_array_size(cache.rows) < st->vm_count)
		json_array_append_new(cache.rows, json_null());
	for (uint16_t slot = 0; slot < st->vm_count; slot++)
		if (st->vms[slot].state != CORE_VM_UNUSED &&
		    (rights->global ||
		     cd_rights_reach(rights, CD_ROLE_VIEWER, st, st->vms[slot].config.name)))
			json_array_append_new(vms, row_get(cd, slot));
}

static json_t *status_build(struct cd *cd, const struct cd_rights *rights)
{
	json_t *status = cd_listing_summary(cd);

	if (cd_state(cd) && !cd_host_status(cd).no_room) {
		/* Does not wait: the figures of migrations and standbys are in the next reply. */
		cd_progress_look(cd);
		rows_add(cd, rights, json_object_get(status, "vms"));
	}
	return rights->global ? status : cd_limit_reply(rights, cd_state(cd), "summary", status);
}

static void reader_clear(struct reader *reader)
{
	cl_delta_reset(&reader->delta, NULL, 0);
	free(reader->rights);
	*reader = (struct reader){ 0 };
}

/* The reader with this cursor and these rights, or a new one in the least recently used place. */
static struct reader *reader_get(json_int_t cursor, const char *rights)
{
	struct reader *oldest = readers;

	for (struct reader *reader = readers; reader < readers + READERS_MAX; reader++) {
		if (cursor && reader->cursor == cursor && strcmp(reader->rights, rights) == 0)
			return reader;
		if (reader->used_ms < oldest->used_ms)
			oldest = reader;
	}
	reader_clear(oldest);
	oldest->rights = strdup(rights);
	if (!oldest->rights)
		abort();
	return oldest;
}

json_t *cd_status_changes(struct cd *cd, const json_t *request)
{
	const char *rights_text = cd_field_text(request, "rights");
	const bool exact = json_is_true(json_object_get(request, "exact"));
	struct cd_rights rights = { .global = true };
	json_auto_t *status = NULL;
	struct reader *reader;

	if (json_object_get(request, "rights"))
		cd_rights_parse(rights_text, &rights);
	if (!cd_rights_any(&rights))
		return cl_refusal(EACCES, "set up a second factor, then log in again");
	status = status_build(cd, &rights);
	reader = reader_get(json_integer_value(json_object_get(request, "cursor")), rights_text);
	/* Starts at the time of day in microseconds, above the cursors of an earlier process. */
	if (!last_cursor)
		last_cursor = (json_int_t)cl_clock_ms(CLOCK_REALTIME) * 1000;
	reader->cursor = ++last_cursor;
	reader->used_ms = cd_now_ms();
	if (reader->delta.sent)
		return json_pack("{s:b s:I s:o}", "ok", 1, "cursor", reader->cursor, "changes",
				 cl_delta_next(&reader->delta, status, exact, reader->used_ms));
	cl_delta_reset(&reader->delta, status, reader->used_ms);
	return json_pack("{s:b s:I s:O}", "ok", 1, "cursor", reader->cursor, "status", status);
}

void cd_status_changes_keep(void)
{
	const uint64_t now_ms = cd_now_ms();

	for (struct reader *reader = readers; reader < readers + READERS_MAX; reader++)
		if (reader->cursor && now_ms - reader->used_ms > UNUSED_MS)
			reader_clear(reader);
	if (cache.rows && now_ms - cache.used_ms > UNUSED_MS) {
		json_decref(cache.rows);
		cache.rows = NULL;
	}
}
