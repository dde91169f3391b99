#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=2 namespaces
# lab-short: 3 minutes
# lab-parts: production faults=5 bmc=4 array=5 operator=4
# The drill beside a real VM, on sound hardware, and on broken hardware, which it must name. t-drill-servers has what needs virtual nodes.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"
. "$LAB_DIR/bmc.sh"
. "$LAB_DIR/drill.sh"
GUEST=10.77.3.60

cluster_with_volume n1 n2 n3
volume_add() { ctl n1 volume add vol2 --lun "$(ctl n1 lun list --json | jq -r '[.luns[].id] | max')" || fail "volume add"; }
guide() { guide_run drill.md "$1" s/office/vmbr0/; }
has_settled() { on n1 cat /var/lib/holdfast/drill.json | jq -e 'any(.guests[][]; .settled_seq > 0)' > /dev/null; }

part_production() {
	local before
	stamper_create web $GUEST
	ctl n1 vm start web --to n2 || fail "vm start"
	wait_for 60 "the real VM writes" guest_writes $GUEST
	before=$(continuity $GUEST)
	ctl n1 status | grep -q "^drill: never run" || fail "status does not say that no drill has run"

	bad 1 "INVALID:*--disruptive" drill run --steps evict
	bad 1 "INVALID:*'evcit'*evict" drill run --steps evcit
	bad 1 "NOT_FOUND:*nas" drill run --target nas
	bad 1 "INVALID:*64 to 2048" drill run --memory 8M
	bad 1 "WRONG_STATE" drill continue
	bad 1 "WRONG_STATE" drill cancel
	bad 1 "INVALID:*migrate" drill schedule 03:00 --steps power
	bad 1 "INVALID:*HH:MM" drill schedule tomorrow
	is 9 "$(ctl n1 drill --steps all --plan | grep -c "Would be refused: VM web runs on node n2")" "the plan names the VM in each disruptive step"

	on n1 mkdir /shared/repository /shared/images || fail mkdir
	ctl n1 backup-target add nas --location repo:/shared/repository > /dev/null && ctl n1 backup-target add usb --location /shared/images &&
		ctl n1 backup-job create nightly --target nas --vms '*' --schedule manual || fail "backup-target add"
	guide "Run the safe steps"
	guide "Read the results"
	shown
	has_figures migrate 6 downtime_ms bandwidth_mbit writes
	has_figures backup 2 backup_ms restore_ms
	has_figures network 1 writes
	leaves_nothing n1 n2 n3
	lacks drill- "the repository has no backup of a guest" ctl n1 backup-target show nas
	lacks drill- "nor has the directory" on n1 find /shared/images
	ctl n1 status | grep "^drill: last passed 20.*migrate" || fail "status lacks the drill"
	ctl n1 metrics | grep -q 'holdfast_drill_passed_timestamp_seconds{step="migrate"} [1-9]' || fail "no metric"

	say "with consent, the disruptive steps are refused all the same"
	drill_start --disruptive --steps daemons,evict,cold-start
	drill_ends incomplete
	is "n1:REFUSED n2:REFUSED n3:REFUSED" "$(findings evict)" "the evictions"
	is "$before" "$(continuity $GUEST)" "no node was evicted, and the VM has not restarted"

	say "reports"
	guide "Write a report"
	on n1 grep -q 'n1 to n2.*pass' /root/acceptance.html && on n1 grep -q "TEST target" /root/acceptance.html || fail "the page lacks a result or the array"
	on n1 grep -q 'node 1 to node 2.*pass' /root/public.html || fail "the shared page lacks a result"
	lacks '\<n[123]\>\|\<lab\>\|vol1\|vmbr0\|\<nas\>\|\<web\>\|naa\.\|10\.77' "the shared report has no names" on n1 cat /root/public.html /root/public.json
	on n1 sh -c 'clusterctl report --to /root/all.tar.gz && tar -xOf /root/all.tar.gz --wildcards "*drill.txt"' | grep -q "^migrate  *pass" ||
		fail "the support bundle lacks the drill"

	say "changes since the drill"
	volume_add
	ctl n1 status | grep "^drill: .*changed since: LUNs" || fail "status does not mention the new LUN"
	on n3 sh -c 'echo 0002 > /sys/block/sda/device/rev; kill $(pidof clusterd)'
	wait_for 120 "the array's new firmware is noticed" drill_is '.changed == ["luns", "firmware"]'

	say "a scheduled drill, which is cancelled"
	ctl n1 drill schedule "$(on n1 date -d "+65 seconds" +%H:%M)" --steps migrate || fail "drill schedule"
	task=$((task + 1))
	wait_for 150 "the drill has started by itself" drill_is '.state == "running"'
	wait_for 120 "the agent has noted which writes belong to the first result" has_settled
	ctl n2 drill cancel || fail "drill cancel"
	drill_ends cancelled
	leaves_nothing n1 n2 n3
	is "$before" "$(continuity $GUEST)" "the real VM was never disturbed"

	say "stopped VMs and files"
	ctl n1 vm stop web --force || fail "vm stop"
	on n1 sh -c 'mkdir -p /clusterstorage/vol2/iso/old && touch /clusterstorage/vol2/iso/old/setup.iso'
	ctl n1 drill --steps evict --plan | grep -q "volume vol1 has a disk of VM web" || fail "a stopped VM's disk is no obstacle"
	ctl n1 drill --steps evict --plan --idle-volumes vol1 | grep -q "volume vol2 may hold other data" || fail "a file is no obstacle"
	lacks refused "idle volumes are no obstacle" ctl n1 drill --steps evict --plan --idle-volumes vol1,vol2
}

part_faults() {
	volume_add
	say "a node without the VMs' network"
	lab link n3 vm down || fail "lab link"
	drill_start --steps network --network vmbr0
	drill_ends failed
	is ":NO_ANSWER" "$(findings network)" "the finding"
	mentions "node n3" "$(details network)"
	has_event n1 DRILL_FAILED || fail "no event"

	say "sound hardware, and a node that dies while it runs the drill"
	drill_start --disruptive --steps migrate,daemons,paths,evict,power,watchdog --memory 64M
	wait_for 120 "the first migration" drill_is '.steps[] | select(.name == "migrate") | .items != []'
	lab power-off n1 && lab power-on n1 || fail "power cycle"
	drill_ends incomplete 900
	has_figures daemons 9 longest_write_ms writes
	has_figures evict 3 restart_ms predicted_restart_ms longest_write_ms writes
	drill_is '[.steps[] | select(.name == "evict").items[].figures.writes] | min > 3000' || fail "the guests wrote no burst during the evictions"
	is "n1:ONE_PATH n2:ONE_PATH n3:ONE_PATH" "$(findings paths)" "paths are not tested"
	is "n1:NO_FENCE_DEVICE n2:NO_FENCE_DEVICE n3:NO_FENCE_DEVICE" "$(findings power)" "nor is the power"
	is "n1:NO_WATCHDOG n2:NO_WATCHDOG n3:NO_WATCHDOG" "$(findings watchdog)" "nor are watchdogs"
	leaves_nothing n1 n2 n3
}

part_bmc() {
	local node
	bmc_need
	for node in n1 n2 n3; do
		bmc_start $node "$W"
		push $node "$LAB_DIR/node/fence_lab" /usr/sbin/fence_lab || fail push
	done
	# n1 runs the drill while it tests n2, and so powers itself off.
	for node in n1:n2 n2:n1 n3:n3; do
		ctl n1 fence device add "bmc-${node%:*}" --agent fence_lab --node "${node%:*}" --parameter ip="$(bmc_address "${node#*:}")" || fail "fence device add"
	done
	wait_for 300 "the BMCs have answered" bmc_known n1
	drill_start --disruptive --steps power
	drill_ends failed
	is "n1:WRONG_MACHINE n2:WRONG_MACHINE n3:-" "$(findings power)" "the swapped BMCs"
	mentions "node n2 lost its power*node n1 lost its power" "$(details power)"
	leaves_nothing n1 n2 n3
}

first_eviction() {  # first_eviction FINDING
	drill_start --disruptive --steps evict
	wait_for 300 "the first eviction has begun" drill_is '.current.step == "evict"'
	wait_for 300 "n1 is lost" has_event n2 PROOF_PR n1
	ctl n2 drill cancel || fail "drill cancel"
	drill_ends failed
	mentions "n1:$1" "$(findings evict)"
	leaves_nothing n1 n2 n3
}

part_array() {
	say "an array that ignores ABORT"
	lab array ignores-abort
	first_eviction LATE_WRITE
	say "an array that forgets its keys in a controller failover"
	lab array sound
	drill_start --disruptive --steps controller
	asks controller
	sg_persist_on n2 --out --clear --param-rk="$(node_field n2 pr_key)" /dev/sda || fail "sg_persist"
	wait_for 120 "the nodes have noticed" has_event n1 KEY_LOST
	wait_for 120 "drill continue" ctl n1 drill continue
	drill_ends failed
	is ":KEYS_FORGOTTEN" "$(findings controller)" "the finding"
	say "an array that drops flushed writes in a controller failover"
	drill_start --disruptive --steps controller
	asks controller
	lab array ignores-flushes && sleep 2 && lab array loses-cache && ctl n1 drill continue || fail "the failover"
	drill_ends failed
	is ":WRITES_LOST" "$(findings controller)" "the finding"
	leaves_nothing n1 n2 n3
}

part_operator() {
	local node
	stamper_create web $GUEST
	drill_start --disruptive --steps controller,switch,cable,cold-start --idle-volumes vol1
	asks controller
	ctl n2 drill continue || fail "drill continue"
	asks switch
	switches_fail 3 n1 n2 n3
	ctl n2 drill continue || fail "drill continue"
	asks cable
	ctl n2 drill continue --skip || fail "drill continue"
	asks cold-start
	for node in n1 n2 n3; do lab power-off $node || fail "power-off"; done
	for node in n3 n2 n1; do lab power-on $node || fail "power-on"; done
	drill_ends incomplete
	is ":NOTHING_SEEN :SKIPPED" "$(findings controller) $(findings cable)" "neither a mere confirmation nor a skip is a pass"
	has_figures switch 1 longest_write_ms writes
	has_figures cold-start 1 restart_ms writes

	say "a VM that is started meanwhile ends the step"
	drill_start --disruptive --steps cable,cold-start --idle-volumes vol1
	asks cable
	ctl n1 vm start web || fail "vm start"
	drill_ends incomplete
	is ":REFUSED :REFUSED" "$(findings cable) $(findings cold-start)" "the steps"
	leaves_nothing n1 n2 n3
}

for part in $(parts); do "part_$part"; done
