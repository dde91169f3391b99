/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Effects: CORE_EFFECT(kind, name), and what it needs, does and returns.  clusterd/effects/effects.c names the function
 * that carries it out.  Included several times.  Append only: the numbers are in snapshots.
 *
 * Every executor is idempotent: the same effect (same id) may be asked again
 * after clusterd's restart.  DONE: it is so.  FAILED: it is not so and will not become so.  UNKNOWN:
 * anything else, time-outs above all.
 */
#ifndef CORE_EFFECT
#define CORE_EFFECT(kind, name)
#endif
/* kill every vmm, csvd and device-mapper device; DONE: nothing is left */
CORE_EFFECT(NODE_RESET, "node-reset")
/*
 * volume: check PR, data (flags FORCE), size; register pr_key, reserve, GPT, XFS. values[0] = size
 * in bytes; the top byte of values[1] = core_volume.path_trial. Flag ADOPT: the volume of that uuid must be there; values[1] = its term; nothing is written but keys, of which
 * flag FORCE ends those of a cluster whose heartbeats have stopped. Its own uuid there already: DONE. FAILED: pr_key is unregistered again. Only while REPLICA_KEYS permits it
 */
CORE_EFFECT(VOL_FORMAT, "volume-format")
/*
 * volume: register pr_key on all paths (never in reaction to a loss: this incarnation was
 * admitted), preempt-abort pr_key_old if listed, check the reservation, csvd attach. Flag HELD:
 * pr_key must be registered already: carried out late, after a fence, it must not come back
 * (FAILED, ENOKEY). Without it: only while REPLICA_KEYS permits it (FAILED, ESTALE). DONE: values[0] = instance of the csvd,
 * values[1] = core_volume.stall_s.
 * Flag PROBE: registers and attaches nothing; DONE if the storage answers
 */
CORE_EFFECT(VOL_JOIN, "volume-join")
/* volume, term, members, flags FRESH: csvd own. FAILED: not mounted */
CORE_EFFECT(VOL_OWN, "volume-own")
/* volume, term: csvd release. DONE also when it is not mounted here */
CORE_EFFECT(VOL_RELEASE, "volume-release")
/* volume, peer: csvd member-gone, for this volume.  pr_key: sessions with a later key stay; 0: none does */
CORE_EFFECT(VOL_GONE, "volume-gone")
/*
 * volume, peer: if its heartbeat there goes on, it is first asked to end its VMs, and may take pause_ms for
 * that (values[1] = 1: it has). Then PREEMPT AND ABORT of pr_key (and pr_key_old if not 0 and listed). DONE only when
 * pr_key was present, GOOD, verified. FAILED with code ENOKEY: it was not there (pr_key_old is
 * dealt with all the same, and with flag EVERY all other keys of peer). generation, if not 0: the peer's in
 * the volume's lockspace. FAILED with code EOWNERDEAD: the key was not there, sanlock says that this generation is DEAD, and a
 * LUN reset was confirmed after that.  Flag KEEP: the peer's VMs continue, so DONE also needs a flush of the LUN's cache
 */
CORE_EFFECT(FENCE, "fence")
/*
 * vm, disk: csvd file-create at the volume's owner; DONE if it is there with this size; FAILED code
 * EEXIST: it was there before
 */
CORE_EFFECT(DISK_CREATE, "disk-create")
/* vm, disk, term: number of its file, 0: the disk's own; DONE also when absent. Flag KEEP: the file stays, and is that VM's no more */
/* Flag FRESH: a file that this operation has not created stays, and that is DONE too */
CORE_EFFECT(DISK_DELETE, "disk-delete")
/*
 * vm, generation. DONE: running with that generation. FAILED: no process; values[1] = the
 * generation that a disk has had, or 0: a start needs a higher one
 */
CORE_EFFECT(VM_START, "vm-start")
/* vm, generation: ACPI shutdown, bounded; flags FORCE: quit; KEEP: FAILED instead of a power-off at the bound. DONE: no process */
CORE_EFFECT(VM_STOP, "vm-stop")
/* vm, generation: no process with a generation <= this remains */
CORE_EFFECT(VM_KILL, "vm-kill")
/* vm, generation: start a waiting vmm; with flag STANDBY, as the standby of the one at peer. values[0] = port */
CORE_EFFECT(VM_INCOMING, "vm-incoming")
/*
 * vm, peer, port, pause_ms, flag THROTTLE: copy. DONE: paused here, everything sent; values: bytes
 * sent, ms that it took
 */
CORE_EFFECT(VM_MIGRATE, "vm-migrate")
/* vm, generation: DONE: complete and paused here (migration-ready); values: as of VM_MIGRATE */
CORE_EFFECT(VM_AWAIT, "vm-await")
/* vm, flags COMMITTED or not: COMMITTED DONE: no process here; else DONE: running here again */
CORE_EFFECT(VM_FINISH, "vm-finish")
/* vm, generation: DONE: running here.  Flag KEEP, also for VM_RESTORE: the guest stays paused */
CORE_EFFECT(VM_RESUME, "vm-resume")
/* vm, generation: DONE: saved on the volume, paused; values[0] = bytes */
CORE_EFFECT(VM_SAVE, "vm-save")
/*
 * vm, generation: DONE: running from the saved image, which is removed. FAILED: it never ran.
 * UNKNOWN: also when the image was taken for this generation and no process is left
 */
CORE_EFFECT(VM_RESTORE, "vm-restore")
/* vm: values[0] = enum core_vm_seen, values[1] = generation */
CORE_EFFECT(VM_QUERY, "vm-query")
/*
 * flags: enum core_keys_step, term: the entry that began it, peer: who can give the new CA and its
 * key, or 0. DONE: it is so, and new handshakes go by it; it does what steps before it have left
 * out
 */
CORE_EFFECT(KEYS, "keys")
/*
 * peer, pr_key (of its incarnation): its fence devices power it off, and say so when they are asked
 * after it. DONE: it is off, also when it was before. FAILED: it has power
 */
CORE_EFFECT(POWER_OFF, "power-off")
/* port: number of a fence device, peer: DONE: values[0] = 1 peer has power, 2 it has none */
CORE_EFFECT(POWER_TEST, "power-test")
/*
 * volume, term, pr_key, flag FORCE (also while somebody uses it, or its LUN does not answer): csvd detach, own key removed. DONE: csvd
 * does not have it; the key may be left there where the LUN did not answer. FAILED: it is in use.  Flag KEEP: the key stays
 */
CORE_EFFECT(VOL_LEAVE, "volume-leave")
/* volume, pr_key: no key and no reservation is left on its LUN. Only once no node has it any more */
CORE_EFFECT(VOL_CLEAR, "volume-clear")
/*
 * port: number of a resource, generation: its agent starts it here, under a guard. DONE: it runs, and is monitored from
 * now on. FAILED: nothing of it is active here, nor will be with this generation
 */
CORE_EFFECT(SERVICE_START, "resource-start")
/* port, generation. DONE: nothing of it up to this generation is active here, nor will be. FAILED, UNKNOWN: it may be */
CORE_EFFECT(SERVICE_STOP, "resource-stop")
/*
 * volume, term, flags: enum core_lun_grow. Every path reads the LUN's size anew. LOOK: values[0] = that size, in bytes. OWNER,
 * generation = the size to take: it is on the LUN, and the file system as large as it can be. OTHERS: csvd goes by the size on the LUN
 */
CORE_EFFECT(VOL_GROW, "volume-grow")
/*
 * vm, disk, term: a size in bytes: its file at the volume's owner grows to it; never smaller.  DONE: it has that size.  FAILED: nothing
 * has changed, for want of room above all.  Flag KEEP: the VM stays stopped, so the metadata of a VHDX may be rewritten
 */
CORE_EFFECT(DISK_GROW, "disk-grow")
/*
 * vm, disk, generation, term as above: the vmm takes that size, and its guest is told.  DONE: it knows.  FAILED: this vmm cannot tell it.
 * UNKNOWN: also when no vmm of that generation runs, or it moves
 */
CORE_EFFECT(DISK_TELL, "disk-tell")
/*
 * vm, disk, flag AGAIN: its file at the volume's owner becomes a copy of the disk that the state names: the same one of VM
 * core_vm.from, or the one that moves (vm/disk_move.c).  DONE: values[0] = its size.  FAILED: it is not there, or was before.
 * For a clone, the layer is core_clone_layer() and the node core_clone_node().
 * Flag FRESH: it only becomes as large, and is all zeros.  Flag FORCE: FAILED when nothing is there that was made before
 */
CORE_EFFECT(DISK_COPY, "disk-copy")
/*
 * vm, generation, term: the entry that changed them last: the vmm goes by the limits of its disks that the state names, or newer ones.
 * DONE: it does.  FAILED: this vmm cannot be told.  UNKNOWN: also when no vmm of that generation runs
 */
CORE_EFFECT(DISK_LIMIT, "disk-limit")
/*
 * vm, disk (the one that comes, with its bay), generation: the vmm gets the disk, and its guest takes it.  DONE: it uses it.  FAILED: it
 * does not take it, and has nothing of it.  UNKNOWN: also when no vmm of that generation runs, or it moves
 */
CORE_EFFECT(DISK_PLUG, "disk-plug")
/* vm, disk, generation: DONE: the guest has let go of it.  FAILED: it does not, and has it still.  UNKNOWN: as above */
CORE_EFFECT(DISK_UNPLUG, "disk-unplug")
/*
 * vm, generation: the VM that runs there gets the networks that the state names (core_vm_op.nics).  DONE: its guest has them.  FAILED: it
 * has those of before.  UNKNOWN: also when no vmm of that generation runs
 */
CORE_EFFECT(VM_NETS, "vm-nets")
/*
 * vm, disk, term: number of a file, generation: of the one below it; flag AGAIN.  An empty image of the disk is there, which stands on
 * that one.  Flag FRESH: the VM runs, and its vmm makes the image in a file of zeros.  Flag KEEP: the file is there, and
 * is left alone unless it is all zeros.  FAILED, UNKNOWN: what it has created may be deleted
 */
CORE_EFFECT(DISK_LAYER, "disk-layer")
/*
 * vm, disk, term and generation as above: all that the file has is in the one below it, too.  Meanwhile, and whatever comes of it, both
 * together read as before.  UNKNOWN: also that nothing of it is under way any more
 */
CORE_EFFECT(DISK_MERGE, "disk-merge")
/*
 * vm, generation: its guest writes to the files of the VM's current layer, and to no other.  FAILED: this vmm has none of them, and will not.  UNKNOWN:
 * also when no vmm of that generation runs, or it moves.  Flag KEEP: memory is saved at that moment; DONE: values[0] = 1 if it was
 */
CORE_EFFECT(VM_LAYERS, "vm-layers")
/*
 * vm, disk, generation, term: MB a second at most, or 0: the vmm copies that disk to the file behind the VM's own disks.  DONE: both are
 * the same, and the guest's I/O waits for DISK_SETTLE.  FAILED: it goes on with the old file, and has the other one open no more.  Flag
 * FORCE: it is to end so
 */
CORE_EFFECT(DISK_MIRROR, "disk-mirror")
/* vm, disk, generation: the vmm goes on with the file that the configuration names.  DONE: it has the other one open no more */
CORE_EFFECT(DISK_SETTLE, "disk-settle")
/*
 * vm, term: the generation of its vmm, generation: of a new one on that node, which takes the VM over.  DONE: the new one has it, and
 * the old one has ended; values[0] = the guest's pause in microseconds.  FAILED: no vmm of the new generation runs it, or will
 */
CORE_EFFECT(VM_UPDATE, "vm-update")
/*
 * vm, generation, disk, term: a file that the vmm has.  DONE: all that it had is in the one below, and the vmm has closed it; if the guest
 * wrote to it, it is empty and the guest writes below.  FAILED: the vmm has it still.  Both files together read the same throughout
 */
CORE_EFFECT(VM_MERGE, "vm-merge")
/* vm, generation.  Flag KEEP: pause the guest; otherwise resume it.  FAILED: the vmm refused the pause */
CORE_EFFECT(VM_PAUSE, "vm-pause")
/* vm: delete its saved image.  DONE also when there is none */
CORE_EFFECT(VM_DISCARD, "vm-discard")
/* volume, term: the step HOLD or SWITCH of volume/redirect.c */
CORE_EFFECT(VOL_REDIRECT, "volume-redirect")
/* volume, pr_key, term: the step PROBE, REGISTER or RESTORE.  Keys and flag HELD as for VOL_JOIN */
CORE_EFFECT(VOL_DIRECT, "volume-direct")
/*
 * volume, term: enum core_volume_mode.  Flag FRESH: FAILED while a program has claimed the file system's device.  ENXIO: the volume
 * is not attached, and nothing claims that device
 */
CORE_EFFECT(VOL_MODE, "volume-mode")
/*
 * vm, term: the version of its shared disks' access; generation: of the vmm to tell, or 0.  DONE: this node writes only where that
 * is granted; values[0] = the vmm has everything
 */
CORE_EFFECT(VM_SHARING, "vm-sharing")
/*
 * vm, generation, peer, port, flag THROTTLE; term: the standby's generation.  DONE: the standby has a checkpoint, and the vmm
 * holds all later output for that standby until STANDBY_RELEASE
 */
CORE_EFFECT(STANDBY_SYNC, "standby-sync")
/* vm, term.  DONE: no vmm here waits for a standby up to that generation, or will */
CORE_EFFECT(STANDBY_RELEASE, "standby-release")
