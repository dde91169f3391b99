/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See cl_delta.h.  A row's identity only keeps the changes small: rows are compared by content, so
 * a list with duplicates or in another order is still reproduced exactly.
 */
#include "common/cl_delta.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_types.h"

#define NO_ROW	 SIZE_MAX
#define KEY_TEXT 17

enum difference { SAME, FIGURES, CHANGED };

static const char *const figures[] = { "since_ms", "age_ms", "latency_us", "log",
				       "store",	   "used",   "free",	   "traffic",
				       "figures",  "cost",   "lag_ms",	   NULL };
/* A healthy replica reports these every few seconds. */
static const char *const replica_figures[] = { "point_ms",   "reported_ms",   "left_bytes",
					       "read_bytes", "sent_bytes",    "stored_bytes",
					       "oldest_ms",  "confirmed_seq", NULL };
/*
 * Each list updates the figures of one row at a time.  A fault-tolerant VM has new figures about
 * every 2 s; with a longer period, one such VM costs as much as any number of them.
 */
static const struct {
	const char *name;
	unsigned period_ms;
} per_vm[CL_DELTA_LISTS] = { { "vms", 2900 }, { "backups", 900 }, { "replicas", 900 } };
static const char *const identity[] = { "uuid", "id",	   "kind", "name", "job",
					"peer", "routine", "disk", NULL };

/* One call of cl_delta_next(). */
struct round {
	struct cl_delta *delta;
	json_t *set, *splice;
	uint64_t now_ms;
	bool exact, figures_due;
	bool changed; /* more than figures */
};

/* A row of the new list. */
struct pair {
	size_t from; /* its index in the old list, or NO_ROW */
	enum difference difference;
};

static bool is_listed(const char *const *words, const char *word)
{
	while (*words && strcmp(*words, word) != 0)
		words++;
	return *words != NULL;
}

static enum difference compare(json_t *old, json_t *new, bool replica);

/* A figure that appears or disappears is a change, and so is a flag with the name of a figure. */
static enum difference member_compare(const char *key, json_t *old, json_t *new, bool replica)
{
	const enum difference difference = compare(old, new, replica);

	if (difference == CHANGED && old && json_typeof(old) == json_typeof(new) &&
	    (is_listed(figures, key) || (replica && is_listed(replica_figures, key))))
		return FIGURES;
	return difference;
}

static enum difference worse(enum difference a, enum difference b)
{
	return a > b ? a : b;
}

static enum difference compare(json_t *old, json_t *new, bool replica)
{
	enum difference found = SAME;
	const char *key;
	json_t *value;

	if (old == new)
		return SAME;
	if (!old || json_typeof(old) != json_typeof(new) ||
	    json_object_size(old) != json_object_size(new) ||
	    json_array_size(old) != json_array_size(new))
		return CHANGED;
	if (!json_is_object(new) && !json_is_array(new))
		return json_equal(old, new) ? SAME : CHANGED;
	for (size_t i = 0; i < json_array_size(new); i++)
		found = worse(found,
			      compare(json_array_get(old, i), json_array_get(new, i), replica));
	json_object_foreach(new, key, value)
	{
		json_t *before = json_object_get(old, key);

		found = worse(found, member_compare(key, before, value, replica));
	}
	return found;
}

static uint64_t value_hash(uint64_t seed, const json_t *value)
{
	const json_int_t number = json_integer_value(value);

	return json_is_string(value)
		       ? cl_hash64(seed, json_string_value(value), json_string_length(value) + 1)
		       : cl_hash64(seed, &number, sizeof(number));
}

static uint64_t row_id(const json_t *row)
{
	uint64_t id = value_hash(1, row);

	for (const char *const *key = identity; *key; key++)
		id = value_hash(id, json_object_get(row, *key));
	return id;
}

static const char *row_key(const json_t *row, char ret_key[KEY_TEXT])
{
	snprintf(ret_key, KEY_TEXT, "%llx", (unsigned long long)row_id(row));
	return ret_key;
}

/* Whether the row is in the list after index `at`.  *index is built on first use. */
static bool comes_later(const json_t *row, const json_t *list, size_t at, json_t **index)
{
	char key[KEY_TEXT];

	if (!*index) {
		*index = json_object();
		for (size_t i = 0; i < json_array_size(list); i++)
			json_object_set_new(*index, row_key(json_array_get(list, i), key),
					    json_integer((json_int_t)i));
	}
	return (size_t)json_integer_value(json_object_get(*index, row_key(row, key))) > at;
}

/* Finds the old version of each row.  The values of `from` ascend. */
static void rows_pair(const json_t *old, const json_t *new, bool replica, struct pair *ret_pairs)
{
	json_auto_t *index = NULL;
	size_t from = 0;

	for (size_t at = 0; at < json_array_size(new); at++) {
		json_t *row = json_array_get(new, at), *before;

		ret_pairs[at] = (struct pair){ NO_ROW, CHANGED };
		for (; (before = json_array_get(old, from)); from++) {
			if (before == row || row_id(before) == row_id(row)) {
				ret_pairs[at] =
					(struct pair){ from++, compare(before, row, replica) };
				break;
			}
			if (comes_later(before, new, at, &index))
				break;
		}
	}
}

/* The next row with new figures, in rotation; or NO_ROW. */
static size_t turn_take(struct round *round, unsigned list, const struct pair *pairs, size_t count)
{
	struct cl_delta_turn *turn = &round->delta->turns[list];

	if (round->now_ms - turn->taken_ms < per_vm[list].period_ms)
		return NO_ROW;
	for (size_t i = 0; i < count; i++) {
		const size_t at = (turn->row + i) % count;

		if (pairs[at].difference == FIGURES) {
			*turn = (struct cl_delta_turn){ at + 1, round->now_ms };
			return at;
		}
	}
	return NO_ROW;
}

/* Adds a splice that ends at index `end` of the new list, if it does anything; empties rows. */
static void splice_add(json_t *splices, size_t end, size_t removed, json_t *rows)
{
	if (!removed && !json_array_size(rows))
		return;
	json_array_append_new(splices,
			      json_pack("[I I o]", (json_int_t)(end - json_array_size(rows)),
					(json_int_t)removed, json_copy(rows)));
	json_array_clear(rows);
}

/* The index in per_vm, or CL_DELTA_LISTS. */
static unsigned list_find(const char *name)
{
	unsigned list = 0;

	while (list < CL_DELTA_LISTS && strcmp(per_vm[list].name, name) != 0)
		list++;
	return list;
}

/* Returns the list that the receiver has afterwards. */
static json_t *list_next(struct round *round, const char *name, const json_t *old,
			 const json_t *new)
{
	const size_t count = json_array_size(new);
	struct pair *pairs = calloc(count + 1, sizeof(*pairs));
	json_auto_t *splices = json_array(), *rows = json_array();
	const unsigned list = list_find(name);
	size_t chosen = NO_ROW, consumed = 0, paired = 0;
	const bool all = round->exact || (list == CL_DELTA_LISTS && round->figures_due);
	json_t *sent = json_array();

	if (!pairs)
		abort();
	rows_pair(old, new, strcmp(name, "replicas") == 0, pairs);
	if (list < CL_DELTA_LISTS)
		chosen = turn_take(round, list, pairs, count);
	for (size_t at = 0; at < count; at++) {
		const struct pair *pair = &pairs[at];
		json_t *row = json_array_get(new, at);

		paired += pair->from != NO_ROW;
		round->changed |= pair->difference == CHANGED;
		if (pair->difference == CHANGED ||
		    (pair->difference == FIGURES && (all || at == chosen))) {
			json_array_append(rows, row);
		} else {
			splice_add(splices, at, pair->from - consumed, rows);
			consumed = pair->from + 1;
			if (pair->difference == FIGURES)
				row = json_array_get(old, pair->from);
		}
		json_array_append(sent, row);
	}
	free(pairs);
	splice_add(splices, count, json_array_size(old) - consumed, rows);
	round->changed |= paired != json_array_size(old);
	if (json_array_size(splices))
		json_object_set(round->splice, name, splices);
	return sent;
}

/* Returns the value that the receiver has afterwards. */
static json_t *member_next(struct round *round, const char *key, json_t *new)
{
	json_t *old = json_object_get(round->delta->sent, key);
	enum difference difference;

	if (json_is_array(old) && json_is_array(new))
		return list_next(round, key, old, new);
	difference = member_compare(key, old, new, false);
	if (difference == FIGURES && !round->exact && !round->figures_due)
		return json_incref(old);
	if (difference != SAME)
		json_object_set(round->set, key, new);
	round->changed |= difference == CHANGED;
	return json_incref(new);
}

void cl_delta_reset(struct cl_delta *delta, json_t *status, uint64_t now_ms)
{
	json_incref(status);
	json_decref(delta->sent);
	*delta = (struct cl_delta){ .sent = status, .figures_ms = now_ms };
}

json_t *cl_delta_next(struct cl_delta *delta, json_t *status, bool exact, uint64_t now_ms)
{
	json_auto_t *set = json_object(), *splice = json_object(), *unset = json_array();
	struct round round = { .delta = delta, .set = set, .splice = splice, .exact = exact };
	json_t *sent = json_object(), *changes, *value;
	const char *key;

	round.figures_due = now_ms - delta->figures_ms >= CL_DELTA_FIGURES_MS;
	round.now_ms = now_ms;
	json_object_foreach(status, key, value)
		json_object_set_new(sent, key, member_next(&round, key, value));
	json_object_foreach(delta->sent, key, value)
	{
		if (!json_object_get(status, key))
			json_array_append_new(unset, json_string(key));
	}
	json_decref(delta->sent);
	delta->sent = sent;
	if (round.figures_due)
		delta->figures_ms = now_ms;
	changes = json_pack("{s:O* s:O* s:O*}", "set", json_object_size(set) ? set : NULL, "unset",
			    json_array_size(unset) ? unset : NULL, "splice",
			    json_object_size(splice) ? splice : NULL);
	if (json_object_size(changes) && !round.changed && !json_array_size(unset))
		json_object_set_new(changes, "figures", json_true());
	return changes;
}

/* Splices ascend and do not overlap, so one pass builds the list.  NULL: they do not fit. */
static json_t *list_apply(const json_t *old, const json_t *splices)
{
	json_auto_t *list = json_array();
	size_t from = 0;

	if (!json_is_array(old) || !json_is_array(splices))
		return NULL;
	for (size_t i = 0; i < json_array_size(splices); i++) {
		json_int_t at, removed;
		json_t *rows;

		if (json_unpack(json_array_get(splices, i), "[I I o !]", &at, &removed, &rows) < 0)
			return NULL;
		while (at > (json_int_t)json_array_size(list) && from < json_array_size(old))
			json_array_append(list, json_array_get(old, from++));
		if (at != (json_int_t)json_array_size(list) || removed < 0 ||
		    removed > (json_int_t)(json_array_size(old) - from) ||
		    json_array_extend(list, rows) < 0)
			return NULL;
		from += (size_t)removed;
	}
	while (from < json_array_size(old))
		json_array_append(list, json_array_get(old, from++));
	return json_incref(list);
}

json_t *cl_delta_apply(json_t *status, const json_t *changes)
{
	json_t *set = json_object_get(changes, "set"), *unset = json_object_get(changes, "unset");
	json_t *splice = json_object_get(changes, "splice"), *value;
	json_auto_t *next = json_copy(status);
	const char *key;

	if (!json_is_object(next) || !json_is_object(changes) || (unset && !json_is_array(unset)) ||
	    (splice && !json_is_object(splice)) || (set && json_object_update(next, set) < 0))
		return NULL;
	for (size_t i = 0; i < json_array_size(unset); i++)
		if (json_object_del(next, json_string_value(json_array_get(unset, i))) < 0)
			return NULL;
	json_object_foreach(splice, key, value)
	{
		json_t *list = list_apply(json_object_get(next, key), value);

		if (json_object_set_new(next, key, list) < 0)
			return NULL;
	}
	return json_incref(next);
}
