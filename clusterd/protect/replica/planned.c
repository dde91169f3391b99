/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A planned failover at the primary site. The other site gets everything and promises to run the
 * VM; this site's log gives the VM up; only then is the other site told to claim it.
 */
#include <signal.h>
#include <sys/socket.h>

#include "clusterd/protect/replica/sender.h"
#include "common/cl_backup.h"
#include "common/cl_tcp.h"

#define THROTTLE_AFTER 3u
#define LEAVE_MS       120000u /* the vmm waits longer */
#define VMM_MS	       60000

/* Waits until a cut that is asked for from now on is stable at the other site. */
static int cut_await(struct pr_sender *s)
{
	const struct pr_sync *sync = &s->source.sync;
	const uint64_t wanted = sync->commits + 1 + sync->cutting;
	int rc = 0;

	while (rc == 0 && s->acknowledged < wanted) {
		if (sync->commits < wanted)
			s->cut_due_ms = 0;
		rc = pr_sender_step(s, -1);
	}
	return rc;
}

/* Passes on one record of the vmm's transfer, and returns its kind. */
static int memory_pass(struct pr_sender *s, int vmm)
{
	static const uint64_t size = CL_RECORD_OFFSET_MAX;
	static char data[CL_BACKUP_DATA_MAX];
	uint8_t head[CL_BACKUP_HEAD_BYTES];
	struct cl_backup_record r;

	if (recv(vmm, head, sizeof(head), MSG_WAITALL) != sizeof(head) ||
	    cl_backup_decode(head, &size, 1, &r) < 0 || r.kind == CL_BACKUP_ZEROS ||
	    (r.len_bytes && recv(vmm, data, r.len_bytes, MSG_WAITALL) != r.len_bytes))
		return pr_fail(-EPIPE, "the VM's vmm has ended the transfer");
	if (r.kind == CL_BACKUP_ERROR)
		return pr_fail(-EIO, "%.*s", (int)r.len_bytes, data);
	if (r.kind == CL_BACKUP_DATA &&
	    pr_link_send(s->link, &(struct cl_record){ .kind = CL_RECORD_MEMORY,
						       .offset = r.offset_bytes,
						       .payload = data,
						       .payload_bytes = r.len_bytes }) < 0)
		return -EPIPE;
	pr_progress(r.offset_bytes, r.offset_bytes + r.left_bytes);
	return r.kind;
}

/* Afterwards the guest is paused. It resumes by itself if this process ends. */
static int memory_send(struct pr_sender *s, int *ret_vmm)
{
	const int vmm =
		pr_vmm_stream(s->source.name, "transfer",
			      json_pack("{s:O s:b}", "generation",
					pr_get(s->source.vm, "generation"), "memory_only", 1),
			      NULL);
	int rc = MIN(vmm, 0);

	cl_socket_timeout_set(*ret_vmm = vmm, VMM_MS);
	while (rc >= 0 && rc != CL_BACKUP_END) {
		rc = pr_sender_step(s, vmm);
		if (rc == 0 && poll(&(struct pollfd){ vmm, POLLIN, 0 }, 1, 0) > 0)
			rc = memory_pass(s, vmm);
	}
	return rc < 0 ? rc : cut_await(s);
}

static int prepare(struct pr_sender *s)
{
	int rc = pr_link_say(s->link, CL_RECORD_MESSAGE,
			     json_pack("{s:s s:b}", "do", "prepare", "live", s->source.live));

	json_decref(cl_steal_ptr(s->reply));
	while (rc == 0 && !s->reply)
		rc = pr_sender_step(s, -1);
	return rc;
}

static int leave(struct pr_sender *s, int vmm)
{
	const uint64_t end_ms = cl_now_ms() + LEAVE_MS;
	int rc;

	if (vmm >= 0 && (cl_socket_send(vmm, &(char){ CL_BACKUP_COMMIT }, 1) < 0 ||
			 memory_pass(s, vmm) != CL_BACKUP_READY))
		return pr_fail(-EIO, "the guest was paused for too long, and stays at this site");
	while ((rc = pr_act("leave", s->record,
			    json_pack("{s:O s:b}", "generation", pr_get(s->source.vm, "generation"),
				      "force", s->source.live))) < 0 &&
	       rc != -ESTALE && cl_now_ms() < end_ms)
		poll(NULL, 0, 500);
	if (rc == -ESTALE && vmm >= 0)
		(void)cl_socket_send(vmm, &(char){ CL_BACKUP_ABORT }, 1);
	return rc < 0 && rc != -ESTALE
		       ? pr_fail(rc, "%s; `replica status` shows which site has the VM", pr_error)
		       : rc;
}

static int attempt(void *arg)
{
	struct pr_sender *s = arg;
	CL_CLEANUP_CLOSE int vmm = -1;
	int rc = pr_sender_open(s);

	if (rc == 0 && s->source.live && pr_get(s->source.vm, "live_problem"))
		rc = pr_fail(-EBUSY, "%s", pr_text(s->source.vm, "live_problem"));
	if (rc == 0 && s->source.live && pr_flag(s->source.vm, "v5") && !s->level_10_there)
		rc = pr_fail(-EOPNOTSUPP,
			     "site %s cannot resume machine type v5; upgrade that site and raise "
			     "its functional level, or stop the VM first",
			     s->peer);
	rc = rc < 0 ? rc : cut_await(s);
	rc = rc < 0 ? rc : prepare(s);
	rc = rc < 0 || !s->source.live ? rc : memory_send(s, &vmm);
	rc = rc < 0 ? rc : pr_sender_ask(s, json_pack("{s:s}", "do", "finish"));
	rc = rc < 0 ? rc : pr_source_check(&s->source);
	if (rc < 0)
		return pr_fail(rc, "VM %s stays at this site: %s", s->source.name, pr_error);
	signal(SIGINT, SIG_IGN);
	rc = leave(s, vmm);
	if (rc == 0 && pr_sender_ask(s, json_pack("{s:s}", "do", "claim")) < 0)
		return pr_fail(-EIO,
			       "the VM has left; if site %s still lists it as incoming, run `%s "
			       "%s` there: %s",
			       s->peer, s->source.live ? "vm claim" : "replica failover --force",
			       s->source.name, pr_error);
	if (rc == 0)
		printf("VM %s has failed over to site %s without loss, and is replicated back%s\n",
		       s->source.name, s->peer,
		       s->backed_up && !s->backed_up_there ? "; warning: backup jobs stay at their "
							     "site, and none there is known to "
							     "include the VM"
							   : "");
	return rc;
}

int pr_planned_run(const char *name, const json_t *request)
{
	static struct pr_sender s;
	int rc;

	s.source.name = name;
	s.source.sync.throttle_after = THROTTLE_AFTER;
	s.peer = pr_text(request, "peer");
	s.planned = true;
	while ((rc = pr_attempt(attempt, &s)) == -EAGAIN && ++s.attempts < 5)
		poll(NULL, 0, 1000);
	return rc;
}
