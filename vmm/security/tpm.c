/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passes the guest's commands to vmm-tpm, and answers once the TPM's new state is on the disk. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "vmm/disks/nvram.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/sandbox/helper.h"
#include "vmm/security/exchange.h"
#include "vmm/security/security.h"

struct vmm_tpm {
	struct vmm_crb crb; /* first */
	struct vmm *vm;
	struct vmm_tpm_exchange *exchange;
	int fd;
	struct vmm_io_item *item;
	bool loaded, asked, failed;
	struct vmm_nvram_job job;
	uint8_t buffer[2 * VMM_TPM_BYTES];
};

static const char *state_error(int res)
{
	return res == -EBADMSG ? "both copies of the state are damaged; restore a backup"
			       : strerror(-res);
}

static void fail(struct vmm_tpm *t, const char *why)
{
	if (!t->failed)
		cl_error("VM %s: the TPM has stopped: %s", t->vm->config->name, why);
	t->failed = true;
	vmm_io_del(cl_steal_ptr(t->item));
	if (t->crb.running)
		vmm_crb_answer(&t->crb, NULL);
}

static void ask(struct vmm_tpm *t)
{
	memcpy(t->exchange->buffer, t->crb.buffer, VMM_CRB_BUFFER);
	t->asked = true;
	if (send(t->fd, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		fail(t, strerror(errno));
}

static void answer(struct vmm_tpm *t)
{
	const uint32_t len = t->exchange->context_bytes;

	if (len > VMM_CRB_CONTEXT_MAX) {
		fail(t, "invalid answer from vmm-tpm");
		return;
	}
	memcpy(t->crb.context, t->exchange->context, len);
	t->crb.context_bytes = len;
	vmm_crb_answer(&t->crb, t->exchange->buffer);
}

/* The record is a clone's copy of its source's state, or empty. */
static bool is_foreign(const struct vmm_tpm *t)
{
	return t->vm->config->tpm_id && t->vm->config->tpm_id != t->job.record.id;
}

static void load(struct vmm_tpm *t)
{
	struct vmm_record *r = &t->job.record;

	if (is_foreign(t)) {
		r->id = t->vm->config->tpm_id;
		r->len_bytes = 0;
	}
	memcpy(t->exchange->permanent, vmm_record_data(r), r->len_bytes);
	t->exchange->permanent_bytes = r->len_bytes;
	memcpy(t->exchange->context, t->crb.context, t->crb.context_bytes);
	t->exchange->context_bytes = t->crb.context_bytes;
	t->loaded = true;
	ask(t);
}

static void on_job(void *arg)
{
	struct vmm_tpm *t = arg;

	if (!t->crb.running)
		return;
	if (t->job.res < 0)
		fail(t, state_error(t->job.res));
	else if (t->job.write)
		answer(t);
	else
		load(t);
}

static void on_helper(void *arg, uint32_t events)
{
	struct vmm_tpm *t = arg;
	char byte;
	const ssize_t n = recv(t->fd, &byte, 1, MSG_DONTWAIT);
	const uint32_t len = t->exchange->permanent_bytes;

	if (n != 1 || !t->asked || len > sizeof(t->exchange->permanent)) {
		fail(t, "vmm-tpm has failed");
		return;
	}
	t->asked = false;
	if (!len) {
		answer(t);
		return;
	}
	memcpy(vmm_record_data(&t->job.record), t->exchange->permanent, len);
	t->job.record.len_bytes = len;
	vmm_nvram_post(t->vm->machine->nvram, &t->job, true);
}

static void run(struct vmm_crb *crb)
{
	struct vmm_tpm *t = (struct vmm_tpm *)crb;

	if (t->failed)
		vmm_crb_answer(crb, NULL);
	else if (t->loaded)
		ask(t);
	else
		vmm_nvram_post(t->vm->machine->nvram, &t->job, false);
}

int vmm_tpm_check(struct vmm_tpm *t, bool *ret_cloned, char **ret_error)
{
	int r = vmm_nvram_run(t->vm->machine->nvram, &t->job, false);

	*ret_cloned = t->job.record.len_bytes && is_foreign(t);
	return r < 0 ? vmm_error(ret_error, -r, "TPM: %s", state_error(r)) : 0;
}

static int helper_start(struct vmm_tpm *t)
{
	CL_CLEANUP_CLOSE int memory = memfd_create("tpm", MFD_CLOEXEC);
	int pair[2], r;

	if (memory < 0 || ftruncate(memory, sizeof(*t->exchange)) < 0)
		return -errno;
	t->exchange =
		mmap(NULL, sizeof(*t->exchange), PROT_READ | PROT_WRITE, MAP_SHARED, memory, 0);
	if (t->exchange == MAP_FAILED ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	t->fd = pair[0];
	r = vmm_helper_spawn("vmm-tpm", t->vm->config->uid, (const int[]){ pair[1], memory }, 2);
	close(pair[1]);
	return r < 0 ? r : vmm_io_add(t->vm->io, t->fd, EPOLLIN, on_helper, t, &t->item);
}

int vmm_tpm_new(struct vmm *vm, char **ret_error)
{
	struct vmm_tpm *t = calloc(1, sizeof(*t));
	int r;

	if (!t)
		return vmm_error(ret_error, ENOMEM, "TPM: out of memory");
	vm->machine->tpm = t;
	vm->machine->bus.crb = &t->crb;
	vmm_crb_init(&t->crb, &vm->host, run);
	t->vm = vm;
	t->fd = -1;
	t->exchange = MAP_FAILED;
	t->job = (struct vmm_nvram_job){ .done = on_job, .arg = t };
	t->job.record = (struct vmm_record){ .buffer = t->buffer,
					     .offset_bytes = VMM_TPM_AT,
					     .copy_bytes = VMM_TPM_BYTES };
	r = helper_start(t);
	return r < 0 ? vmm_error(ret_error, -r, "vmm-tpm: %s", strerror(-r))
		     : vmm_dev_add(vm, &t->crb.dev, ret_error);
}

void vmm_tpm_free(struct vmm_tpm *t)
{
	if (!t)
		return;
	vmm_io_del(t->item);
	if (t->fd >= 0)
		close(t->fd);
	if (t->exchange != MAP_FAILED)
		munmap(t->exchange, sizeof(*t->exchange));
	free(t);
}
