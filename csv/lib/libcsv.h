/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libcsv: what a vmm uses to reach its disks on cluster shared volumes.  It speaks with the csvd
 * of its node over /run/holdfast/csv.sock (docs/formats/csv-local.md) and gets a file descriptor for
 * each disk: a device-mapper device of exactly the file's extents or, when the file cannot be laid
 * out, the file itself under /clusterstorage.
 *
 *   open    = prepare + activate.
 *   prepare   looks the file up, lets the owner flush and map it and builds the device, which
 *             cannot be used yet.  Needs no generation and disturbs no other user of the disk: a
 *             migration's destination does this while memory is being copied.
 *   activate  names the generation.  The owner admits one exclusive opener, of the highest
 *             generation: a lower one elsewhere is cut off first (its I/O in flight ends, later I/O
 *             fails), and a lower one than the highest so far is refused with -ESTALE.  Takes a few
 *             ms after a prepare.
 *
 * I/O is done on csv_disk_fd() with O_DIRECT rules: offset, length and memory in multiples of
 * csv_disk_block() bytes (4096 is faster).  A device keeps working while the volume changes its
 * owner: I/O may wait then, but does not fail.
 *
 * Errors of I/O on the fd:
 *   EBADE   reservation conflict: this node was fenced.  Stop the VM at once.
 *   other   keep the buffer and call csv_client_service() until the disk has an event.  CHANGED: issue
 *           the I/O again on the new fd; FENCED or DISPLACED: stop.  If none comes within the
 *           caller's patience, it is an error of the disk.
 *
 * The library starts no thread and blocks only in prepare, activate, open, close and
 * csv_client_wait().  One thread at a time uses a client and its disks; any thread may use an fd that
 * the caller hands it.  The vmm makes the client and seals it before it drops privileges: csvd accepts
 * only root and, after a restart, clients that come back with the secret they were given.
 */
#ifndef CSV_LIBCSV_H
#define CSV_LIBCSV_H

#include <stdbool.h>
#include <stdint.h>

struct csv_client;
struct csv_disk;

enum csv_disk_mode {
	CSV_DISK_NONE = 0,	 /* prepared, not active */
	CSV_DISK_DIRECT = 1,	 /* straight to the LUN */
	CSV_DISK_REDIRECTED = 2, /* through the file under /clusterstorage, and so through the owner */
};

enum csv_event {
	/* csv_disk_fd() is another fd (the old one is closed by csv_client_service()). */
	CSV_EVENT_CHANGED = 1,
	/* This node may no longer write: stop the VM at once. */
	CSV_EVENT_FENCED = 2,
	/* A higher generation has the disk: this VM must not run any more. */
	CSV_EVENT_DISPLACED = 3,
};

/* Called from csv_client_service() and from blocking calls, on their thread. arg is the client's. */
typedef void (*csv_event_fn)(void *arg, struct csv_disk *disk, enum csv_event event);

/*
 * Connects. sock_path NULL = $HOLDFAST_RUN_DIR/csv.sock or /run/holdfast/csv.sock; vm is the VM's
 * name. 0 or -errno (-ECONNREFUSED, -ENOENT: no csvd; -EPROTO: another version).
 */
int csv_client_new(const char *sock_path, const char *vm, csv_event_fn fn, void *arg,
		   struct csv_client **ret_client);
/* Closes disks that are still open too. */
void csv_client_free(struct csv_client *client);
/*
 * To be called as root, before a guest runs: from now on csvd gives this connection no disk but
 * these, and activates no generation but this one, whoever speaks on it.  After a restart of csvd
 * the VM has what it had, no more.  0 or -errno; -ECONNRESET: an older csvd, which knows no seal.
 */
int csv_client_allow(struct csv_client *client, const char *volume, const char *path);
int csv_client_seal(struct csv_client *client, uint64_t generation);
/*
 * An fd to poll for POLLIN (an epoll fd: it stays the same across reconnects).
 * csv_client_service() then handles what is there and never blocks.
 */
int csv_client_fd(const struct csv_client *client);
void csv_client_service(struct csv_client *client);
/*
 * False: csvd is away, or has not yet taken up again what this client had.  Calls then fail with
 * -ECONNREFUSED or -ECONNRESET, which says nothing about a disk.  csv_client_wait() services the
 * client until it is settled: 0 or -ETIMEDOUT.
 */
bool csv_client_settled(const struct csv_client *client);
int csv_client_wait(struct csv_client *client, int timeout_ms);

/*
 * 0 or -errno: -ENOENT no such volume or file; -EISDIR, -EINVAL not a regular file or its size is
 * not a multiple of 512; -EAGAIN the volume has no owner now and timeout_ms passed; -ENODEV the volume is down here;
 * -ECONNREFUSED, -ECONNRESET csvd is away: csv_client_wait(), then again.
 */
int csv_disk_prepare(struct csv_client *client, const char *volume, const char *path,
		     int timeout_ms, struct csv_disk **ret_disk);
/*
 * -ESTALE a higher generation, or the same one on another node, has or had the disk;
 * -ETXTBSY it is the disk of another VM;
 * -ETIMEDOUT the former opener could not be cut off in time (nothing changed);
 * otherwise as prepare.  May be called again with the same or a higher generation.
 */
int csv_disk_activate(struct csv_disk *disk, uint64_t generation, int timeout_ms);
/*
 * Makes a prepared disk of a sealed client readable while the VM still has the file on another node, and takes its current size.
 * The caller must know that the contents no longer change.  Blocks.  -EOPNOTSUPP: not at this functional level, or not direct.
 */
int csv_disk_pin(struct csv_disk *disk, int timeout_ms);
/* False once csvd or the owner has changed: reads may then fail until the activation. */
bool csv_disk_pinned(const struct csv_disk *disk);
/*
 * 0: the owner would admit a sealed client's generation to this prepared disk.  Grants nothing, and does not affect the file's
 * current user.  Blocks for at most timeout_ms.  -EOPNOTSUPP: not at this functional level.
 */
int csv_disk_confirm(struct csv_disk *disk, int timeout_ms);
/* Activates a disk in the background, with retries.  CHANGED or DISPLACED follows; until then the client is not settled. */
void csv_disk_activate_async(struct csv_disk *disk, uint64_t generation);
/*
 * After a refused csv_disk_activate(): the highest generation that the disk has had (a start needs
 * a higher one; 0: not known), and the VM whose disk it is ("": not known).  Borrowed.
 */
uint64_t csv_disk_generation_floor(const struct csv_disk *disk, const char **ret_vm);
int csv_disk_open(struct csv_client *client, const char *volume, const char *path,
		  uint64_t generation, int timeout_ms, struct csv_disk **ret_disk);
/*
 * The file of an active disk may have grown: asks csvd for the size.  Returns at once, and may be called while a guest uses the
 * disk, whose fd stays; csv_client_service() takes the answer.  0 or -errno.
 */
int csv_disk_grow(struct csv_disk *disk);
/*
 * Like csv_disk_grow(), but csvd first extends the file with zeros to at least size_bytes.  Only for files named as VHDX or VHD.
 * -EBUSY: an earlier request has no reply yet.
 */
int csv_disk_extend(struct csv_disk *disk, uint64_t size_bytes);
/*
 * The same to truncate the file.  Whatever the result, the caller uses nothing beyond that size until an extension has succeeded.
 * After a failure, the extension may bring back the old contents.
 */
int csv_disk_shrink(struct csv_disk *disk, uint64_t size_bytes);
/*
 * What came of it: -EINPROGRESS; 0: csv_disk_size() is the file's, and I/O up to there is good; -EAGAIN: not now; -ECONNRESET: csvd
 * ended, or is of an older release.
 */
int csv_disk_grown(const struct csv_disk *disk);
/* Flushes nothing: the caller has. Gives the disk back to the owner. NULL is fine. */
void csv_disk_close(struct csv_disk *disk);

/* Borrowed; -1 until active. Valid until the event that says otherwise. */
int csv_disk_fd(const struct csv_disk *disk);
uint64_t csv_disk_size(const struct csv_disk *disk); /* bytes */
/* The logical block size of the volume's LUN, 512 or 4096, known from prepare on: what I/O must be a multiple of. */
uint32_t csv_disk_block(const struct csv_disk *disk);
enum csv_disk_mode csv_disk_mode_get(const struct csv_disk *disk);
/* The caller's own pointer. */
void csv_disk_data_set(struct csv_disk *disk, void *data);
void *csv_disk_data(const struct csv_disk *disk);

#endif
