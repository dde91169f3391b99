/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See authorities.h. */
#include "common/uefi/authorities.h"

#include <stdlib.h>
#include <string.h>

#include "common/cl_cleanup.h"
#include "common/cl_hex.h"
#include "common/uefi/digest.h"

const struct cl_uefi_authority cl_uefi_authorities[CL_UEFI_AUTHORITIES] = {
	[CL_UEFI_WINDOWS_2023] = { "Windows UEFI CA 2023", "db",
				   "076f1fea90ac29155ebf77c17682f75f"
				   "1fdd1be196da302dc8461e350a9ae330" },
	[CL_UEFI_THIRD_PARTY_2023] = { "Microsoft UEFI CA 2023", "db",
				       "f6124e34125bee3fe6d79a574eaa7b91"
				       "c0e7bd9d929c1a321178efd611dad901" },
	[CL_UEFI_OPTION_ROM_2023] = { "Microsoft Option ROM UEFI CA 2023", "db",
				      "e5be3e64c6e66a281457ecdece0d6d07"
				      "87577aad2a3a0144262c10c14ba8d8f1" },
	[CL_UEFI_KEK_2023] = { "Microsoft Corporation KEK 2K CA 2023", "KEK",
			       "3cd3f0309edae228767a976dd40d9f4a"
			       "ffc4fbd5218f2e8cc3c9dd97e8ac6f9d" },
	[CL_UEFI_KEK_2011] = { "Microsoft Corporation KEK CA 2011", "KEK",
			       "a1117f516a32cefcba3f2d1ace10a879"
			       "72fd6bbe8fe0d0b996e09e65d802a503" },
	[CL_UEFI_WINDOWS_2011] = { "Microsoft Windows Production PCA 2011", "db",
				   "e8e95f0733a55e8bad7be0a1413ee23c"
				   "51fcea64b3c8fa6a786935fddcc71961" },
	[CL_UEFI_THIRD_PARTY_2011] = { "Microsoft Corporation UEFI CA 2011", "db",
				       "48e99b991f57fc52f76149599bff0a58"
				       "c47154229b9f8d603ac40d3500248507" },
};

/* With Microsoft as the owner, the firmware does not append a guest's update a second time. */
static const char owner[] = "\xbd\x9a\xfa\x77\x59\x03\x32\x4d\xbd\x60\x28\xf4\xe7\x8f\x78\x4b";

enum cl_uefi_authority_id cl_uefi_authority_of(const void *der, size_t len_bytes)
{
	const struct cl_uefi_digest digest = cl_uefi_digest(der, len_bytes);
	unsigned id = 0;

	while (id < CL_UEFI_AUTHORITIES && strcmp(cl_uefi_authorities[id].sha256, digest.text) != 0)
		id++;
	return id;
}

void cl_uefi_authority_write(enum cl_uefi_authority_id id, struct cl_writer *list)
{
	CL_CLEANUP_FREE uint8_t *der = cl_hex_bytes(cl_uefi_certificates[id]);
	const size_t len = strlen(cl_uefi_certificates[id]) / 2;

	if (!der)
		abort();
	cl_write_bytes(list, CL_UEFI_TYPE_X509, sizeof(CL_UEFI_TYPE_X509) - 1);
	cl_write_u32(list, CL_UEFI_LIST_HEAD + CL_UEFI_OWNER + (uint32_t)len);
	cl_write_u32(list, 0);
	cl_write_u32(list, CL_UEFI_OWNER + (uint32_t)len);
	cl_write_bytes(list, owner, CL_UEFI_OWNER);
	cl_write_bytes(list, der, len);
}
