/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For layouts.py: gives vmm-display's keys to the PS/2 keyboard, and writes what a guest reads. */
#include <unistd.h>

#include "vmm/devices/ps2.h"
#include "vmm/display/input.h"

static void on_irq(void *arg, unsigned gsi, bool level)
{
}

int main(void)
{
	static const struct vmm_host host = { .irq = on_irq };
	static struct vmm_ps2 ps2;
	struct vmm_input input;

	vmm_ps2_init(&ps2, &host);
	while (read(STDIN_FILENO, &input, sizeof(input)) == sizeof(input)) {
		if (input.kind == VMM_INPUT_KEY)
			vmm_ps2_key(&ps2, input.code, input.buttons);
		while (vmm_ps2_read(&ps2, false) & 1)
			if (write(STDOUT_FILENO, &(uint8_t){ vmm_ps2_read(&ps2, true) }, 1) != 1)
				return 1;
	}
	return 0;
}
