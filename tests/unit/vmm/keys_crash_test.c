/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vmm/security/security.c on a simulated UEFI variables file: every history of three boots, with a
 * power cut at each write.  No boot trusts a forged entry of db, and none lacks a signed one.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_cleanup.h"
#include "common/uefi/authorities.h"
#include "tests/unit/unit.h"
#include "vmm/disks/boot_entry.h"
#include "vmm/disks/nvram.h"
#include "vmm/machine.h"
#include "vmm/security/firmware.h"
#include "vmm/security/security.h"

#define VARIABLES "/usr/share/OVMF/OVMF_VARS_4M"
/* A signature list with one hash; the text is its owner and its hash. */
#define ENTRY(text) CL_UEFI_TYPE_HASH "\x4c\0\0\0\0\0\0\0\x30\0\0\0" text text text

enum mode { WITH_SMM, WITHOUT_SMM, SECURE_BOOT_OFF, MODES };
/* The values below IDLE are the number of writes that precede a power cut. */
enum { IDLE = 4, UPDATE, ENDS };
enum { ENTRY_BYTES = 0x4c };

static const char signed_entry[] = ENTRY("a signed entry.."),
		  forged_entry[] = ENTRY("a forged entry..");

int core_mutant;

/* What survives a power cut. */
static struct file {
	uint8_t variables[VMM_VARS_BYTES], keys[VMM_KEYS_BYTES];
	uint32_t keys_bytes;
	uint64_t id;
	bool has_signed;
} file;
static uint8_t empty[VMM_VARS_BYTES], flash[VMM_VARS_BYTES];
static int writes_left;

int vmm_nvram_run(struct vmm_nvram *n, struct vmm_nvram_job *job, bool write)
{
	struct vmm_record *r = &job->record;

	if (!write) {
		memcpy(vmm_record_data(r), file.keys, file.keys_bytes);
		r->len_bytes = file.keys_bytes;
		r->id = file.id;
		return 0;
	}
	if (writes_left-- <= 0)
		return -EIO;
	memcpy(file.keys, vmm_record_data(r), r->len_bytes);
	file.keys_bytes = r->len_bytes;
	file.id = r->id;
	return 0;
}

int vmm_nvram_variables_store(struct vmm_nvram *n)
{
	if (writes_left-- <= 0)
		return -EIO;
	memcpy(file.variables, flash, sizeof(flash));
	return 0;
}

int vmm_nvram_load(struct vmm *vm, char **ret_error)
{
	memcpy(flash, file.variables, sizeof(flash));
	return 0;
}

uint64_t vmm_nvram_bytes(const struct vmm *vm)
{
	return CL_NVRAM_BYTES;
}

/* The parts of a boot that do not touch the keys. */
int vmm_firmware_choose(struct vmm *vm, struct vmm_firmware_history history, char **ret_error)
{
	return 0;
}

int vmm_boot_entry_add(struct vmm *vm, char **ret_error)
{
	return 0;
}

int vmm_tpm_new(struct vmm *vm, char **ret_error)
{
	abort();
}

int vmm_tpm_check(struct vmm_tpm *t, bool *ret_cloned, char **ret_error)
{
	abort();
}

void vmm_tpm_free(struct vmm_tpm *t)
{
}

static bool is_trusted(const char *entry)
{
	const struct vmm_bytes db = vmm_keys_get(vmm_variables(flash), "db");

	return memmem(db.data, db.len_bytes, entry, ENTRY_BYTES) != NULL;
}

/* The variables get the VM's own keys, with the entry appended to db. */
static void guest_update(const char *entry)
{
	static uint8_t data[VMM_KEYS_BYTES];
	struct cl_writer keys = { .data = data, .cap_bytes = sizeof(data) };

	vmm_keys_append((struct vmm_bytes){ file.keys, file.keys_bytes }, "db",
			(struct vmm_bytes){ (const uint8_t *)entry, ENTRY_BYTES }, &keys);
	memcpy(file.variables, empty, sizeof(empty));
	(void)vmm_keys_impose((struct vmm_bytes){ data, keys.pos }, flash, file.variables);
	file.has_signed |= entry == signed_entry;
}

/* False: the guest has started with the wrong keys. */
static bool boot(enum mode mode, int end)
{
	static struct vmm_config config;
	static struct vmm_machine machine;
	static struct vmm vm = { .config = &config,
				 .machine = &machine,
				 .vars_bytes = VMM_VARS_BYTES,
				 .dev_lock = PTHREAD_MUTEX_INITIALIZER };
	CL_CLEANUP_FREE char *error = NULL;
	bool started;

	(void)snprintf(config.secure_boot, sizeof(config.secure_boot), "%s",
		       mode == SECURE_BOOT_OFF ? "" : VARIABLES ".ms.fd");
	vm.mem.has_smram = mode != WITHOUT_SMM;
	machine.flash.data = memcpy(flash, empty, sizeof(flash));
	writes_left = end;
	CU_ASSERT_EQUAL_FATAL(vmm_security_new(&vm, &error), 0);
	started = vmm_security_load(&vm, &error) == 0 && vmm_nvram_variables_store(NULL) == 0;
	vmm_security_free(&vm);
	CU_ASSERT(started || end < IDLE);
	if (started && mode != SECURE_BOOT_OFF &&
	    (is_trusted(forged_entry) || is_trusted(signed_entry) != file.has_signed))
		return false;
	if (end == UPDATE && file.keys_bytes)
		guest_update(mode == WITH_SMM ? signed_entry : forged_entry);
	return true;
}

static bool histories_hold(unsigned boots)
{
	struct file *before = malloc(sizeof(*before));
	bool holds = true;

	if (!before)
		abort();
	*before = file;
	for (int i = 0; i < MODES * ENDS && holds; i++) {
		if (boots == 1 && i % ENDS != IDLE) /* the last boot only judges */
			continue;
		holds = boot(i / ENDS, i % ENDS) && (boots == 1 || histories_hold(boots - 1));
		file = *before;
	}
	free(before);
	return holds;
}

static void test_histories(void)
{
	FILE *f = fopen(VARIABLES ".fd", "rbe");

	if (!f) {
		printf("skipped: the package ovmf is missing\n");
		exit(77);
	}
	CU_ASSERT_EQUAL(fread(empty, sizeof(empty), 1, f), 1);
	(void)fclose(f);
	memcpy(file.variables, empty, sizeof(empty));
	CU_ASSERT(histories_hold(3));
	for (core_mutant = 841; core_mutant <= 843; core_mutant++)
		CU_ASSERT_FALSE(histories_hold(3));
}

UNIT_MAIN("keys crash", { "histories", test_histories })
