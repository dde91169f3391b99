/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * struct vmm_control, one object over several files: control*.c.  control.c is the control thread's
 * main loop, control_jobs.c runs on the worker, and control_worker.c passes jobs between the two.
 */
#ifndef VMM_CONTROL_INT_H
#define VMM_CONTROL_INT_H

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/cl_ctl.h"
#include "common/cl_types.h"
#include "vmm/control/control.h"
#include "vmm/handover.h"
#include "vmm/migration/outline.h"
#include "vmm/migration/recv.h"
#include "vmm/layout.h"
#include "vmm/migration/send.h"
#include "vmm/tolerance/primary.h"
#include "vmm/vm_config.h"

struct vmm_agent;
struct vmm_migrant;
struct vmm_reboot;

enum job_kind {
	JOB_NONE = 0,
	JOB_START,
	JOB_RESTORE,
	JOB_INCOMING,
	JOB_PAUSE,
	JOB_RESUME,
	JOB_SAVE,
	JOB_MIGRATE,
	JOB_GROW,
	JOB_REBOOT,
	JOB_UNPAGE,
	JOB_PLUG,
	JOB_UNPLUG,
	JOB_LAYERS,
	JOB_DISK_MOVE,
	JOB_HAND_OVER,
	JOB_TAKE_OVER,
	JOB_MERGE,
	JOB_TRANSFER,
	JOB_CLOSE,
	JOB_CALL,
};

enum job_outcome {
	OUTCOME_NONE = 0,
	OUTCOME_COMMITTED,
	OUTCOME_ABORTED,
	OUTCOME_QUIT, /* the vmm ends */
};

/* Progress of the last move; `status` shows the names. */
enum move_phase {
	MOVE_NONE = 0,
	MOVE_CONNECTING,
	MOVE_COPYING,
	MOVE_SWITCHING, /* guest paused; can no longer be cancelled */
	MOVE_SWITCHED,	/* END written: paused until migrate-finish */
	MOVE_READY,	/* the destination said READY */
	MOVE_DONE,
	MOVE_FAILED,
};

/* `status` shows the names. */
enum disk_move_state {
	DISK_MOVE_NONE = 0,
	DISK_MOVE_OPENING,
	DISK_MOVE_COPYING,
	DISK_MOVE_SAME, /* the guest waits for disk-move-end */
	DISK_MOVE_DONE,
	DISK_MOVE_FAILED,
};

/* control_disk.c */
struct disk_move {
	enum disk_move_state state;
	bool convert;
	unsigned disk;
	uint64_t copied_bytes, left_bytes;
	char *error; /* FAILED; or NULL */
	char volume[CL_NAME_MAX], path[PATH_MAX];
};

/* control_restore.c; set before the worker starts. */
struct restore {
	int fd; /* -1: none, or demand has it */
	uint64_t bytes;
	char path[PATH_MAX];
	struct vmm_outline outline;
	struct vmm_demand *demand; /* NULL: the file has no outline */
	struct cl_ctl_server *server; /* restore.sock, while the file is read on demand */
	pthread_t server_thread;
	bool serves;
	int end_fd; /* ends that thread; -1: none */
};

/* A verb that the worker parses and runs while the VM is running.  0 and perhaps a result, or -errno and a message. */
typedef int vmm_call_fn(struct vmm_control *c, const json_t *msg, json_t **ret_result, char **ret_error);
vmm_call_fn vmm_call_hotplug, vmm_call_net_tap, vmm_call_net_link, vmm_call_keys, vmm_call_firmware, vmm_call_track;

/* control_track.c */
void vmm_do_feed(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg);

/* control_instant.c */
void vmm_do_instant_feed(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg);
vmm_call_fn vmm_call_instant_end;

/* control_sharing.c */
void vmm_reservations_announce(struct vmm_control *c);
void vmm_do_disk_access(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg);

struct job {
	vmm_call_fn *call; /* CALL, as the next */
	json_t *msg;
	enum job_kind kind;
	bool has_req;
	struct cl_ctl_request req;
	bool stay_paused, migrated; /* resume */
	uint64_t generation;
	int fd; /* SAVE: the file; LAYERS: one for memory, or -1; MIGRATE, TRANSFER, HAND_OVER, TAKE_OVER: the stream; the worker closes it; else -1 */
	bool outline; /* SAVE */
	char peer[CL_NAME_MAX];
	struct vmm_send_params send;
	bool resize;		    /* GROW: of the image, not of its file */
	bool memory_only;	    /* TRANSFER: the reader gets the disks from a feed */
	bool overlays;		    /* TRANSFER: a disk with checkpoints is sent as its active overlay's file */
	bool images;		    /* TRANSFER: a writable VHDX or VHD is sent as its file */
	struct vmm_config_disk bay; /* PLUG; UNPLUG: only its number; DISK_MOVE: volume and parents.  The job frees the parents */
	struct vmm_config_net net;  /* PLUG of VMM_BAY_NET */
	unsigned disk; /* GROW */
	uint64_t size_bytes;
	char *files[VMM_DISKS_MAX]; /* LAYERS: of each disk, or NULL; the worker frees them */
	uint32_t transfer_mbps;
};

struct vmm_control {
	struct vmm_inherited taps; /* the worker's: the queues of the next hot-plugged NIC */
	struct vmm *vm;
	struct vmm_migrant *migrant;
	struct vmm_reboot *reboot; /* the worker's; NULL: a reset ends the vmm */
	struct cl_ctl_server *server;
	struct vmm_agent *agent; /* NULL: the VM has no port for one */
	struct restore restore;
	struct vmm_primary primary;
	struct vmm_hold *replay; /* the worker's: a standby's journal, until the takeover; or NULL */
	int job_fd;	 /* eventfd: the worker is done */
	int announce_fd; /* timerfd */
	int signal_fd;	 /* borrowed */
	unsigned announce_left;
	bool no_space, storage_wait; /* as last reported to listeners */
	struct {
		struct cl_boot reported;
		uint64_t tick_ms; /* of the next tick; 0: none is needed */
	} boot;
	atomic_bool firmware_released; /* by this vmm */
	bool exit_waits; /* a reset will end this vmm */
	enum job_kind first;
	int first_fd; /* its job.fd */

	/* The job; written by the control thread while no worker runs. */
	struct job job;
	pthread_t worker;
	bool worker_made;
	bool worker_go, worker_busy, worker_end; /* lock: a job waits, a job is not finished, the thread must end */
	pthread_cond_t worker_turn;		 /* one of them changed */

	pthread_mutex_t lock; /* guards what follows */
	pthread_cond_t wake;  /* outcome or incoming_fd was set */
	enum job_kind running;
	enum move_phase phase;
	bool outgoing; /* of the last move */
	enum job_outcome outcome;
	bool has_finish_req;
	struct cl_ctl_request finish_req;
	int link_fd;	 /* of the running move, for shutdown; -1: none */
	int incoming_fd; /* stream of the incoming VM until the worker takes it; -1: none yet */
	bool incoming_had;
	bool standby; /* checkpoints follow the incoming VM */
	bool late_disks; /* a replica still writes the files of the incoming VM, so only resume may touch them */
	char peer[CL_NAME_MAX]; /* the source of an incoming VM */
	char *error;	    /* of the last move */
	char *merge_error;  /* of the last merge, until somebody has heard of it */
	char waits[160];    /* what the VM waits for; "": nothing */
	struct vmm_send_stats sent;
	struct vmm_recv_stats received;
	struct disk_move disk_move; /* the last one; where it goes changes only while no worker runs */
	struct {
		unsigned disk; /* whose overlay is being copied */
		char path[PATH_MAX];
		uint64_t copied_bytes, left_bytes;
	} merge;
	/* At the destination: when all was loaded; then the times until resume, for opening disks, and
	 * of the guest's whole pause. */
	uint64_t ready_ns, waited_us, opened_us, stopped_us;
	uint64_t held_us;      /* for which the running guest's disk requests were held */
	uint64_t confirmed_ms; /* when the worker asked the owners, if they confirmed the generation; else 0 */
	bool must_announce;
	bool failed; /* exit with an error, whatever the VM's exit reason */

	atomic_bool cancel;
	atomic_uint copy_mbps; /* the limit of the disk move or merge */

	uint64_t shown_ns, shown_bytes; /* the worker's: at the last measurement of the rate */
};

/* ---- control_verbs.c ---- */
void vmm_control_request(void *control, struct cl_ctl_request req, const char *verb,
			 const json_t *msg, uid_t uid, pid_t pid);

/* ---- control_disk_verbs.c ---- */
void vmm_do_disk_size(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg);
void vmm_do_disk_move(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg);
void vmm_do_disk_move_end(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg);
void vmm_do_merge(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg);
/* ---- control_disk.c ---- */
/* lock held. */
json_t *vmm_disk_move_json(const struct vmm_control *c);
/* On the worker. */
void vmm_job_disk_move(struct vmm_control *c);

/* ---- control_transfer.c, on the worker ---- */
/* False: the guest is paused for good, and nobody has told the vmm to quit. */
bool vmm_job_transfer(struct vmm_control *c);

/* ---- control_handover.c, on the worker ---- */
/* 0: the VM is paused, and the successor's for good.  -errno: it runs here. */
int vmm_job_hand_over(struct vmm_control *c, char **ret_error);
/* 0: it runs here.  -errno: it never has. */
int vmm_job_take_over(struct vmm_control *c, char **ret_error);

/* ---- control_restore.c ---- */
/* As root. */
int vmm_restore_open(struct vmm_control *c, const char *path, char **ret_error);
/* Starts the thread of restore.sock, if there is that socket.  Before the filters; 0 or an errno. */
int vmm_restore_serve(struct vmm_control *c);
/* On the worker. */
int vmm_job_restore(struct vmm_control *c, struct vmm_recv_stats *ret_stats, char **ret_error);
void vmm_do_restore_file(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg);
/* Waits until memory is whole. */
void vmm_restore_fini(struct restore *restore);

/* ---- control_standby.c ---- */

vmm_call_fn vmm_call_standby_begin, vmm_call_standby_estimate;
void vmm_do_standby_end(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg);
/* NULL: the VM has never had a standby. */
json_t *vmm_primary_json(struct vmm_control *c);
void vmm_primary_notify(void *control);
bool vmm_job_keeps_standby(const struct job *job);
/* On the worker: receives checkpoints until the link ends.  0: the last one is loaded. */
int vmm_job_standby(struct vmm_control *c, struct vmm_link *link, char **ret_error);
/* control_worker.c: ends that job, and waits a moment for the state READY. */
void vmm_standby_promote(struct vmm_control *c);
/* On the worker, with the disks open: repeats the writes that the primary may not have finished. */
int vmm_standby_replay(struct vmm_control *c);

/* ---- control_boot.c ---- */
void vmm_boot_begin(struct vmm_control *c);
/* After each round of the main loop.  Returns the milliseconds until the next call is due, or -1. */
int vmm_boot_service(struct vmm_control *c);
/* Sends the event "boot" if there is a change. */
void vmm_boot_report(struct vmm_control *c);
/* True while a guest in a reset loop waits for its next boot. */
bool vmm_boot_is_pending(struct vmm_control *c);
json_t *vmm_boot_json(struct vmm_control *c);
/* control_keys.c; any thread.  The member `firmware` of the status and its event, once the firmware is chosen or received. */
void vmm_firmware_put(struct vmm_control *c, json_t *object);
void vmm_firmware_announce(struct vmm_control *c);

/* ---- control_status.c ---- */
json_t *vmm_status_json(struct vmm_control *c);

/* ---- control_worker.c, for the control thread ---- */
enum job_kind vmm_job_running(struct vmm_control *c);
/* The same for who has a job to start: a transfer or a merge is ended first, which takes some milliseconds unless a disk hangs. */
enum job_kind vmm_job_in_the_way(struct vmm_control *c);
/* "a migration". */
const char *vmm_job_name(enum job_kind kind);
/* Starts c->job on the worker. */
void vmm_job_start(struct vmm_control *c);
/* Waits until the worker is idle; the last job has already reported its end. */
void vmm_job_join(struct vmm_control *c);
/* Wakes the thread that reads or writes the link.  lock held. */
void vmm_job_link_shutdown(struct vmm_control *c);
/* Wakes the worker from whatever it waits for and ends it.  If a disk blocks it, the process exits
 * with code. */
void vmm_worker_end(struct vmm_control *c, int code);

/* ---- control_progress.c, for the worker ---- */
/* How far the VM's memory is on its way, for whoever reads the page of counters.  pass 0: it is on none any more. */
void vmm_progress_show(struct vmm_control *c, uint64_t pass, uint64_t sent_bytes, uint64_t left_bytes);

/* ---- control_layers.c ---- */
/* The worker: the guest writes to the job's files from now on.  *ret_memory: the job's descriptor has the VM as it was then. */
int vmm_job_layers(struct vmm_control *c, bool *ret_memory, char **ret_error);
int vmm_job_resize(struct vmm_control *c, char **ret_error);
/* The verb's list: of each disk its new file, or null.  False: it is none.  *ret_all: all disks have these files already. */
bool vmm_layers_read(const struct vmm *vm, const json_t *list, char *files[VMM_DISKS_MAX], bool *ret_all);

/* ---- control_merge.c ---- */
/* lock held. */
json_t *vmm_merge_json(struct vmm_control *c);
/* On the worker. */
void vmm_job_merge(struct vmm_control *c);

/* ---- control_close.c ---- */
/* On the worker. */
void vmm_job_close(struct vmm_control *c);

/* ---- control_jobs.c ---- */
/* On the worker: does c->job, then wakes the control thread. */
void vmm_job_run(struct vmm_control *c);

#endif
