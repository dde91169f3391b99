/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See arrive.h. The guest is paused from before `finish` until `claim`, so `prepare` does all it
 * can. */
#include "protect/sites/arrive.h"

#include "protect/worker/source.h"

#define PAUSE_MAX_MS 3600000u

static const json_t *manifest(const struct pr_arrival *a)
{
	return pr_get(a->promotion.point, "manifest");
}

static int unexpected(void)
{
	return pr_fail(-EBADMSG, "the sender has sent an unexpected message");
}

static int whole_say(const struct pr_arrival *a, bool look)
{
	return pr_change(json_pack("{s:s s:s s:s s:b}", "do", "vm-whole", "name", a->replica->name,
				   "uuid", pr_text(pr_get(manifest(a), "machine"), "uuid"), "look",
				   look));
}

static int vmm_start(struct pr_arrival *a)
{
	struct pr_replica *r = a->replica;
	int rc = pr_act("arrive", r->record,
			json_pack("{s:{s:O}}", "values", "session", pr_get(r->record, "session")));

	rc = rc < 0 ? rc : pr_view(r->name, &r->view);
	a->generation = pr_number(pr_get(r->view, "vm"), "generation");
	return rc < 0 ? rc : pr_memory_connect(&a->memory);
}

static int sizes_check(const struct pr_arrival *a)
{
	for (size_t i = 0; pr_disk_at(manifest(a), i); i++)
		if (pr_number(pr_disk_at(manifest(a), i), "size") !=
		    pr_number(pr_disk_at(a->promotion.files, i), "size"))
			return pr_fail(-EINVAL,
				       "disk %zu has shrunk, and is larger in the replica; stop "
				       "the VM first",
				       i + 1);
	return 0;
}

static int prepare(struct pr_arrival *a, const json_t *message, json_t *reply)
{
	struct pr_replica *r = a->replica;
	json_t *request;
	int rc;

	a->live = pr_flag(message, "live");
	a->precopy = pr_flag(message, "precopy");
	if (a->precopy && !(a->live && a->memory.listens))
		return unexpected();
	rc = pr_promotion_begin(r, "", &a->promotion);
	rc = rc < 0 || !a->live ? rc : sizes_check(a);
	if (rc < 0)
		return rc;
	request = pr_promotion_request(r, &a->promotion, a->live ? "live" : "planned");
	json_object_set_new(request, "look", json_boolean(!a->live));
	rc = pr_change(request);
	if (rc < 0 || !a->live)
		return rc;
	rc = whole_say(a, true);
	rc = rc < 0 ? rc : pr_tracking_begin(r->name, manifest(a), a->promotion.map_id);
	if (rc < 0)
		return rc;
	return a->precopy
		       ? vmm_start(a)
		       : pr_memory_file_begin(&a->memory,
					      pr_text(pr_disk_at(a->promotion.files, 0), "volume"),
					      r->name);
}

/* VM_WHOLE comes last: from then on, the VM may run on these files. */
static int finish(struct pr_arrival *a, const json_t *message, json_t *reply)
{
	struct pr_replica *r = a->replica;
	int rc = pr_store_drain(&r->store);
	const json_t *disk;

	rc = rc < 0 ? rc : pr_store_images_close(&r->store);
	rc = rc < 0 ? rc : pr_promotion_files(r, &a->promotion, NULL);
	pr_store_close(&r->store);
	if (rc < 0 || !a->live)
		return rc;
	/* Only a standby's active file has changed since `prepare`. */
	for (size_t i = 0; (disk = pr_disk_at(a->promotion.files, i)); i++)
		pr_tracking_mark(disk, pr_flag(disk, "own") ? 0 : pr_disk_files(disk) - 1);
	rc = a->precopy ? pr_memory_replies_pass(&a->memory, a->link)
			: pr_memory_file_end(&a->memory);
	rc = rc < 0 ? rc : whole_say(a, false);
	a->finished_ms = cl_now_ms();
	return rc;
}

/* The sender has measured the pause until it heard the reply to `finish`; the sum is an upper
 * bound. */
static int precopy_claim(struct pr_arrival *a, const json_t *message, json_t *reply)
{
	struct pr_replica *r = a->replica;
	json_auto_t *claimed = NULL;
	int rc = pr_call(json_pack("{s:s s:s}", "do", "vm-claim", "name", r->name), &claimed);
	uint64_t pause_ms = MIN(pr_number(message, "pause_ms"), PAUSE_MAX_MS);

	if (rc < 0)
		return rc;
	rc = pr_task_wait(claimed);
	pause_ms += cl_now_ms() - a->finished_ms + 1;
	rc = rc < 0 ? rc : pr_view(r->name, &r->view);
	if (rc == 0 && pr_number(pr_get(r->view, "vm"), "generation") == a->generation) {
		pr_set(reply, "pause_ms", pause_ms);
		pr_pause_report(r->record, pause_ms);
	}
	return rc == -EIO ? 0 : rc; /* the resume has failed, and the VM boots */
}

static int stopped_claim(struct pr_arrival *a, const json_t *message, json_t *reply)
{
	struct pr_replica *r = a->replica;
	const int rc = pr_change(pr_promotion_request(r, &a->promotion, "planned"));

	if (rc < 0)
		return rc;
	(void)pr_tracking_begin(r->name, manifest(a), a->promotion.map_id);
	if (pr_flag(message, "start") &&
	    pr_call(json_pack("{s:s s:s}", "do", "vm-start", "name", r->name), NULL) == 0)
		json_object_set_new(reply, "starts", json_true());
	return 0;
}

static int claim(struct pr_arrival *a, const json_t *message, json_t *reply)
{
	const int rc = a->precopy ? precopy_claim(a, message, reply)
		       : a->live  ? pr_vm_change("vm-claim", a->replica->name)
				  : stopped_claim(a, message, reply);

	if (rc == 0)
		pr_replica_erase(a->replica);
	return rc;
}

/* The journal may be long, so the link is served while it is applied. */
static int settle(struct pr_arrival *a)
{
	if (a->replica->store.frozen)
		return pr_fail(-EBUSY, PR_TEST_RUNS);
	a->settles = true;
	a->settle_at = a->replica->store.committed;
	return 0;
}

int pr_arrival_answer(struct pr_arrival *a)
{
	const int rc = pr_memory_replies_pass(&a->memory, a->link);

	if (rc < 0 || !a->settles || pr_number(a->replica->store.state, "applied") < a->settle_at)
		return rc;
	a->settles = false;
	return pr_link_say(
		a->link, CL_RECORD_MESSAGE,
		json_pack("{s:b s:I}", "ok", 1, "storage_ms", (json_int_t)a->storage_ms));
}

int pr_arrival_take(struct pr_arrival *a, const struct cl_record *record)
{
	static const struct {
		const char *name;
		int (*run)(struct pr_arrival *a, const json_t *message, json_t *reply);
	} steps[] = { [PR_ARRIVAL_IDLE] = { "prepare", prepare },
		      [PR_ARRIVAL_PREPARED] = { "finish", finish },
		      [PR_ARRIVAL_FINISHED] = { "claim", claim } };
	json_auto_t *message = NULL, *reply = NULL;
	int rc;

	if (record->kind == CL_RECORD_MEMORY)
		return a->step == PR_ARRIVAL_PREPARED && a->live
			       ? pr_memory_take(&a->memory, record)
			       : pr_fail(-EBADMSG, "the sender has sent unexpected guest memory");
	if (record->kind != CL_RECORD_MESSAGE || a->settles)
		return unexpected();
	message = json_loadb(record->payload, record->payload_bytes, 0, NULL);
	a->begun = true;
	if (pr_is(message, "do", "settle") && a->step < PR_ARRIVAL_FINISHED)
		return settle(a);
	if (!pr_is(message, "do", steps[a->step].name))
		return unexpected();
	reply = pr_reply_new(0);
	rc = steps[a->step++].run(a, message, reply);
	rc = rc < 0 ? rc : pr_link_say(a->link, CL_RECORD_MESSAGE, json_incref(reply));
	return rc < 0 ? rc : a->step == PR_ARRIVAL_CLAIMED;
}
