/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lockspaces and leases by libsanlock; see leases.h.
 *
 * A keeper's thread compares what is wanted with what sanlock has, once a second and at each change.  A clusterd that
 * starts again finds its lockspaces joined.
 *
 * A lease outlives its holder's power: sanlock alone would wait until the holder's watchdog must have fired, 108 s at
 * the default.  Where the log has the proof that the holder cannot write to this LUN any more, the lease is laid
 * out anew instead (lease_look()).  Nothing else breaks one.
 */
#include "clusterd/volumes/leases.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/fs.h>
#include <poll.h>
#include <pthread.h>
#include <sanlock.h>
#include <sanlock_admin.h>
#include <sanlock_resource.h>
#include <sanlock_rv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "clusterd/core/timing.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/thread.h"
#include "clusterd/vms/lease_outage.h"
#include "clusterd/vms/presence.h"
#include "clusterd/volumes/csvd.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "csv/lun/lun.h"
#include "csv/lun/map.h"

#define LOOK_S	  1
#define AGAIN_S	  5 /* after what did not work */
#define ASK_MS	  10000
#define HELD_MS	  10000u /* a holder that is just ending */
#define POLL_MS	  200
#define TEXT_MAX  160u
#define PATH_BYTES 128u
#define HOLDER	  "vmm-lease"
#define WDMD_PID_FILE "/run/wdmd/wdmd.pid"
#define WDMD_ENDED    "wdmd has exited: the watchdog resets this node within a minute"
#define IS_JOINING    "sanlock is joining its lockspace"
#define NO_SPACE      "the volume's owner has not created its lockspace yet; sanlock must run there"

enum state { LEFT, NONE, JOINING, REFUSED, JOINED };
static const char *const state_names[] = { "left", "none", "joining", "refused", "joined" };

struct cd_leases {
	char volume[CL_NAME_MAX];
	uint8_t uuid[CL_UUID_BYTES];
	uint8_t node;
	struct cd_leases *next;
	/* guarded by lock */
	struct cd_leases_want want;
	uint64_t wants; /* how often that has changed */
	enum state state, said; /* said: what the log has */
	char text[TEXT_MAX];	/* why it is not joined, or what is wrong though it is */
	bool watchdog, watchdog_known;
	uint64_t generation; /* of this node in the lockspace; 0: not known */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static struct cd_leases *all; /* the newest of a volume first; they stay */

/* ---- names ---------------------------------------------------------------------------------- */

static void device_path(const char *volume, char out[PATH_BYTES])
{
	snprintf(out, PATH_BYTES, "/dev/hf-%s-lease", volume);
}

static void space_name(const uint8_t uuid[CL_UUID_BYTES], char out[SANLK_NAME_LEN])
{
	char text[CSV_LUN_UUID_TEXT];

	csv_uuid_format(uuid, text);
	snprintf(out, SANLK_NAME_LEN, "hf-%s", text);
}

static uint32_t block_bytes(const char *path)
{
	CL_CLEANUP_CLOSE int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	int block;

	return fd >= 0 && ioctl(fd, BLKSSZGET, &block) == 0 ? (uint32_t)block : 0;
}

static void space_fill(const struct cd_leases *l, struct sanlk_lockspace *ret)
{
	memset(ret, 0, sizeof(*ret));
	space_name(l->uuid, ret->name);
	ret->host_id = l->node;
	device_path(l->volume, ret->host_id_disk.path);
	ret->flags = SANLK_LSF_ALIGN1M |
		     (block_bytes(ret->host_id_disk.path) == 4096 ? SANLK_LSF_SECTOR4K : SANLK_LSF_SECTOR512);
}

static unsigned slot_count(const struct sanlk_lockspace *space)
{
	return csv_leasemap_count(space->flags & SANLK_LSF_SECTOR4K ? 4096 : 512);
}

static const char *words(int rv)
{
	switch (rv) {
	case -ECONNREFUSED:
	case -ENOENT:
		return "sanlock does not run on this node";
	case SANLK_HOSTID_BUSY:
		return "another host uses this node's id in the lockspace: the volume is in use by another cluster, or by a copy of this one";
	case SANLK_WD_ERROR:
		return "sanlock has no watchdog: wdmd does not answer";
	case -ENOSPC:
		return "sanlock has reached its limit of lockspaces";
	default:
		return rv > -200 ? strerror(-rv) : sanlock_strerror(rv);
	}
}

/* ---- keepers -------------------------------------------------------------------------------- */

static void state_set(struct cd_leases *l, enum state state, const char *text)
{
	bool again;

	pthread_mutex_lock(&lock);
	again = state == JOINING || state == l->said;
	if (!again)
		l->said = state;
	l->state = state;
	snprintf(l->text, sizeof(l->text), "%s", text);
	pthread_cond_broadcast(&changed);
	pthread_mutex_unlock(&lock);
	if (again)
		return;
	if (state == NONE) /* perhaps as the operator wants it */
		cl_notice("volume %s: VMs run without leases: %s", l->volume, text);
	else if (state == REFUSED)
		cl_warning("volume %s: VM leases are unavailable: %s", l->volume, text);
	else
		cl_notice("volume %s: lockspace %s", l->volume, state_names[state]);
}

/* libsanlock does not tell whether it was started with a watchdog, its client does.  1: with one; 0: without; -1: no answer. */
static int watchdog_look(void)
{
	static const char *const argv[] = { "sanlock", "client", "status", "-D", NULL };
	char out[4096];

	if (cd_exec_run(argv, ASK_MS, out, sizeof(out)) != 0)
		return -1;
	return strstr(out, "use_watchdog=1") != NULL;
}

/* The host's generation, if sanlock here says that it is in that state; else 0. */
static uint64_t generation_in(const uint8_t uuid[CL_UUID_BYTES], uint8_t node, uint32_t state)
{
	CL_CLEANUP_FREE struct sanlk_host *hosts = NULL;
	char name[SANLK_NAME_LEN];
	int count = 0;

	space_name(uuid, name);
	if (sanlock_get_hosts(name, node, &hosts, &count, 0) < 0 || count != 1 || hosts->host_id != node)
		return 0;
	return (hosts->flags & SANLK_HOST_MASK) == state ? hosts->generation : 0;
}

bool cd_leases_dead(const uint8_t uuid[CL_UUID_BYTES], uint8_t node, uint64_t generation)
{
	return generation && generation_in(uuid, node, SANLK_HOST_DEAD) == generation;
}

uint64_t cd_leases_armed(const struct cd_leases *leases)
{
	uint64_t generation;

	pthread_mutex_lock(&lock);
	generation = leases->state == JOINED && leases->watchdog ? leases->generation : 0;
	pthread_mutex_unlock(&lock);
	return generation;
}

/* False also where that cannot be seen. */
static bool wdmd_has_ended(void)
{
	CL_CLEANUP_FREE char *pid = NULL;

	return cd_file_read(WDMD_PID_FILE, 32, &pid, NULL) == 0 && cd_exec_look(atoi(pid), "wdmd") == 0;
}

/* Only this thread writes what it reads here.  Without wdmd the watchdog is still armed: it is about to fire. */
static void joined(struct cd_leases *l, bool overfull)
{
	bool before = l->state == JOINED;
	uint64_t generation = before && l->generation ? l->generation : generation_in(l->uuid, l->node, SANLK_HOST_LIVE);
	int watchdog = before && l->watchdog_known ? l->watchdog : watchdog_look();
	const char *text = "";

	if (watchdog < 0)
		text = "sanlock's watchdog status is unknown";
	else if (watchdog && wdmd_has_ended())
		text = WDMD_ENDED;
	else if (overfull)
		text = "the lease area is full, and some VMs on this node have no lease; see `clusterctl events`";
	pthread_mutex_lock(&lock);
	l->generation = generation;
	l->watchdog = watchdog > 0;
	l->watchdog_known = watchdog >= 0;
	pthread_mutex_unlock(&lock);
	if (before && strcmp(text, l->text) == 0)
		return;
	state_set(l, JOINED, text);
	if (text[0])
		cl_error("volume %s: %s", l->volume, text);
	else if (!watchdog)
		cl_warning("volume %s: sanlock has no watchdog: a node that hangs is not reset", l->volume);
}

/* By which device csvd reaches the LUN. */
static int lun_path(const char *volume, char out[PATH_BYTES])
{
	struct csv_pathmap map;
	json_t *status = NULL, *v;
	char *error = NULL;
	size_t i;
	int rc = csv_pathmap_look(volume, 0, &map);

	if (rc == 0) {
		snprintf(out, PATH_BYTES, "/dev/dm-%u", minor(map.dev));
		return 0;
	}
	out[0] = '\0';
	rc = cd_csvd_call("status", json_pack("{s:b}", "brief", 1), ASK_MS, &status, &error);
	json_array_foreach(json_object_get(status, "volumes"), i, v)
	{
		const char *name = json_string_value(json_object_get(v, "name")),
			   *device = json_string_value(json_object_get(v, "device"));

		if (name && device && strcmp(name, volume) == 0)
			snprintf(out, PATH_BYTES, "%s", device);
	}
	json_decref(status);
	free(error);
	return rc < 0 ? rc : out[0] ? 0 : -ENODEV;
}

/* sanlock gives root up: the device is its group's. */
static int device_make(const char *volume)
{
	char lun[PATH_BYTES], path[PATH_BYTES];
	const struct group *group = getgrnam("sanlock");
	dev_t dev;
	int rc = lun_path(volume, lun);

	if (rc == 0)
		rc = csv_leasemap_create(volume, lun, &dev);
	if (rc < 0)
		return rc;
	device_path(volume, path);
	if ((unlink(path) < 0 && errno != ENOENT) || mknod(path, S_IFBLK | 0600, dev) < 0 ||
	    chown(path, 0, group ? group->gr_gid : 0) < 0 || chmod(path, 0660) < 0)
		return -errno;
	return 0;
}

/* Only the owner lays it out: one node at a time is that, by the log. */
static int space_ready(const struct cd_leases *l, struct sanlk_lockspace *space, const struct cd_leases_want *want)
{
	struct sanlk_lockspace seen = *space;
	uint32_t io_timeout_s = 0;
	int rv = sanlock_read_lockspace(&seen, 0, &io_timeout_s);

	if (rv != SANLK_LEADER_MAGIC)
		return rv;
	if (want->owner && l->generation)
		cl_error("volume %s: the lockspace was overwritten and the VM leases are lost; re-creating the lockspace", l->volume);
	return want->owner ? sanlock_write_lockspace(space, 0, 0, want->io_timeout_s) : -EAGAIN;
}

static void join(struct cd_leases *l, const struct cd_leases_want *want)
{
	struct sanlk_lockspace space;
	uint32_t version, proto;
	int rv = sanlock_version(0, &version, &proto);

	/* sanlock ends when it next writes to a wdmd that is gone: name the first cause. */
	if (rv < 0) {
		state_set(l, NONE, l->watchdog && wdmd_has_ended() ? WDMD_ENDED : words(-ENOENT));
		return;
	}
	space_fill(l, &space);
	rv = sanlock_inq_lockspace(&space, 0);
	if (rv == 0) {
		joined(l, want->slots > slot_count(&space));
		return;
	}
	/* After an outage sanlock keeps the old lockspace, and its device, until the held I/O has completed. */
	if (rv == -EINPROGRESS) {
		state_set(l, JOINING, IS_JOINING);
		return;
	}
	/* Only this thread writes them.  A try takes longer than the pause before the next, so the last reason stays. */
	if (l->state != REFUSED && strcmp(l->text, NO_SPACE) != 0)
		state_set(l, JOINING, IS_JOINING);
	rv = device_make(l->volume);
	if (rv < 0) {
		state_set(l, NONE, rv == -ENOENT ? strerror(ENOENT) : words(rv));
		return;
	}
	space_fill(l, &space);
	rv = space_ready(l, &space, want);
	if (l->state != REFUSED)
		state_set(l, JOINING, rv == -EAGAIN ? NO_SPACE : IS_JOINING);
	if (rv == -EAGAIN)
		return;
	if (rv >= 0)
		rv = sanlock_add_lockspace_timeout(&space, 0, want->io_timeout_s);
	if (rv >= 0 || rv == -EEXIST)
		joined(l, want->slots > slot_count(&space));
	else if (rv != -EINPROGRESS && rv != -EAGAIN)
		state_set(l, rv == SANLK_HOSTID_BUSY ? REFUSED : NONE, words(rv));
}

/* UNUSED: sanlock would end the VMs that still hold leases there. */
static void leave(struct cd_leases *l)
{
	struct sanlk_lockspace space;
	char path[PATH_BYTES];
	int rv;

	space_fill(l, &space);
	rv = sanlock_rem_lockspace(&space, SANLK_REM_UNUSED);
	if (rv == -EBUSY || rv == -EINPROGRESS)
		return;
	if (csv_leasemap_remove(l->volume) < 0)
		return;
	device_path(l->volume, path);
	(void)unlink(path);
	state_set(l, LEFT, "");
}

/* vmm-lease looks for this file.  The file stays until the VMs can acquire their leases again. */
static void waiver_keep(const struct cd_leases *l, const struct cd_leases_want *want)
{
	char path[PATH_BYTES + sizeof(CD_LEASE_WAIVER)];

	device_path(l->volume, path);
	strcat(path, CD_LEASE_WAIVER);
	if (want->waived)
		(void)mknod(path, S_IFREG | 0600, 0);
	else if (!want->joined || l->state == JOINED || l->state == REFUSED)
		(void)unlink(path);
}

static void *keeper(void *arg)
{
	struct cd_leases *l = arg;

	for (;;) {
		struct cd_leases_want want;
		struct timespec until;
		enum state state;
		uint64_t wants;

		pthread_mutex_lock(&lock);
		want = l->want;
		wants = l->wants;
		state = l->state;
		pthread_mutex_unlock(&lock);
		if (want.waived && state != NONE)
			state_set(l, JOINING, "this node has no path to the LUN; its VMs run without leases");
		else if (want.joined && !want.waived)
			join(l, &want);
		else if (!want.joined && state != LEFT)
			leave(l);
		waiver_keep(l, &want);
		clock_gettime(CLOCK_REALTIME, &until);
		pthread_mutex_lock(&lock);
		until.tv_sec += l->state == NONE || l->state == REFUSED ? AGAIN_S : LOOK_S;
		while (wants == l->wants && pthread_cond_timedwait(&changed, &lock, &until) == 0)
			;
		pthread_mutex_unlock(&lock);
	}
	return NULL;
}

struct cd_leases *cd_leases_new(const char *volume, const uint8_t uuid[CL_UUID_BYTES], uint8_t node,
				const struct cd_leases_want *want)
{
	struct cd_leases *l = calloc(1, sizeof(*l));

	if (!l)
		return NULL;
	snprintf(l->volume, sizeof(l->volume), "%s", volume);
	memcpy(l->uuid, uuid, CL_UUID_BYTES);
	l->node = node;
	l->want = *want;
	l->state = JOINING;
	if (cd_thread_start(keeper, l, 0) != 0) {
		cl_error("volume %s: VM leases are unavailable: cannot create a thread", volume);
		free(l);
		return NULL;
	}
	pthread_mutex_lock(&lock);
	l->next = all;
	all = l;
	pthread_mutex_unlock(&lock);
	return l;
}

void cd_leases_want(struct cd_leases *leases, const struct cd_leases_want *want)
{
	pthread_mutex_lock(&lock);
	leases->want.slots = want->slots; /* for the next periodic check */
	if (leases->want.joined != want->joined || leases->want.owner != want->owner || leases->want.waived != want->waived ||
	    leases->want.io_timeout_s != want->io_timeout_s) {
		leases->want = *want;
		leases->wants++;
		pthread_cond_broadcast(&changed);
	}
	pthread_mutex_unlock(&lock);
}

bool cd_leases_is(const struct cd_leases *leases, const uint8_t uuid[CL_UUID_BYTES])
{
	return memcmp(leases->uuid, uuid, CL_UUID_BYTES) == 0;
}

json_t *cd_leases_json(void)
{
	json_t *list = json_array();

	pthread_mutex_lock(&lock);
	for (const struct cd_leases *l = all; l; l = l->next)
		if (l->want.joined)
			json_array_append_new(list, json_pack("{s:s s:s s:s s:b}", "volume", l->volume, "state",
							      state_names[l->state], "text", l->text, "watchdog",
							      l->watchdog));
	pthread_mutex_unlock(&lock);
	return list;
}

/* ---- leases --------------------------------------------------------------------------------- */

/* A copy of the volume's keeper; false: there is none. */
static bool keeper_find(const char *volume, struct cd_leases *ret)
{
	bool found = false;

	pthread_mutex_lock(&lock);
	for (struct cd_leases *l = all; l && !found; l = l->next) {
		found = l->want.joined && strcmp(l->volume, volume) == 0;
		if (found)
			*ret = *l;
	}
	pthread_mutex_unlock(&lock);
	return found;
}

/*
 * If the node's host id was last used under another host name, sanlock first waits until that host must be dead.  A boot outlasts this
 * wait, because each failure counts towards the VM's failover limit.  A migration or a restore has a better way out than to wait.
 */
static uint64_t join_ms(const struct cd_lease *lease, const struct cd_leases *keeper)
{
	const uint64_t io_ms = 1000ull * keeper->want.io_timeout_s;

	return 3 * io_ms + (lease->boots && strcmp(keeper->text, IS_JOINING) == 0 ? 8 * io_ms + CORE_WATCHDOG_MS : 0);
}

/* keeper_find() when the keeper has settled, or after the time that a join takes. */
static bool keeper_settled(const struct cd_lease *lease, const atomic_bool *cancelled, struct cd_leases *ret)
{
	uint64_t begin = cd_now_ms(), most_ms = ASK_MS;
	bool found;

	while (!(found = keeper_find(lease->volume, ret)) || ret->state == JOINING) {
		if (found)
			most_ms = ASK_MS + join_ms(lease, ret);
		if ((cancelled && atomic_load(cancelled)) || cd_now_ms() - begin > most_ms)
			break;
		poll(NULL, 0, POLL_MS);
	}
	return found;
}

union resource {
	struct sanlk_resource r;
	char with_one_disk[sizeof(struct sanlk_resource) + sizeof(struct sanlk_disk)];
};

static void resource_fill(const struct cd_lease *lease, const struct sanlk_lockspace *space, union resource *ret)
{
	memset(ret, 0, sizeof(*ret));
	memcpy(ret->r.lockspace_name, space->name, SANLK_NAME_LEN);
	snprintf(ret->r.name, SANLK_NAME_LEN, "vm%u", lease->slot);
	ret->r.num_disks = 1;
	ret->r.flags = SANLK_RES_ALIGN1M |
		       (space->flags & SANLK_LSF_SECTOR4K ? SANLK_RES_SECTOR4K : SANLK_RES_SECTOR512);
	memcpy(ret->r.disks[0].path, space->host_id_disk.path, SANLK_PATH_LEN);
	ret->r.disks[0].offset = (uint64_t)(lease->slot + 1u) * CSV_LEASE_STEP;
}

/*
 * 1: the VM has a lease, and resource says which; 0: it goes without; -errno.
 */
static int lease_find(const struct cd_lease *lease, const atomic_bool *cancelled, union resource *resource,
		      struct cd_leases *keeper, char *error, size_t cap_bytes)
{
	struct sanlk_lockspace space;
	unsigned room;

	if (!lease->volume[0] || lease->use == CD_LEASES_OFF)
		return 0;
	if (!keeper_settled(lease, cancelled, keeper)) {
		snprintf(error, cap_bytes, "this node has not joined the lockspace of volume %s yet", lease->volume);
		return -EAGAIN;
	}
	if (keeper->state != JOINED) {
		snprintf(error, cap_bytes, "no lease on volume %s: %s", lease->volume, keeper->text);
		return keeper->state == NONE && lease->use != CD_LEASES_ALWAYS ? 0 : -ENOLCK;
	}
	space_fill(keeper, &space);
	room = slot_count(&space);
	if (lease->slot >= room) {
		snprintf(error, cap_bytes,
			 "the limit of %u leases on volume %s is reached (the VM has slot %u); move the VM's first disk to another volume",
			 room, lease->volume, lease->slot);
		return -ENOSPC;
	}
	resource_fill(lease, &space, resource);
	return 1;
}

/* Lays the lease out as nobody's. */
static int lease_clear(union resource *resource)
{
	return sanlock_write_resource(&resource->r, 0, CL_NODES_MAX, 0);
}

/*
 * 0: it can be taken; the host id of who holds it; or an error of sanlock's.  A lease of a node that is gone, with proof,
 * is laid out anew.
 */
static int lease_look(const struct cd_lease *lease, uint8_t self, union resource *resource)
{
	struct sanlk_host *owners = NULL, *hosts = NULL;
	int n_owners = 0, n_hosts = 0, rv, holder;
	uint32_t flags = 0;
	union resource seen = *resource;

	rv = sanlock_read_resource_owners(&resource->r, 0, &owners, &n_owners);
	/* Where none was laid out yet it only says that the arguments are wrong. */
	if (rv == -EINVAL && sanlock_read_resource(&seen.r, 0) == SANLK_LEADER_MAGIC)
		return lease_clear(resource);
	if (rv < 0 || n_owners == 0) {
		free(owners);
		return rv < 0 ? rv : 0;
	}
	holder = (int)owners[0].host_id;
	if (holder == self) {
		holder = 0; /* sanlock here knows whether one of its processes has it */
	} else if (holder <= (int)CL_NODES_MAX && (lease->lapsed & CORE_NODE_BIT(holder))) {
		cl_notice("breaking the lease in slot %u: the holder, node id %d, is proven down",
			  lease->slot, holder);
		holder = lease_clear(resource);
	} else if (sanlock_get_hosts(resource->r.lockspace_name, 0, &hosts, &n_hosts, 0) >= 0 &&
		   sanlock_test_resource_owners(&resource->r, 0, owners, n_owners, hosts, n_hosts, &flags) == 0 &&
		   !(flags & SANLK_TRF_FAIL)) {
		holder = 0;
	}
	free(owners);
	free(hosts);
	return holder;
}

static int lease_wait(const struct cd_lease *lease, const atomic_bool *cancelled, uint8_t self,
		      union resource *resource, char *error, size_t cap_bytes)
{
	uint64_t end = cd_now_ms() + HELD_MS;
	int rv, pause_ms = 5; /* a migration's source is just giving it back, and the guest stands still */

	while ((rv = lease_look(lease, self, resource)) > 0 && cd_now_ms() < end &&
	       !(cancelled && atomic_load(cancelled))) {
		poll(NULL, 0, pause_ms);
		pause_ms = 2 * pause_ms < POLL_MS ? 2 * pause_ms : POLL_MS;
	}
	if (rv > 0)
		snprintf(error, cap_bytes, "the VM's lease on volume %s is held by node id %d; the VM may be running there",
			 lease->volume, rv);
	else if (rv < 0)
		snprintf(error, cap_bytes, "cannot read the VM's lease on volume %s: %s", lease->volume, words(rv));
	return rv > 0 ? -EBUSY : rv < 0 ? -EIO : 0;
}

int cd_lease_ready(const struct cd_lease *lease, bool later, const atomic_bool *cancelled,
		   char ret_arg[CD_LEASE_ARG_MAX], char *error, size_t cap_bytes)
{
	struct cd_leases keeper;
	union resource resource;
	int rc = lease_find(lease, cancelled, &resource, &keeper, error, cap_bytes);

	ret_arg[0] = '\0';
	if (rc > 0 && later)
		strcpy(ret_arg, "-");
	if (rc <= 0 || later)
		return rc;
	rc = lease_wait(lease, cancelled, keeper.node, &resource, error, cap_bytes);
	if (rc < 0)
		return rc;
	snprintf(ret_arg, CD_LEASE_ARG_MAX, "%s:%.48s:%.48s:%.100s:%llu", resource.r.flags & SANLK_RES_SECTOR4K ? "4096" : "512",
		 resource.r.lockspace_name, resource.r.name,
		 resource.r.disks[0].path, (unsigned long long)resource.r.disks[0].offset);
	return 1;
}

/* The process that can hold a lease for the VM; 0: its vmm was started without. */
static pid_t holder_of(const char *vm)
{
	pid_t pid = cd_presence_process(vm);

	return pid > 0 && cd_exec_look(pid, HOLDER) == 1 ? pid : 0;
}

int cd_lease_take(const struct cd_lease *lease, const char *vm, char *error, size_t cap_bytes)
{
	struct cd_leases keeper;
	union resource resource;
	struct sanlk_resource *list[] = { &resource.r };
	pid_t pid = holder_of(vm);
	int rc;

	if (!pid)
		return 0;
	rc = lease_find(lease, NULL, &resource, &keeper, error, cap_bytes);
	if (rc <= 0)
		return rc == -ENOSPC && lease->use != CD_LEASES_ALWAYS ? 0 : rc;
	/* At once: a guest may stand still until then. */
	rc = sanlock_acquire(-1, pid, SANLK_ACQUIRE_OWNER_NOWAIT, 1, list, NULL);
	if (rc < 0 && rc != -EEXIST) {
		rc = lease_wait(lease, NULL, keeper.node, &resource, error, cap_bytes);
		if (rc < 0)
			return rc;
		rc = sanlock_acquire(-1, pid, SANLK_ACQUIRE_OWNER_NOWAIT, 1, list, NULL);
	}
	if (rc >= 0 || rc == -EEXIST)
		return 0;
	snprintf(error, cap_bytes, "cannot acquire the VM's lease on volume %s: %s", lease->volume, words(rc));
	return -EIO;
}

int cd_lease_drop(const struct cd_lease *lease, const char *vm, char *error, size_t cap_bytes)
{
	pid_t pid = lease->volume[0] && lease->use != CD_LEASES_OFF ? holder_of(vm) : 0;
	int rv = pid ? sanlock_release(-1, pid, SANLK_REL_ALL, 0, NULL) : 0;

	if (rv >= 0 || rv == -ENOENT)
		return 0;
	snprintf(error, cap_bytes, "cannot release the VM's lease on volume %s: %s", lease->volume, words(rv));
	return -EIO;
}
