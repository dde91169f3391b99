/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See moved.h.  The percentage can fall: what the guest writes has to be sent again. */
#include "clusterd/ctl/moved.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "clusterd/ctl/parse.h"
#include "clusterd/ctl/table.h"

struct sum {
	uint64_t pass, sent, left, rate;
	uint64_t eta_ms, downtime_ms, throttle_pct; /* the largest of the estimates */
};

static uint64_t number(const json_t *json, const char *key)
{
	json_int_t n = json_integer_value(json_object_get(json, key));

	return n < 0 ? 0 : (uint64_t)n;
}

static void add(struct sum *sum, const json_t *migration)
{
	const json_t *progress = json_object_get(migration, "progress"), *estimate = json_object_get(progress, "estimate");
	uint64_t pass = number(progress, "pass");

	sum->pass = pass > sum->pass ? pass : sum->pass;
	sum->sent += number(progress, "sent");
	sum->left += number(progress, "left");
	sum->rate += number(progress, "rate");
	sum->eta_ms = MAX(sum->eta_ms, number(estimate, "eta_ms"));
	sum->downtime_ms = MAX(sum->downtime_ms, number(estimate, "est_downtime_ms"));
	sum->throttle_pct = MAX(sum->throttle_pct, number(estimate, "throttle_pct"));
}

static void print(const struct sum *sum, char *out, size_t cap_bytes)
{
	double all = (double)sum->sent + (double)sum->left;
	char sent[32], left[32], rate[80] = "", downtime[48] = "", throttle[48] = "";

	ctl_size_text(sum->sent, sent, sizeof(sent));
	ctl_size_text(sum->left, left, sizeof(left));
	if (sum->rate) {
		ctl_size_text(sum->rate, rate, 32);
		snprintf(rate + strlen(rate), 40, "/s, about %llu s, ", (unsigned long long)MAX(sum->eta_ms / 1000, sum->left / sum->rate));
	}
	if (sum->downtime_ms)
		snprintf(downtime, sizeof(downtime), ", downtime now %llu ms", (unsigned long long)sum->downtime_ms);
	if (sum->throttle_pct)
		snprintf(throttle, sizeof(throttle), ", throttled by %llu%%", (unsigned long long)sum->throttle_pct);
	snprintf(out, cap_bytes, "%d%%, %s sent, %s left, %spass %llu%s%s", all > 0 ? (int)((double)sum->sent * 100 / all) : 0, sent,
		 left, rate, (unsigned long long)sum->pass, downtime, throttle);
}

void ctl_moved_text(const json_t *migration, char *out, size_t cap_bytes)
{
	struct sum sum = { 0 };

	out[0] = '\0';
	add(&sum, migration);
	if (sum.pass)
		print(&sum, out, cap_bytes);
}

void ctl_merge_text(const json_t *vm, char *out, size_t cap_bytes)
{
	const char *text = json_string_value(json_object_get(json_object_get(vm, "merge"), "text"));
	char line[1024];

	out[0] = '\0';
	if (!text)
		return;
	snprintf(line, sizeof(line), "merge %s", text);
	ctl_clean_text(out, cap_bytes, line);
}

void ctl_moved_all_text(const json_t *vms, const char *what, char *out, size_t cap_bytes)
{
	struct sum sum = { 0 };
	unsigned moving = 0;
	const json_t *vm;
	size_t i, len;

	json_array_foreach(vms, i, vm) {
		const json_t *migration = json_object_get(vm, "migration");

		moving += json_is_object(migration);
		add(&sum, migration);
	}
	len = (size_t)snprintf(out, cap_bytes, "%zu VM%s %s, %u move%s", json_array_size(vms), json_array_size(vms) == 1 ? "" : "s",
			       what, moving, moving == 1 ? "s" : "");
	if (sum.pass && len + 2 < cap_bytes) {
		len += (size_t)snprintf(out + len, cap_bytes - len, ": ");
		print(&sum, out + len, cap_bytes - len);
	}
}
