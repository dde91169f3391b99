/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disks on cluster shared volumes.  libcsv is used by one thread at a time: the I/O thread, when its
 * fd is readable, or a worker inside open, which keeps the I/O thread out meanwhile (busy).
 * Events arrive on the thread that is in the library; they are noted under dev_lock, and the I/O
 * thread acts on them.
 *
 * A request that failed is held.  The event that follows decides: the path changed (issue it again),
 * this node was fenced (stop), or, if none comes within PATIENCE_MS, the disk itself failed (tell
 * the guest).  A path error is never given to the guest: the request is retried for as long as it takes.
 * Such errors arrive only on a volume that csvd has attached without a multipath map.
 *
 * When csvd ends, open calls and requests get no answer until clusterd has started a new one, which
 * takes over this VM's disks.  Until then the VM waits, and reports it.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "common/cl_time.h"
#include "csv/lib/libcsv.h"
#include "vmm/disks/disk_csv.h"
#include "vmm/disks/extend.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"

#define OPEN_TIMEOUT_MS	   60000
#define PREPARE_TIMEOUT_MS 5000	 /* the source of a migration waits meanwhile */
#define FILL_TIMEOUT_MS	   8000 /* events of the VM's other disks wait meanwhile */
#define CONNECT_TIMEOUT_MS 30000 /* clusterd restarts csvd */
#define GROW_TIMEOUT_MS	   10000 /* clusterd asks again */
#define PIN_MS		   10000u /* for all files; the source waits 30 s for its first answer */
#define CLAIM_MS	   10000u /* the VM's next operation waits meanwhile */
#define CONFIRM_MS	   1000 /* the guest is paused meanwhile */
#define PATIENCE_MS	   30000u
#define PATH_RETRY_MS	   2000u
#define TICK_MS		   250
#define LOOK_MS		   50
#define SEAL_TRIES	   3u

struct csv_vdisk {
	struct vmm_udisk u; /* first */
	struct vmm_csv *csv;
	struct csv_disk *handle; /* NULL until the first open */
	bool changed;		 /* reported by the library since the last reissue */
	bool path_error;	 /* the last error was the path's, not the disk's */
	bool claim_due;		 /* open, but only pinned at csvd */
	int open_ms;		 /* patience of an open */
	struct vmm_extender extender;
	char volume[CL_NAME_MAX];
	char path[PATH_MAX];
};

struct vmm_csv {
	struct vmm *vm;
	struct csv_client *client;
	void (*on_fenced)(struct vmm_udisk *d);
	struct vmm_io_item *item;
	struct vmm_io_item *tick_item;
	int tick_fd;
	bool ticking;
	bool busy; /* dev_lock: a worker is in the library */
	uint64_t away_ms; /* when csvd last did not answer; I/O thread */
	struct csv_vdisk *disks[VMM_FILES_MAX];
	unsigned n_disks;
};

/* dev_lock held. */
static void tick_set(struct vmm_csv *csv, bool on)
{
	struct itimerspec t = { 0 };

	if (on == csv->ticking)
		return;
	csv->ticking = on;
	if (on)
		t.it_value.tv_nsec = t.it_interval.tv_nsec = TICK_MS * 1000000L;
	(void)timerfd_settime(csv->tick_fd, 0, &t, NULL);
}

/* dev_lock held: after anything in the library, the disks' fds are what it says. */
static void fds_take(struct vmm_csv *csv, bool reissue)
{
	for (unsigned i = 0; i < csv->n_disks; i++) {
		struct csv_vdisk *d = csv->disks[i];
		int fd = d->handle ? csv_disk_fd(d->handle) : -1;

		d->u.fd = fd;
		if (reissue && fd >= 0 && d->u.held && d->changed) {
			d->changed = false;
			vmm_udisk_reissue(&d->u);
		}
	}
}

/* For a VM that moved away this is the expected end, for any other an error. */
static void displaced(struct csv_vdisk *d)
{
	enum vmm_state state = vmm_state_get(d->csv->vm);
	bool moved = state == VMM_SWITCHED || state == VMM_SAVED || state == VMM_STOPPED;

	if (moved)
		cl_notice("disk %s/%s: the VM runs elsewhere with a higher generation; exiting",
			  d->volume, d->path);
	else
		cl_error("disk %s/%s: opened by a higher generation of this VM; stopping", d->volume,
			 d->path);
	vmm_stop(d->csv->vm, moved ? VMM_EXIT_QUIT : VMM_EXIT_FENCED);
}

static void on_event(void *arg, struct csv_disk *handle, enum csv_event event)
{
	struct csv_vdisk *d = csv_disk_data(handle);

	if (!d)
		return;
	switch (event) {
	case CSV_EVENT_CHANGED:
		d->changed = true;
		d->u.fd_changes++;
		d->u.fd = csv_disk_fd(handle);
		break;
	case CSV_EVENT_FENCED:
		d->u.disk.state = VMM_DISK_FENCED;
		d->u.on_fenced(&d->u);
		break;
	case CSV_EVENT_DISPLACED:
		d->u.disk.state = VMM_DISK_FENCED;
		displaced(d);
		break;
	}
}

static void service(struct vmm_csv *csv)
{
	if (csv->busy)
		return;
	if (csv->n_disks)
		vmm_udisk_flush(&csv->disks[0]->u);
	csv_client_service(csv->client);
	fds_take(csv, true);
	for (unsigned i = 0; i < csv->n_disks && !csv->vm->devs_frozen; i++)
		vmm_extender_poll(&csv->disks[i]->extender, &csv->disks[i]->u.disk, csv->disks[i]->handle);
}

static void on_readable(void *arg, uint32_t events)
{
	service(arg);
}

static void on_tick(void *arg, uint32_t events)
{
	struct vmm_csv *csv = arg;
	uint64_t count;
	bool held = false;

	(void)!read(csv->tick_fd, &count, sizeof(count));
	service(csv);
	if (!csv->busy && !csv_client_settled(csv->client))
		csv->away_ms = cl_now_ms();
	for (unsigned i = 0; i < csv->n_disks; i++) {
		struct csv_vdisk *d = csv->disks[i];

		if (d->u.held && d->path_error) {
			if (!csv->busy && d->u.fd >= 0 && !csv->vm->devs_frozen && d->u.disk.state != VMM_DISK_FENCED &&
			    cl_now_ms() - d->u.held_since_ms > PATH_RETRY_MS)
				vmm_udisk_reissue(&d->u);
		} else if (d->u.held && !d->u.disk.no_space &&
		    cl_now_ms() - d->u.held_since_ms > PATIENCE_MS &&
		    cl_now_ms() - csv->away_ms > PATIENCE_MS) {
			cl_warning("disk %s/%s: I/O failed and the volume reported no reason", d->volume,
				   d->path);
			vmm_udisk_fail(&d->u, -EIO);
		}
		held = held || d->u.held || vmm_extender_busy(&d->extender);
	}
	for (unsigned i = 0; i < csv->vm->n_disks; i++)
		if (csv->vm->disks[i]->ops->tick)
			held |= csv->vm->disks[i]->ops->tick(csv->vm->disks[i]);
	tick_set(csv, held);
}

/* A block device reports medium and target errors as ENODATA and EREMOTEIO; a file has only EIO. */
static bool is_path_error(int fd, int res)
{
	struct stat st;

	return (res == -ENOLINK || res == -ETIMEDOUT || res == -ENODEV || res == -EIO) && fstat(fd, &st) == 0 &&
	       S_ISBLK(st.st_mode);
}

/* I/O thread. */
static void on_io_error(struct vmm_udisk *u, int res)
{
	struct csv_vdisk *d = (struct csv_vdisk *)u;

	/* Not for every retry of a long outage. */
	if (!d->path_error || cl_now_ms() - d->u.disk.oldest_ms < PATH_RETRY_MS)
		cl_warning("disk %s/%s: %s; waiting for a report from the volume", d->volume, d->path,
			   strerror(-res));
	d->path_error = res == -ETXTBSY || is_path_error(u->fd, res); /* ETXTBSY: the disk is becoming direct */
	tick_set(d->csv, true);
	service(d->csv);
}

/* Keeps the I/O thread out of the library. */
static void library_take(struct vmm_csv *csv)
{
	pthread_mutex_lock(&csv->vm->dev_lock);
	csv->busy = true;
	vmm_io_mod(csv->item, 0);
	pthread_mutex_unlock(&csv->vm->dev_lock);
}

static void library_give(struct vmm_csv *csv)
{
	pthread_mutex_lock(&csv->vm->dev_lock);
	csv->busy = false;
	fds_take(csv, false);
	vmm_io_mod(csv->item, EPOLLIN);
	pthread_mutex_unlock(&csv->vm->dev_lock);
}

static int volume_error(const struct csv_vdisk *d, int r, uint64_t generation, char **ret_error)
{
	const char *why = r == -ESTALE	  ? "already opened by a higher generation" :
			  r == -ETIMEDOUT ? "timed out revoking the previous user's access" :
			  r == -EAGAIN	  ? "the volume has no owner now" :
			  r == -EPERM	  ? "the file is sealed for linked clones; attach it read-only, or copy it" :
			  r == -ENODEV	  ? "the volume is down on this node" :
			  r == -ECONNREFUSED || r == -ECONNRESET ?
					    "csvd of this node does not answer" :
			  r == -EINVAL	  ? "not a regular file, or its size is not a multiple of 512" :
					    strerror(-r);

	const char *vm = "";
	uint64_t floor = d->handle ? csv_disk_generation_floor(d->handle, &vm) : 0;

	if (r == -ETXTBSY && vm[0])
		return vmm_error(ret_error, -r, "disk %s of volume %s is the disk of VM %s", d->path,
				 d->volume, vm);
	/* clusterd parses the floor from this line and uses a higher generation. */
	if (r == -ESTALE && floor)
		return vmm_error(ret_error, -r,
				 "disk %s of volume %s, generation %llu: already opened by a "
				 "higher generation: generation_floor=%llu",
				 d->path, d->volume, (unsigned long long)generation,
				 (unsigned long long)floor);
	return vmm_error(ret_error, -r, "disk %s of volume %s, generation %llu: %s", d->path,
			 d->volume, (unsigned long long)generation, why);
}

/* Inside library_take(). */
static int prepared(struct csv_vdisk *d, int timeout_ms)
{
	int r = 0;

	if (!d->handle) {
		r = csv_disk_prepare(d->csv->client, d->volume, d->path, timeout_ms, &d->handle);
		if (r == 0)
			csv_disk_data_set(d->handle, d);
	}
	return r;
}

static void waits_say(struct csv_vdisk *d, bool on)
{
	struct vmm *vm = d->csv->vm;
	char text[160];

	(void)snprintf(text, sizeof(text), "csvd of this node does not answer; disk %.40s/%.60s is unavailable",
		       d->volume, d->path);
	if (on)
		cl_warning("%s: the VM is waiting", text);
	else
		cl_notice("disk %s/%s: csvd answers again", d->volume, d->path);
	if (vm->on_waits)
		vm->on_waits(vm->on_state_arg, on ? text : NULL);
}

/* Only the I/O thread may make a socket, so it connects to the new csvd. */
static void csvd_await(struct vmm_csv *csv, uint64_t end_ms)
{
	bool settled = false;

	while (!settled && cl_now_ms() < end_ms) {
		(void)usleep(LOOK_MS * 1000);
		pthread_mutex_lock(&csv->vm->dev_lock);
		settled = csv_client_settled(csv->client);
		pthread_mutex_unlock(&csv->vm->dev_lock);
	}
}

/* Repeats as often as csvd ends meanwhile. */
static int opened(struct csv_vdisk *d, uint64_t generation)
{
	uint64_t end_ms = cl_now_ms() + (uint64_t)d->open_ms;
	bool settled, waits = false;
	int r;

	for (;;) {
		library_take(d->csv);
		r = csv_client_settled(d->csv->client) ? prepared(d, d->open_ms) :
							 -ECONNREFUSED;
		if (r == 0)
			r = csv_disk_activate(d->handle, generation, d->open_ms);
		settled = csv_client_settled(d->csv->client);
		library_give(d->csv);
		if (r == 0 || settled || cl_now_ms() >= end_ms)
			break;
		if (!waits)
			waits_say(d, true);
		waits = true;
		csvd_await(d->csv, end_ms);
	}
	if (waits)
		waits_say(d, false);
	return r;
}

/* Size and block size, after a prepare or an open.  A size that is not a multiple could not be mapped
 * to the LUN. */
static int geometry_take(struct csv_vdisk *d, char **ret_error)
{
	struct vmm_disk *disk = &d->u.disk;
	uint64_t size = csv_disk_size(d->handle);
	uint32_t block = csv_disk_block(d->handle);

	if (block != 512 && block != 4096)
		return vmm_error(ret_error, EINVAL,
				 "disk %s of volume %s: the LUN has blocks of %u bytes; allowed: "
				 "512 or 4096",
				 d->path, d->volume, block);
	if (!size || size % block)
		return vmm_error(
			ret_error, EINVAL,
			"disk %s of volume %s: size %llu bytes; allowed: a multiple of %u above 0",
			d->path, d->volume, (unsigned long long)size, block);
	/* It may have grown since it was prepared, or at the node that it came from. */
	if (disk->size_bytes > size && !disk->holds_image)
		return vmm_error(ret_error, EINVAL,
				 "disk %s of volume %s: the file shrank to %llu bytes from %llu",
				 d->path, d->volume, (unsigned long long)size, (unsigned long long)disk->size_bytes);
	disk->size_bytes = size;
	disk->align_bytes = block;
	return 0;
}

static int csv_open(struct vmm_disk *disk, uint64_t generation, char **ret_error)
{
	struct csv_vdisk *d = (struct csv_vdisk *)disk;
	int r;

	if (disk->state == VMM_DISK_FENCED)
		return vmm_error(ret_error, EBADE, "disk %s of volume %s: fenced", d->path, d->volume);
	pthread_mutex_lock(&d->csv->vm->dev_lock);
	d->claim_due = (!disk->generation || d->claim_due) && vmm_disk_csv_pinned(disk);
	pthread_mutex_unlock(&d->csv->vm->dev_lock);
	r = d->claim_due ? 0 : opened(d, generation);
	d->open_ms = OPEN_TIMEOUT_MS;
	if (r < 0)
		return volume_error(d, r, generation, ret_error);
	r = geometry_take(d, ret_error);
	if (r == 0)
		vmm_udisk_opened(&d->u, generation);
	return r;
}

static int csv_prepare(struct vmm_disk *disk, char **ret_error)
{
	struct csv_vdisk *d = (struct csv_vdisk *)disk;
	int r;

	library_take(d->csv);
	r = prepared(d, PREPARE_TIMEOUT_MS);
	library_give(d->csv);
	if (r < 0)
		return volume_error(d, r, 0, ret_error);
	return geometry_take(d, ret_error);
}

/*
 * The guest's I/O goes on, so the library stays the I/O thread's: it is asked under dev_lock, and that thread takes the answer.
 */
static int csv_grow(struct vmm_disk *disk, char **ret_error)
{
	struct csv_vdisk *d = (struct csv_vdisk *)disk;
	pthread_mutex_t *lock = &d->csv->vm->dev_lock;
	uint64_t end_ms = cl_now_ms() + GROW_TIMEOUT_MS;
	int r;

	pthread_mutex_lock(lock);
	r = d->handle ? csv_disk_grow(d->handle) : -EAGAIN;
	while (r == 0 && (r = csv_disk_grown(d->handle)) == -EINPROGRESS && cl_now_ms() < end_ms) {
		pthread_mutex_unlock(lock);
		(void)usleep(LOOK_MS * 1000);
		pthread_mutex_lock(lock);
		r = 0;
	}
	if (r == 0 && csv_disk_size(d->handle) > disk->size_bytes)
		disk->size_bytes = csv_disk_size(d->handle);
	pthread_mutex_unlock(lock);
	return r < 0 ? vmm_error(ret_error, -r, "disk %s of volume %s: cannot get the size: %s", d->path,
				 d->volume, strerror(-r)) :
		       0;
}

static void tick_now(struct vmm_csv *csv)
{
	const struct itimerspec at_once = { .it_value.tv_nsec = 1, .it_interval.tv_nsec = TICK_MS * 1000000L };

	csv->ticking = true;
	(void)timerfd_settime(csv->tick_fd, 0, &at_once, NULL);
}

static int csv_extend(struct vmm_disk *disk, uint64_t size_bytes, struct vmm_disk_waiter *waiter)
{
	struct csv_vdisk *d = (struct csv_vdisk *)disk;
	int r = vmm_extender_set(&d->extender, disk, d->handle, size_bytes, waiter);

	if (r == -EINPROGRESS)
		tick_now(d->csv);
	return r;
}

static void csv_extend_ahead(struct vmm_disk *disk, uint64_t size_bytes)
{
	struct csv_vdisk *d = (struct csv_vdisk *)disk;

	if (vmm_extender_ahead(&d->extender, disk, d->handle, size_bytes))
		tick_now(d->csv);
}

static void csv_ticks_start(struct vmm_disk *disk)
{
	tick_set(((struct csv_vdisk *)disk)->csv, true);
}

static void csv_shrink(struct vmm_disk *disk, uint64_t size_bytes)
{
	struct csv_vdisk *d = (struct csv_vdisk *)disk;

	if (!d->csv->busy)
		vmm_extender_shrink(&d->extender, disk, d->handle, size_bytes);
}

static void csv_free(struct vmm_disk *disk)
{
	struct csv_vdisk *d = (struct csv_vdisk *)disk;

	csv_disk_close(d->handle);
	for (unsigned i = 0; i < d->csv->n_disks; i++)
		if (d->csv->disks[i] == d)
			d->csv->disks[i] = d->csv->disks[--d->csv->n_disks];
	free(d);
}

void vmm_disk_csv_close(struct vmm_disk *disk)
{
	struct csv_vdisk *d = (struct csv_vdisk *)disk;
	struct vmm_csv *csv = d->csv;

	library_take(csv);
	csv_disk_close(d->handle);
	pthread_mutex_lock(&csv->vm->dev_lock);
	d->handle = NULL;
	csv_free(disk);
	pthread_mutex_unlock(&csv->vm->dev_lock);
	library_give(csv);
}

static const struct vmm_disk_ops csv_ops = {
	.open = csv_open,
	.prepare = csv_prepare,
	.grow = csv_grow,
	.extend = csv_extend,
	.extend_ahead = csv_extend_ahead,
	.shrink = csv_shrink,
	.ticks_start = csv_ticks_start,
	.submit = vmm_udisk_submit,
	.free = csv_free,
};

/* From the base up, because an image is opened after its parent. */
static void chain_pin(struct vmm_disk *disk, uint64_t end_ms)
{
	struct csv_vdisk *d = (struct csv_vdisk *)(disk->file ? disk->file : disk);
	char *error = NULL;
	int r;

	if (disk->parent)
		chain_pin(disk->parent, end_ms);
	if (d->u.disk.ops != &csv_ops || !d->handle || cl_now_ms() >= end_ms)
		return;
	library_take(d->csv);
	r = csv_disk_pin(d->handle, PREPARE_TIMEOUT_MS);
	if (r == 0 && geometry_take(d, &error) == 0)
		vmm_udisk_opened(&d->u, 0);
	library_give(d->csv);
	if (r < 0 && r != -EOPNOTSUPP)
		cl_notice("disk %s/%s cannot be opened before the pause: %s", d->volume, d->path, strerror(-r));
	free(error);
}

void vmm_csv_backing_pin(struct vmm *vm)
{
	const uint64_t end_ms = cl_now_ms() + PIN_MS;

	for (unsigned i = 0; i < vm->n_disks; i++)
		if (vm->disks[i]->parent)
			chain_pin(vm->disks[i]->parent, end_ms);
}

bool vmm_disk_csv_confirm(const struct vmm_disk *file)
{
	const struct csv_vdisk *d = (const struct csv_vdisk *)file;
	int r;

	if (file->ops != &csv_ops || !d->handle)
		return false;
	library_take(d->csv);
	r = csv_disk_confirm(d->handle, CONFIRM_MS);
	library_give(d->csv);
	if (r < 0 && r != -EOPNOTSUPP)
		cl_notice("disk %s/%s: the volume's owner did not confirm the new generation: %s", d->volume, d->path,
			  strerror(-r));
	return r == 0;
}

void vmm_csv_backing_claim(struct vmm *vm)
{
	struct vmm_csv *csv = vm->machine->csv;
	unsigned n = 0;

	pthread_mutex_lock(&vm->dev_lock);
	for (unsigned i = 0; csv && i < csv->n_disks; i++) {
		struct csv_vdisk *d = csv->disks[i];

		if (d->claim_due)
			csv_disk_activate_async(d->handle, d->u.disk.generation);
		n += d->claim_due;
		d->claim_due = false;
	}
	pthread_mutex_unlock(&vm->dev_lock);
	if (!n)
		return;
	cl_notice("VM %s: claiming %u backing files that were opened before the pause", vm->config->name, n);
	csvd_await(csv, cl_now_ms() + CLAIM_MS);
}

const char *vmm_disk_no_space_cause(const struct vmm_disk *file)
{
	const struct csv_vdisk *d = (const struct csv_vdisk *)file;

	if (file->ops->open != csv_open) /* a mirror replaces the table */
		return "no space on the file system";
	if (d->extender.refusal == -EFBIG || d->extender.refusal == -E2BIG)
		return "too many extents in the file";
	if (d->extender.refusal || !d->handle || csv_disk_mode_get(d->handle) != CSV_DISK_DIRECT)
		return "no space on the file system or LUN";
	return "no space on the thin LUN or share";
}

bool vmm_disk_csv_pinned(const struct vmm_disk *disk)
{
	const struct csv_vdisk *d = (const struct csv_vdisk *)disk;

	return disk->ops->open == csv_open && d->handle && csv_disk_pinned(d->handle);
}

const char *vmm_disk_csv_path(const struct vmm_disk *disk)
{
	return disk->ops->open == csv_open ? ((const struct csv_vdisk *)disk)->path : "";
}

bool vmm_disk_csv_is(const struct vmm_disk *disk, const char *path)
{
	return disk->ops == &csv_ops && strcmp(vmm_disk_csv_path(disk), path) == 0;
}

int vmm_disk_csv_new(struct vmm_csv *csv, struct vmm_uring *ring, const struct vmm_config_disk *c,
		     struct vmm_disk **ret_disk, char **ret_error)
{
	struct csv_vdisk *d = csv->n_disks < VMM_FILES_MAX ? calloc(1, sizeof(*d)) : NULL;

	if (!d)
		return vmm_error(ret_error, ENOMEM, "disk %s: %s", c->path,
				 csv->n_disks < VMM_FILES_MAX ? "out of memory" : "the VM has too many disk and checkpoint files");
	vmm_udisk_init(&d->u, &csv_ops, ring, csv->on_fenced, csv->vm);
	d->u.disk.readonly = c->readonly;
	d->u.disk.sectors_512 = c->sectors_512;
	d->u.hold_errors = true;
	d->u.on_error = on_io_error;
	d->csv = csv;
	d->open_ms = OPEN_TIMEOUT_MS;
	d->u.disk.empty = !c->volume[0];
	strcpy(d->volume, c->volume);
	strcpy(d->path, c->path);
	csv->disks[csv->n_disks++] = d;
	*ret_disk = &d->u.disk;
	return 0;
}

int vmm_disk_csv_also(struct vmm *vm, const char *volume, const char *path, struct vmm_disk **ret_disk, char **ret_error)
{
	struct vmm_config_disk *config = calloc(1, sizeof(*config));
	int r;

	if (!config)
		return vmm_error(ret_error, ENOMEM, "out of memory");
	strcpy(config->volume, volume);
	strcpy(config->path, path);
	pthread_mutex_lock(&vm->dev_lock);
	r = vmm_disk_csv_new(vm->machine->csv, vm->machine->uring, config, ret_disk, ret_error);
	pthread_mutex_unlock(&vm->dev_lock);
	free(config);
	return r < 0 ? r : (*ret_disk)->ops->open(*ret_disk, vm->generation, ret_error);
}

void vmm_disk_csv_hurry(struct vmm_disk *disk)
{
	((struct csv_vdisk *)disk)->open_ms = FILL_TIMEOUT_MS;
}

/* After csvd ended, it takes a moment until the next one runs. */
static int client_new(struct vmm_csv *csv)
{
	uint64_t end = cl_now_ms() + CONNECT_TIMEOUT_MS;
	bool told = false;
	int r;

	for (;;) {
		r = csv_client_new(NULL, csv->vm->config->name, on_event, csv, &csv->client);
		if ((r != -ECONNREFUSED && r != -ECONNRESET && r != -ENOENT) || cl_now_ms() >= end)
			return r;
		if (!told)
			cl_notice("csvd of this node does not answer: waiting");
		told = true;
		(void)usleep(TICK_MS * 1000);
	}
}

int vmm_csv_new(struct vmm *vm, void (*on_fenced)(struct vmm_udisk *d), struct vmm_csv **ret_csv,
		char **ret_error)
{
	struct vmm_csv *csv = calloc(1, sizeof(*csv));
	int r;

	if (!csv)
		return vmm_error(ret_error, ENOMEM, "volumes: out of memory");
	csv->vm = vm;
	csv->on_fenced = on_fenced;
	csv->tick_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	r = csv->tick_fd < 0 ? -errno : client_new(csv);
	if (r < 0) {
		vmm_error(ret_error, -r, "connect to csvd: %s", strerror(-r));
		vmm_csv_free(csv);
		return r;
	}
	r = vmm_io_add(vm->io, csv_client_fd(csv->client), EPOLLIN, on_readable, csv, &csv->item);
	if (r == 0)
		r = vmm_io_add(vm->io, csv->tick_fd, EPOLLIN, on_tick, csv, &csv->tick_item);
	if (r < 0) {
		vmm_error(ret_error, -r, "volumes: %s", strerror(-r));
		vmm_csv_free(csv);
		return r;
	}
	*ret_csv = csv;
	return 0;
}

static int seal(struct vmm_csv *csv, uint64_t generation)
{
	int r = 0;

	for (unsigned i = 0; i < csv->n_disks && r == 0; i++)
		r = csv->disks[i]->u.disk.empty ? 0 : csv_client_allow(csv->client, csv->disks[i]->volume, csv->disks[i]->path);
	for (unsigned i = 0; i < csv->vm->config->n_disks; i++)
		for (unsigned k = 0; k < csv->vm->config->disks[i].n_spares && r == 0; k++)
			r = csv_client_allow(csv->client, csv->vm->config->disks[i].volume, csv->vm->config->disks[i].spares[k]);
	return r ? r : csv_client_seal(csv->client, generation);
}

int vmm_csv_seal(struct vmm_csv *csv, uint64_t generation, char **ret_error)
{
	int r = seal(csv, generation);

	/* Lost connection: csvd ended, or it does not know the call and closes it each time. */
	for (unsigned tries = 1; tries < SEAL_TRIES && r && !csv_client_settled(csv->client); tries++) {
		r = csv_client_wait(csv->client, CONNECT_TIMEOUT_MS);
		r = r ? r : seal(csv, generation);
		if (r == -EACCES)
			r = 0; /* already done, only the answer was lost */
	}
	if (r == -ECONNRESET)
		return vmm_error(ret_error, -r,
				 "cannot bind the VM to its disks: csvd is an older release or "
				 "has exited; stop csvd (pkill csvd), and clusterd starts a new "
				 "one");
	return r < 0 ? vmm_error(ret_error, -r, "bind the VM to its disks at csvd: %s",
				 strerror(-r)) :
		       0;
}

void vmm_csv_free(struct vmm_csv *csv)
{
	if (!csv)
		return;
	vmm_io_del(csv->item);
	vmm_io_del(csv->tick_item);
	csv_client_free(csv->client);
	if (csv->tick_fd >= 0)
		close(csv->tick_fd);
	free(csv);
}
