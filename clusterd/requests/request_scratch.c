/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `validate --scratch LUN`: every other node registers on the LUN in turn, and this one fences it there
 * (validate/scratch.h).  Where no other node answers, a second path of this one is the victim.
 */
#include "clusterd/requests/scratch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/admission/join.h"
#include "clusterd/admission/member.h"
#include "clusterd/system/field.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/validate/judge.h"
#include "clusterd/validate/scratch.h"
#include "clusterd/validate/scratch_failover.h"
#include "clusterd/volumes/luns_scsi3pr.h"

#define TEXT_MAX (SCSI3PR_TEXT_MAX + 200u)

/* One victim. */
struct round {
	const struct cd_scratch *scratch;
	const char *address; /* of the victim; NULL: the second path of this node */
	struct scsi3pr_dev *second;
	uint64_t key, victim;
	char text[TEXT_MAX];
};

static uint64_t key_new(void)
{
	uint64_t key;

	cd_pki_random(&key, sizeof(key));
	/* Not 0, and never a second or a trial key (scsi3pr_second_key(), scsi3pr_trial_key()). */
	return (key & ~(3ull << 30)) | 1;
}

/* 0 or -errno with the text. */
static int member_ask(struct round *round, const char *what)
{
	char members[384], request[512];
	json_t *json;
	int rc;

	snprintf(members, sizeof(members), ",\"lun\":\"%s\",\"key\":\"%016llx\",\"with\":\"%016llx\"",
		 round->scratch->lun, (unsigned long long)round->victim, (unsigned long long)round->key);
	snprintf(request, sizeof(request), CD_ASK_QUESTION, what, members);
	rc = cd_member_ask(round->address, request, &json, round->text, sizeof(round->text));
	if (rc < 0)
		return -ETIMEDOUT;
	if (!json_is_true(json_object_get(json, "ok"))) {
		snprintf(round->text, sizeof(round->text), "%.300s",
			 cd_field_text(json, "error")[0] ? cd_field_text(json, "error") :
							   "invalid reply");
		rc = json_is_true(json_object_get(json, "target")) ? -EBADE : -ETIMEDOUT;
	}
	json_decref(json);
	return rc;
}

static int victim_enters(struct round *round)
{
	const struct cd_scratch *s = round->scratch;
	int rc;

	if (round->address)
		return member_ask(round, "scratch-enter");
	rc = cd_scratch_open(&s->self, s->lun, 1, 0, &round->second, round->text, sizeof(round->text));
	if (rc < 0) {
		snprintf(round->text, sizeof(round->text),
			 "there is no other node and no second path that could be fenced");
		return -ETIMEDOUT;
	}
	rc = scsi3pr_register(round->second, round->victim, true);
	if (rc < 0)
		snprintf(round->text, sizeof(round->text), "%s", scsi3pr_error(round->second));
	return rc;
}

static int victim_leaves(struct round *round)
{
	int rc;

	if (round->address)
		return member_ask(round, "scratch-leave");
	rc = cd_scratch_left(round->second, round->victim, round->key, round->text, sizeof(round->text));
	scsi3pr_close(round->second);
	return rc;
}

/* 0 or the first error; text says of which, or what the fence saw.  Whatever comes, both keys are taken away. */
static int round_run(struct round *round)
{
	const struct cd_scratch *s = round->scratch;
	char fenced[TEXT_MAX] = "", after[TEXT_MAX] = "";
	struct scsi3pr_dev *dev = NULL;
	int rc = victim_enters(round), left, ended;

	if (rc < 0) {
		/* Its answer may be lost, and its key there. */
		snprintf(fenced, sizeof(fenced), "%s", round->text);
		if (round->address || round->second)
			(void)victim_leaves(round);
		snprintf(round->text, sizeof(round->text), "%s", fenced);
		return rc;
	}
	rc = cd_scratch_open(&s->self, s->lun, 0, round->victim, &dev, fenced, sizeof(fenced));
	if (rc < 0) {
		(void)victim_leaves(round);
		snprintf(round->text, sizeof(round->text), "%s", fenced);
		return rc;
	}
	rc = cd_scratch_fence(dev, round->key, round->victim, fenced, sizeof(fenced));
	left = victim_leaves(round);
	ended = cd_scratch_end(dev, round->key, after, sizeof(after));
	scsi3pr_close(dev);
	if (rc == 0 && left < 0)
		return left;
	snprintf(round->text, sizeof(round->text), "%s", rc == 0 && ended < 0 ? after : fenced);
	return rc < 0 ? rc : ended;
}

int cd_scratch_free(struct cd_scratch *scratch, char *error, size_t cap_bytes)
{
	struct scsi3pr_dev *dev;
	int rc = cd_lun_id_at(scratch->lun, scratch->lun, CORE_LUN_MAX, error, cap_bytes);

	if (rc == 0 || rc == -ENODEV)
		rc = cd_scratch_open(&scratch->self, scratch->lun, 0, 0, &dev, error, cap_bytes);
	if (rc == 0)
		scsi3pr_close(dev);
	return rc;
}

void cd_scratch_rounds(const struct cd_scratch *scratch, json_t *lines)
{
	char error[TEXT_MAX];
	struct scsi3pr_dev *dev;

	for (unsigned i = 0; i < (scratch->n ? scratch->n : 1); i++) {
		struct round round = { .scratch = scratch, .key = key_new(), .victim = key_new() };
		int rc;

		round.address = scratch->n ? scratch->address[i] : NULL;
		rc = round_run(&round);
		cd_judge_scratch(lines, scratch->n ? scratch->name[i] : "", scratch->lun, rc, round.text);
	}
	/* A round that left a key behind has said so. */
	if (cd_scratch_open(&scratch->self, scratch->lun, 0, 0, &dev, error, sizeof(error)) < 0)
		return;
	scsi3pr_close(dev);
	cd_scratch_failover(lines, scratch->self.node, scratch->lun, key_new());
}
