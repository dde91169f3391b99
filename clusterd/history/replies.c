/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stored steps as JSON.  What was not measured is null, and does not lower an average. */
#include "clusterd/history/replies.h"

#include <stdlib.h>

#define NUMBER_MAX 9e18 /* fits json_int_t */

static const struct {
	const char *average, *total;
} keys[CD_METRIC_COUNT] = {
	[CD_METRIC_CPU] = { "cpu", "cpu_seconds" },
	[CD_METRIC_MEMORY] = { "memory", NULL },
	[CD_METRIC_DISK_READ] = { "disk_read", "disk_read_bytes" },
	[CD_METRIC_DISK_WRITE] = { "disk_write", "disk_write_bytes" },
	[CD_METRIC_NET_IN] = { "net_in", "net_in_bytes" },
	[CD_METRIC_NET_OUT] = { "net_out", "net_out_bytes" },
};

static json_t *number_json(double value, bool fractional)
{
	if (value >= 0 && value < NUMBER_MAX)
		return fractional ? json_real(value) : json_integer((json_int_t)(value + 0.5));
	return json_null();
}

static json_t *average_json(const struct cd_bucket *bucket, enum cd_metric m)
{
	if (bucket->measured_ms[m] <= 0)
		return json_null();
	return number_json(bucket->integral[m] * 1000 / bucket->measured_ms[m], m == CD_METRIC_CPU);
}

static json_t *total_json(const struct cd_bucket *bucket, enum cd_metric m)
{
	if (bucket->measured_ms[m] <= 0)
		return json_null();
	return number_json(bucket->integral[m], m == CD_METRIC_CPU);
}

static json_t *totals_json(const struct cd_bucket *sum)
{
	json_t *totals = json_object();

	json_object_set_new(totals, "measured_s",
			    number_json(sum->measured_ms[CD_METRIC_CPU] / 1000, false));
	json_object_set_new(totals, "cpu_average", average_json(sum, CD_METRIC_CPU));
	json_object_set_new(totals, "memory_average", average_json(sum, CD_METRIC_MEMORY));
	for (unsigned m = 0; m < CD_METRIC_COUNT; m++)
		if (keys[m].total)
			json_object_set_new(totals, keys[m].total, total_json(sum, m));
	return totals;
}

static json_t *reply_new(const struct cd_period *period, int64_t now_s)
{
	return json_pack("{s:b s:s s:i s:I s:I}", "ok", 1, "period", period->name, "step_s",
			 (int)period->step_s, "from_s",
			 (json_int_t)cd_period_start_s(period, now_s), "to_s", (json_int_t)now_s);
}

int cd_history_points(struct cd_rings *rings, const struct cd_period *period, int64_t now_s,
		      const struct cd_subject *subject, json_t **ret_reply)
{
	struct cd_bucket sum = { 0 };
	json_t *points = json_array();

	for (int64_t t = cd_period_start_s(period, now_s); t <= now_s; t += period->step_s) {
		struct cd_bucket bucket = { 0 };
		int rc = cd_rings_read(rings, period, t, subject, 1, &bucket);
		json_t *point;

		if (rc < 0) {
			json_decref(points);
			return rc;
		}
		point = json_pack("{s:I}", "t", (json_int_t)t);
		for (unsigned m = 0; m < CD_METRIC_COUNT; m++)
			json_object_set_new(point, keys[m].average, average_json(&bucket, m));
		json_array_append_new(points, point);
		cd_bucket_add(&sum, &bucket);
	}
	*ret_reply = reply_new(period, now_s);
	json_object_set_new(*ret_reply, "points", points);
	json_object_set_new(*ret_reply, "totals", totals_json(&sum));
	return 0;
}

int cd_history_totals(struct cd_rings *rings, const struct cd_period *period, int64_t now_s,
		      const struct cd_subject *vms, size_t count, json_t **ret_reply)
{
	size_t page = count < CD_TOTALS_PAGE ? count : CD_TOTALS_PAGE;
	struct cd_bucket *sums = calloc(CD_TOTALS_PAGE, sizeof(*sums));
	json_t *rows;

	if (!sums)
		abort();
	for (int64_t t = cd_period_start_s(period, now_s); t <= now_s; t += period->step_s) {
		int rc = cd_rings_read(rings, period, t, vms, page, sums);

		if (rc < 0) {
			free(sums);
			return rc;
		}
	}
	rows = json_array();
	for (size_t i = 0; i < page; i++)
		json_array_append_new(rows, json_pack("{s:s s:o}", "name", vms[i].name, "totals",
						      totals_json(&sums[i])));
	free(sums);
	*ret_reply = reply_new(period, now_s);
	json_object_set_new(*ret_reply, "vms", rows);
	json_object_set_new(*ret_reply, "next",
			    page < count ? json_string(vms[page - 1].name) : json_null());
	return 0;
}
