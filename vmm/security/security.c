/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See security.h. */
#include "vmm/security/security.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/track/mutant.h"
#include "common/uefi/authorities.h"
#include "vmm/disks/boot_entry.h"
#include "vmm/disks/nvram.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/security/firmware.h"
#include "vmm/security/updates.h"

#define KEYS_MAX (VMM_KEYS_BYTES - VMM_RECORD_HEAD)

struct vmm_keys {
	struct vmm_nvram_job job;
	uint8_t buffer[2 * VMM_KEYS_BYTES], initial[KEYS_MAX];
	size_t initial_bytes;
	/* Of the last vmm_keys_read(): the guest's databases, and whether they had an update. */
	uint8_t guests[VMM_VARS_BYTES / 2];
	uint64_t mark;
	bool updated, too_large;
};

static struct vmm_bytes keys_of(const struct vmm_keys *k)
{
	return (struct vmm_bytes){ vmm_record_data(&k->job.record), k->job.record.len_bytes };
}

static void keys_take(struct vmm_keys *k, const uint8_t *data, size_t len_bytes)
{
	memcpy(vmm_record_data(&k->job.record), data, len_bytes);
	k->job.record.len_bytes = (uint32_t)len_bytes;
}

/* Space for changed keys, which keys_take() makes the record's. */
static struct cl_writer scratch_of(struct vmm_keys *k)
{
	return (struct cl_writer){ .data = k->buffer + VMM_KEYS_BYTES, .cap_bytes = KEYS_MAX };
}

struct vmm_bytes vmm_keys_default(const struct vmm *vm)
{
	return (struct vmm_bytes){ vm->machine->keys->initial, vm->machine->keys->initial_bytes };
}

/* Adds to the default keys those certificates of 2023 that the template lacks. */
static void certificates_add(struct vmm *vm)
{
	struct vmm_keys *k = vm->machine->keys;

	for (unsigned id = 0; id < CL_UEFI_AUTHORITIES_2023; id++) {
		const struct cl_uefi_authority *authority = &cl_uefi_authorities[id];
		uint8_t data[CL_UEFI_LIST_MAX];
		struct cl_writer list = { .data = data, .cap_bytes = sizeof(data) };
		struct cl_writer out = scratch_of(k);

		if (vmm_lists_have(vmm_keys_get(vmm_keys_default(vm), authority->database), id))
			continue;
		cl_uefi_authority_write(id, &list);
		vmm_keys_append(vmm_keys_default(vm), authority->database,
				(struct vmm_bytes){ data, list.pos }, &out);
		if (out.bad)
			continue;
		memcpy(k->initial, out.data, out.pos);
		k->initial_bytes = out.pos;
	}
}

static int template_read(struct vmm_keys *k, const char *path, char **ret_error)
{
	static uint8_t store[VMM_VARS_BYTES];
	CL_CLEANUP_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct cl_writer out = { .data = k->initial, .cap_bytes = KEYS_MAX };

	if (fd < 0)
		return vmm_error(ret_error, errno, "secure_boot %s: %s", path, strerror(errno));
	if (read(fd, store, VMM_VARS_BYTES) != VMM_VARS_BYTES || !vmm_keys_extract(store, &out))
		return vmm_error(
			ret_error, EINVAL,
			"secure_boot %s: expected OVMF's variables of 528 KiB with PK, db and dbx",
			path);
	k->initial_bytes = out.pos;
	return 0;
}

int vmm_security_new(struct vmm *vm, char **ret_error)
{
	const struct vmm_config *c = vm->config;
	struct vmm_keys *k;
	int r;

	if (vm->vars_bytes != VMM_VARS_BYTES)
		return c->tpm || c->secure_boot[0]
			       ? vmm_error(ret_error, EINVAL,
					   "a TPM and Secure Boot need OVMF's variables of 528 KiB")
			       : 0;
	k = vm->machine->keys = calloc(1, sizeof(*k));
	if (!k)
		return vmm_error(ret_error, ENOMEM, "Secure Boot: out of memory");
	k->job.record = (struct vmm_record){ .buffer = k->buffer,
					     .offset_bytes = VMM_KEYS_AT,
					     .copy_bytes = VMM_KEYS_BYTES };
	r = c->secure_boot[0] ? template_read(k, c->secure_boot, ret_error) : 0;
	if (r == 0 && c->secure_boot[0])
		certificates_add(vm);
	return r == 0 && c->tpm ? vmm_tpm_new(vm, ret_error) : r;
}

/* Changes only the record in memory: the guest's variables keep an update until the next boot. */
static void updates_take(struct vmm *vm)
{
	static const char *const names[] = { "dbx", "db", "KEK" };
	struct vmm_keys *k = vm->machine->keys;
	struct cl_writer selected = { .data = k->guests, .cap_bytes = sizeof(k->guests) };
	struct vmm_bytes variables;

	pthread_mutex_lock(&vm->dev_lock);
	vmm_keys_select(keys_of(k), vmm_variables(vm->machine->flash.data), &selected);
	pthread_mutex_unlock(&vm->dev_lock);
	variables = (struct vmm_bytes){ selected.data, selected.pos };
	k->mark = vmm_updates_mark(variables);
	k->updated = k->too_large = false;
	for (size_t i = 0; k->job.record.len_bytes && i < CL_ARRAY_LEN(names); i++) {
		struct cl_writer out = scratch_of(k);

		if (vmm_updates_retain(keys_of(k), k->job.record.id, variables, names[i], &out)) {
			keys_take(k, out.data, out.pos);
			k->updated = true;
		}
		k->too_large |= out.bad;
	}
}

int vmm_keys_read(struct vmm *vm, struct vmm_bytes *ret_keys, char **ret_error)
{
	struct vmm_keys *k = vm->machine->keys;
	int r = vmm_nvram_run(vm->machine->nvram, &k->job, false);

	/* Also without Secure Boot: an unread record may still call the store protected. */
	if (r < 0 && (vm->config->secure_boot[0] || r != -EBADMSG))
		return vmm_error(ret_error, -r, "Secure Boot keys: %s",
				 r == -EBADMSG ? "both copies are damaged; restore a backup"
					       : strerror(-r));
	if (!k->job.record.len_bytes)
		keys_take(k, k->initial, k->initial_bytes);
	updates_take(vm);
	*ret_keys = keys_of(k);
	return 0;
}

int vmm_keys_write(struct vmm *vm, const char *name, struct vmm_bytes value, char **ret_error)
{
	struct vmm_keys *k = vm->machine->keys;
	struct cl_writer out = scratch_of(k);
	int r;

	if (name)
		vmm_keys_set(keys_of(k), name, value, &out);
	else
		cl_write_bytes(&out, k->initial, k->initial_bytes);
	if (out.bad)
		return vmm_error(ret_error, ENOSPC, "the Secure Boot keys would exceed %u bytes",
				 KEYS_MAX);
	keys_take(k, out.data, out.pos);
	k->job.record.id = vmm_updates_id(k->job.record.id, k->mark, name);
	r = vmm_nvram_run(vm->machine->nvram, &k->job, true);
	return r < 0 ? vmm_error(ret_error, -r, "cannot store the Secure Boot keys: %s",
				 strerror(-r))
		     : 0;
}

/* Makes `store` the guest's variables.  They are stored before the guest runs. */
static void variables_replace(struct vmm *vm, const uint8_t *store)
{
	struct vmm_flash *flash = &vm->machine->flash;

	if (memcmp(flash->data, store, VMM_VARS_BYTES) == 0)
		return;
	pthread_mutex_lock(&vm->dev_lock);
	memcpy(flash->data, store, VMM_VARS_BYTES);
	flash->first = 0;
	flash->end = VMM_VARS_BYTES;
	pthread_mutex_unlock(&vm->dev_lock);
}

static int record_store(struct vmm *vm, uint64_t id)
{
	vm->machine->keys->job.record.id = id;
	return vmm_nvram_run(vm->machine->nvram, &vm->machine->keys->job, true);
}

/*
 * The first boot stores the keys, so that a newer template does not change what the TPM measures.
 *
 * The next boot trusts a store that the record calls protected.  So the record loses that flag
 * before the store is replaced, and gets it back only when the new store is durable.
 */
static int keys_store(struct vmm *vm, const uint8_t *store, bool changed, char **ret_error)
{
	const bool protects = (vm->mem.has_smram || CL_MUTANT(841)) && vm->config->secure_boot[0];
	const uint64_t id = VMM_KEYS_IMPOSED | (protects ? VMM_KEYS_PROTECTED : 0);
	const struct vmm_keys *k = vm->machine->keys;
	const bool current = !changed && !k->updated && k->job.record.id == id;
	int r = 0;

	if (!current && !CL_MUTANT(842))
		r = record_store(vm, CL_MUTANT(843) ? id : VMM_KEYS_IMPOSED);
	if (r == 0)
		variables_replace(vm, store);
	if (r == 0 && k->job.record.id != id) {
		r = vmm_nvram_variables_store(vm->machine->nvram);
		r = r < 0 ? r : record_store(vm, id);
	}
	return r < 0 ? vmm_error(ret_error, -r, "cannot store the Secure Boot keys: %s",
				 strerror(-r))
		     : 0;
}

/* After vmm_keys_read().  `store` is the firmware's empty one. */
static int keys_impose(struct vmm *vm, struct vmm_bytes keys, uint8_t *store, char **ret_error)
{
	const struct vmm_keys *k = vm->machine->keys;
	bool changed;

	if (!keys.len_bytes)
		return 0;
	if (k->updated)
		cl_notice("VM %s: the guest's update of the Secure Boot keys is retained",
			  vm->config->name);
	if (k->too_large)
		cl_warning("VM %s: the guest's update is undone: the Secure Boot keys would exceed "
			   "%u bytes",
			   vm->config->name, KEYS_MAX);
	if (!vm->config->secure_boot[0])
		keys.len_bytes = 0;
	changed = vmm_keys_impose(keys, vm->machine->flash.data, store);
	if (changed && keys.len_bytes)
		cl_notice("VM %s: Secure Boot keys written to the UEFI variables",
			  vm->config->name);
	return keys_store(vm, store, changed, ret_error);
}

static int records_load(struct vmm *vm, char **ret_error)
{
	uint8_t *store = malloc(VMM_VARS_BYTES);
	const struct vmm_record *record = &vm->machine->keys->job.record;
	struct vmm_firmware_history history = { 0 };
	struct vmm_bytes keys = { 0 };
	int r;

	if (!store)
		return vmm_error(ret_error, ENOMEM, "UEFI variables: out of memory");
	memcpy(store, vm->machine->flash.data, VMM_VARS_BYTES);
	r = vmm_nvram_load(vm, ret_error);
	if (r == 0 && vm->machine->tpm)
		r = vmm_tpm_check(vm->machine->tpm, &history.new_tpm, ret_error);
	r = r < 0 ? r : vmm_keys_read(vm, &keys, ret_error);
	history.without_smm = record->id && !(record->id & VMM_KEYS_PROTECTED);
	r = r < 0 ? r : vmm_firmware_choose(vm, history, ret_error);
	r = r < 0 ? r : keys_impose(vm, keys, store, ret_error);
	free(store);
	return r;
}

int vmm_security_load(struct vmm *vm, char **ret_error)
{
	const bool has_records = vm->machine->keys && vmm_nvram_bytes(vm) >= CL_NVRAM_BYTES;
	int r;

	if (!has_records && (vm->config->tpm || vm->config->secure_boot[0]))
		return vmm_error(ret_error, EINVAL,
				 "a TPM and Secure Boot need a UEFI variables file of 1 MiB");
	r = has_records ? records_load(vm, ret_error) : vmm_nvram_load(vm, ret_error);
	return r < 0 ? r : vmm_boot_entry_add(vm, ret_error);
}

void vmm_security_free(struct vmm *vm)
{
	vmm_tpm_free(vm->machine->tpm);
	free(vm->machine->keys);
	free(vm->machine->uefi);
}
