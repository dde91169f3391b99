/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A step is stored in slot (start / step) % steps and replaces what the slot held.  The file is
 * therefore bounded whatever the clock does, and a clock that jumps erases only the slots that are
 * written meanwhile.  Rows are ordered by slot, so one poll writes adjacent pages.
 */
#include <errno.h>
#include <math.h>
#include <sqlite3.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "clusterd/history/rings.h"

/* v: the integral of a metric, t: its measured time; numbered by enum cd_metric. */
#define COLUMNS "v0, t0, v1, t1, v2, t2, v3, t3, v4, t4, v5, t5"
#define ADD(m)	"v" #m " = v" #m " + excluded.v" #m ", t" #m " = t" #m " + excluded.t" #m
#define ADD_ALL ADD(0) "," ADD(1) "," ADD(2) "," ADD(3) "," ADD(4) "," ADD(5)

enum { BIND_STEP = 1, BIND_SLOT, BIND_START, BIND_ID, BIND_METRICS };

static const char schema_sql[] =
	"PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL;"
	"PRAGMA synchronous = NORMAL; PRAGMA temp_store = MEMORY;"
	"PRAGMA wal_autocheckpoint = 250; PRAGMA journal_size_limit = 1048576;"
	"CREATE TABLE IF NOT EXISTS usage (step, slot, start, id, " COLUMNS ","
	" PRIMARY KEY (step, slot, start, id)) WITHOUT ROWID";
static const char expire_sql[] = "DELETE FROM usage WHERE step = ? AND slot = ? AND start != ?";
static const char add_sql[] = "INSERT INTO usage VALUES (?,?,?,?, ?,?,?,?,?,?,?,?,?,?,?,?)"
			      " ON CONFLICT (step, slot, start, id) DO UPDATE SET " ADD_ALL;
static const char read_sql[] =
	"SELECT " COLUMNS " FROM usage WHERE step = ? AND slot = ? AND start = ? AND id = ?";

struct cd_rings {
	sqlite3 *db;
	sqlite3_stmt *expire, *add, *read;
};

static int to_errno(int result)
{
	switch (result) {
	case SQLITE_OK:
	case SQLITE_ROW:
	case SQLITE_DONE:
		return 0;
	case SQLITE_ERROR: /* the table has other columns */
	case SQLITE_CORRUPT:
	case SQLITE_NOTADB:
		return -EBADMSG;
	case SQLITE_FULL:
		return -ENOSPC;
	default:
		return -EIO;
	}
}

static int execute(struct cd_rings *rings, const char *sql)
{
	return to_errno(sqlite3_exec(rings->db, sql, NULL, NULL, NULL));
}

static int transaction_end(struct cd_rings *rings, int rc)
{
	if (rc == 0)
		rc = execute(rings, "COMMIT");
	if (rc < 0)
		(void)execute(rings, "ROLLBACK");
	return rc;
}

static int statement_run(sqlite3_stmt *statement)
{
	int rc = to_errno(sqlite3_step(statement));

	sqlite3_reset(statement);
	return rc;
}

static void step_bind(sqlite3_stmt *statement, const struct cd_period *period, int64_t start_s)
{
	sqlite3_bind_int64(statement, BIND_STEP, period->step_s);
	sqlite3_bind_int64(statement, BIND_SLOT, start_s / period->step_s % period->steps);
	sqlite3_bind_int64(statement, BIND_START, start_s);
}

int cd_rings_open(const char *path, struct cd_rings **ret_rings)
{
	struct cd_rings *rings = calloc(1, sizeof(*rings));
	int rc;

	if (!rings)
		abort();
	rc = to_errno(sqlite3_open(path, &rings->db));
	if (rc == 0)
		rc = chmod(path, 0600) < 0 ? -EIO : execute(rings, schema_sql);
	if (rc == 0)
		rc = to_errno(sqlite3_prepare_v2(rings->db, expire_sql, -1, &rings->expire, NULL));
	if (rc == 0)
		rc = to_errno(sqlite3_prepare_v2(rings->db, add_sql, -1, &rings->add, NULL));
	if (rc == 0)
		rc = to_errno(sqlite3_prepare_v2(rings->db, read_sql, -1, &rings->read, NULL));
	if (rc < 0) {
		cd_rings_close(rings);
		return rc;
	}
	*ret_rings = rings;
	return 0;
}

void cd_rings_close(struct cd_rings *rings)
{
	if (!rings)
		return;
	sqlite3_finalize(rings->expire);
	sqlite3_finalize(rings->add);
	sqlite3_finalize(rings->read);
	sqlite3_close(rings->db);
	free(rings);
}

static int row_add(sqlite3_stmt *add, const struct cd_sample *sample, int64_t overlap_ms)
{
	sqlite3_bind_int64(add, BIND_ID, sample->id);
	for (int m = 0; m < CD_METRIC_COUNT; m++) {
		int64_t measured_ms = isnan(sample->value[m]) ? 0 : overlap_ms;
		double integral = measured_ms ? sample->value[m] * (double)measured_ms / 1000 : 0;

		sqlite3_bind_double(add, BIND_METRICS + 2 * m, integral);
		sqlite3_bind_int64(add, BIND_METRICS + 2 * m + 1, measured_ms);
	}
	return statement_run(add);
}

/* Adds the part of each sample that lies within one step. */
static int step_add(struct cd_rings *rings, const struct cd_period *period, int64_t start_s,
		    int64_t end_ms, const struct cd_sample *samples, size_t count)
{
	int64_t to_ms = (start_s + period->step_s) * 1000;
	int rc;

	if (to_ms > end_ms)
		to_ms = end_ms;
	step_bind(rings->expire, period, start_s);
	step_bind(rings->add, period, start_s);
	rc = statement_run(rings->expire);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		int64_t from_ms = end_ms - samples[i].span_ms;

		if (from_ms < start_s * 1000)
			from_ms = start_s * 1000;
		if (from_ms < to_ms)
			rc = row_add(rings->add, &samples[i], to_ms - from_ms);
	}
	return rc;
}

int cd_rings_add(struct cd_rings *rings, int64_t end_ms, const struct cd_sample *samples,
		 size_t count)
{
	int64_t longest_ms = 0;
	int rc = execute(rings, "BEGIN");

	for (size_t i = 0; i < count; i++)
		if (samples[i].span_ms > longest_ms)
			longest_ms = samples[i].span_ms;
	for (unsigned p = 0; p < CD_PERIOD_COUNT; p++) {
		const struct cd_period *period = &cd_periods[p];
		int64_t start_s = (end_ms - longest_ms) / 1000 / period->step_s * period->step_s;

		for (; rc == 0 && start_s * 1000 < end_ms; start_s += period->step_s)
			rc = step_add(rings, period, start_s, end_ms, samples, count);
	}
	return transaction_end(rings, rc);
}

int cd_rings_read(struct cd_rings *rings, const struct cd_period *period, int64_t start_s,
		  const struct cd_subject *subjects, size_t count, struct cd_bucket *sums)
{
	int rc = execute(rings, "BEGIN");

	step_bind(rings->read, period, start_s);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		int result;

		sqlite3_bind_int64(rings->read, BIND_ID, subjects[i].id);
		result = sqlite3_step(rings->read);
		for (int m = 0; result == SQLITE_ROW && m < CD_METRIC_COUNT; m++) {
			sums[i].integral[m] += sqlite3_column_double(rings->read, 2 * m);
			sums[i].measured_ms[m] += sqlite3_column_double(rings->read, 2 * m + 1);
		}
		sqlite3_reset(rings->read);
		rc = to_errno(result);
	}
	return transaction_end(rings, rc);
}
