/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The vmm's side of a display: starts vmm-display, which alone has to do with viewers, and gives their keys and movements to the
 * devices.  Decides nothing about what is shown.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "vmm/display/input.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/sandbox/helper.h"
#include "vmm/sandbox/rundir.h"
#include "vmm/vm_config.h"

#define PROGRAM	  "vmm-display"
#define FDS	  4u
#define AT_ONCE	  32u

struct vmm_screen {
	struct vmm_vga_regs *regs;
	int input_fd;
	struct vmm_io_item *item;
	uint16_t x, y; /* where the pointer was last */
};

static void pointer_move(struct vmm_machine *m, const struct vmm_input *in)
{
	struct vmm_screen *s = m->screen;

	if (!vmm_xhci_move(&m->xhci, in->x, in->y, in->wheel, in->buttons & 7) &&
	    !vmm_tablet_move(&m->tablet, in->x, in->y, in->wheel, in->buttons & 7))
		vmm_ps2_move(&m->ps2, in->pixel_x - s->x, in->pixel_y - s->y, in->wheel, in->buttons & 7);
	s->x = in->pixel_x;
	s->y = in->pixel_y;
}

/* What comes is a viewer's, and perhaps not even of vmm-display: the devices take any value. */
static void on_input(void *arg, uint32_t events)
{
	struct vmm *vm = arg;
	struct vmm_machine *m = vm->machine;
	struct vmm_input in;

	for (unsigned i = 0; i < AT_ONCE; i++) {
		ssize_t n = recv(m->screen->input_fd, &in, sizeof(in), MSG_DONTWAIT);

		if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
			vmm_io_del(m->screen->item); /* vmm-display has ended: the VM runs on */
			m->screen->item = NULL;
			return;
		}
		if (n < 0)
			return;
		if (n != sizeof(in) || m->ps2.dev.quiesced)
			continue;
		m->viewer_input_ms = cl_now_ms();
		if (in.kind == VMM_INPUT_KEY)
			vmm_ps2_key(&m->ps2, in.code, in.buttons & 1);
		else if (in.kind == VMM_INPUT_POINTER)
			pointer_move(m, &in);
	}
}

static int start(struct vmm *vm, char **ret_error)
{
	static const char *const names[] = { "display.sock", "screenshot.sock" };
	char by_fd[32];
	int fds[FDS] = { -1, -1, -1, -1 }, pair[2] = { -1, -1 }, r = 0;

	for (unsigned i = 0; i < CL_ARRAY_LEN(names) && r == 0; i++) {
		fds[i] = vmm_rundir_socket(vm->run_dir, names[i]);
		if (fds[i] < 0)
			r = vmm_error(ret_error, -fds[i], "%s/%s: %s", vm->run_dir->path, names[i], strerror(-fds[i]));
	}
	/* Opened again, because a descriptor cannot lose the right to write. */
	(void)snprintf(by_fd, sizeof(by_fd), "/proc/self/fd/%d", vm->video_fd);
	if (r == 0)
		fds[2] = open(by_fd, O_RDONLY | O_CLOEXEC);
	if (r == 0 && (fds[2] < 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0))
		r = vmm_error(ret_error, errno, "display: %s", strerror(errno));
	fds[3] = pair[1];
	if (r == 0) {
		r = vmm_helper_spawn(PROGRAM, vm->config->uid, fds, FDS);
		r = r < 0 ? vmm_error(ret_error, -r, "display: " PROGRAM ": %s", strerror(-r)) : 0;
	}
	for (unsigned i = 0; i < FDS; i++)
		if (fds[i] >= 0)
			close(fds[i]);
	vm->machine->screen->input_fd = pair[0];
	return r;
}

int vmm_screen_new(struct vmm *vm, struct vmm_vga_regs **ret_regs, char **ret_error)
{
	struct vmm_screen *s = calloc(1, sizeof(*s));
	int r;

	if (!s)
		return vmm_error(ret_error, ENOMEM, "display: out of memory");
	vm->machine->screen = s;
	s->input_fd = -1;
	s->regs = mmap(NULL, VMM_PAGE_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, vm->video_fd, VMM_VIDEO_REGS_AT);
	if (s->regs == MAP_FAILED) {
		s->regs = NULL;
		return vmm_error(ret_error, errno, "display: %s", strerror(errno));
	}
	*ret_regs = s->regs;
	r = start(vm, ret_error);
	if (r < 0)
		return r;
	r = vmm_io_add(vm->io, s->input_fd, EPOLLIN, on_input, vm, &s->item);
	return r < 0 ? vmm_error(ret_error, -r, "display: %s", strerror(-r)) : 0;
}

void vmm_screen_free(struct vmm_screen *s)
{
	if (!s)
		return;
	vmm_io_del(s->item);
	if (s->input_fd >= 0)
		close(s->input_fd);
	if (s->regs)
		munmap(s->regs, VMM_PAGE_SIZE);
	free(s);
}
