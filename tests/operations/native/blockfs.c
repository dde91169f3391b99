/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * blockfs MOUNTPOINT LUN-FILE...: the data path of the emulated device-mapper (devmapper.py).
 *
 * Each device is a FUSE file named by its number, and a loop device on that file is the block
 * device.  Devices 0 to N-1 are the LUN files.  Every other device is defined by a line on standard
 * input, which is acknowledged with a newline once it is in effect:
 *
 *     DEVICE HELD [LENGTH LOWER-DEVICE OFFSET]...
 *
 * "/PATH LUN" records the writes to that LUN there, as dm-log-writes does.
 * "@SOCKET DEVICE NEXUS" makes the device ask that reservation model before each request.
 * "? LUN" is answered with the bytes read, written and zeroed, and the number of requests.
 * "? LUN stall" is answered with the ns of the longest request since the last such question.
 * "! LUN WRITE-SAME REFUSES RATE" sets the members of struct behavior.
 * "# FENCING" sets how all LUNs treat a node without a key (enum fencing).
 * "% LUN" gives the LUN a volatile write cache.
 * "% LUN SEED" cuts the cache's power, and is answered with the number of writes that were lost.
 *
 * A device without segments fails all I/O but a flush.  A held device queues its I/O.  One thread
 * serves both inputs, so no request is in flight when a change is acknowledged.
 */
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <inttypes.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "common/cl_time.h"
#include "tests/cluster/target.h"
#include "tests/operations/native/write_cache.h"

#define DEVICES_MAX (1u << 20)
#define ZERO_DEVICE (DEVICES_MAX - 1) /* drops writes */
#define LUNS_MAX    256
#define INODE_FIRST 2u
#define SECTOR	    512u
#define LOG_DISCARD 4u
#define STAMP_MAGIC "Hfstmsp1"

struct segment {
	uint64_t len_bytes, lower, offset;
};

struct device {
	int fd; /* of a LUN file; 0 for a mapped device */
	FILE *recording;
	int target; /* the socket of the model, or 0 */
	uint32_t nexus;
	bool held;
	struct segment *segments;
	size_t n_segments;
	uint64_t size_bytes;
};

enum action { CHECK, READ, WRITE, ZERO, FLUSH };

enum write_same { HONEST, NOTHING, HEAD, TAIL, ENDS };

enum refuses { NO_WRITES, NEW_BLOCKS, ALL_WRITES };

/*
 * LATE: a guest's write is still under way at the fence, and lands after the writes of the guest's
 * successor.  LIO lets that happen without a LUN reset (tests/contract/pr_held.c).
 */
static enum fencing { REFUSES, LATE, SERVES } fencing;

static struct {
	const struct device *lun; /* NULL: no write is under way */
	uint64_t offset;
	char data[SECTOR];
} late;

struct behavior {
	enum write_same write_same;
	enum refuses refuses; /* a thin LUN without free space */
	uint64_t rate;	      /* bytes of data a second; 0: unlimited */
};

static struct lun {
	struct behavior behavior;
	uint64_t bytes[ZERO + 1], requests;
	uint64_t busy_until_ns;
	bool caches;
	struct write_cache cache;
} luns[LUNS_MAX];

struct request {
	struct request *next;
	fuse_req_t fuse;
	enum action action;
	uint64_t device, offset, len_bytes;
	char *data; /* follows the request, or is FUSE's buffer until the request is queued */
	bool discards;
};

static struct device devices[DEVICES_MAX];
static struct request *queued;
static uint64_t longest_ns;
static bool discarding; /* the current request; a trim of the free space does not count as zeroed */

static void record(FILE *log, uint64_t offset, uint64_t len_bytes, const char *data)
{
	const uint64_t head[SECTOR / 8] = { offset / SECTOR, len_bytes / SECTOR,
					    data ? 0 : LOG_DISCARD };

	if (fwrite(head, sizeof(head), 1, log) != 1 ||
	    (data && fwrite(data, 1, len_bytes, log) != len_bytes) || fflush(log) != 0)
		abort();
}

/* An empty READ(10) or WRITE(10), which is repeated after a unit attention as the kernel does. */
static bool is_allowed(const struct device *device, enum action action)
{
	static struct target_request request = { .cdb_bytes = 10 };
	static struct target_answer answer;

	request.nexus = device->nexus;
	request.cdb[0] = action == READ ? 0x28 : 0x2a;
	do
		if (send(device->target, &request, TARGET_HEAD(target_request), MSG_NOSIGNAL) < 0 ||
		    recv(device->target, &answer, sizeof(answer), 0) <= 0)
			abort();
	while (answer.sense_bytes);
	return answer.status != SCSI3PR_STATUS_CONFLICT;
}

static int lun_io(const struct device *lun, enum action action, uint64_t offset, uint64_t len_bytes,
		  char *data)
{
	const int fd = lun->fd;
	ssize_t n = (ssize_t)len_bytes;

	/* The LUN files are in memory, and most of what is written to them is zeros. */
	if (action == WRITE && len_bytes && !data[0] && memcmp(data, data + 1, len_bytes - 1) == 0)
		action = ZERO;
	if (lun->recording && action >= WRITE)
		record(lun->recording, offset, len_bytes, action == WRITE ? data : NULL);
	if (luns[lun - devices].caches && action >= WRITE)
		write_cache_note(&luns[lun - devices].cache, fd, offset, len_bytes,
				 action == WRITE ? data : NULL);
	if (action == READ)
		n = pread(fd, data, len_bytes, (off_t)offset);
	else if (action == WRITE)
		n = pwrite(fd, data, len_bytes, (off_t)offset);
	else if (action == ZERO && fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
					     (off_t)offset, (off_t)len_bytes) < 0)
		n = -1;
	return n == (ssize_t)len_bytes ? 0 : -EIO;
}

/* The link may fall 10 ms behind, so that this thread's other work does not lower the rate. */
static void link_wait(struct lun *lun, uint64_t len_bytes)
{
	const uint64_t second_ns = 1000000000;
	struct timespec t;
	uint64_t earliest_ns;

	clock_gettime(CLOCK_MONOTONIC, &t);
	earliest_ns = (uint64_t)t.tv_sec * second_ns + (uint64_t)t.tv_nsec - second_ns / 100;
	if (lun->busy_until_ns < earliest_ns)
		lun->busy_until_ns = earliest_ns;
	lun->busy_until_ns += len_bytes * second_ns / lun->behavior.rate;
	t = (struct timespec){ (time_t)(lun->busy_until_ns / second_ns),
			       (long)(lun->busy_until_ns % second_ns) };
	clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &t, NULL);
}

static int array_io(const struct device *device, enum action action, uint64_t offset,
		    uint64_t len_bytes, char *data)
{
	struct lun *lun = &luns[device - devices];
	const enum write_same mode = lun->behavior.write_same;
	const uint64_t part_bytes = (len_bytes / SECTOR * 49 / 100 + 1) * SECTOR;
	int rc = 0;

	if (action == CHECK)
		return 0;
	if (action >= WRITE && lun->behavior.refuses == ALL_WRITES)
		return -ENOSPC;
	if (action == WRITE && lun->behavior.refuses == NEW_BLOCKS &&
	    lseek(device->fd, (off_t)offset, SEEK_HOLE) < (off_t)(offset + len_bytes))
		return -ENOSPC;
	lun->bytes[action] += discarding ? 0 : len_bytes;
	lun->requests++;
	if (action != ZERO && lun->behavior.rate)
		link_wait(lun, len_bytes);
	if (action != ZERO || mode == HONEST)
		return lun_io(device, action, offset, len_bytes, data);
	if (mode == HEAD || mode == ENDS)
		rc = lun_io(device, ZERO, offset, part_bytes, NULL);
	if (!rc && (mode == TAIL || mode == ENDS))
		rc = lun_io(device, ZERO, offset + len_bytes - part_bytes, part_bytes, NULL);
	return rc;
}

static void late_keep(const struct device *disk, uint64_t offset, const char *data)
{
	late.lun = &devices[disk->segments[0].lower];
	late.offset = offset;
	memcpy(late.data, data, SECTOR);
}

static void late_land(const struct device *lun, uint64_t offset)
{
	if (lun != late.lun || offset != late.offset + 2ul * SECTOR)
		return;
	(void)lun_io(lun, WRITE, late.offset, SECTOR, late.data);
	late.lun = NULL;
}

/* -EAGAIN: this device or one below it is held. */
static int device_io(const struct device *device, enum action action, uint64_t offset,
		     uint64_t len_bytes, char *data)
{
	if (device->fd && action == WRITE)
		late_land(device, offset);
	if (device->fd)
		return array_io(device, action, offset, len_bytes, data);
	if (device == &devices[ZERO_DEVICE]) {
		if (action == READ)
			memset(data, 0, len_bytes);
		return 0;
	}
	if (device->held)
		return -EAGAIN;
	if (device->target && action != CHECK && fencing != SERVES && !is_allowed(device, action)) {
		if (fencing == LATE && action == WRITE && !memcmp(data, STAMP_MAGIC, 8))
			late_keep(device, offset, data);
		return -EBADE;
	}
	for (size_t i = 0; i < device->n_segments && len_bytes; i++) {
		const struct segment *segment = &device->segments[i];
		uint64_t n;
		int rc;

		if (offset >= segment->len_bytes) {
			offset -= segment->len_bytes;
			continue;
		}
		n = segment->len_bytes - offset < len_bytes ? segment->len_bytes - offset
							    : len_bytes;
		rc = device_io(&devices[segment->lower], action, segment->offset + offset, n, data);
		if (rc < 0)
			return rc;
		data += action == READ || action == WRITE ? n : 0;
		len_bytes -= n;
		offset = 0;
	}
	return len_bytes ? -EIO : 0;
}

/* Of every LUN below the device. */
static int device_flush(const struct device *device)
{
	int rc = 0;

	if (device->fd) {
		write_cache_flush(&luns[device - devices].cache);
		return 0;
	}
	if (device->held)
		return -EAGAIN;
	for (size_t i = 0; i < device->n_segments && rc == 0; i++)
		if (!i || device->segments[i].lower != device->segments[i - 1].lower)
			rc = device_flush(&devices[device->segments[i].lower]);
	return rc;
}

/* Answers and frees the request, or queues it. */
static void request_run(struct request *r)
{
	const struct device *device = &devices[r->device];
	const uint64_t begin_ns = cl_now_ns();
	int rc = r->action == FLUSH ? device_flush(device)
				    : device_io(device, CHECK, r->offset, r->len_bytes, r->data);

	if (rc == -EAGAIN) {
		if (r->action == WRITE)
			r->data = memmove(r + 1, r->data, r->len_bytes);
		r->next = queued;
		queued = r;
		return;
	}
	discarding = r->discards;
	if (rc == 0 && r->action != FLUSH)
		rc = device_io(device, r->action, r->offset, r->len_bytes, r->data);
	if (cl_now_ns() - begin_ns > longest_ns)
		longest_ns = cl_now_ns() - begin_ns;
	if (rc < 0 || r->action >= ZERO)
		fuse_reply_err(r->fuse, -rc);
	else if (r->action == READ)
		fuse_reply_buf(r->fuse, r->data, r->len_bytes);
	else
		fuse_reply_write(r->fuse, r->len_bytes);
	free(r);
}

static void request_new(const struct request *head, const char *data)
{
	struct request *r = malloc(sizeof(*r) + (head->action == ZERO ? 0 : head->len_bytes));

	if (!r)
		abort();
	*r = *head;
	r->data = data ? (char *)data : (char *)(r + 1);
	request_run(r);
}

static struct stat attributes(fuse_ino_t inode)
{
	struct stat st = { .st_ino = inode, .st_mode = S_IFDIR | 0700, .st_nlink = 1 };

	if (inode >= INODE_FIRST) {
		st.st_mode = S_IFREG | 0600;
		st.st_size = (off_t)devices[inode - INODE_FIRST].size_bytes;
	}
	return st;
}

static void on_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	const fuse_ino_t inode = strtoul(name, NULL, 10) % DEVICES_MAX + INODE_FIRST;

	fuse_reply_entry(req,
			 &(struct fuse_entry_param){ .ino = inode, .attr = attributes(inode) });
}

static void on_getattr(fuse_req_t req, fuse_ino_t inode, struct fuse_file_info *file)
{
	const struct stat st = attributes(inode);

	fuse_reply_attr(req, &st, 0);
}

static void on_open(fuse_req_t req, fuse_ino_t inode, struct fuse_file_info *file)
{
	file->direct_io = 1;
	fuse_reply_open(req, file);
}

static void on_read(fuse_req_t req, fuse_ino_t inode, size_t len, off_t at,
		    struct fuse_file_info *file)
{
	request_new(&(struct request){ NULL, req, READ, inode - INODE_FIRST, (uint64_t)at, len,
				       NULL, false },
		    NULL);
}

static void on_write(fuse_req_t req, fuse_ino_t inode, const char *data, size_t len, off_t at,
		     struct fuse_file_info *file)
{
	request_new(&(struct request){ NULL, req, WRITE, inode - INODE_FIRST, (uint64_t)at, len,
				       NULL, false },
		    data);
}

/* The loop driver turns discard and write-zeroes into fallocate. */
static void on_fallocate(fuse_req_t req, fuse_ino_t inode, int mode, off_t at, off_t len,
			 struct fuse_file_info *file)
{
	request_new(&(struct request){ NULL, req, ZERO, inode - INODE_FIRST, (uint64_t)at,
				       (uint64_t)len, NULL, mode & FALLOC_FL_PUNCH_HOLE },
		    NULL);
}

/* After ENOSYS the kernel sends no more flushes, which spares the tests that need none. */
static void on_fsync(fuse_req_t req, fuse_ino_t inode, int datasync, struct fuse_file_info *file)
{
	if (!luns[0].caches) {
		fuse_reply_err(req, ENOSYS);
		return;
	}
	request_new(&(struct request){ NULL, req, FLUSH, inode - INODE_FIRST, 0, 0, NULL, false },
		    NULL);
}

static void device_define(char *line)
{
	struct device *device = &devices[strtoul(line, &line, 10) % DEVICES_MAX];
	struct request *waiting = queued;
	uint64_t size_bytes = 0;

	device->held = strtoul(line, &line, 10);
	for (device->n_segments = 0; *line == ' '; device->n_segments++) {
		struct segment *segment =
			reallocarray(device->segments, device->n_segments + 1, sizeof(*segment));

		if (!segment)
			abort();
		device->segments = segment;
		segment += device->n_segments;
		segment->len_bytes = strtoull(line, &line, 10);
		segment->lower = strtoull(line, &line, 10) % DEVICES_MAX;
		segment->offset = strtoull(line, &line, 10);
		size_bytes += segment->len_bytes;
	}
	if (size_bytes)
		device->size_bytes = size_bytes;
	for (queued = NULL; waiting;) {
		struct request *r = waiting;

		waiting = r->next;
		request_run(r);
	}
}

/* Ends the line's first word, and returns the device whose number follows. */
static struct device *device_after_word(char *line, char **ret_rest)
{
	char *space = line + strcspn(line, " ");

	*space = 0;
	return &devices[strtoul(space + 1, ret_rest, 10) % DEVICES_MAX];
}

static void recording_switch(char *line)
{
	struct device *lun = device_after_word(line, NULL);

	if (lun->recording && fclose(lun->recording) != 0)
		abort();
	lun->recording = fopen(line, "we");
	if (!lun->recording)
		abort();
	record(lun->recording, 0, 0, NULL); /* in place of the superblock */
}

static void target_connect(char *line)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	char *rest;
	struct device *device = device_after_word(line, &rest);

	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", line + 1);
	device->nexus = (uint32_t)strtoul(rest, NULL, 10);
	device->target = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (connect(device->target, (struct sockaddr *)&address, sizeof(address)) < 0)
		abort();
}

static void lun_command(char *line)
{
	char *rest;
	struct lun *lun = &luns[strtoul(line + 1, &rest, 10) % LUNS_MAX];

	if (line[0] == '%') {
		lun->caches = true;
		if (*rest == ' ')
			dprintf(STDOUT_FILENO, "%" PRIu64,
				write_cache_lose(&lun->cache, devices[lun - luns].fd,
						 (unsigned)strtoul(rest, NULL, 10)));
		return;
	}
	if (line[0] == '?' && strstr(rest, "stall")) {
		dprintf(STDOUT_FILENO, "%" PRIu64, longest_ns);
		longest_ns = 0;
		return;
	}
	if (line[0] == '?') {
		dprintf(STDOUT_FILENO, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64,
			lun->bytes[READ], lun->bytes[WRITE], lun->bytes[ZERO], lun->requests);
		return;
	}
	lun->behavior.write_same = (enum write_same)strtoul(rest, &rest, 10);
	lun->behavior.refuses = (enum refuses)strtoul(rest, &rest, 10);
	lun->behavior.rate = strtoull(rest, NULL, 10);
}

static void serve(struct fuse_session *session)
{
	struct pollfd fds[2] = { { STDIN_FILENO, POLLIN, 0 },
				 { fuse_session_fd(session), POLLIN, 0 } };
	struct fuse_buf buffer = { 0 };
	size_t cap_bytes = 0;
	char *line = NULL;

	while (poll(fds, 2, -1) > 0) {
		if (fds[0].revents) {
			if (getline(&line, &cap_bytes, stdin) <= 0)
				break;
			if (line[0] == '@')
				target_connect(line);
			else if (line[0] == '#')
				fencing = (enum fencing)strtoul(line + 1, NULL, 10);
			else if (strchr("?!%", line[0]))
				lun_command(line);
			else
				(line[0] == '/' ? recording_switch : device_define)(line);
			if (write(STDOUT_FILENO, "\n", 1) != 1)
				break;
		} else if (fuse_session_receive_buf(session, &buffer) > 0) {
			fuse_session_process_buf(session, &buffer);
		} else if (fuse_session_exited(session)) {
			break;
		}
	}
	free(line);
	free(buffer.mem);
}

int main(int argc, char **argv)
{
	static const struct fuse_lowlevel_ops ops = { .lookup = on_lookup,
						      .getattr = on_getattr,
						      .open = on_open,
						      .read = on_read,
						      .write = on_write,
						      .fsync = on_fsync,
						      .fallocate = on_fallocate };
	struct fuse_args args = FUSE_ARGS_INIT(1, argv);
	struct fuse_session *session;

	for (int i = 2; i < argc; i++) {
		devices[i - 2].fd = open(argv[i], O_RDWR | O_CLOEXEC);
		if (devices[i - 2].fd < 0) {
			perror(argv[i]);
			return 1;
		}
	}
	session = argc > 2 && argc - 2 <= LUNS_MAX
			  ? fuse_session_new(&args, &ops, sizeof(ops), NULL)
			  : NULL;
	if (!session || fuse_session_mount(session, argv[1]) != 0 ||
	    fcntl(fuse_session_fd(session), F_SETFL, O_NONBLOCK) < 0) {
		fprintf(stderr, "usage: blockfs MOUNTPOINT LUN-FILE...\n");
		return 1;
	}
	serve(session);
	return 0;
}
