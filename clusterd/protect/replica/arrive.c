/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The receiver's part of a planned failover; see planned.c. */
#include "clusterd/protect/replica/replica.h"
#include "clusterd/protect/worker/source.h"

#define MEMORY_PART "coming.tmp"
#define MEMORY_FILE "image" /* where a restore looks (effects/effect_save.c) */
#define SYNC_BYTES  (32u << 20)

static struct {
	enum { IDLE, PREPARED, FINISHED, CLAIMED } step;
	bool live;
	struct pr_promotion promotion;
	struct pr_dir saved;
	uint64_t memory_bytes, synced_bytes;
} arrival;

bool pr_arrival_has_begun(void)
{
	return arrival.step != IDLE;
}

static const json_t *manifest(void)
{
	return pr_get(arrival.promotion.point, "manifest");
}

static int whole_say(const struct pr_replica *r, bool look)
{
	return pr_change(json_pack("{s:s s:s s:s s:b}", "do", "vm-whole", "name", r->name, "uuid",
				   pr_text(pr_get(manifest(), "machine"), "uuid"), "look", look));
}

static int prepare(struct pr_replica *r)
{
	int rc = pr_promotion_begin(r, "", &arrival.promotion);
	json_t *request;

	for (size_t i = 0; rc == 0 && arrival.live && pr_disk_at(manifest(), i); i++)
		if (pr_number(pr_disk_at(manifest(), i), "size") !=
		    pr_number(pr_disk_at(arrival.promotion.files, i), "size"))
			rc = pr_fail(-EINVAL,
				     "disk %zu has shrunk, and is larger in the replica; stop the "
				     "VM first",
				     i + 1);
	if (rc < 0)
		return rc;
	request = pr_promotion_request(r, &arrival.promotion, arrival.live ? "live" : "planned");
	json_object_set_new(request, "look", json_boolean(!arrival.live));
	rc = pr_change(request);
	if (rc < 0 || !arrival.live)
		return rc;
	rc = whole_say(r, true);
	rc = rc < 0 ? rc
		    : pr_dir_open(&arrival.saved,
				  pr_text(pr_disk_at(arrival.promotion.files, 0), "volume"),
				  pr_format(".holdfast/save/%s", r->name));
	if (rc == 0) /* a restore would prefer it */
		pr_file_remove(&arrival.saved, MEMORY_FILE ".tmp");
	return rc < 0 ? rc : pr_file_truncate(&arrival.saved, MEMORY_PART, 0);
}

static int memory_take(const struct cl_record *record)
{
	int rc;

	if (arrival.step != PREPARED || !arrival.live || record->offset != arrival.memory_bytes)
		return pr_fail(-EBADMSG, "the sender has sent unexpected guest memory");
	arrival.memory_bytes += record->payload_bytes;
	rc = pr_file_write(&arrival.saved, MEMORY_PART, record->offset, record->payload,
			   record->payload_bytes);
	if (rc < 0 || arrival.memory_bytes - arrival.synced_bytes < SYNC_BYTES)
		return rc;
	arrival.synced_bytes = arrival.memory_bytes;
	if (!pr_dir_is_full(&arrival.saved))
		return pr_file_sync(&arrival.saved, MEMORY_PART);
	pr_file_remove(&arrival.saved, MEMORY_PART);
	return pr_fail(-EFBIG, "volume %s lacks free space for the guest's memory",
		       arrival.saved.volume);
}

static int finish(struct pr_replica *r)
{
	const char *path = arrival.saved.path;
	int rc = pr_store_drain(&r->store);

	rc = rc < 0 ? rc : pr_store_images_close(&r->store);
	rc = rc < 0 ? rc : pr_promotion_files(r, &arrival.promotion, NULL);
	pr_store_close(&r->store);
	if (rc < 0 || !arrival.live)
		return rc;
	rc = pr_file_sync(&arrival.saved, MEMORY_PART);
	if (rc == 0 &&
	    rename(pr_format("%s/" MEMORY_PART, path), pr_format("%s/" MEMORY_FILE, path)) < 0)
		rc = pr_errno(path);
	pr_file_remove(&arrival.saved, MEMORY_PART); /* closes it */
	rc = rc < 0 ? rc : pr_path_sync(path);
	rc = rc < 0 ? rc : pr_tracking_begin(r->name, manifest(), arrival.promotion.map_id);
	return rc < 0 ? rc : whole_say(r, false);
}

static int claim(struct pr_replica *r)
{
	const int rc = arrival.live
			       ? pr_vm_change("vm-claim", r->name)
			       : pr_change(pr_promotion_request(r, &arrival.promotion, "planned"));

	if (rc == 0 && !arrival.live)
		(void)pr_tracking_begin(r->name, manifest(), arrival.promotion.map_id);
	if (rc == 0)
		pr_replica_erase(r);
	return rc;
}

int pr_arrival_take(struct pr_replica *r, struct pr_link *link, const struct cl_record *record)
{
	static const struct {
		const char *name;
		int (*run)(struct pr_replica *r);
	} steps[] = { [IDLE] = { "prepare", prepare },
		      [PREPARED] = { "finish", finish },
		      [FINISHED] = { "claim", claim } };
	json_auto_t *message = record->kind == CL_RECORD_MESSAGE
				       ? json_loadb(record->payload, record->payload_bytes, 0, NULL)
				       : NULL;
	int rc;

	if (record->kind == CL_RECORD_MEMORY)
		return memory_take(record);
	if (!pr_is(message, "do", steps[arrival.step].name))
		return pr_fail(-EBADMSG, "the sender has sent an unexpected message");
	if (arrival.step == IDLE)
		arrival.live = pr_flag(message, "live");
	rc = steps[arrival.step++].run(r);
	rc = rc < 0 ? rc : pr_link_say(link, CL_RECORD_MESSAGE, pr_reply_new(0));
	return rc < 0 ? rc : arrival.step == CLAIMED;
}
