#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 record
# lab-long: 20 minutes on emulated processors, where one call of a fence agent takes one; tests/cluster/power.py takes two for all
# A node that dies is proven dead by its BMC or by its LUNs, whichever can: with both, without the LUNs, without the BMC,
# and when an operator says so. Its VM runs once more elsewhere, each time.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
# shellcheck source=bmc.sh
. "$LAB_DIR/bmc.sh"

bmc_need
cluster_with_volume n1 n2 n3
# On an emulated processor an agent takes a minute, and the first time, before it is compiled, two.
warm=()
for node in n1 n2 n3; do
	on $node sh -c 'fence_ipmilan -o metadata > /dev/null 2>&1' &
	warm+=($!)
done
for node in n1 n2; do bmc_start $node "$W"; done
wait "${warm[@]}"
for node in n1 n2; do bmc_device $node "$W"; done
# n3 is never lost here: it sees each node off
wait_for 1200 "each BMC has answered, n3 as well" bmc_known n3
ctl n3 fence device list
on n3 sh -c 'grep -q s3cret /var/lib/holdfast/state.db*'
is 1 $? "the password is neither in the log's database nor in its write-ahead log"
is 600 "$(on n3 stat -c %a /var/lib/holdfast/fence/bmc-n1.secret)" "n3 has fetched the secret of n1's BMC, for root alone"

ctl n1 vm create a --kernel $H/vmlinuz --initrd $H/initrd --memory 128M --disk vol1/a.img,size=16M --possible n1,n2 \
	--append "console=ttyS0 hf.ram_mib=8 hf.tell_every=20 hf.interval_ms=20" || fail "vm create"
ctl n1 vm start a --to n1 || fail "vm start"

starts() { ctl n3 events --json | jq '[.events[] | select(.object == "vm" and .name == "a" and .old == "starting" and .new == "running")] | length'; }
proof() { ctl n3 node list --json | jq -r --arg n "$1" '.nodes[] | select(.name == $n) | .proof'; }
proven_by() { [ "$(proof "$1")" = "$2" ]; }
machine() { lab status --json | jq -r --arg n "$1" '.machines[] | select(.name == $n) | .state'; }

begin() { before=$(starts) began=$SECONDS; say "$1"; }
moved() {  # moved FROM TO
	wait_for 300 "the VM runs on $2" vm_is a "running $2" n3
	say "     $((SECONDS - began)) s since the fault; proof: $(proof "$1")"
	is $((before + 1)) "$(starts)" "it was started once"
	ctl n3 why node "$1" | grep -e 'power' -e 'fenced' | head -n 6
}
back() {
	[ "$(machine "$1")" = running ] || lab power-on "$1" || fail "power-on"
	wait_for 300 "$1 is up" is_state n3 "$1" up
}

begin "power cut, the BMC answers"
lab power-off n1 || fail "power-off"
moved n1 n2
back n1

begin "power cut, and no LUN answers those who are left"
lab power-off n2 || fail "power-off"
for node in n1 n3; do lab link $node storage down || fail "link"; done
wait_for 600 "the BMC alone proves it" proven_by n2 power-off
for node in n1 n3; do lab link $node storage up || fail "link"; done
moved n2 n1
back n2

begin "power cut, and the BMC has no power either"
bmc_stop n1 "$W"
lab power-off n1 || fail "power-off"
moved n1 n2
is preempt-and-abort "$(proof n1)" "its LUNs prove it"
bmc_start n1 "$W"
back n1

begin "an operator has it fenced"
ctl n3 node fence n2 --plan || fail "node fence --plan"
is running "$(machine n2)" "the plan changes nothing"
ctl n3 node fence n2 --timeout 900 || fail "node fence"
is off "$(machine n2)" "its machine is off"
moved n2 n1
