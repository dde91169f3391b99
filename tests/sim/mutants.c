/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Planted bugs.  Each is compiled into simulator-mutants at its place (CORE_MUTANT, LOG_MUTANT) and switched on by number: a checker that has never caught
 * anything proves nothing.
 */
#include "tests/sim/sim.h"

#include <stdio.h>

#ifdef HF_MUTANTS
static const struct {
	int number;
	const char *what;
} mutants[] = {
	{ 1, "takes over without waiting for the proof" },
	{ 2, "an unknown outcome of fencing counts as proof" },
	{ 3, "a missing key counts as proof" },
	{ 4, "a volume gets an owner while others may still write" },
	{ 5, "an unknown outcome of taking a volume counts as failure" },
	{ 6, "no hold: VMs restart before the isolated node's own deadline" },
	{ 7, "a start does not ask whether a copy may exist" },
	{ 8, "a start does not raise the generation" },
	{ 9, "an unknown outcome of a start counts as failure" },
	{ 10, "an aborted migration resumes both sides" },
	{ 11, "after the commit the source is told that it was aborted" },
	{ 12, "a time-out in a migration counts as ready" },
	{ 480, "a node that announced a shutdown is powered off" },
	{ 481, "a guest that shuts down with its node loses its run order" },
	{ 482, "a guest that was too slow for its node's shutdown counts as failed" },
	{ 483, "a node that shuts down waits for a target although no other node is up" },
	{ 484, "a node that was fenced for Pacemaker is admitted again at once" },
	{ 303, "the source's word alone commits a migration" },
	{ 13, "a saved image that may have been used is used again" },
	{ 14, "cluster time runs faster than a clock" },
	{ 15, "an isolated node does not kill its VMs" },
	{ 16, "entries are committed on delivery, before they are durable" },
	{ 17, "a promise is answered before it is durable" },
	{ 18, "a node acknowledges what it has not fsynced" },
	{ 19, "a laggard takes the new epoch's base for its own end" },
	{ 20, "the shortest log wins a merge" },
	{ 21, "a vmm ignores its lease" },
	{ 22, "a lease counts from when it is given, not from when the node was heard" },
	{ 23, "a disk that has less than it acknowledged votes all the same" },
	{ 84, "a disk that is being filled votes with the entries that it has so far" },
	{ 85, "a vote is withdrawn that the log cannot spare" },
	{ 109, "a powered off node's missing key is taken for an aborted queue" },
	{ 108, "an operator's power off of a node that is off already keeps it out for ever" },
	{ 26, "the answer of an old kill clears a newer copy" },
	{ 27, "a VM made again begins again with generation 1" },
	{ 29, "cluster time is taken from the wall clock" },
	{ 30, "a question whose answer was lost is not asked again" },
	{ 32, "a node that killed its VMs does not tell anew what runs" },
	{ 33, "a node without clusterd is given up at once" },
	{ 34, "a proposal that was accepted is sent again" },
	{ 120, "the proof of a node's end does not break its leases" },
	{ 121, "a lease is broken without any proof" },
	{ 561, "a copy on the witness is refused once its snapshot has passed the witness's mark" },
	{ 562, "a VM starts before its pending UEFI variables exist" },
	{ 563, "the power-off task of a removed node never ends" },
	{ 564, "a volume's growth task waits for a node that has lost its paths" },
	{ 565, "a node without a majority stops its VMs because a new volume has no mark yet" },
	{ 566, "a VM gets the level-8 lease slot of a VM that a fenced node still runs" },
	{ 567, "a level-2 cluster sets a field that its snapshots lack" },
	{ 568, "at level 2, a fence is accepted while the node's registration may still arrive" },
	{ 600, "a node redirects its I/O before its lost paths are fenced" },
	{ 601, "a redirected node resumes direct I/O with a key that the log does not know" },
	{ 602, "a redirected node stays the volume's owner" },
	{ 603, "VMs stay on a node without a path to their LUN" },
	{ 604, "maintenance begins while VMs use the volume" },
	{ 605, "a volume is mounted after maintenance while a repair still runs" },
	{ 606, "a merge that failed, as on a full volume, counts as done" },
	{ 571, "a volume waits forever for a new owner that cannot attach the volume" },
	{ 570, "a cancelled growth records the requested size" },
	{ 569, "a node is fenced for unregistering from a volume whose forced removal has lost its owner" },
	{ 560, "a VM gets a lease slot that another VM has" },
	{ 122, "a deleted VM's place is forgotten, and with it who may have left a lease there" },
	{ 40, "hard anti-affinity is taken for soft" },
	{ 41, "the failover limit is ignored" },
	{ 43, "possible owners are ignored" },
	{ 51, "quarantine is ignored" },
	{ 52, "a disarmed cluster fences" },
	{ 53, "a plan is made for other nodes than there are" },
	{ 54, "a reset that the boot before was asked for is done in the next" },
	{ 55, "a csvd that died together with its clusterd is taken for the one before" },
	{ 62, "a csvd that is attached again registers the key that was taken" },
	{ 250, "a VM that moves counts what it boots with, not what it has" },
	{ 251, "a guest is given memory that its node does not have" },
	{ 252, "a word about a guest's memory that comes late counts" },
	{ 253, "memory is given away that restarts need" },
	{ 254, "a snapshot is read over what was there before" },
	{ 170, "a volume is removed while VMs have disks there" },
	{ 210, "a disk counts as grown when nobody knows whether it is" },
	{ 230, "the machine of a VM that runs can be changed" },
	{ 500, "a pause or resume counts as done without the vmm's confirmation" },
	{ 501, "the disks of a saved VM can be changed" },
	{ 502, "a paused VM migrates live" },
	{ 540, "a paused VM runs after its migration" },
	{ 541, "a task that a later command replaces never ends" },
	{ 542, "the deadline of a stop passes without a power-off" },
	{ 503, "a reboot does not wait for the old vmm to exit" },
	{ 504, "a saved VM forgets the CPU features of its guest" },
	{ 530, "pending settings are applied while the guest runs" },
	{ 531, "a command does not wake an idle VM" },
	{ 231, "a disk comes to a VM that runs only in the configuration" },
	{ 232, "a disk of one VM can be added to another" },
	{ 261, "a VM moves while its guest is being given a disk" },
	{ 262, "a VM counts as having a network that its guest did not take" },
	{ 233, "a VM starts while its disks are copied" },
	{ 1600, "a running VM's disks are cloned before its vmm has switched to the new overlay" },
	{ 1601, "the temporary checkpoint of a clone is merged before the copy has ended" },
	{ 1602, "a clone goes on although its temporary checkpoint has failed" },
	{ 1603, "the clone of a running VM includes the active overlay" },
	{ 260, "of a VM that moves, the side that it leaves is told its disks' limits" },
	{ 270, "a guest goes on writing to the checkpoint that was taken" },
	{ 271, "a layer is merged into one that another stands on, too" },
	{ 272, "after a merge the file with everything in it is deleted" },
	{ 273, "an unknown outcome of a merge counts as done" },
	{ 274, "a VM starts while its files are merged" },
	{ 265, "a disk is in its new place before its copy is whole" },
	{ 266, "the new file of a disk that has moved is deleted instead of the old one" },
	{ 267, "a VM starts while a disk of it is moved" },
	{ 268, "an unknown outcome of copying a running VM's disk counts as done" },
	{ 269, "the old file of a disk is deleted before its VM goes on with the new one" },
	{ 211, "a guest that moves is not told that its disk has grown" },
	{ 171, "a volume's LUN is cleared while a node that cannot be asked has it" },
	{ 255, "a volume's LUN is cleared while a node that was fenced may wake" },
	{ 256, "the last node that lets go of a volume ends its reservation, though a fenced node may wake" },
	{ 257, "a volume is removed by force while its LUN is being cleared" },
	{ 301, "a VM leaves for another cluster though it was restarted after it was copied" },
	{ 302, "a VM that has left for another cluster can be started" },
	{ 291, "a VM whose vmm is being replaced needs no hold" },
	{ 292, "an unknown outcome of replacing a vmm counts as failure" },
	{ 293, "a vmm is replaced while its guest is being given a disk" },
	{ 294, "a proof on one LUN frees the VMs of the others, too" },
	{ 295, "VMs that a proof on their own LUN frees are not held" },
	{ 298, "a checkpoint's memory is used by more than one start" },
	{ 700, "a cancelled merge ends before its vmm has answered" },
	{ 701, "a cancelled merge begins again with the next vmm" },
	{ 702, "a merge loses its rate limit with its vmm" },
	{ 1710, "a vmm merges disk by disk at level 11, so a cancellation blocks other changes" },
	{ 1711, "the first disk that an older vmm has merged counts for all disks" },
	{ 1712, "a merge of all disks counts only for the first, and can still be cancelled" },
	{ 1713, "the survivors of a node's loss renew their leases only with the next regular beat" },
	{ 1714, "a claim of qnetd's vote outlasts the stall that caused it" },
	{ 1715, "the leader claims qnetd's vote before the other node could answer a beat" },
	{ 1716, "the leader claims qnetd's vote before it can know that it has lost its storage" },
	{ 299, "what one vmm has merged counts for the next one" },
	{ 300, "a vmm's merge counts while the VM moves" },
	{ 441, "a failed checkpoint deletes a file that it did not create" },
	{ 440, "a failed switch is rolled back although another vmm has the new layer" },
	{ 249, "a node is attached to a volume while its owner writes a new size" },
	{ 174, "a node that removes its key to let go of a volume takes that for its fence" },
	{ 65, "the keys of a node that was confirmed dead stay on the LUNs" },
	{ 400, "after a storage outage, nodes that reconnect later than the first are evicted at once" },
	{ 401, "the grace period counts from the start of a storage outage" },
	{ 402, "VMs are powered off in a storage outage although no limit is set" },
	{ 403, "a VM that is powered off in a storage outage restarts before its vmm has exited" },
	{ 404, "a drain waits indefinitely for a storage outage to end" },
	{ 63, "a node that lost its paths keeps what it holds" },
	{ 61, "a vmm asks only the clock that stands still with its machine" },
	{ 72, "what the whole site lost counts towards each node's quarantine" },
	{ 73, "no loss of a node that flaps counts" },
	{ 74, "a node's confirmed death is taken for that of a later incarnation" },
	{ 70, "an unknown outcome of removing a node's key counts as done" },
	{ 76, "an unknown outcome of a node's change of keys counts as done" },
	{ 77, "a change of keys goes on without a node that is away" },
	{ 78, "of a node that is taken out only the last key is removed" },
	{ 71, "a node that is only lost may be taken out" },
	{ 79, "a start is done again while the end of its process is on the way to the log" },
	{ 80, "a start is done again though the log has the end of its process" },
	{ 81, "an end counts while the same start is under way once more" },
	{ 83, "two of five nodes without a majority count as an outage of the whole site" },
	{ 82, "a key that was never confirmed is not looked for again once a fence took it" },
	{ 110, "the witness votes for a log that is older than it knows" },
	{ 111, "the witness's acknowledgement counts before its answer is there" },
	{ 113, "an old witness that was put back votes all the same" },
	{ 116, "a witness that did not answer has done what it was asked" },
	{ 118, "a node's own mark makes an old copy of the witness look new" },
	{ 119, "a node that was away goes on without asking the witness whether a quorum was forced" },
	{ 101, "a late answer to a power off counts for the node's next incarnation" },
	{ 102, "a fence device that never said on can prove that a node is off" },
	{ 103, "a node that is back is powered off all the same" },
	{ 104, "the keys of a node that was powered off stay on the LUNs" },
	{ 105, "a power off ends the hold for another node's VMs, too" },
	{ 107, "a disarmed cluster powers off" },
	{ 117, "after a forced quorum numbers are given out that the lost changes may have" },
	{ 90, "one survivor's answer shortens the hold, whatever the others answered" },
	{ 91, "the age of the last answer is rounded up" },
	{ 92, "a node that stood still registers a key however long ago it was heard" },
	{ 93, "a vmm is taken to stop at once when its lease ends" },
	{ 94, "what renewed a node's lease while the cluster was disarmed is forgotten when it is armed" },
	{ 95, "a clusterd that was restarted has answered nobody before" },
	{ 97, "a shorter takeover-ms counts for a node that has not heard of it" },
	{ 98, "a node that believes that the cluster is disarmed is held by beats alone" },
	{ 99, "a node that is cut off outlives its lease by freeze-kill-ms" },
	{ 86, "a change of members that was withdrawn is proposed again" },
	{ 87, "nodes that are being taken out have no part in each other's removal" },
	{ 130, "a node that leaves goes before its vote is withdrawn" },
	{ 131, "a node that leaves ends its VMs instead of moving them" },
	{ 132, "a node that leaves goes before it has said that it has stopped everything" },
	{ 133, "a snapshot has the cluster's first name" },
	{ 134, "all links of a node change at once" },
	{ 135, "a node that has left, and is still in the list, can be resumed" },
	{ 136, "a node leaves while no other one is up" },
	{ 139, "a node that may be gone already gets its vote back" },
	{ 143, "a LUN that nobody has attached counts as fenced once its node is off" },
	{ 144, "a witness gets a vote before it has been told anything" },
	{ 152, "who has read the witness's copy of the log counts as having all of it" },
	{ 150, "a node says that its VMs have ended, and ends them later" },
	{ 151, "a node's fence counts as its word that its VMs have ended" },
	{ 140, "who fences a node does not look for its mark" },
	{ 141, "a node goes on by its keys before all of its LUNs are marked" },
	{ 163, "a node that has the log from the witness takes the opening of an older epoch for a new one" },
	{ 164, "a change of votes that one epoch has not decided is asked again in the next" },
	{ 165, "a node that is joined anew believes its old disk that it has left" },
	{ 160, "a VM that Pacemaker manages is started again by the cluster" },
	{ 162, "a drain moves a VM that Pacemaker manages" },
	{ 180, "a proof of its storage counts as the end of a node's services" },
	{ 181, "a lost node's services are taken to stop as fast as its VMs" },
	{ 182, "an unknown outcome of a service's start counts as failure" },
	{ 183, "an unknown outcome of a service's stop counts as done" },
	{ 184, "a guard whose agent does not stop the service leaves it at that" },
	{ 185, "a service's start that comes late ignores the stop that came before" },
	{ 186, "a node that is emptied keeps the services whose agents hang" },
	{ 190, "a volume grows though a node sees less of its LUN" },
	{ 187, "a node says that it has ended its VMs while a service is active there" },
	{ 214, "VMs are not brought home to a node that has just come back, for want of its volumes" },
	{ 213, "a resource that changes starts again before it has stopped" },
	{ 200, "a VM that Pacemaker manages is moved to balance the nodes" },
	{ 201, "VMs are moved to balance the nodes whatever else goes on" },
	{ 240, "a VM starts again after its guest panicked, though it is to stay down then" },
	{ 36, "a failed take-over of a volume is not released before the next" },
	{ 220, "a guest moves to a node whose processor lacks what it was given" },
	{ 280, "a node claims qnetd's vote by a session that it has opened since" },
	{ 281, "who has owned one witness of qnetd's owns the next" },
	{ 282, "a claim that qnetd has refused, or not answered, counts" },
	{ 283, "sanlock's DEAD counts for a node that had no watchdog" },
	{ 284, "a missing key counts where the node had a watchdog, before sanlock says DEAD" },
	{ 460, "a forced quorum stays armed after its command has timed out" },
	{ 461, "a forced quorum stays armed when the missing nodes return" },
	{ 462, "the only voter does not write its witness slot" },
	{ 463, "a quorum is forced although a missing node writes its disk heartbeat" },
	{ 464, "a node without storage does not yield the witness" },
	{ 465, "a node without storage makes an ordinary claim at qnetd" },
	{ 286, "the witness has answered a lost node only when the node that has it now had its beat" },
	{ 750, "a node's own reset counts as the end of its unanswered writes" },
	{ 751, "after a node's own reset, its absent key saves the LUN reset" },
	{ 752, "a node that rejoins without its LUN is a member for the next owner" },
	{ 753, "a late member-gone evicts the node's next incarnation" },
	{ 1150, "a redirected node whose csvd exits attaches again under its running VMs" },
	{ 1151, "a redirected node whose csvd exits counts as reaching the LUN" },
	{ 1154, "a rebooted node is a member for the next owner before it has met an owner" },
	{ 1155, "a node that has rebooted once is never again a member for a new owner" },
	{ 1156, "a node that lost its LUN together with the majority gets no grace period" },
	{ 1157, "a clusterd that has restarted during an outage requests no grace period" },
	{ 720, "a node is suspected for the silence of its network alone" },
	{ 721, "a node is suspected although the observer's own LUN stalls" },
	{ 722, "a node is suspected although its BMC answers" },
	{ 703, "a bystander that the hurried ring drops is evicted" },
	{ 704, "a bystander that the hurried ring drops marks its LUNs or kills its VMs" },
	{ 705, "the short lease counts from the answer to a pulse" },
	{ 706, "the short lease counts from the completion of a write" },
	{ 707, "a write renews the short lease without READ KEYS" },
	{ 708, "the counters are not read again after the fence" },
	{ 709, "the counters are read on one LUN only" },
	{ 710, "a node answers pulses after it has reported" },
	{ 711, "a restarted clusterd gives pulsed its terms before it has caught up" },
	{ 712, "the short delay applies before the node has confirmed the short lease" },
	{ 713, "the short delay applies after the short lease was suspended" },
	{ 714, "the expiry of the short lease kills VMs" },
	{ 715, "the short lease extends the long one" },
	{ 716, "one report is enough for the short delay" },
	{ 717, "the short delay applies to a vmm of an older release" },
	{ 718, "corosync is hurried although a survivor's corosync stalls" },
	{ 719, "a node kills its VMs in a transient ring, although a majority answers its pulses" },
	{ 287, "a VM's disks are copied, or a checkpoint is finished, while a fenced node may still run it" },
	{ 852, "a standby replays its journal and takes over before the fence" },
	{ 854, "a discarded standby takes over" },
	{ 861, "a standby takes over before it has a checkpoint" },
	{ 862, "a standby takes over before the takeover delay has ended" },
	{ 863, "a standby outlives an operation that changes the VM" },
	{ 864, "the primary is released while the log keeps its standby" },
	{ 1100, "a standby is placed on a node whose loss would end the quorum" },
	{ 1101, "a standby is kept when another node's loss has made its node necessary for the quorum" },
	{ 1170, "frozen VMs thaw by the keys before the no-quorum markers are written" },
	{ 1171, "a check of the keys counts from its reply" },
	{ 1172, "the key on one LUN thaws the VMs" },
	{ 1173, "corosync's quorum thaws the VMs before the log is read" },
	{ 1174, "a frozen node confirms the end of its VMs, and thaws them by its keys" },
	{ 1175, "an evicted node rejoins with the I/O that its frozen VMs had queued" },
	{ 1176, "a node kills its frozen VMs at a deadline" },
	{ 1177, "a node whose corosync restarts is evicted" },
	{ 1178, "the first majority after an outage evicts the other nodes" },
	{ 1179, "the keys do not renew the lease while corosync hangs" },
	{ 1180, "a node that reports the restart of its corosync gets only takeover-ms" },
	{ 1181, "a fencing node that cannot be redirected is evicted for the stall of its LUN reset" },
	{ 1182, "a power-off ends the time that a fencing node gets for its LUN reset" },
	{ 1183, "an isolated node that was awaited beyond its VMs' patience is evicted as it returns" },
	{ 1184, "a node whose corosync has just restarted does not await a node that left meanwhile" },
	{ 1185, "a node that is cut off during a change of corosync's key gets only takeover-ms" },
	{ 1186, "a new node gets its vote before its disk has the log" },
	{ 1187, "only a clusterd that has had a majority before asks for the LUN's grace period" },
	{ 1188, "a saved VM that cannot be restored keeps its last node in the cluster" },
	{ 1189, "the order to power a node off outlives the node's removal" },
	{ 1190, "the end of a merge starts no standby before the next entry" },
	{ 1191, "a fence leaves the keys of the victim's earlier incarnations" },
	{ 1192, "a standby stays in the way of its anti-affinity mate if it also takes the memory" },
	{ 1193, "the blank overlay of a checkpoint in progress counts as formatted" },
	{ 1194, "a query that overtakes a restore discards the saved state" },
	{ 1195, "a failover waits for the VM's CPU reservation" },
};

/* What seeds meet less than once in a few hundred runs has a scenario that names it. */
static bool caught_by_file(int number, char **files, int count, double start)
{
	char error[256];
	int i;

	for (i = 0; i < count; i++) {
		if (plan_read(&sim.plan, files[i], error, sizeof(error)) || sim.plan.mutant != number)
			continue;
		if (!sim_scenario_catches(files[i]))
			continue;
		printf("mutant %2d caught by %s (%.1f s): %s\n", number, files[i],
		       sim_clock_s() - start, sim.why);
		return true;
	}
	return false;
}

static bool caught(int number, uint64_t seeds, char **files, int count)
{
	double start = sim_clock_s();
	uint64_t seed;

	/* A scenario answers in milliseconds, seeds may need minutes. */
	if (caught_by_file(number, files, count, start))
		return true;
	for (seed = 1; seed <= seeds; seed++)
		if (!sim_run_seed(seed)) {
			printf("mutant %2d caught by seed %llu (%.1f s): %s\n", number,
			       (unsigned long long)seed, sim_clock_s() - start, sim.why);
			return true;
		}
	printf("mutant %2d NOT caught by %llu seeds (%.1f s)\n", number, (unsigned long long)seeds,
	       sim_clock_s() - start);
	return false;
}

int sim_mutants_run(int only, uint64_t seeds, char **files, int count)
{
	unsigned i, hits = 0, all = 0;

	for (i = 0; i < CL_ARRAY_LEN(mutants); i++) {
		for (unsigned k = 0; k < i; k++)
			if (mutants[k].number == mutants[i].number) {
				printf("two planted bugs have the number %d\n", mutants[i].number);
				return 1;
			}
		if (only && mutants[i].number != only)
			continue;
		all++;
		core_mutant = mutants[i].number;
		printf("mutant %2d: %s\n", mutants[i].number, mutants[i].what);
		hits += caught(mutants[i].number, seeds, files, count);
		fflush(stdout);
	}
	core_mutant = 0;
	printf("caught %u of %u\n", hits, all);
	return hits == all && all ? 0 : 1;
}

bool sim_mutant_set(int number)
{
	core_mutant = number;
	return number != 0;
}

int sim_mutant_now(void)
{
	return core_mutant;
}
#else
bool sim_mutant_set(int number)
{
	(void)number;
	return false;
}

int sim_mutant_now(void)
{
	return 0;
}

int sim_mutants_run(int only, uint64_t seeds, char **files, int count)
{
	(void)only;
	(void)seeds;
	(void)files;
	(void)count;
	fprintf(stderr, "sim: this is the shipped code: it has no planted bugs (simulator-mutants has)\n");
	return 2;
}
#endif
