#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 record cluster tiny
# lab-long: 9 minutes
# Faults below a VM that writes: each daemon killed, and stopped beyond the VM's lease; a network that works in one direction; a
# key that a stranger removes; a target that restarts and has forgotten all keys. After each the cluster is whole and the VM writes,
# without an operator. The SAN's record says whether it ever had two writers.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.66

cluster_with_volume n1 n2 n3
ctl n1 cluster set --quarantine-losses 0 --silent-ms 30000 || fail "cluster set"
stamper_create f $GUEST --isolation 0 --failover-limit 20
ctl n1 vm start f || fail "vm start"
DEVICE=$(lab status --json | jq -r '.luns[0].device')

boot() { guest_says $GUEST stamp | cut -d' ' -f4; }
whole_at() {
	ctl "$1" status --json 2> /dev/null | jq -e 'all(.nodes[]; .state == "up") and .vms[0].state == "running" and
		.volumes[0].state == "active" and (.volumes[0].attached | length) == 3' > /dev/null
}
# A node that was cut off still shows the state of before.
whole() { whole_at n1 && whole_at n2 && whole_at n3 && guest_writes $GUEST; }
recovered() {  # then $at runs the VM, and $other does not
	wait_for 400 "the cluster is whole and the VM writes" whole
	at=$(vm_place f n1) booted=$(boot) other=n1
	[ "$at" != n1 ] || other=n2
}
signal() {  # signal NAME DAEMON: on the VM's node
	local pid="cat /run/holdfast/$2.pid"
	case $2 in
	corosync) pid="cat /run/corosync.pid" ;;
	csvd) pid="pidof csvd" ;; # it has no file, and the virtual node has no other
	vmm) pid="cat /run/holdfast/vm/f/vmm.pid" ;;
	esac
	on "$at" sh -c "kill -$1 \$($pid)"
}
booted_anew() { local now; now=$(boot); [ -n "$now" ] && [ "$now" != "$booted" ]; }
recovered

for daemon in clusterd csvd corosync vmm; do
	say "$daemon is killed"
	before=$booted
	signal KILL $daemon || fail "no $daemon on $at"
	[ $daemon != vmm ] || wait_for 400 "the VM boots anew" booted_anew
	wait_for 120 "$at answers" ctl "$at" cluster set --retry-ms 2000
	recovered
	case $daemon in clusterd) is "$before" "$booted" "the guest has run on" ;; esac
done

for daemon in clusterd corosync csvd vmm; do
	say "$daemon stands still"
	signal STOP $daemon || fail "no $daemon on $at"
	case $daemon in
	clusterd | corosync) wait_for 400 "the VM boots elsewhere" booted_anew ;;
	*) sleep 25 ;; # the fault's length: more than a lease
	esac
	signal CONT $daemon
	recovered
done

say "nobody hears the VM's node, but it hears the others"
cluster_cut "$at" "n1 n2 n3"
wait_for 400 "the VM boots elsewhere" booted_anew
cluster_heal
recovered

say "a stranger removes the key of the VM's node"
remove=$(key_remover "$at" "$other")
$remove || fail "sg_persist"
wait_for 400 "the VM boots anew" booted_anew
recovered

say "the target restarts, and has forgotten its keys"
on san sh -c 'rm /var/target/pr/aptpl_* && sync' || fail "the target had kept no keys"
lab power-off san && lab power-on san || fail "power"
wait_for 400 "the VM boots anew" booted_anew
recovered
is 3 "$(sg_persist_on n1 --in --read-keys "$DEVICE" | grep -c '^ *0x')" "each node has a key again"
sg_persist_on n1 --in --read-reservation "$DEVICE" | grep "Exclusive Access, all registrants" || fail "the LUN is not reserved"
