/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a drill can find: CORE_FINDING(ID, result, cause, remedy).  Append only.  A finding with the
 * result PASS is a remark.  These texts name nothing of a site, so a shared report keeps them.
 */
#ifndef CORE_FINDING
#define CORE_FINDING(...)
#endif
/* clang-format off */
CORE_FINDING(NONE, PASS, "", "")
CORE_FINDING(OLDER_PROCESSOR, PASS, "The destination has an older host CPU",
	"VMs with --cpu host, or that started before the node joined, cannot migrate live to it. "
	"Keep the default --cpu cluster, and restart those VMs once")
CORE_FINDING(SLOW_RESTART, PASS, "The restart took much longer than predicted",
	"See where the time went in `clusterctl events`, and compare with `clusterctl timing`")
CORE_FINDING(NO_LOAD, PASS, "The guests had frozen before the fence, so no write was under way",
	"The array refuses the node, but its abort of commands is untested. Repeat the step")
CORE_FINDING(SOFTWARE_WATCHDOG, PASS, "The watchdog is softdog, which hangs with its kernel",
	"Load a hardware driver such as ipmi_watchdog")
CORE_FINDING(REFUSED, NOT_TESTED, "The step could have harmed something other than the drill",
	"Run the step before production, or in a maintenance window with all VMs stopped")
CORE_FINDING(CANCELLED, NOT_TESTED, "The drill was cancelled", "Run the step again")
CORE_FINDING(NOT_READY, NOT_TESTED, "The cluster was not ready for the step",
	"Correct what `clusterctl status` and `clusterctl validate` report, and run the step again")
CORE_FINDING(SKIPPED, NOT_TESTED, "The operator did not carry the step out", "Run the step again")
CORE_FINDING(NOTHING_SEEN, NOT_TESTED, "No node saw a link, a path or a write being disturbed",
	"Run the step again, and confirm it only after you have carried it out")
CORE_FINDING(NO_NETWORK, NOT_TESTED, "No network was given", "Add --network")
CORE_FINDING(NO_PEER, NOT_TESTED, "The step needs two nodes", "Add a node")
CORE_FINDING(NO_TARGET, NOT_TESTED, "There is no backup target that the drill can use",
	"Add a repository or a directory with `backup-target add`. "
	"A target with an object lock keeps the drill's backup, so it is used only with --target")
CORE_FINDING(NO_LUN, NOT_TESTED, "No volume is on a LUN",
	"The steps power and watchdog test the failover of volumes on NFS and SMB")
CORE_FINDING(ONE_PATH, NOT_TESTED, "A LUN has no second path", "Connect a second path")
CORE_FINDING(NO_FENCE_DEVICE, NOT_TESTED, "The node has no fence device that has answered",
	"Add one with `fence device add`, or leave the step out")
CORE_FINDING(NO_WATCHDOG, NOT_TESTED, "The node has no running watchdog",
	"Install sanlock and load a watchdog driver, or leave the step out")
CORE_FINDING(PACEMAKER, NOT_TESTED, "Pacemaker runs, and would react to the step",
	"Stop Pacemaker on all nodes for the drill")
CORE_FINDING(CHECKER_BLIND, FAIL, "The checker missed a planted fault, so no result can be trusted",
	"Report this as a defect of Holdfast, with the archive of `clusterctl report`")
CORE_FINDING(NO_GUEST, FAIL, "A guest could not be started, or does not write",
	"Run `clusterctl validate`, and check the node's /dev/kvm and its free memory")
CORE_FINDING(TWO_WRITERS, FAIL, "A disk had two writers",
	"Do not run VMs on this storage. Send the archive of `clusterctl report` to the project")
CORE_FINDING(LATE_WRITE, FAIL,
	"The array carried out a write of the evicted node after PREEMPT AND ABORT and the LUN reset",
	"Do not run VMs on this array. Ask its vendor for firmware that aborts a preempted "
	"initiator's commands")
CORE_FINDING(VICTIM_ACCEPTED, FAIL, "The array serves a node whose PR key was removed",
	"Do not run VMs on this array until it enforces SCSI-3 persistent reservations on every port")
CORE_FINDING(WRITES_LOST, FAIL, "The storage lost writes that it had confirmed as flushed",
	"Turn on the array's cache mirroring and battery backup, or turn its write cache off. "
	"On ZFS, do not use sync=disabled")
CORE_FINDING(KEYS_FORGOTTEN, FAIL, "The array forgot its PR keys, which restarts all VMs",
	"Ask the vendor for firmware that keeps persistent reservations (APTPL) across resets and "
	"controller failovers")
CORE_FINDING(DATA_CHANGED, FAIL, "A guest read other data than it had written",
	"Do not run VMs on this storage. Check the array's log, the adapters and the cables")
CORE_FINDING(MEMORY_CHANGED, FAIL, "A guest's memory or clock changed by itself",
	"Test the node's memory, and send the archive of `clusterctl report` to the project")
CORE_FINDING(IO_ERROR, FAIL, "A guest got a disk error",
	"See `clusterctl events`, the node's kernel log and the array's log")
CORE_FINDING(UNREADABLE, FAIL, "A guest's disk could not be read for the check",
	"See `clusterctl why volume`")
CORE_FINDING(LONG_STALL, FAIL, "A write took over 60 s, which is the disk timeout of Windows",
	"Check the array's TAS setting and its failover time with `clusterctl validate --scratch`")
CORE_FINDING(NODE_LOST, FAIL, "A node that should have stayed was evicted or has rebooted",
	"See `clusterctl why node`. Give the cluster network and the storage a second link each")
CORE_FINDING(GUEST_RESTARTED, FAIL, "A guest that should have continued was restarted",
	"See `clusterctl events`")
CORE_FINDING(NO_RECOVERY, FAIL, "The cluster did not recover by itself",
	"See `clusterctl status` and `clusterctl why`")
CORE_FINDING(NO_RETURN, FAIL, "The node did not come back by itself",
	"Check on its console that it boots without a prompt, and that clusterd is enabled")
CORE_FINDING(NO_ANSWER, FAIL, "Guests on different nodes do not reach each other",
	"Add the VLAN to the trunk of that node's switch ports and of the links between the "
	"switches, and allow several MAC addresses on each port")
CORE_FINDING(MIGRATION_FAILED, FAIL, "The live migration failed",
	"Check the migration network and its firewall with `clusterctl validate`. "
	"VMs cannot migrate live between host CPUs of different vendors")
CORE_FINDING(BACKUP_FAILED, FAIL, "The backup or its restore failed",
	"Check that every node can write to the target")
CORE_FINDING(BACKUP_DIFFERS, FAIL, "The restored disk lacks data that the backup should have",
	"Do not rely on this target. Run `backup-target verify`, and check the target's storage")
CORE_FINDING(DAEMON_FAILED, FAIL, "The daemon could not be restarted", "See the node's journal")
CORE_FINDING(NO_PATH_FAILOVER, FAIL, "The guests did not continue on another path",
	"See what `clusterctl validate` says about the LUN's path failover")
CORE_FINDING(PATH_NOT_BACK, FAIL, "The path was not used again after its return",
	"See `clusterctl lun list --paths`")
CORE_FINDING(NOT_FENCED, FAIL, "The hung node kept its PR key", "See `clusterctl why node`")
CORE_FINDING(WRONG_MACHINE, FAIL, "The node's fence device switches another machine",
	"Correct the BMC's address or the plug: remove the fence device and add it again")
CORE_FINDING(POWER_FAILED, FAIL, "The fence device could not switch the power",
	"Give the BMC's account the right to control the power, and check `fence device test`")
CORE_FINDING(WATCHDOG_DEAD, FAIL, "The watchdog did not reset the node",
	"Enable the watchdog in the BIOS, or load another driver. sanlock relies on that reset")
CORE_FINDING(WATCHDOG_LATE, FAIL, "The watchdog reset the node later than its timeout",
	"Load another driver, such as ipmi_watchdog in place of iTCO_wdt. sanlock relies on the timeout")
/* clang-format on */
