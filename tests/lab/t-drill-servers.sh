#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 30 minutes
# lab-parts: unattended broken=20
# The drill on three nodes with systemd, the package, two LUNs on two paths, BMCs and watchdogs.
#   unattended  every step that needs no operator passes; the test prints how long that took
#   broken      a watchdog that never fires, a node with an older processor, a pulled cable, and a missing VLAN
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"
. "$LAB_DIR/bmc.sh"
. "$LAB_DIR/witness.sh"
. "$LAB_DIR/year-site.sh"
. "$LAB_DIR/drill.sh"
DRILL_POLL_S=20

stampcheck_need
W=$(mktemp -d)
trap '"$LAB" down; rm -rf "$W"' EXIT
shape=trio NODES=(n1 n2 n3)

site_make() {
	local node
	lab down
	lab up --nodes 3 --luns 2 --lun-size 1G --memory 1G --init systemd --stage "$INSTALLED" || fail "lab up"
	bmc_need
	for node in "${NODES[@]}"; do bmc_start "$node" "$W"; done
	(cd "$BUILD_DIR" && "$LAB_DIR/../package/package.sh" --pack "$W/package") || fail "no package"
	on_each node_install
	cluster_make "${NODES[@]}"
	ctl n1 timing > /dev/null || fail "timing on a node with 1 GiB"
	mapfile -t LUNS < <(lab status --json | jq -r '.luns[].id')
	volume_add n1 && volume_add n2 || fail "volume add"
	on_each fence_device_add
	wait_for 600 "the BMCs have answered" bmc_known n1
	on_each node_sync
}

part_unattended() {
	share_serve
	ctl n1 share add nas --source 10.77.2.2:/ && ctl n1 backup-target add nas --location repo:/mnt/holdfast/nas > /dev/null || fail "the backup target"
	drill_start --disruptive --network vmbr0 --memory 64M
	drill_ends passed 3600 # twice the declared minutes; emulated boots and watchdog timeouts alone take 8
	has_figures migrate 6 downtime_ms bandwidth_mbit writes
	has_figures paths 6 longest_write_ms writes
	has_figures evict 3 restart_ms predicted_restart_ms longest_write_ms writes
	has_figures power 3 restart_ms predicted_restart_ms return_ms writes
	has_figures watchdog 3 watchdog_ms predicted_watchdog_ms restart_ms writes
	say "the unattended steps took $(jq '(.ended_ms - .started_ms) / 1000 | floor' "$W/shown") s"
	leaves_nothing "${NODES[@]}"
	ctl n1 drill report /root/drill && lab pull n1 /root/drill.html "$BUILD_DIR/drill.html" || fail "drill report"
	grep -q "QEMU.*NIC.*LIO-ORG.*Software Watchdog" "$BUILD_DIR/drill.html" || fail "the report does not name the hardware"
}

uplink_free() { on "$1" sh -ec 'rm -f /etc/systemd/network/eth3.* /etc/systemd/network/vmbr0.*; networkctl reload; ip link delete vmbr0'; }
vlan_drop() {  # vlan_drop NODE VLAN: the node's switch port lacks the VLAN
	ip netns exec "$(lab netns)" nft "add table bridge trunk; add chain bridge trunk ports { type filter hook forward priority 0; };
		add rule bridge trunk ports iifname $1-vm vlan id $2 drop; add rule bridge trunk ports oifname $1-vm vlan id $2 drop" || fail nft
}

part_broken() {
	on n1 sh -c 'echo "options softdog soft_noboot=1" > /etc/modprobe.d/dead.conf; sync' || fail "softdog"
	lab power-off n1 && lab power-on n1 --without aes || fail "power cycle"
	wait_for 600 "n1 is back" all_up 3 n2
	drill_start --disruptive --steps migrate,paths,watchdog --memory 64M
	# The steps migrate and paths come first, and take about six minutes on idle emulated nodes.
	wait_for 1200 "the watchdog of n1 is being tested" eval 'ctl n2 events | grep "begins its step watchdog"'
	ctl n2 drill cancel || fail "drill cancel"
	drill_ends failed 900
	is 2 "$(details migrate | grep -c "node n1 lacks.*aes")" "the migrations to the older processor are remarked on"
	has_figures paths 6 longest_write_ms writes
	say "the step paths took $(jq '[.steps[] | select(.name == "migrate" or .name == "paths") | .items[-1].ts_ms] | (.[1] - .[0]) / 1000 | floor' "$W/shown") s"
	is "n1:WATCHDOG_DEAD n2:CANCELLED n3:CANCELLED" "$(findings watchdog)" "the watchdogs"

	drill_start --disruptive --steps cable
	asks cable
	lab link n2 storage down && sleep 30 && lab link n2 storage up && ctl n1 drill continue || fail "the cable"
	drill_ends passed
	mentions "n2 NIC eth2" "$(details cable)"

	say "a missing VLAN"
	on_each uplink_free
	wait_for 60 "the switch is created" ctl n1 switch create lan --uplinks eth3
	ctl n1 network create office --switch lan --vlan 20 &&
		ctl n1 network create dmz --switch lan --vlan 30 || fail "network create"
	vlan_drop n3 30
	drill_start --steps network --network office,dmz
	drill_ends failed
	is ":- :NO_ANSWER" "$(findings network)" "the networks"
	mentions "node n3" "$(details network)"
	leaves_nothing "${NODES[@]}"
}

for part in $(parts); do
	site_make
	"part_$part"
done
