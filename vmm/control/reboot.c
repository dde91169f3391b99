/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See reboot.h.  It uses what migration has: each piece of state can be written, and read into a machine. */
#include "vmm/control/reboot.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/cpu/vcpu_state_kvm.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/migration/migrant_kvm.h"
#include "vmm/migration/recv.h"
#include "vmm/vm_config.h"
#include "vmm/vmm.h"

#define PAUSE_MS 10000

struct vmm_reboot {
	struct vmm *vm;
	struct vmm_migrant *migrant;
	struct vmm_mig_state state; /* malloc'ed pieces */
};

static int piece_keep(const struct vmm_mig_machine *port, unsigned type, unsigned instance, struct vmm_mig_blob *ret_blob)
{
	CL_CLEANUP_FREE uint8_t *bytes = malloc(VMM_MIG_STATE_MAX);
	char *error = NULL;
	struct cl_writer w;
	int r;

	if (!bytes)
		return -ENOMEM;
	cl_writer_init(&w, bytes, VMM_MIG_STATE_MAX);
	r = port->save(port->arg, type, instance, &w, &error);
	free(error);
	if (r < 0 || cl_writer_done(&w) < 0)
		return -EIO;
	return vmm_mig_blob_set(ret_blob, bytes, (uint32_t)w.pos);
}

struct vmm_reboot *vmm_reboot_keep(struct vmm *vm, struct vmm_migrant *migrant)
{
	const struct vmm_mig_machine *port = vmm_migrant_port(migrant);
	struct vmm_reboot *reboot = calloc(1, sizeof(*reboot));
	int r = reboot ? 0 : -ENOMEM;

	/* Only a new vmm imposes the keys, and resets the TPM, PCI devices and the nested state. */
	if (vm->config->tpm || vm->config->secure_boot[0] || vm->config->nested || vm->config->n_pci) {
		free(reboot);
		return NULL;
	}
	if (r == 0)
		r = vmm_migrant_clock(migrant);
	if (r == 0)
		r = piece_keep(port, VMM_SECTION_VM, 0, &reboot->state.vm);
	for (unsigned i = 0; i < vm->n_vcpus && r == 0; i++)
		r = piece_keep(port, VMM_SECTION_VCPU, i, &reboot->state.vcpus[i]);
	for (unsigned i = 0; i < vm->n_devs && r == 0; i++)
		r = piece_keep(port, VMM_SECTION_DEVICE, i, &reboot->state.devices[i]);
	if (r < 0) {
		cl_warning("VM %s: a reset will restart the vmm: %s", vm->config->name, strerror(-r));
		vmm_reboot_free(reboot);
		return NULL;
	}
	reboot->vm = vm;
	reboot->migrant = migrant;
	return reboot;
}

void vmm_reboot_free(struct vmm_reboot *reboot)
{
	if (!reboot)
		return;
	vmm_mig_state_free(&reboot->state);
	free(reboot);
}

/* As after its start: nothing is in it, and the host has it back.  What a UEFI keeps stays: it comes first in the firmware's. */
static int memory_empty(const struct vmm *vm)
{
	for (unsigned i = 0; i < vm->mem.n_regions; i++) {
		const struct vmm_mem_region *m = &vm->mem.regions[i];

		const uint64_t kept_bytes = m->rom ? vm->vars_bytes : 0;

		if (fallocate(vm->mem_fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)(m->file_offset + kept_bytes),
			      (off_t)(m->len_bytes - kept_bytes)) < 0)
			return -errno;
	}
	return 0;
}

static void devices_reset(struct vmm *vm)
{
	pthread_mutex_lock(&vm->dev_lock);
	for (unsigned i = 0; i < vm->n_devs; i++)
		if (vm->devs[i]->ops->reset)
			vm->devs[i]->ops->reset(vm->devs[i]);
	pthread_mutex_unlock(&vm->dev_lock);
}

int vmm_reboot(struct vmm_reboot *reboot, char **ret_error)
{
	const struct vmm_mig_machine *port = vmm_migrant_port(reboot->migrant);
	struct vmm *vm = reboot->vm;
	uint32_t lent = vm->machine->balloon.target_pages; /* the host still needs them */
	int r = vmm_pause(vm, PAUSE_MS);

	if (r < 0)
		return vmm_error(ret_error, -r, "a disk does not respond");
	devices_reset(vm);
	r = memory_empty(vm);
	if (r < 0)
		return vmm_error(ret_error, -r, "guest memory: %s", strerror(-r));
	reboot->state.again = true;
	reboot->state.age_ns = 0;
	reboot->state.received_ns = cl_now_ns();
	r = port->load(port->arg, &reboot->state, ret_error);
	if (r == 0)
		r = vmm_boot_load(vm, true, ret_error);
	if (r < 0)
		return r;
	if (vm->config->balloon) {
		pthread_mutex_lock(&vm->dev_lock);
		vmm_balloon_target(&vm->machine->balloon, lent);
		pthread_mutex_unlock(&vm->dev_lock);
	}
	vmm_reset_over(vm);
	vmm_resume(vm);
	return 0;
}
