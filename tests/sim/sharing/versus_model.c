/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Random reservation commands on a shared disk, and on the model that is checked against LIO and
 * tgt. */
#include <stdio.h>

#include "clusterd/core/vm/sharing/reservation.h"
#include "tests/sim/model_lun.h"

enum { VMS = 3, KEYS = 4, COMMANDS = 1000000 };

static uint8_t draw(unsigned below)
{
	static uint64_t n;

	n++;
	return (uint8_t)((cl_hash64(1, &n, sizeof(n)) >> 20) % below);
}

static enum model_lun_status model_run(struct model_lun *lun, unsigned vm, const uint8_t *command)
{
	const uint8_t action = command[1], type = command[2], key = command[17],
		      other = command[25];

	while (model_lun_attention_take(lun, vm))
		;
	switch (action) {
	case 1:
		return model_lun_reserve(lun, vm, key, type);
	case 2:
		return model_lun_release(lun, vm, key, type);
	case 3:
		return model_lun_clear(lun, vm, key);
	case 4:
	case 5:
		return model_lun_preempt(lun, vm, key, other, type, action == 5, NULL);
	default:
		return model_lun_register(lun, vm, key, other, action == 6, true);
	}
}

int main(void)
{
	static const uint8_t types[] = { 1, 3, 5, 6, 7, 8 };
	struct core_reservation r = { .count = VMS };
	struct model_lun lun;

	model_lun_init(&lun);
	for (unsigned n = 0; n < VMS; n++)
		r.initiators[n].generation = lun.generation; /* it soon wraps */
	for (unsigned i = 0; i < COMMANDS; i++) {
		const uint8_t vm = draw(VMS), action = draw(7), type = types[draw(6)],
			      other = draw(KEYS);
		const uint8_t key = draw(8) ? (uint8_t)r.initiators[vm].key : draw(KEYS);
		const uint8_t command[CL_PR_COMMAND_BYTES] = {
			CL_PR_OUT, action, type, [8] = 24, [17] = key, [25] = other
		};
		/* Holdfast does not count a registration that does nothing. */
		const bool idle = (action == 0 || action == 6) && !other && !lun.registered[vm];
		const uint32_t result = core_reservation_run(&r, vm, command);
		const enum model_lun_status status = model_run(&lun, vm, command);
		bool same = status == (!result			  ? MODEL_LUN_GOOD
				       : result == CL_PR_CONFLICT ? MODEL_LUN_CONFLICT
								  : MODEL_LUN_REFUSED);

		lun.generation -= idle && status == MODEL_LUN_GOOD;
		for (unsigned n = 0; n < VMS; n++)
			same &= r.initiators[n].generation == lun.generation &&
				r.initiators[n].key == (lun.registered[n] ? lun.key[n] : 0) &&
				(int)core_reservation_access(&r, n) ==
					model_lun_may_read(&lun, n) + model_lun_may_write(&lun, n);
		if (!same) {
			printf("command %u differs: action %u, type %u, keys %u and %u: result "
			       "%#x, the model's %d\n",
			       i, action, type, key, other, result, status);
			return 1;
		}
	}
	printf("%d commands, 0 differ\n", COMMANDS);
	return 0;
}
