/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A device: a register model and queues that know nothing of KVM, sockets or
 * files.  What it needs from the world it calls through struct vmm_host, so the
 * same object runs under KVM, in unit tests and under a fuzzer.
 *
 * Everything in a device is guarded by one lock, vmm.dev_lock, that the caller holds:
 * the vCPU thread around a register access, the I/O thread around a queue or
 * a completion, whoever saves or restores.  Device code takes no lock and never blocks.
 *
 * Whatever the guest writes is hostile.  A device answers nonsense with DEVICE_NEEDS_RESET, ignores it
 * or reads as ones; it never crashes, and never touches memory but through vmm/mem.h.
 */
#ifndef VMM_DEV_H
#define VMM_DEV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cl_wire.h"
#include "vmm/disks/disk.h"

struct vmm_dev;
struct vmm_mem;

enum vmm_exit_reason {
	VMM_EXIT_NONE = 0,
	VMM_EXIT_GUEST_SHUTDOWN,
	VMM_EXIT_GUEST_RESET,
	VMM_EXIT_FENCED,
	VMM_EXIT_QUIT,
	VMM_EXIT_ERROR,
	VMM_EXIT_GUEST_PANIC,
	VMM_EXIT_GUEST_HUNG,
	VMM_EXIT_WATCHDOG,
	VMM_EXIT_GUEST_SERVICE,
	VMM_EXIT_REPLACED, /* its successor has the VM */
};

typedef void vmm_output_fn(void *arg, const uint8_t *data, size_t len_bytes);

/* Bytes that leave the machine other than to a disk. */
struct vmm_output {
	enum { VMM_OUTPUT_FRAME, VMM_OUTPUT_CONSOLE, VMM_OUTPUT_AGENT } kind;
	const struct iovec *iov;
	unsigned n_iov;
	size_t len_bytes;
	vmm_output_fn *deliver;
	void *arg;
};

/* The world as a device sees it.  arg comes back as the first argument. */
struct vmm_host {
	void *arg;
	struct vmm_mem *mem;
	/* Deliver a message-signalled interrupt. */
	void (*msi)(void *arg, uint64_t address, uint32_t data);
	/* Level of an I/O APIC line. */
	void (*irq)(void *arg, unsigned gsi, bool level);
	/* Have guest writes at gpa (on) call dev's queue() on the I/O thread, or stop that (off). */
	void (*notify_area)(void *arg, struct vmm_dev *dev, unsigned queue, uint64_t gpa, bool on);
	/* Have queue() called soon on the I/O thread. */
	void (*kick)(void *arg, struct vmm_dev *dev, unsigned queue);
	/* Whether anything may leave the machine now.  If not, the queue is run again later. */
	bool (*may_act)(void *arg);
	/* The guest asked for a shutdown or reset. */
	void (*stop)(void *arg, enum vmm_exit_reason reason);
	/* The framebuffer is at that address from now on; 0: nowhere. */
	void (*video_move)(void *arg, uint64_t gpa);
	/* Accesses of the VGA's legacy window arrive at the bus (on), or go to memory again (off). */
	void (*vga_trap)(void *arg, bool on);
	/* Reads of the firmware's memory arrive at the bus (on), or are served by it again (off). */
	void (*flash_hide)(void *arg, bool on);
	/* Have queue() of a timed device called after that time, instead of any earlier request; 0: never. */
	void (*kick_after)(void *arg, struct vmm_dev *dev, uint64_t after_ns);
	/* Submits a request that changes a disk.  NULL: changes are not tracked. */
	int (*disk_write)(void *arg, struct vmm_disk *disk, struct vmm_disk_req *req);
	/* Only with a standby (tolerance/hold.h): these take every request and output.  output() gives -EAGAIN when it is full. */
	int (*disk_request)(void *arg, struct vmm_disk *disk, struct vmm_disk_req *req);
	int (*output)(void *arg, const struct vmm_output *output);
	bool disks_held; /* no disk request is taken from the guest's queues, which are run again later */
	bool streams_held; /* the same for the bytes of a virtio console or of the agent's port */
	unsigned machine_version; /* docs/formats/machines.md */
};

/* From machine version 6 on, devices answer as those of QEMU's q35 do. */
static inline bool vmm_like_q35(const struct vmm_host *host)
{
	return host->machine_version >= 6;
}

/* Below the journal of a fault-tolerant VM, so that change tracking sees only released writes. */
static inline int vmm_host_issue(const struct vmm_host *host, struct vmm_disk *disk, struct vmm_disk_req *req)
{
	if (host->disk_write && req->len_bytes && req->op != VMM_DISK_READ && req->op != VMM_DISK_FLUSH)
		return host->disk_write(host->arg, disk, req);
	return disk->ops->submit(disk, req);
}

/* Every request of the guest goes to its disk this way. */
static inline int vmm_host_submit(const struct vmm_host *host, struct vmm_disk *disk, struct vmm_disk_req *req)
{
	return host->disk_request ? host->disk_request(host->arg, disk, req) : vmm_host_issue(host, disk, req);
}

/* Every byte of a console or of the agent leaves this way.  streams_held is set long before output() is full. */
static inline void vmm_host_emit(const struct vmm_host *host, unsigned kind, vmm_output_fn *deliver, void *arg, const uint8_t *data,
				 size_t len_bytes)
{
	const struct iovec iov = { (void *)data, len_bytes };

	if (host->output)
		(void)host->output(host->arg, &(struct vmm_output){ kind, &iov, 1, len_bytes, deliver, arg });
	else
		deliver(arg, data, len_bytes);
}

struct vmm_dev_ops {
	/*
	 * Writes the state that the guest can observe, and nothing else.  The device is quiesced.
	 * A device's state must not exceed VMM_DEV_STATE_MAX bytes.
	 */
	void (*save)(struct vmm_dev *dev, struct cl_writer *w);
	/*
	 * Into a freshly made device of the same configuration; checks everything as if the guest
	 * had written it.  0 or -EBADMSG, and then the VM must not run; -EOPNOTSUPP: the guest uses what this host cannot
	 * give it, dev->lacks.  Does not touch
	 * guest memory; may call host->notify_area.
	 */
	int (*restore)(struct vmm_dev *dev, struct cl_reader *r);
	/* The machine is reset: what its driver had the host set up is let go.  Quiet; a restore() follows.  NULL: nothing. */
	void (*reset)(struct vmm_dev *dev);
	/* Runs a queue; called on the I/O thread.  NULL if the device has none. */
	void (*queue)(struct vmm_dev *dev, unsigned queue);
	/*
	 * Quiesce: start no more requests.  in_flight() tells how many are still
	 * outstanding; the device is quiet when it gives 0.
	 */
	unsigned (*in_flight)(const struct vmm_dev *dev);
	/* After a pause or restore: look at every queue and raise each interrupt once. */
	void (*kick_all)(struct vmm_dev *dev);
	/* Whether a driver has taken the device.  Needed for hot-plug. */
	bool (*driven)(const struct vmm_dev *dev);
};

#define VMM_DEV_STATE_MAX 65536u
#define VMM_DEV_NAME_MAX  16u
#define VMM_DEV_QUEUES_MAX 9u

/* Embedded as the first member of each device. */
struct vmm_dev {
	const struct vmm_dev_ops *ops;
	const struct vmm_host *host;
	char name[VMM_DEV_NAME_MAX]; /* "serial0", "blk1": names its state in a saved VM */
	bool quiesced;		     /* set by vmm_pause(): start nothing new */
	int notify_fd[VMM_DEV_QUEUES_MAX]; /* host side: eventfd of each queue or -1 */
	unsigned n_notify;
	bool timed; /* its only queue is run by kick_after() */
	const char *lacks; /* after restore() gave -EOPNOTSUPP, for people */
};

static inline void vmm_dev_kick(struct vmm_dev *dev, unsigned queue)
{
	dev->host->kick(dev->host->arg, dev, queue);
}

/* Neither paused nor without the lease. */
static inline bool vmm_dev_may_run(const struct vmm_dev *dev)
{
	return !dev->quiesced && (!dev->host->may_act || dev->host->may_act(dev->host->arg));
}

#endif
