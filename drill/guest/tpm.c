/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passes a client's command to the TPM, through its command response buffer. */
#include "drill/guest/tiny.h"
#include "vmm/layout.h"

#define LOCALITY_CONTROL (VMM_GPA_TPM + 0x08)
#define REQUEST		 (VMM_GPA_TPM + 0x40)
#define START		 (VMM_GPA_TPM + 0x4c)
#define BUFFER		 (VMM_GPA_TPM + 0x80)

static unsigned digit_value(char digit)
{
	return (unsigned)(digit <= '9' ? digit - '0' : digit - 'a' + 10);
}

void tpm_command(const char *hex, char reply[LINE_BYTES])
{
	static const char digits[] = "0123456789abcdef";

	MMIO(32, LOCALITY_CONTROL) = 1;
	MMIO(32, REQUEST) = 1;
	for (unsigned i = 0; hex[0] && hex[1]; i++, hex += 2)
		MMIO(8, BUFFER + i) = (uint8_t)(digit_value(hex[0]) << 4 | digit_value(hex[1]));
	MMIO(32, START) = 1;
	while (MMIO(32, START) == 1)
		;
	const unsigned len = __builtin_bswap16(MMIO(16, BUFFER + 4));

	for (unsigned i = 0; i < len && i < LINE_BYTES / 2 - 1; i++) {
		const uint8_t byte = MMIO(8, BUFFER + i);

		*reply++ = digits[byte >> 4];
		*reply++ = digits[byte & 15];
	}
	reply[0] = '\n';
	reply[1] = 0;
}
