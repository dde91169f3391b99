/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The beacon: how a node without quorum learns from qnetd that the cluster runs on elsewhere.
 *
 * qnetd has no slots that could be read, but it refuses a second session with the same cluster name
 * and node id.  While a node is missing, the leading node holds one such session, under a name that
 * takes no part in any vote.  `quorum force` tries to open the same session.
 */
#include <stdio.h>
#include <unistd.h>

#include "clusterd/host/host_int.h"

#define RETRY_MS 2000u

static void beacon_begin(struct qrm_qnetd *q, const uint8_t cluster[CL_UUID_BYTES])
{
	char name[40];

	snprintf(name, sizeof(name), "holdfast-alive-%016llx",
		 (unsigned long long)cl_hash64(0, cluster, CL_UUID_BYTES));
	qrm_qnetd_begin(q, name, 1, cd_now_ms());
}

void cd_beacon_keep(struct cd *cd)
{
	const struct core_witness *w = &cd_state(cd)->witness;
	struct cd_beacon *b = &cd->host->beacon;
	bool wanted =
		core_witness_kind(w) == CORE_WITNESS_QNETD && replica_announces(cd->host->replica);

	if (b->connected && wanted)
		qrm_qnetd_serve(&b->session, b->fd, cd_now_ms());
	if (b->connected && (!wanted || b->session.state == QRM_QNETD_ENDED)) {
		close(b->fd);
		b->connected = false;
	}
	if (b->connected || !wanted || cd_now_ms() < b->retry_ms)
		return;
	b->retry_ms = cd_now_ms() + RETRY_MS;
	beacon_begin(&b->session, cd->self->uuid);
	b->fd = qrm_qnetd_connect(core_witness_place(w));
	b->connected = b->fd >= 0;
}

bool cd_beacon_probe(const char *address, const uint8_t cluster[CL_UUID_BYTES])
{
	struct qrm_qnetd q;
	int fd = qrm_qnetd_connect(address);

	if (fd < 0)
		return false;
	beacon_begin(&q, cluster);
	while (q.state != QRM_QNETD_ENDED && q.state != QRM_QNETD_OPEN) {
		usleep(QRM_QNETD_LOOK_MS * 1000);
		qrm_qnetd_serve(&q, fd, cd_now_ms());
	}
	close(fd);
	return q.duplicate;
}
