/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The UEFI variables, Secure Boot keys and TPM state that a release stored (record-nvram.sh). */
#include <libtpms/tpm_library.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_types.h"
#include "common/uefi/authorities.h"
#include "common/uefi/digest.h"
#include "tests/unit/unit.h"
#include "vmm/security/record.h"
#include "vmm/security/updates.h"

struct release {
	const char *name;
	/* The hash of the TPM's answer with this key, which follows from the stored seed. */
	const char *endorsement_key;
	bool has_kek; /* Microsoft's */
};

static const struct release releases[] = {
	{ "64b78b61", "ba7d93f350ab22d7bfd97e4a2935daadacbc1fe87b5379ec6e5aaeb1afa59847", false },
	{ "bc8deb61", "4fe04b619d9ed0d286799002dcc4c177f94d45c18d40ae405b019c3016b73839", true },
};

static uint8_t file[CL_NVRAM_BYTES];

static struct vmm_record record_open(const struct release *release, uint32_t offset_bytes,
				     uint32_t copy_bytes)
{
	struct vmm_record r = { .buffer = file + offset_bytes, .copy_bytes = copy_bytes };
	char command[128];
	FILE *xz;

	snprintf(command, sizeof(command), "xz -dc \"${top_srcdir:-..}/tests/compat/%s/nvram.xz\"",
		 release->name);
	xz = popen(command, "r"); /* NOLINT(cert-env33-c): a fixed command */
	CU_ASSERT_FATAL(xz && fread(file, sizeof(file), 1, xz) == 1 && pclose(xz) == 0);
	CU_ASSERT_FATAL(vmm_record_parse(&r) && r.len_bytes);
	return r;
}

/* Any change of the keys would make BitLocker ask for its recovery key. */
static void variables_check(const struct release *release)
{
	static uint8_t store[VMM_VARS_BYTES], scratch[VMM_KEYS_BYTES];
	const struct vmm_record r = record_open(release, VMM_KEYS_AT, VMM_KEYS_BYTES);
	const struct vmm_bytes keys = { vmm_record_data(&r), r.len_bytes };
	struct cl_writer out = { .data = scratch, .cap_bytes = sizeof(scratch) };

	CU_ASSERT_EQUAL(r.id, VMM_KEYS_IMPOSED);
	CU_ASSERT(vmm_lists_have(vmm_keys_get(keys, "db"), CL_UEFI_WINDOWS_2011));
	CU_ASSERT_EQUAL(vmm_lists_have(vmm_keys_get(keys, "KEK"), CL_UEFI_KEK_2011),
			release->has_kek);
	CU_ASSERT_FALSE(vmm_updates_retain(keys, r.id, vmm_variables(file), "db", &out));
	CU_ASSERT_FALSE(vmm_updates_retain(keys, r.id, vmm_variables(file), "dbx", &out));
	memcpy(store, file, sizeof(store));
	CU_ASSERT_FALSE(vmm_keys_impose(keys, file, store));
	CU_ASSERT_EQUAL(memcmp(store, file, sizeof(store)), 0);
	CU_ASSERT(vmm_keys_get(vmm_variables(store), "BootOrder").len_bytes);
}

static TPM_RESULT succeed(void)
{
	return 0;
}

static TPM_RESULT store_nothing(const unsigned char *data, uint32_t length, uint32_t number,
				const char *name)
{
	return 0;
}

static TPM_RESULT load_nothing(unsigned char **data, uint32_t *length, uint32_t number,
			       const char *name)
{
	return 0x800; /* TPM_RETRY: there is none */
}

static void tpm_check(const struct release *release)
{
	static struct libtpms_callbacks callbacks = { .sizeOfStruct = sizeof(callbacks),
						      .tpm_nvram_init = succeed,
						      .tpm_nvram_loaddata = load_nothing,
						      .tpm_nvram_storedata = store_nothing,
						      .tpm_io_init = succeed };
	uint8_t startup[] = "\x80\1\0\0\0\x0c\0\0\1\x44\0\0";
	/* TPM2_CreatePrimary in the endorsement hierarchy: a P-256 signing key */
	uint8_t create[] =
		"\x80\2\0\0\0\x3f\0\0\1\x31\x40\0\0\x0b\0\0\0\x09\x40\0\0\x09\0\0\0\0\0"
		"\0\4\0\0\0\0\0\x16\0\x23\0\x0b\0\4\0\x72\0\0\0\x10\0\x10\0\3\0\x10\0\0\0\0"
		"\0\0\0\0\0\0";
	enum { AT_PUBLIC = 18, PUBLIC_BYTES = 88 };
	const struct vmm_record r = record_open(release, VMM_TPM_AT, VMM_TPM_BYTES);
	uint32_t len = 0, allocated = 0;
	uint8_t *answer = NULL;

	CU_ASSERT_FATAL(
		!TPMLIB_ChooseTPMVersion(TPMLIB_TPM_VERSION_2) &&
		!TPMLIB_RegisterCallbacks(&callbacks) &&
		!TPMLIB_SetState(TPMLIB_STATE_PERMANENT, vmm_record_data(&r), r.len_bytes) &&
		!TPMLIB_MainInit());
	CU_ASSERT_FALSE(TPMLIB_Process(&answer, &len, &allocated, startup, sizeof(startup) - 1));
	CU_ASSERT_FALSE(TPMLIB_Process(&answer, &len, &allocated, create, sizeof(create) - 1));
	CU_ASSERT_FATAL(len > AT_PUBLIC + PUBLIC_BYTES);
	CU_ASSERT(!strcmp(cl_uefi_digest(answer + AT_PUBLIC, PUBLIC_BYTES).text,
			  release->endorsement_key));
	free(answer);
	TPMLIB_Terminate();
}

static void test_variables(void)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(releases); i++)
		variables_check(&releases[i]);
}

static void test_tpm(void)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(releases); i++)
		tpm_check(&releases[i]);
}

UNIT_MAIN("nvram", { "variables", test_variables }, { "TPM", test_tpm })
