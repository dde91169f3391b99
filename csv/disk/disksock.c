/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * csvd's side of libcsv: $RUN/csv.sock, with one thread per vmm.  Root may ask for any disk.
 * Anybody else only gets back what the VM had, as its secret proves: csvd was restarted after the
 * vmm had dropped its privileges.
 *
 * A vmm opens its session as root and keeps it while a guest runs in it.  So it seals the session
 * first: it names its disks and its generation, and from then on the session is good for those
 * alone, whoever speaks on it.  So is a session that is opened with the VM's secret after a restart
 * of csvd (diskseal.h).
 */
#include "csv/disk/disksock.h"

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "csv/disk/disk_priv.h"
#include "csv/disk/diskjournal.h"
#include "csv/disk/diskseal.h"
#include "csv/lib/libcsv.h"
#include "csv/lib/localio.h"

#include <errno.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/pidfd.h>
#include <sys/un.h>
#include <unistd.h>

/* A vmm has one session; it may open a second one before the end of the first is seen. */
#define SESSIONS_A_UID 4u
#define SESSIONS       (1024u * SESSIONS_A_UID) /* 1,024 VMs on a node */
#define KNOCKS	       64u
#define HELLO_MS       10000u

#define DISKS_MAX CSV_LOCAL_DISKS
#define GRACE_MS  3000u /* a silent client keeps its place that long when others wait */
#define YOUNG_MS  30000u /* after its start: by then clusterd has told csvd of all volumes */
#define LOOK_MS	  50u
#define EXIT_WAIT_MS 1000

struct session {
	struct csvd *d;
	int sock;
	uid_t uid;
	pid_t pid;
	uint64_t pid_start;
	int knock, place; /* tickets of the gates; -1 none */
	bool greeted;
	bool sealed;
	struct csv_seal seal;
	unsigned seal_seen; /* csvd.seals_changed when it was read */
	char vm[CL_NAME_MAX];
	char secret[CSV_SECRET_MAX];
	atomic_uint disks_end; /* above the highest number that was used */
	struct csvd_disk *disks[DISKS_MAX]; /* by the client's number */
};

/*
 * Under vol->lock, so it must not block: a client that does not read loses the event and its
 * session.
 */
static void on_event(void *arg, struct csvd_disk *disk, int event, int fd, int mode)
{
	struct session *s = arg;
	struct csv_local_msg *m = calloc(1, sizeof(*m));

	for (uint32_t i = 0; m && i < s->disks_end; i++) {
		if (s->disks[i] != disk)
			continue;
		m->type = CSV_LOCAL_EVENT;
		m->disk = i;
		m->event = (uint32_t)event;
		m->mode = (uint32_t)mode;
		if (csv_local_send(s->sock, m, fd, MSG_DONTWAIT))
			(void)shutdown(s->sock, SHUT_RDWR);
	}
	free(m);
}

static void listen_to(struct session *s, uint32_t number, struct csvd_disk *disk)
{
	pthread_mutex_lock(&disk->v->lock);
	s->disks[number] = disk;
	if (number >= s->disks_end)
		s->disks_end = number + 1;
	disk->notify = on_event;
	disk->notify_arg = s;
	if (disk->pidfd < 0) {
		disk->pidfd = pidfd_open(s->pid, 0);
		disk->pid = s->pid;
		disk->pid_start = s->pid_start;
	}
	pthread_mutex_unlock(&disk->v->lock);
}

static void disk_forget(struct session *s, uint32_t number)
{
	struct csvd_disk *disk = s->disks[number];

	pthread_mutex_lock(&disk->v->lock);
	disk->notify = NULL;
	s->disks[number] = NULL;
	pthread_mutex_unlock(&disk->v->lock);
}

static int secret_make(char *ret_text)
{
	uint8_t raw[16];

	if (getrandom(raw, sizeof(raw), 0) != sizeof(raw))
		return -EIO;
	for (unsigned i = 0; i < sizeof(raw); i++)
		snprintf(ret_text + 2 * i, 3, "%02x", raw[i]);
	return 0;
}

static void hello_wait(int sock, unsigned ms)
{
	struct timeval tv = {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};

	(void)setsockopt(sock, SOL_SOCKET, SO_RCVTIMEO, &tv, sizeof(tv));
}

static int do_hello(struct session *s, const struct csv_local_msg *m, struct csv_local_msg *r)
{
	int sealed;

	if (s->greeted || !cl_name_valid(m->vm))
		return -EINVAL;
	sealed = csv_seal_find(s->d, m->vm, m->secret, &s->seal);
	if (sealed < 0)
		return sealed; /* it tries again */
	s->sealed = sealed;
	/*
	 * Root keeps the secret that it brings.  After a restart it may be here before its volume
	 * is attached.  With a new secret its disk would not be claimed but opened again: a second
	 * device beside the one in use.
	 */
	if (sealed || csvd_disk_secret_known(s->d, m->vm, m->secret) || (!s->uid && m->secret[0]))
		memcpy(s->secret, m->secret, sizeof(s->secret));
	else if (s->uid != 0)
		return -EACCES;
	else if (secret_make(s->secret))
		return -EIO;
	memcpy(s->vm, m->vm, sizeof(s->vm));
	memcpy(r->secret, s->secret, sizeof(r->secret));
	s->greeted = true;
	hello_wait(s->sock, 0);
	cl_gate_leave(&s->d->disk_knocks, s->knock);
	s->knock = -1;
	return 0;
}

uint32_t csvd_block_bytes(const struct csv_vol *v)
{
	int bytes = 0;

	return ioctl(v->data_fd, BLKSSZGET, &bytes) == 0 && bytes > 0 ? (uint32_t)bytes : 512;
}

/*
 * Refuses what only a vmm that was taken over asks for.  Logs one line in a while, however often it
 * asks.
 */
static int refuse(const struct session *s, const struct csv_local_msg *m, const char *what)
{
	unsigned more;

	if (cl_gate_say(&s->d->disk_sessions, &more))
		cl_warning("csv.sock: VM %s (pid %d) was refused %s: volume '%s', path '%.200s', "
			   "generation %llu; the session is restricted to the VM's disks and "
			   "generation (%u similar messages suppressed)",
			   s->vm, s->pid, what, m->volume, m->path,
			   (unsigned long long)m->generation, more);
	return -EACCES;
}

static int do_allow(struct session *s, const struct csv_local_msg *m)
{
	if (s->uid != 0 || s->sealed)
		return refuse(s, m, "permission to add disks");
	return csv_seal_disk_add(&s->seal, m->volume, m->path);
}

static int do_seal(struct session *s, const struct csv_local_msg *m)
{
	int rc;

	if (s->uid != 0 || s->sealed)
		return refuse(s, m, "permission to set the generation");
	if (!m->generation || m->generation > INT64_MAX)
		return -EINVAL;
	memcpy(s->seal.vm, s->vm, sizeof(s->seal.vm));
	memcpy(s->seal.secret, s->secret, sizeof(s->seal.secret));
	s->seal.generation = m->generation;
	s->seal.pid = s->pid;
	s->seal.pid_start = s->pid_start;
	csv_seals_tidy(s->d);
	rc = csv_seal_write(s->d, &s->seal);
	s->sealed = rc == 0;
	return rc;
}

/* Waits for a volume that is not attached: clusterd may not have told a new csvd of it yet. */
static struct csv_vol *vol_await(struct csvd *d, const struct csv_local_msg *m)
{
	uint64_t end = cl_now_ms() + m->timeout_ms;
	struct csv_vol *v = csvd_vol_find(d, m->volume);

	if (end > d->began_ms + YOUNG_MS)
		end = d->began_ms + YOUNG_MS;
	while (!v && cl_now_ms() < end) {
		usleep(LOOK_MS * 1000);
		v = csvd_vol_find(d, m->volume);
	}
	return v;
}

/* clusterd may have given the VM a disk since it was sealed, or taken one: the file says so. */
static bool seal_has(struct session *s, const struct csv_local_msg *m)
{
	unsigned changed = atomic_load(&s->d->seals_changed);
	struct csv_seal now;

	if (changed != s->seal_seen) {
		if (csv_seal_find(s->d, s->vm, s->secret, &now) != 1)
			return false;
		s->seal_seen = changed;
		csv_seal_clear(&s->seal);
		s->seal = now;
	}
	return csv_seal_has(&s->seal, m->volume, m->path);
}

static int do_prepare(struct session *s, const struct csv_local_msg *m, struct csv_local_msg *r)
{
	struct csvd_disk *disk;
	struct csv_vol *v;
	int rc;

	if (s->sealed ? !seal_has(s, m) : s->uid != 0)
		return refuse(s, m, "access to a disk");
	if (m->disk >= DISKS_MAX || s->disks[m->disk])
		return -EINVAL;
	v = vol_await(s->d, m);
	if (!v)
		return -ENOENT;
	/*
	 * The vmm may have prepared it over a connection that broke, and even activated it without
	 * getting the answer.  It goes on with the same disk, and activates it again.
	 */
	disk = csvd_disk_claim(s->d, m->volume, m->path, s->vm, s->secret);
	rc = disk ? csvd_disk_size_ask(disk, (int)m->timeout_ms)
		  : csvd_disk_prepare(v, m->path, s->vm, s->secret, (int)m->timeout_ms, &disk);
	if (rc) {
		if (disk)
			csvd_disk_unclaim(disk);
		return rc;
	}
	listen_to(s, m->disk, disk);
	r->size = disk->size;
	r->event = csvd_block_bytes(v);
	r->mode = s->d->level >= CSVD_LEVEL_R4 ? CSV_LOCAL_MAY_PIN : 0;
	return 0;
}

static int do_activate(struct session *s, const struct csv_local_msg *m, struct csv_local_msg *r,
		       int *ret_fd)
{
	struct csvd_disk *disk = m->disk < DISKS_MAX ? s->disks[m->disk] : NULL;
	int rc;

	if (!disk)
		return -EINVAL;
	/*
	 * A vmm of an older release has no seal: it may go on with the generation that its disk
	 * had.
	 */
	if (s->sealed ? m->generation != s->seal.generation :
			s->uid != 0 && m->generation != disk->generation)
		return refuse(s, m, "a generation");
	rc = s->sealed ? csv_seal_commit_check(s->d, &s->seal) : 0;
	if (rc)
		return rc == -EACCES ? refuse(s, m, "a disk before the migration's commit") : rc;
	rc = csvd_disk_activate(disk, m->generation, (int)m->timeout_ms, ret_fd);
	if (rc) {
		r->generation = disk->refused.generation;
		snprintf(r->vm, sizeof(r->vm), "%s", disk->refused.vm);
	}
	r->mode = (uint32_t)disk->mode;
	r->size = disk->size;
	return rc;
}

/* The seal's generation is the one that the cluster has issued for this node. */
static int do_pin(struct session *s, const struct csv_local_msg *m, struct csv_local_msg *r, int *ret_fd)
{
	struct csvd_disk *disk = m->disk < DISKS_MAX ? s->disks[m->disk] : NULL;

	if (!disk || !s->sealed)
		return -EINVAL;
	*ret_fd = csvd_disk_pin(disk, s->seal.generation, (int)m->timeout_ms);
	r->size = disk->size;
	return *ret_fd < 0 ? *ret_fd : 0;
}

static int do_confirm(const struct session *s, const struct csv_local_msg *m)
{
	const struct csvd_disk *disk = m->disk < DISKS_MAX ? s->disks[m->disk] : NULL;

	return disk && s->sealed ? csvd_disk_confirm(disk, s->seal.generation, (int)m->timeout_ms) : -EINVAL;
}

/* The connection or csvd may have ended at any point since the pin. */
static int do_resume_inactive(struct session *s, const struct csv_local_msg *m, struct csv_local_msg *r, int *ret_fd)
{
	int rc;

	if (m->disk >= DISKS_MAX || s->disks[m->disk])
		return do_activate(s, m, r, ret_fd);
	rc = do_prepare(s, m, r);
	if (rc)
		return rc;
	pthread_mutex_lock(&s->disks[m->disk]->changing);
	rc = do_activate(s, m, r, ret_fd);
	pthread_mutex_unlock(&s->disks[m->disk]->changing);
	return rc;
}

static int do_resume(struct session *s, const struct csv_local_msg *m, struct csv_local_msg *r,
		     int *ret_fd)
{
	struct csvd_disk *disk;
	int rc;

	if (m->disk >= DISKS_MAX || s->disks[m->disk])
		return -EINVAL;
	(void)vol_await(s->d, m);
	disk = csvd_disk_claim(s->d, m->volume, m->path, s->vm, s->secret);
	if (disk) {
		/* It goes on with the device that it has. */
		listen_to(s, m->disk, disk);
		r->mode = (uint32_t)disk->mode;
		r->size = disk->size;
		if (!disk->active || disk->generation != m->generation)
			return -ESTALE;
		/*
		 * The file that it has open of a redirected disk belongs to the old csvd's mount.
		 */
		if (disk->mode == CSV_DISK_REDIRECTED) {
			*ret_fd = csvd_disk_redirected_open(disk);
			return *ret_fd < 0 ? *ret_fd : 0;
		}
		return 0;
	}
	if (s->uid != 0 && !s->sealed)
		return -EACCES; /* its volume may not be attached yet: it tries again */
	rc = do_prepare(s, m, r);
	return rc ? rc : do_activate(s, m, r, ret_fd);
}

/* A sealed session may ask it, too: the request concerns only its own file. */
static int do_grow(struct session *s, const struct csv_local_msg *m, struct csv_local_msg *r)
{
	struct csvd_disk *disk = m->disk < DISKS_MAX ? s->disks[m->disk] : NULL;
	int rc;

	if (!disk)
		return -EINVAL;
	if (m->type == CSV_LOCAL_SHRINK)
		rc = csvd_disk_shrink(disk, m->size, (int)m->timeout_ms);
	else
		rc = m->size ? csvd_disk_extend(disk, m->size, (int)m->timeout_ms) : csvd_disk_grow(disk, (int)m->timeout_ms);
	r->size = disk->size;
	return rc;
}

static int do_close(struct session *s, const struct csv_local_msg *m)
{
	struct csvd_disk *disk = m->disk < DISKS_MAX ? s->disks[m->disk] : NULL;

	if (!disk)
		return -EINVAL;
	disk_forget(s, m->disk);
	csvd_disk_close(disk);
	return 0;
}

static void session_free(struct session *s)
{
	csv_seal_clear(&s->seal);
	cl_gate_leave(&s->d->disk_knocks, s->knock);
	cl_gate_leave(&s->d->disk_sessions, s->place);
	close(s->sock);
	free(s);
}

/*
 * Anybody on this node may connect.  So a client gets a place, by its uid, before it gets a
 * thread.  Root needs none.
 */
static struct session *session_new(struct csvd *d, int sock)
{
	struct ucred peer;
	socklen_t len = sizeof(peer);
	struct session *s = calloc(1, sizeof(*s));
	unsigned more;

	if (!s || getsockopt(sock, SOL_SOCKET, SO_PEERCRED, &peer, &len)) {
		free(s);
		close(sock);
		return NULL;
	}
	s->d = d;
	s->sock = sock;
	s->uid = peer.uid;
	s->pid = peer.pid;
	s->pid_start = csv_proc_start(peer.pid);
	s->knock = s->place = -1;
	if (!peer.uid)
		return s;
	hello_wait(sock, HELLO_MS);
	s->place = cl_gate_enter(&d->disk_sessions, peer.uid, sock);
	if (s->place >= 0)
		s->knock = cl_gate_enter(&d->disk_knocks, peer.uid, sock);
	if (s->place >= 0 && s->knock >= 0)
		return s;
	if (cl_gate_say(&d->disk_knocks, &more))
		cl_warning("csv.sock: uid %u (pid %d) was refused: the limits are %u sessions per"
			   " uid and %u unauthenticated sessions (%u similar messages suppressed)",
			   peer.uid, peer.pid, SESSIONS_A_UID, KNOCKS, more);
	session_free(s);
	return NULL;
}

static void *session_thread(void *arg)
{
	struct session *s = arg;
	struct pollfd process = { .events = POLLIN };
	struct csvd *d = s->d;
	bool had_disks = false;
	CL_CLEANUP_FREE struct csv_local_msg *m = calloc(1, sizeof(*m));
	CL_CLEANUP_FREE struct csv_local_msg *r = calloc(1, sizeof(*r));
	int in;

	while (m && r && !csv_local_recv(s->sock, m, &in, 0)) {
		struct csvd_disk *changing = m->type != CSV_LOCAL_CLOSE && m->disk < DISKS_MAX ? s->disks[m->disk] : NULL;
		CL_CLEANUP_CLOSE int fd = -1;
		bool ends = false;

		if (changing)
			pthread_mutex_lock(&changing->changing);
		if (in >= 0)
			close(in); /* nobody sends us one */
		memset(r, 0, sizeof(*r));
		r->type = CSV_LOCAL_REPLY;
		r->id = m->id;
		r->disk = m->disk;
		if (!s->greeted && m->type != CSV_LOCAL_HELLO)
			r->rc = -EPROTO;
		else if (m->type == CSV_LOCAL_HELLO)
			r->rc = do_hello(s, m, r);
		else if (m->type == CSV_LOCAL_PREPARE)
			r->rc = do_prepare(s, m, r);
		else if (m->type == CSV_LOCAL_ACTIVATE)
			r->rc = do_activate(s, m, r, &fd);
		else if (m->type == CSV_LOCAL_RESUME)
			r->rc = (m->mode == CSV_LOCAL_INACTIVE ? do_resume_inactive : do_resume)(s, m, r, &fd);
		else if (m->type == CSV_LOCAL_PIN)
			r->rc = do_pin(s, m, r, &fd);
		else if (m->type == CSV_LOCAL_CONFIRM)
			r->rc = do_confirm(s, m);
		else if (m->type == CSV_LOCAL_CLOSE)
			r->rc = do_close(s, m);
		else if (m->type == CSV_LOCAL_GROW || m->type == CSV_LOCAL_SHRINK)
			r->rc = do_grow(s, m, r);
		else if (m->type == CSV_LOCAL_ALLOW)
			r->rc = do_allow(s, m);
		else if (m->type == CSV_LOCAL_SEAL)
			r->rc = do_seal(s, m);
		else
			ends = true;
		/* A vmm that does not read must not hold up the switch of other VMs' disks. */
		ends = ends || csv_local_send(s->sock, r, fd, changing ? MSG_DONTWAIT : 0);
		if (changing)
			pthread_mutex_unlock(&changing->changing);
		if (ends || (!s->greeted && s->uid))
			break;
	}
	/*
	 * The vmm has ended or dropped the connection.  Disks that nobody has open are closed; the
	 * others wait for it to come back.
	 */
	for (uint32_t i = 0; i < s->disks_end; i++) {
		struct csvd_disk *disk = s->disks[i];

		if (!disk)
			continue;
		disk_forget(s, i);
		csvd_disk_unclaim(disk);
		had_disks = true;
	}
	process.fd = had_disks ? pidfd_open(s->pid, 0) : -1;
	session_free(s);
	/* A killed vmm closes its socket before it has exited. */
	if (process.fd >= 0) {
		(void)poll(&process, 1, EXIT_WAIT_MS);
		close(process.fd);
	}
	csvd_disks_tidy(d);
	return NULL;
}

static void *accept_main(void *arg)
{
	struct csvd *d = arg;

	for (;;) {
		int sock = accept4(d->disk_fd, NULL, NULL, SOCK_CLOEXEC);
		struct session *s;
		pthread_t t;

		if (sock < 0) {
			if (errno != EINTR)
				usleep(100000);
			continue;
		}
		s = session_new(d, sock);
		if (!s)
			continue;
		if (pthread_create(&t, NULL, session_thread, s)) {
			session_free(s);
			continue;
		}
		pthread_detach(t);
	}
	return NULL;
}

int csv_disksock_start(struct csvd *d)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	pthread_t t;
	int rc;

	if (snprintf(a.sun_path, sizeof(a.sun_path), "%s/csv.sock", d->run_dir) >=
	    (int)sizeof(a.sun_path))
		return -ENAMETOOLONG;
	rc = cl_gate_init(&d->disk_sessions, SESSIONS, SESSIONS_A_UID, 0);
	if (!rc)
		rc = cl_gate_init(&d->disk_knocks, KNOCKS, SESSIONS_A_UID, GRACE_MS);
	if (rc)
		return rc;
	d->disk_fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (d->disk_fd < 0)
		return -errno;
	csv_seals_tidy(d);
	/* We hold csvd.lock: whatever lies here is a dead csvd's. */
	(void)unlink(a.sun_path);
	if (bind(d->disk_fd, (struct sockaddr *)&a, sizeof(a)) || chmod(a.sun_path, 0666) ||
	    listen(d->disk_fd, SOMAXCONN))
		return -errno;
	rc = pthread_create(&t, NULL, accept_main, d);
	if (rc)
		return -rc;
	pthread_detach(t);
	return 0;
}
