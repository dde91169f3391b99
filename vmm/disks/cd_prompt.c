/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cd_prompt.h. */
#include "vmm/disks/cd_prompt.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_meters.h"
#include "vmm/disks/nvram.h"
#include "vmm/error.h"
#include "vmm/machine.h"

#define HEAD_BYTES   (128u << 10) /* covers partition tables, and file systems without one */
#define PERIOD_NS    500000000l	  /* the prompt lasts five seconds */
#define PRESSES_MAX  60u
#define LOADED_BYTES (16u << 20) /* more than a boot manager: Setup's image is being loaded */
#define KEY_ENTER    0x1cu

struct vmm_cd_prompt {
	struct vmm *vm;
	int timer_fd;
	struct vmm_io_item *timer_item;
	/* dev_lock guards the rest. */
	bool was_blank;
	uint64_t disks_hash; /* at that time */
	unsigned presses_left;
	uint64_t cd_bytes; /* read until the firmware's last message */
};

/* Windows does not boot from a shared disk, which another guest may have reserved. */
static bool may_hold_a_system(const struct vmm *vm, unsigned i)
{
	const struct vmm_config_disk *c = &vm->config->disks[i];

	return i < VMM_DISK_SLOTS && !vm->disks[i]->empty && !c->nvram && !c->readonly &&
	       !c->shared;
}

/* Changes when the guest writes to a disk, and when a disk is attached or detached. */
static uint64_t disks_hash(const struct vmm *vm)
{
	uint64_t hash = 0;

	for (unsigned i = 0; i < vm->n_disks; i++) {
		const struct vmm_config_disk *c = &vm->config->disks[i];
		const uint64_t writes =
			CL_METERS_DISK(vm->machine->meters, i)[CL_METER_WRITE].count;

		if (!may_hold_a_system(vm, i))
			continue;
		hash = cl_hash64(hash, c->volume, strlen(c->volume) + 1);
		hash = cl_hash64(hash, c->path, strlen(c->path) + 1);
		hash = cl_hash64(hash, &writes, sizeof(writes));
	}
	return hash;
}

static uint64_t cd_bytes_read(const struct vmm *vm)
{
	uint64_t bytes = 0;

	for (unsigned i = VMM_DISK_SLOTS; i < vm->n_disks; i++)
		bytes += CL_METERS_DISK(vm->machine->meters, i)[CL_METER_READ].bytes;
	return bytes;
}

/* A disk that cannot be read is not blank. */
static bool is_blank(struct vmm *vm, struct vmm_disk *disk)
{
	CL_CLEANUP_FREE uint8_t *head = aligned_alloc(VMM_PAGE_SIZE, HEAD_BYTES);

	return head && disk->size_bytes >= HEAD_BYTES &&
	       vmm_nvram_read(vm->machine->nvram, disk, (struct iovec){ head, HEAD_BYTES }, 0) ==
		       0 &&
	       !head[0] && !memcmp(head, head + 1, HEAD_BYTES - 1);
}

void vmm_cd_prompt_disks_check(struct vmm_cd_prompt *p)
{
	bool blank = false;

	for (unsigned i = 0; p && i < p->vm->n_disks; i++) {
		if (!may_hold_a_system(p->vm, i))
			continue;
		blank = is_blank(p->vm, p->vm->disks[i]);
		if (!blank)
			return;
	}
	if (!blank)
		return;
	pthread_mutex_lock(&p->vm->dev_lock);
	p->was_blank = true;
	p->disks_hash = disks_hash(p->vm);
	pthread_mutex_unlock(&p->vm->dev_lock);
}

static bool disks_are_blank(struct vmm_cd_prompt *p)
{
	p->was_blank = p->was_blank && disks_hash(p->vm) == p->disks_hash;
	return p->was_blank;
}

static void presses_set(struct vmm_cd_prompt *p, unsigned count)
{
	const struct timespec period = { .tv_nsec = count ? PERIOD_NS : 0 };

	p->presses_left = count;
	(void)timerfd_settime(p->timer_fd, 0, &(struct itimerspec){ period, period }, NULL);
}

/* Enter, because the other keys open the menu of Windows' boot manager. */
static void key_press(struct vmm *vm)
{
	struct vmm_machine *m = vm->machine;

	if (!vm->config->display) {
		(void)vmm_serial_input(&m->serial, (const uint8_t *)"\r", 1);
		return;
	}
	vmm_ps2_key(&m->ps2, KEY_ENTER, true);
	vmm_ps2_key(&m->ps2, KEY_ENTER, false);
}

static void on_timer(void *arg, uint32_t events)
{
	struct vmm_cd_prompt *p = arg;
	uint64_t count;

	if (read(p->timer_fd, &count, sizeof(count)) < 0 || p->vm->quiesced || p->vm->devs_frozen)
		return;
	if (!p->presses_left || !disks_are_blank(p) ||
	    cd_bytes_read(p->vm) - p->cd_bytes >= LOADED_BYTES) {
		presses_set(p, 0);
		return;
	}
	p->presses_left--;
	key_press(p->vm);
}

/* OVMF announces a boot option once it is loaded.  A CD's is the one that reads from the CD. */
void vmm_cd_prompt_message(struct vmm_cd_prompt *p, enum vmm_boot_message message)
{
	uint64_t cd_bytes;

	if (!p || !p->was_blank)
		return;
	cd_bytes = cd_bytes_read(p->vm);
	presses_set(p, message == VMM_MESSAGE_STARTING && cd_bytes > p->cd_bytes ? PRESSES_MAX : 0);
	p->cd_bytes = cd_bytes;
}

int vmm_cd_prompt_new(struct vmm *vm, char **ret_error)
{
	struct vmm_cd_prompt *p;
	int r;

	if (!vm->config->answer_cd_prompt || !vm->machine->nvram)
		return 0;
	p = calloc(1, sizeof(*p));
	if (!p)
		return vmm_error(ret_error, ENOMEM, "devices: out of memory");
	vm->machine->cd_prompt = p;
	p->vm = vm;
	p->timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	r = p->timer_fd < 0 ? -errno
			    : vmm_io_add(vm->io, p->timer_fd, EPOLLIN, on_timer, p, &p->timer_item);
	return r < 0 ? vmm_error(ret_error, -r, "the CD prompt's timer: %s", strerror(-r)) : 0;
}

void vmm_cd_prompt_free(struct vmm_cd_prompt *p)
{
	if (!p)
		return;
	vmm_io_del(p->timer_item);
	if (p->timer_fd >= 0)
		close(p->timer_fd);
	free(p);
}
