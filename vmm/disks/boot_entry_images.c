/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See boot_entry.h. */
#include "vmm/disks/boot_entry.h"

#include <errno.h>
#include <string.h>

#include "common/cl_log.h"
#include "images/esp.h"
#include "vmm/disks/nvram.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/security/variables.h"

struct guest_disk {
	struct img_file file; /* first */
	struct vmm *vm;
	struct vmm_disk *disk;
};

static int disk_read(struct img_file *f, void *data, size_t len_bytes, uint64_t offset_bytes)
{
	const struct guest_disk *d = (const struct guest_disk *)f;

	return vmm_nvram_read(d->vm->machine->nvram, d->disk, (struct iovec){ data, len_bytes },
			      offset_bytes);
}

/* Stops at the first disk that has a loader.  A shared disk may be reserved by another guest. */
static int loader_find(struct vmm *vm, struct img_esp_loader *loader, char **ret_error)
{
	for (unsigned i = 0; i < vm->n_disks && !loader->fallback && !loader->path[0]; i++) {
		const struct vmm_config_disk *c = &vm->config->disks[i];
		struct guest_disk d = { .vm = vm, .disk = vm->disks[i] };
		char name[CL_NAME_MAX + PATH_MAX];
		int r;

		if (d.disk->empty || c->nvram || c->cdrom || c->shared)
			continue;
		d.file = (struct img_file){ .read = disk_read, .size_bytes = d.disk->size_bytes };
		r = img_esp_search(&d.file, loader);
		(void)vmm_disk_name(vm, i, name, sizeof(name));
		if (r == -EILSEQ)
			cl_warning("disk %s: the EFI system partition has no valid FAT file system",
				   name);
		else if (r < 0 && r != -ENOENT)
			return vmm_error(ret_error, -r,
					 "disk %s: cannot look for a boot loader: %s", name,
					 strerror(-r));
	}
	return 0;
}

int vmm_boot_entry_add(struct vmm *vm, char **ret_error)
{
	struct vmm_flash *flash = &vm->machine->flash;
	struct img_esp_loader loader = { 0 };
	bool added;
	int r;

	/* The firmware writes BootOrder at its first boot. */
	if (!vm->machine->nvram || vm->vars_bytes != VMM_VARS_BYTES ||
	    vmm_keys_get(vmm_variables(flash->data), "BootOrder").len_bytes)
		return 0;
	r = loader_find(vm, &loader, ret_error);
	if (r < 0 || loader.fallback || !loader.path[0])
		return r;
	pthread_mutex_lock(&vm->dev_lock);
	added = vmm_variables_boot_add(flash->data, loader.vendor, loader.path);
	if (added) {
		flash->first = 0;
		flash->end = VMM_VARS_BYTES;
	}
	pthread_mutex_unlock(&vm->dev_lock);
	if (added)
		cl_notice("VM %s: boot entry added for %s", vm->config->name, loader.path);
	else
		cl_warning("VM %s: the UEFI variables cannot take a boot entry for %s",
			   vm->config->name, loader.path);
	return 0;
}
