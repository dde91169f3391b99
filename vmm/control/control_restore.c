/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A saved VM comes back.  If its file has an outline, it is ready before its memory is read (migration/demand.h). */
#include "vmm/control/control_int.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/error.h"
#include "vmm/migration/demand.h"
#include "vmm/migration/migrant_kvm.h"
#include "vmm/sandbox/rundir.h"
#include "vmm/vmm.h"

#define HUGE_PAGES 512u /* of a huge page */

static void on_whole(void *arg)
{
	struct vmm_control *c = arg;

	(void)eventfd_write(c->restore.end_fd, 1);
	vmm_net_logged(c->vm, false);
	cl_notice("VM %s: all memory restored, %llu ms after the vmm's start", c->vm->config->name,
		  (unsigned long long)(cl_now_ms() - c->vm->started_ms));
}

/* At once: threads that wait for a page cannot be joined, and must not get zeros. */
static void on_lost(void *arg, const char *why)
{
	cl_error("saved VM %s: %s", ((struct vmm_control *)arg)->restore.path, why);
	_exit(1);
}

static void file_take(struct restore *restore, struct cl_ctl_server *server, struct cl_ctl_request req)
{
	CL_CLEANUP_CLOSE int fd = cl_ctl_fd_take(server, req);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) || (uint64_t)st.st_size != restore->bytes) {
		cl_ctl_reply_error(server, req, EINVAL, "restore-file needs a descriptor of the file that the VM was restored from");
		return;
	}
	vmm_demand_file(restore->demand, cl_steal_fd(&fd));
	cl_ctl_reply(server, req, NULL);
}

void vmm_do_restore_file(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg)
{
	file_take(&c->restore, c->server, req);
}

static void on_request(void *arg, struct cl_ctl_request req, const char *verb, const json_t *msg, uid_t uid, pid_t pid)
{
	struct restore *restore = arg;

	if (strcmp(verb, "restore-file") == 0)
		file_take(restore, restore->server, req);
	else
		cl_ctl_reply_error(restore->server, req, EOPNOTSUPP, "unknown verb \"%.40s\"; known: restore-file", verb);
}

/*
 * Any thread that touches guest memory, or takes a lock of one that does, may wait for a page, and so for the file.  That includes the
 * control thread.  This thread does neither, so the file always gets in.
 */
static void *serve(void *arg)
{
	struct vmm_control *c = arg;
	struct restore *restore = &c->restore;
	struct pollfd p[] = { { .fd = restore->end_fd, .events = POLLIN }, { .fd = cl_ctl_server_fd(restore->server), .events = POLLIN } };

	pthread_setname_np(pthread_self(), "vmm-reopen");
	if (c->vm->confine)
		c->vm->confine(VMM_THREAD_CONTROL);
	while (poll(p, CL_ARRAY_LEN(p), -1) <= 0 || !p[0].revents)
		cl_ctl_server_service(restore->server);
	cl_ctl_server_free(cl_steal_ptr(restore->server));
	return NULL;
}

int vmm_restore_serve(struct vmm_control *c)
{
	const int r = c->restore.server ? pthread_create(&c->restore.server_thread, NULL, serve, c) : 0;

	c->restore.serves = !r && c->restore.demand;
	return r;
}

static int server_open(struct vmm_control *c, char **ret_error)
{
	CL_CLEANUP_CLOSE int fd = vmm_rundir_socket(c->vm->run_dir, "restore.sock");
	int r = fd < 0 ? fd : cl_ctl_server_listening(fd, on_request, &c->restore, &c->restore.server);

	if (r == 0) {
		(void)cl_steal_fd(&fd);
		c->restore.end_fd = eventfd(0, EFD_CLOEXEC);
		r = c->restore.end_fd < 0 ? -errno : 0;
	}
	return r < 0 ? vmm_error(ret_error, -r, "%s/restore.sock: %s", c->vm->config->run_dir, strerror(-r)) : 0;
}

int vmm_restore_open(struct vmm_control *c, const char *path, char **ret_error)
{
	const struct vmm_demand_hooks hooks = { .arg = c, .whole = on_whole, .lost = on_lost };
	const uint64_t ram_pages = ((uint64_t)c->vm->config->memory_mib << 20) / VMM_STREAM_PAGE_BYTES;
	struct restore *restore = &c->restore;
	struct stat st;
	int r;

	snprintf(restore->path, sizeof(restore->path), "%s", path);
	restore->fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	r = restore->fd < 0 || fstat(restore->fd, &st) < 0 ? -errno : !S_ISREG(st.st_mode) ? -EINVAL : 0;
	if (r == 0) {
		restore->bytes = (uint64_t)st.st_size;
		r = vmm_outline_read(restore->fd, restore->bytes, &restore->outline);
	}
	if (r < 0)
		return vmm_error(ret_error, -r, "saved VM %s: %s", path, r == -EBADMSG ? "corrupt at the end of the file: the page index is damaged" : strerror(-r));
	if (r == 0)
		return 0;
	/* Not the first MiB, into which the display's file is mapped; and no huge page in part, since a touch beside it brings all of it. */
	restore->demand = vmm_demand_new(vmm_migrant_port(c->migrant), cl_steal_fd(&restore->fd), HUGE_PAGES,
					 ram_pages / HUGE_PAGES * HUGE_PAGES, &hooks);
	return restore->demand ? server_open(c, ret_error) : -ENOMEM;
}

static void progress(void *arg, const struct vmm_recv_stats *s)
{
	struct vmm_control *c = arg;

	vmm_progress_show(c, 1, s->received_bytes, c->restore.bytes > s->received_bytes ? c->restore.bytes - s->received_bytes : 0);
}

int vmm_job_restore(struct vmm_control *c, struct vmm_recv_stats *ret_stats, char **ret_error)
{
	struct restore *restore = &c->restore;
	const struct vmm_recv_params params = {
		.stopped_since_ns = c->vm->config->stopped_since_ms * 1000000,
		.demand = restore->demand,
		.progress = restore->demand ? NULL : progress,
		.arg = c,
	};
	struct vmm_link link;
	int r;

	if (restore->demand) {
		/* vhost's thread cannot be killed while it waits for a page, and then neither can the vmm. */
		vmm_net_logged(c->vm, true);
		r = vmm_recv(vmm_migrant_port(c->migrant), &restore->outline.link, &params, ret_stats, ret_error);
		vmm_outline_fini(&restore->outline);
		if (r == 0 && c->vm->config->n_pci) /* DMA cannot wait for a page */
			vmm_demand_wait(restore->demand);
		return r;
	}
	r = vmm_link_file(&link, restore->fd, false);
	if (!r)
		r = vmm_recv(vmm_migrant_port(c->migrant), &link, &params, ret_stats, ret_error);
	vmm_link_file_free(&link);
	vmm_progress_show(c, 0, 0, 0);
	close(cl_steal_fd(&restore->fd)); /* now removing the file frees its space */
	return r;
}

void vmm_restore_fini(struct restore *restore)
{
	/* The fill may still need the file, and the server uses what vmm_demand_free() frees. */
	vmm_demand_wait(restore->demand);
	if (restore->serves) {
		(void)eventfd_write(restore->end_fd, 1);
		pthread_join(restore->server_thread, NULL);
	}
	cl_ctl_server_free(restore->server);
	if (restore->end_fd >= 0)
		close(restore->end_fd);
	vmm_demand_free(restore->demand);
	vmm_outline_fini(&restore->outline);
	if (restore->fd >= 0)
		close(restore->fd);
}
