/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM is saved and restored while csvd ends at the worst moments.  The effects are the shipped ones, on a folder that
 * is a mount; the vmm is a stub that writes "VM", or meets a csvd that is no more.  Needs root.
 */
#include "clusterd/volumes/csvd.h"
#include "clusterd/system/clock.h"
#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_vm.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/tunnel.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/cl_time.h"
#include "tests/unit/unit.h"

static struct cd_effect fx;
static char dir[] = "/tmp/hf-save-XXXXXX", image[96], part[104];
static const char *state; /* the vmm's; NULL: there is none */
static int saves_fail;	  /* so many saves meet a csvd that ends */
static bool spawned;

/* ---- what is around the effects ---- */

uint64_t cd_now_ms(void)
{
	return cl_now_ms();
}

int cd_vmproc_look(const char *name)
{
	return state != NULL;
}

int cd_vmproc_wait(const char *name, int timeout_ms)
{
	return 0;
}

int cd_vmproc_status(const char *name, int timeout_ms, struct cd_vm_status *ret_status)
{
	memset(ret_status, 0, sizeof(*ret_status));
	snprintf(ret_status->state, sizeof(ret_status->state), "%s", state ? state : "");
	return state ? 0 : -ENOENT;
}

int cd_vmproc_call(const char *name, const char *verb, json_t *args, int timeout_ms, json_t **ret_result,
		   char **ret_error)
{
	return -ENOENT;
}

int cd_vmproc_call_fd(const char *name, const struct cl_ctl_call *call, json_t **ret_result, char **ret_error)
{
	CU_ASSERT_STRING_EQUAL(call->verb, "save");
	json_decref(call->args);
	*ret_result = NULL;
	*ret_error = NULL;
	if (saves_fail && saves_fail--)
		return -ECONNABORTED;
	CU_ASSERT_EQUAL(write(call->fd, "VM", 2), 2);
	state = "saved";
	*ret_result = json_pack("{s:i s:i}", "bytes", 2, "total_ms", 1);
	return 0;
}

void cd_vmproc_file_offer(const char *name, int fd, int timeout_ms)
{
}

int cd_effect_vmm_here(struct cd_effect *f)
{
	return state != NULL;
}

bool cd_effect_vmm_clear(struct cd_effect *f)
{
	state = NULL;
	return true;
}

bool cd_effect_vmm_check(struct cd_effect *f)
{
	return true;
}

bool cd_effect_vmm_lease(struct cd_effect *f, bool later)
{
	return true;
}

bool cd_effect_lease_take(struct cd_effect *f)
{
	return true;
}

int cd_lease_drop(const struct cd_lease *lease, const char *vm, char *error, size_t cap_bytes)
{
	return 0;
}

const char *cd_effect_vmm_path(void)
{
	return "vmm";
}

int cd_effect_vmm_spawn(struct cd_effect *f, const char *option, const char *value)
{
	char text[4] = "";
	int fd = open(value, O_RDONLY);

	CU_ASSERT_EQUAL(read(fd, text, 2), 2);
	CU_ASSERT_STRING_EQUAL(text, "VM");
	close(fd);
	spawned = true;
	state = "ready";
	return 0;
}

int cd_effect_vmm_wait(struct cd_effect *f, const char *const states[], int timeout_ms, struct cd_vm_status *status)
{
	return cd_vmproc_status("", 0, status);
}

void cd_effect_vmm_fail(struct cd_effect *f, int err)
{
	cd_effect_failed(f, err, "%s", strerror(err));
}

void cd_effect_vm_resume(struct cd_effect *f)
{
	state = "running";
	cd_effect_done(f);
}

int cd_tunnel_listen(const struct cd_tunnel *t, int listen_fd)
{
	return -ENOSYS;
}

int cd_tunnel_connect(const struct cd_tunnel *t, const char *address, unsigned port, char *why, size_t cap_bytes)
{
	return -ENOSYS;
}

void cd_csvd_space_text(const char *volume, uint64_t needed_bytes, char *out, size_t cap_bytes)
{
	out[0] = '\0';
}

void cd_effect_done(struct cd_effect *f)
{
	f->result.outcome = CL_DONE;
}

void cd_effect_failed(struct cd_effect *f, int err, const char *format, ...)
{
	va_list ap;

	f->result.outcome = CL_FAILED;
	f->result.code = (uint16_t)err;
	va_start(ap, format);
	vsnprintf(f->result.text, sizeof(f->result.text), format, ap);
	va_end(ap);
}

void cd_effect_unknown(struct cd_effect *f, const char *format, ...)
{
	f->result.outcome = CL_UNKNOWN;
}

void cd_effect_error(struct cd_effect *f, int err, const char *text)
{
	cd_effect_failed(f, err, "%s", text);
}

/* ---- */

static int outcome(void (*run)(struct cd_effect *fx))
{
	memset(&fx, 0, sizeof(fx));
	strcpy(fx.vm.name, "web");
	strcpy(fx.save_volume, "data");
	fx.effect.generation = 7;
	run(&fx);
	return fx.result.outcome;
}

static void test_save(void)
{
	state = "running";
	saves_fail = 1;
	CU_ASSERT_EQUAL(outcome(cd_effect_vm_save), CL_DONE);
	CU_ASSERT_EQUAL(access(image, F_OK), 0);
	/* One that fails again and again is one. */
	state = "running";
	saves_fail = 9;
	CU_ASSERT_EQUAL(outcome(cd_effect_vm_save), CL_FAILED);
	CU_ASSERT_NOT_EQUAL(access(part, F_OK), 0);
	saves_fail = 0;
}

/* The vmm said that it is saved, and csvd ended before the file had its name. */
static void test_restore(void)
{
	state = "running";
	CU_ASSERT_EQUAL(outcome(cd_effect_vm_save), CL_DONE);
	CU_ASSERT_EQUAL(rename(image, part), 0);
	state = NULL;
	CU_ASSERT_EQUAL(outcome(cd_effect_vm_restore), CL_DONE);
	CU_ASSERT_TRUE(spawned);
	/* It is used once. */
	state = NULL;
	spawned = false;
	CU_ASSERT_NOT_EQUAL(outcome(cd_effect_vm_restore), CL_DONE);
	CU_ASSERT_FALSE(spawned);
}

int main(void)
{
	char path[64];
	int status;

	if (geteuid() != 0 || unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL)) {
		printf("needs root: skipped\n");
		return 77;
	}
	if (!mkdtemp(dir))
		return 99;
	snprintf(path, sizeof(path), "%s/data", dir);
	snprintf(image, sizeof(image), "%s/.holdfast/save/web/image", path);
	snprintf(part, sizeof(part), "%s.tmp", image);
	setenv("HOLDFAST_STORAGE_DIR", dir, 1);
	if (mkdir(path, 0700) || mount("tmpfs", path, "tmpfs", 0, NULL))
		return 99;
	status = UNIT_RUN("save", { "csvd ends during a save", test_save },
			{ "csvd ends before the file has its name", test_restore });
	umount2(path, MNT_DETACH);
	rmdir(path);
	rmdir(dir);
	return status;
}
