/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See lease.h. */
#include "clusterd/vms/lease.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/system/paths.h"
#include "clusterd/vms/vms_int.h"
#include "common/cl_lease.h"
#include "common/cl_log.h"

struct cd_lease {
	struct cl_lease *page; /* outlives this process */
	struct cl_lease keys;  /* until when this node may register keys */
	struct cl_clocks here;
	struct cl_moments past;
	bool unread;
};

int cd_lease_open(struct cd *cd)
{
	char path[CD_PATH_MAX];
	struct cl_clocks *here;
	int rc;

	cd->vms = calloc(1, sizeof(*cd->vms));
	if (!cd->vms || !(cd->vms->lease = calloc(1, sizeof(*cd->vms->lease))))
		return -ENOMEM;
	cd_path(path, sizeof(path), CD_DIR_RUN, "lease");
	rc = cl_lease_create(path, &cd->vms->lease->page);
	if (rc < 0) {
		cl_error("%s: %s", path, rc == -EBADMSG ? "not a lease page" : strerror(-rc));
		return rc;
	}
	here = &cd->vms->lease->here;
	cl_clocks_open(here);
	cd_lease_look(cd); /* the first keys are registered before the first beat is answered */
	if (!here->may_stop)
		return 0;
	if (here->rtc_fd < 0 && !here->tsc)
		cl_warning("this node is a virtual machine without a real-time clock or a constant TSC: after a pause by the "
			   "hypervisor, VMs keep running until the node learns of its eviction; see clusterd(8), LEASE");
	else
		cl_info("this node is a virtual machine whose clock "
			"can stop: lease expiry also uses %s%s%s",
			here->rtc_fd >= 0 ? "the real-time clock" : "",
			here->rtc_fd >= 0 && here->tsc ? " and " : "", here->tsc ? "the TSC" : "");
	return 0;
}

void cd_lease_look(struct cd *cd)
{
	struct cd_lease *lease = cd->vms->lease;
	struct cl_moment now;
	/* Where this clock cannot stand still the others are not needed. */
	bool others = lease->here.may_stop;
	bool whole = cl_clocks_read(&lease->here, others, others, &now);

	if (!whole && !lease->unread)
		cl_warning("the real-time clock cannot be read: leases are not renewed");
	lease->unread = !whole;
	if (whole)
		cl_moments_add(&lease->past, &now);
}

void cd_lease_give(struct cd *cd, uint64_t until_ms, uint64_t proof_ms)
{
	/* What is not known of the past is known of the next beat's. */
	(void)cl_lease_give(cd->vms->lease->page, &cd->vms->lease->past, until_ms, proof_ms);
}

void cd_lease_short_enforce(struct cd *cd, bool enforced)
{
	cl_short_lease_enforce(cl_lease_short(cd->vms->lease->page), enforced);
}

void cd_lease_keys_give(struct cd *cd, uint64_t until_ms, uint64_t proof_ms)
{
	(void)cl_lease_give(&cd->vms->lease->keys, &cd->vms->lease->past, until_ms, proof_ms);
}

const struct cd_lease *cd_lease_of(const struct cd *cd)
{
	return cd->vms->lease;
}

uint64_t cd_lease_left_ms(const struct cd *cd)
{
	const struct cd_lease *lease = cd->vms->lease;
	struct cl_moment now;

	return cl_clocks_read(&lease->here, cl_lease_wants_rtc(lease->page), cl_lease_wants_tsc(lease->page), &now) ?
		       cl_lease_left_ms(lease->page, &now) :
		       0;
}

bool cd_lease_keys_hold(const struct cd_lease *lease)
{
	struct cl_moment now;

	return cl_clocks_read(&lease->here, cl_lease_wants_rtc(&lease->keys), cl_lease_wants_tsc(&lease->keys), &now) &&
	       cl_lease_left_ms(&lease->keys, &now) != 0;
}
