/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See firmware.h. */
#include "vmm/security/firmware.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/uefi/code.h"
#include "vmm/disks/nvram.h"
#include "vmm/error.h"
#include "vmm/machine.h"

/* Too large to hold for the life of the VM, so each operation has its own. */
struct kept {
	struct vmm_nvram_job job;
	uint8_t buffer[2 * VMM_FIRMWARE_BYTES];
};

/* In guest memory, where the guest cannot write: it follows the variables. */
static struct iovec code_of(const struct vmm *vm)
{
	const struct vmm_mem_region *rom = &vm->mem.regions[vm->mem.n_regions - 1];
	const uint64_t at = vmm_option_roms_bytes(vm->config) + vm->vars_bytes;

	return (struct iovec){ rom->host + at, rom->len_bytes - at };
}

static bool has_space(struct vmm *vm)
{
	return vmm_nvram_bytes(vm) >= CL_NVRAM_FIRMWARE_BYTES &&
	       code_of(vm).iov_len <= VMM_FIRMWARE_BYTES - VMM_RECORD_HEAD;
}

/* Without a firmware the guest asks for its recovery key, so damage does not prevent a start. */
static int kept_read(struct vmm *vm, struct kept **ret_kept, char **ret_error)
{
	struct kept *k = *ret_kept = calloc(1, sizeof(*k));
	int r;

	if (!k)
		return vmm_error(ret_error, ENOMEM, "firmware: out of memory");
	k->job.record = (struct vmm_record){ .buffer = k->buffer,
					     .offset_bytes = VMM_FIRMWARE_AT,
					     .copy_bytes = VMM_FIRMWARE_BYTES };
	k->job.raw = true;
	r = vmm_nvram_run(vm->machine->nvram, &k->job, false);
	if (r < 0)
		return vmm_error(ret_error, -r, "cannot read the kept firmware: %s", strerror(-r));
	if (!vmm_record_parse(&k->job.record))
		cl_warning("VM %s: both copies of the kept firmware are damaged", vm->config->name);
	return 0;
}

static void kept_change(struct vmm *vm, struct kept *k, struct iovec code)
{
	memcpy(vmm_record_data(&k->job.record), code.iov_base, code.iov_len);
	k->job.record.len_bytes = (uint32_t)code.iov_len;
	k->job.sealed_bytes = vmm_record_seal(&k->job.record);
	free(cl_steal_ptr(vm->machine->uefi));
}

static void on_stored(void *arg)
{
	CL_CLEANUP_FREE struct kept *k = arg;

	if (k->job.res < 0)
		cl_error("cannot keep the firmware: %s", strerror(-k->job.res));
}

/* Takes over k.  Jobs run in order, so the firmware is durable before the TPM's next state. */
static void running_keep(struct vmm *vm, struct kept *k)
{
	kept_change(vm, k, code_of(vm));
	k->job.done = on_stored;
	k->job.arg = k;
	pthread_mutex_lock(&vm->dev_lock);
	vmm_nvram_post(vm->machine->nvram, &k->job, true);
	pthread_mutex_unlock(&vm->dev_lock);
}

static int enforcement_check(const struct vmm *vm, bool kept, char **ret_error)
{
	const struct iovec code = code_of(vm);
	enum cl_uefi_secure_boot support;

	if (!vm->config->secure_boot[0])
		return 0;
	support = cl_uefi_secure_boot(code.iov_base, code.iov_len);
	if (support == CL_UEFI_ENFORCES)
		return 0;
	if (kept)
		return vmm_error(ret_error, EOPNOTSUPP,
				 "the kept firmware %s; start without Secure Boot and run `vm "
				 "firmware update`",
				 cl_uefi_secure_boot_text(support));
	return vmm_error(ret_error, EOPNOTSUPP, "%s %s; install Debian 12's ovmf",
			 vm->config->firmware, cl_uefi_secure_boot_text(support));
}

int vmm_firmware_choose(struct vmm *vm, bool new_tpm, char **ret_error)
{
	CL_CLEANUP_FREE struct kept *k = NULL;
	int r = vm->config->tpm && has_space(vm) ? kept_read(vm, &k, ret_error) : 0;
	const size_t len = k && !new_tpm ? k->job.record.len_bytes : 0;

	if (r < 0)
		return r;
	if (len && len != code_of(vm).iov_len)
		return vmm_error(ret_error, EINVAL,
				 "the kept firmware has %zu bytes and the node's has %zu; start "
				 "without the TPM and run `vm firmware update`",
				 len, code_of(vm).iov_len);
	if (len)
		memcpy(code_of(vm).iov_base, vmm_record_data(&k->job.record), len);
	r = enforcement_check(vm, len, ret_error);
	if (r == 0 && k && !len)
		running_keep(vm, cl_steal_ptr(k));
	return r;
}

int vmm_firmware_grown(struct vmm *vm, unsigned disk, char **ret_error)
{
	CL_CLEANUP_FREE struct kept *k = NULL;
	int r;

	if (!vm->config->disks[disk].nvram || !vm->config->tpm || !has_space(vm))
		return 0;
	r = kept_read(vm, &k, ret_error);
	if (r == 0 && k && !k->job.record.len_bytes)
		running_keep(vm, cl_steal_ptr(k));
	return r;
}

int vmm_firmware_release(struct vmm *vm, char **ret_error)
{
	CL_CLEANUP_FREE struct kept *k = NULL;
	int r = has_space(vm) ? kept_read(vm, &k, ret_error) : 0;

	if (r < 0 || !k)
		return r;
	kept_change(vm, k, (struct iovec){ code_of(vm).iov_base, 0 });
	r = vmm_nvram_run(vm->machine->nvram, &k->job, true);
	return r < 0 ? vmm_error(ret_error, -r, "cannot release the firmware: %s", strerror(-r))
		     : 0;
}

/* The answer is cached, because the console asks often and only this vmm writes the record. */
int vmm_firmware_describe(struct vmm *vm, struct vmm_firmware_state *ret_state, char **ret_error)
{
	CL_CLEANUP_FREE struct kept *k = NULL;
	const struct iovec code = code_of(vm);
	const bool space = has_space(vm);
	int r;

	if (vm->machine->uefi && vm->machine->uefi->space == space) {
		*ret_state = *vm->machine->uefi;
		return 0;
	}
	r = vm->config->tpm && space ? kept_read(vm, &k, ret_error) : 0;
	if (r < 0)
		return r;
	*ret_state = (struct vmm_firmware_state){ .space = space };
	ret_state->running = cl_uefi_digest(code.iov_base, code.iov_len);
	if (k && k->job.record.len_bytes)
		ret_state->kept =
			cl_uefi_digest(vmm_record_data(&k->job.record), k->job.record.len_bytes);
	free(vm->machine->uefi);
	vm->machine->uefi = malloc(sizeof(*ret_state));
	if (vm->machine->uefi)
		*vm->machine->uefi = *ret_state;
	return 0;
}
