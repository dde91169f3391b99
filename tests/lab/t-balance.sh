#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 namespaces
# lab-long: 5 minutes
# A node was drained and is back, empty: `cluster balance` gives it its share of the VMs, and so does the cluster by itself where
# that is switched on. Then all is even, and nothing moves to and fro. It is about memory.
# A guest that writes faster than the link stays on its node.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

cluster_with_volume n1 n2 n3

# Their processors seem idle, whatever an emulated node and the machine below have to do
for node in n1 n2 n3; do on $node sh -c 'cat /proc/stat > /run/idle && mount --bind /run/idle /proc/stat' || fail "/proc/stat of $node"; done
trap 'for node in n1 n2 n3; do on $node umount /proc/stat; done 2> /dev/null; rm -rf "$W"' EXIT

counts() { ctl n1 vm list --json | jq -r '[.vms[] | select(.state == "running") | .node] | group_by(.) | map("\(.[0])=\(length)") | join(" ")'; }
even() { [ "$(counts)" = "n1=2 n2=2 n3=2" ]; }
moves() { ctl n1 events --json | jq '[.events[] | select(.object == "vm" and .reason == "BALANCE")] | length'; }
emptied() { # n1 was drained and is back
	ctl n2 node pause n1 --drain --timeout 900 || fail "drain"
	ctl n2 node resume n1 --timeout 900 || fail "resume"
	is "n2=3 n3=3" "$(counts)" "n1 is back, and its VMs are elsewhere"
}

# Two of them are half of a node, three are 75 per cent
size=$(ctl n1 node list --json | jq '[.nodes[].memory_mib] | min / 4 | floor')
ctl n1 cluster set --balance-threshold 40 --balance-hold-s 30 --balance-rest-s 60 || fail "cluster set"
for vm in a b c d e f; do
	ctl n1 vm create $vm --kernel $H/vmlinuz --initrd $H/initrd --memory "${size}M" --append "console=ttyS0 quiet hf.idle=1" || fail "vm create $vm"
	ctl n1 vm start $vm || fail "vm start $vm"
done
wait_for 300 "two run on each node" even

say "by hand"
emptied
ctl n1 cluster balance --plan | tee "$W/plan" || fail "plan"
is "n2=3 n3=3" "$(counts)" "a plan moves nothing"
before=$(moves)
ctl n1 cluster balance --timeout 900 | tee "$W/done" || fail "cluster balance"
is "n1=2 n2=2 n3=2" "$(counts)" "all is even"
is $((before + 2)) "$(moves)" "two moves were enough"
ctl n1 cluster balance --timeout 900 || fail "cluster balance, a second time"
is $((before + 2)) "$(moves)" "there is nothing more to move"

say "by itself"
emptied
before=$(moves)
ctl n1 cluster set --balance 1 || fail "cluster set --balance 1"
wait_for 600 "all is even again" even
# What must not happen has no sign: twice as long as it takes until the next one would begin
sleep 120
is "n1=2 n2=2 n3=2" "$(counts)" "it stays so"
is $((before + 2)) "$(moves)" "two moves were enough"
ctl n1 status | grep '^balancing: .*4 VMs were moved' || fail "status: $(ctl n1 status | grep balancing)"

say "a migration that cannot converge ends after a few passes"
ctl n1 cluster set --balance 0 --migration-mbps 1 || fail "cluster set"
for vm in a b c d e f; do ctl n1 vm stop $vm --force || fail "vm stop $vm"; done
for vm in g h i; do
	ctl n1 vm create $vm --kernel $H/vmlinuz --initrd $H/initrd --memory "${size}M" --disk vol1/$vm.img,size=16M \
		--append "console=ttyS0 quiet hf.interval_ms=1" && ctl n1 vm start $vm --to n2 || fail "VM $vm"
	wait_for 300 "$vm writes" serial_said n2 $vm "stamper: boot"
done
refused "does not converge: after [0-9] passes" n1 cluster balance --timeout 900
is "n2=3" "$(counts)" "the VMs stay on their node"
