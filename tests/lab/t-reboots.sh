#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab-long: 18 minutes
# lab: own
# Planned shutdowns of the most common cluster: two nodes with systemd and the package, a witness, BMCs, a resource and a VM.
# A node reboots while it has the VM and the resource, during an operator's drain, and without a path to its LUNs.
# No step powers a node off or leaves a VM stopped. tests/cluster/reboots.py has the other kinds of shutdown.
# PACKAGES names a directory with the result of `package.sh --pack`.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"
. "$LAB_DIR/bmc.sh"
. "$LAB_DIR/witness.sh"
guests_need
GUEST=10.77.3.66
declare -A boot_id console_at

finish() {
	local status=$? node
	if [ $status != 0 ] && [ $status != 77 ]; then
		for node in n1 n2; do
			echo "---- $node"
			lab console $node --log | tr -d '\r' | tail -n 40
			timeout 60 "$LAB" exec $node -- sh -c 'clusterctl status; clusterctl events | tail -n 70; tail /run/holdfast/resource/*/log'
		done
	fi
	"$LAB" down
	rm -rf "$W"
}
trap finish EXIT

other() { [ "$1" = n1 ] && echo n2 || echo n1; }
forget() { ssh -F "${LAB_CACHE:-$LAB_DIR/../../build/lab}/run/${LAB_NAME:-holdfast}/ssh_config" -O exit "$1" > /dev/null 2>&1; }
is_off() { lab status --json | jq -e --arg n "$1" '.machines[] | select(.name == $n) | .state == "off"' > /dev/null; }
guest_boot() { guest_says $GUEST stamp | cut -d' ' -f4; }
unit_at() { ctl "$1" resource list --json | jq -r '.resources[] | "\(.state) \(.node)"'; }
unit_runs() { [ "$(unit_at "$1")" = "running $1" ] && on "$1" systemctl is-active --quiet nap.service; }
console() { lab console "$1" --log | tail -c +"${console_at[$1]}" | tr -d '\r'; }
console_says() { console "$1" | grep -aq "$2"; }
# Each poll of a node costs an emulated CPU a second.
slowly() { "$@" || { sleep 3 && false; }; }

mark() {
	boot_id[$1]=$(on "$1" cat /proc/sys/kernel/random/boot_id)
	console_at[$1]=$(lab console "$1" --log | wc -c)
}
has_booted() {
	local now
	! is_off "$1" || fail "$1 was powered off"
	now=$(timeout 20 "$LAB" exec "$1" -- cat /proc/sys/kernel/random/boot_id 2> /dev/null) && [ "$now" != "${boot_id[$1]}" ] && return
	forget "$1"
	return 1
}
boot_wait() {
	wait_for 900 "$1 has booted" slowly has_booted "$1"
	console "$1" | grep -a 'drain-node'
}
nothing_bad_happened() {
	is '[]' "$(events_of "$1" 'POWER_STARTED|SERVICE_FAILED|SERVICE_START_FAILED|SERVICE_STOP_FAILED')" \
		"no power off was ordered, and the resource has not failed"
}
complete() {
	wait_for 600 "both nodes are up" slowly all_up 2 "$1"
	wait_for 300 "3 votes" slowly votes_are "$1" "3 of 3"
}
load_onto() {
	vm_is web "running $1" "$1" || ctl "$1" vm migrate web --to "$1" --timeout 600 || fail "vm migrate"
	unit_runs "$1" || ctl "$1" resource move nap "$1" --timeout 300 || fail "resource move"
}
# After $1 has rebooted: everything had moved in good order.
moved_off() {
	console_says "$1" "nothing runs on $1 any more" || fail "$1 went down before its drain had ended"
	unit_runs "$(other "$1")" || fail "the resource is $(unit_at "$(other "$1")")"
	is "$guest" "$(guest_boot)" "the guest has not rebooted"
	nothing_bad_happened "$(other "$1")"
}

setup() {
	local node pid pids=()
	if [ -z "${PACKAGES:-}" ]; then
		PACKAGES=$W/packages
		(cd "$BUILD_DIR" && "$LAB_DIR/../package/package.sh" --pack "$PACKAGES") || fail "no package"
	fi
	"$LAB" down
	lab up --nodes 2 --luns 2 --init systemd || fail "up"
	bmc_need
	for node in n1 n2; do
		bmc_start $node "$W"
		node_setup $node &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || fail "the setup of a node"; done
	guests_push n1 n2
	TOKEN_MS=${TOKEN_MS:-10000} cluster_make n1 n2
	volume_make
	witness_disk_set
	for node in n1 n2; do
		ctl n1 fence device add bmc-$node --agent fence_lab --node $node --parameter ip="$(bmc_address $node)" || fail "fence device add"
	done
	stamper_create web $GUEST
	ctl n1 vm start web --to n1 --timeout 600 || fail "vm start"
	ctl n1 resource add nap --agent systemd:nap --every 30s --start-time 120s --monitor-time 120s --timeout 300 || fail "resource add"
	wait_for 300 "the BMCs have answered" slowly bmc_known n1
	wait_for 600 "the guest answers" slowly guest_answers $GUEST
	complete n1
}
node_setup() {
	push "$1" "$(echo "$PACKAGES"/holdfast_*.deb)" /root/holdfast.deb && push "$1" "$LAB_DIR/node/fence_lab" /usr/sbin/fence_lab || fail push
	on "$1" sh -c 'printf "[Service]\nExecStart=/bin/sleep infinity\n" > /etc/systemd/system/nap.service && modprobe xfs && dpkg -i /root/holdfast.deb 2>&1' \
		> "$W/dpkg-$1" || fail "dpkg on $1: $(tail -n 5 "$W/dpkg-$1")"
	wait_for 300 "clusterd runs on $1" slowly on "$1" sh -c "$UNCONFIGURED"
}

step_reboot() {
	load_onto n1
	mark n1
	on n1 systemctl reboot
	boot_wait n1
	complete n2
	wait_for 600 "the VM is back on n1" slowly vm_is web "running n1"
	moved_off n1
}

step_drain() {
	local node
	node=$(vm_place web n1)
	load_onto "$node"
	mark "$node"
	# At this rate the migration is still under way when the shutdown begins.
	ctl n1 cluster set --migration-mbps 4 || fail "cluster set"
	on "$node" sh -c "clusterctl node pause $node --drain --no-wait && systemctl reboot"
	boot_wait "$node"
	console_says "$node" "still here: web (live-migrating)" || fail "the drain had ended before the shutdown began"
	wait_for 600 "$node stays paused, as its operator wanted" slowly is_state "$(other "$node")" "$node" paused
	moved_off "$node"
	ctl n1 cluster set --migration-mbps 0 && ctl n1 node resume "$node" || fail "node resume"
	complete n1
}

step_outage() {
	local node
	node=$(other "$(vm_place web n1)")
	ctl n1 node pause "$node" --drain --timeout 600 || fail "node pause"
	mark "$node"
	on "$node" sh -c 'iscsiadm -m node -u && timeout 60 dmsetup status hf-vol1-lun' || fail "iSCSI logout"
	on "$node" systemctl reboot
	boot_wait "$node"
	wait_for 600 "$node is back" slowly is_state "$(other "$node")" "$node" paused
	ctl n1 node resume "$node" || fail "node resume"
	complete n1
	is "$guest" "$(guest_boot)" "the guest has not rebooted"
}

setup
for step in ${STEPS:-reboot drain outage}; do
	say "step $step"
	guest=$(guest_boot)
	"step_$step" || fail "step $step"
done
