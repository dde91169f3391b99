#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab-long: 25 minutes, with the build of the packages
# lab: own
# lab-parts: upgrade boots
# Hosts like anybody's: process 1 is Debian's systemd, with multipathd and open-iscsi, and Holdfast comes as a package, by apt. From the package of
# the commit before (or of $BEFORE) to this one with a VM running; then what an administrator and systemd do to a node.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
guests_need
H=/var/lib/hftest GUEST=10.77.3.60
trap '"$LAB" down; rm -rf "$W"' EXIT
PACKAGE=$LAB_DIR/../package/package.sh

say "the packages of this tree, and of the commit before"
(cd "$BUILD_DIR" && "$PACKAGE" --build "$W/new") || fail "no package of this tree"
if [[ $(parts) == *upgrade* ]] && git -C "$LAB_DIR" rev-parse --verify --quiet "${BEFORE:-HEAD^}" > /dev/null; then
	(cd "$BUILD_DIR" && "$PACKAGE" --build "$W/old" "${BEFORE:-HEAD^}") || fail "no package of the commit before"
	# Its version is that of debian/changelog. Before a release that is already 0.N, which apt prefers to this tree's 0.N~TIME.
	dpkg-deb --raw-extract "$W"/old/holdfast_*.deb "$W/unpacked" && sed -i 's/^Version: .*/&~0/' "$W/unpacked/DEBIAN/control" &&
		dpkg-deb -Znone --build "$W/unpacked" "$W"/old/holdfast_*.deb > /dev/null || fail "the older package's version"
else
	cp -r "$W/new" "$W/old"
fi

install() {  # install NODE old|new: as README says it; what apt said is in $W/apt
	push "$1" "$(echo "$W/$2"/holdfast_*.deb)" /root/holdfast.deb || fail push
	on "$1" sh -c 'DEBIAN_FRONTEND=noninteractive apt-get -q -y --no-install-recommends --reinstall install /root/holdfast.deb 2>&1' > "$W/apt" ||
		fail "apt-get install on $1: $(tail -n 5 "$W/apt")"
}
unit() { on "$1" systemctl show --value --property="$3" "$2"; }  # unit NODE UNIT PROPERTY
vmm_pid() { on "$1" pgrep -x vmm; }
stamps() { guest_says $GUEST stamp | cut -d' ' -f4; }  # the guest's boot: it changes when the guest boots anew
forget() { ssh -F "${LAB_CACHE:-$LAB_DIR/../../build/lab}/run/${LAB_NAME:-holdfast}/ssh_config" -O exit "$1" > /dev/null 2>&1; }
machine() { lab status --json | jq -r --arg n "$1" '.machines[] | select(.name == $n) | .state'; }
is_off() { [ "$(machine "$1")" = off ]; }
answers() { timeout 20 "$LAB" exec "$1" -- true 2> /dev/null; }
settled() { case $(on "$1" systemctl is-system-running) in running | degraded) ;; *) return 1 ;; esac; }
# The nodes have no watchdog, so wdmd may fail.
failed() { on "$1" systemctl --failed --plain --no-legend --no-pager | cut -d' ' -f1 | sed '/^wdmd\.service$/d' | tr '\n' ' '; }

"$LAB" down
lab up --nodes 2 --luns 1 --init systemd || fail "up"
for node in n1 n2; do
	wait_for 600 "$node has booted" settled $node
	prints_nothing "no unit of $node has failed" failed $node
	is active "$(unit $node multipathd.service ActiveState)" "multipathd runs on $node"
	install $node old
	wait_for 120 "clusterd runs on $node" on $node sh -c "$UNCONFIGURED"
done
guests_push n1 n2
cluster_make n1 n2
volume_make
ctl n1 vm create web --kernel $H/vmlinuz --initrd $H/initrd --append "console=ttyS0 quiet hf.ip=$GUEST/24 hf.size_mib=16 hf.interval_ms=500 hf.ram_mib=4" \
	--disk vol1/web.img,size=32M --net vmbr0 --memory 192M || fail "vm create"
ctl n1 vm start web --to n1 || fail "vm start"
wait_for 300 "the VM runs and answers" guest_answers $GUEST
boot=$(stamps)

upgrade() {
	say "an upgrade with the VM running"
	vmm=$(vmm_pid n1) csvd=$(on n1 pgrep -x csvd) daemon=$(unit n1 clusterd.service MainPID) level=$(ctl n1 status --json | jq .level)
	install n1 new
	grep '^holdfast:' "$W/apt"
	grep -q "VMs run on this node" "$W/apt" || fail "apt does not say that the VM has its old program: $(tail -n 5 "$W/apt")"
	replaced() { [ "$(on n1 pgrep -x csvd)" != "$csvd" ] && on n1 pgrep -x csvd > /dev/null && [ "$(unit n1 clusterd.service MainPID)" != "$daemon" ]; }
	wait_for 120 "clusterd and csvd are replaced" replaced
	wait_for 240 "all are up" all_up 2 n1
	is "$vmm" "$(vmm_pid n1)" "the VM runs on"
	is "$level" "$(ctl n1 status --json | jq .level)" "the functional level waits for n2"
	install n2 new
	grep '^holdfast:' "$W/apt"
	wait_for 240 "all are up" all_up 2 n2
	ctl n2 status --json | jq -e '.level == .level_here' > /dev/null || fail "the last node's upgrade has not raised the level from $level"
	wait_for 120 "the guest answers" guest_answers $GUEST
	is "$boot" "$(stamps)" "the guest has not booted"

	say "a move gives the VM the new program, and its place"
	ctl n1 vm migrate web --to n2 --timeout 600 || fail "migrate"
	ctl n1 vm migrate web --to n1 --timeout 600 || fail "migrate back"
	group=/sys/fs/cgroup/holdfast.slice/holdfast-vms.service/holdfast-vm-web
	on n1 grep -qx "$(vmm_pid n1)" $group/cgroup.procs || fail "the vmm is not in $group but in $(on n1 sh -c 'cat /proc/$(pgrep -x vmm)/cgroup')"
	[ "$(on n1 cat $group/memory.current)" -gt 10000000 ] || fail "the VM's memory is not accounted for"
	[ "$(on n1 sed -n 's/^usage_usec //p' $group/cpu.stat)" -gt 0 ] || fail "the VM's processor time is not accounted for"
	[ "$(unit n1 holdfast.slice MemoryCurrent)" -gt 10000000 ] || fail "the slice has no accounts"
	say "ok: VMs have a slice of their own, with accounts"

	say "switches and probes work inside clusterd's unit"
	ctl n1 switch create lan --bridge vmbr0 --force && ctl n1 network create ten --switch lan --vlan 10 || fail "a switch"
	probed() { ctl n1 network show ten --json | jq -e '[.objects[0].nodes[].state] == ["up", "up"]'; }
	wait_for 120 "both nodes hear each other" probed
	ctl n1 vm nic set web 1 lan,guards=mac,max-mbit=100 || fail "vm nic set"
	wait_for 60 "the guest answers on the switch" guest_answers $GUEST

	say "what the units may"
	on n1 systemd-analyze security --no-pager --threshold=50 clusterd.service > "$W/said" || fail "clusterd: $(tail -n 1 "$W/said")"
	on n1 systemd-analyze security --no-pager --threshold=50 holdfast-csvd.service > "$W/said" || fail "csvd: $(tail -n 1 "$W/said")"
	on n1 findmnt /clusterstorage/vol1 > /dev/null || fail "the host does not see the volume that csvd has mounted"
	on n1 nsenter -t "$(unit n1 clusterd.service MainPID)" -m findmnt /clusterstorage/vol1 > /dev/null || fail "clusterd does not see the volume"
	say "ok: csvd's mounts are seen by all"

	say "task workers run inside clusterd's unit"
	task=$(ctl n2 vm backup web /srv/web --background --json | jq -er .job) || fail "vm backup"
	backup=$(ctl n2 task wait "$task" --json | jq -er .task.text) || fail "the backup task: $(ctl n2 task show "$task")"
	task=$(ctl n1 vm import "$backup" --volume vol1 --name restored --background --json | jq -er .job) || fail "vm import"
	ctl n2 task wait "$task" || fail "the import task"
	ctl n1 vm delete restored || fail "vm delete"

	say "clusterd is restarted"
	vmm=$(vmm_pid n1) csvd=$(unit n1 holdfast-csvd.service MainPID)
	on n1 systemctl restart clusterd.service || fail "systemctl restart clusterd"
	wait_for 120 "all are up" all_up 2 n1
	is "$vmm $csvd" "$(vmm_pid n1) $(unit n1 holdfast-csvd.service MainPID)" "the VM and csvd run on"
	is "$boot" "$(stamps)" "the guest has not booted"

	say "the journal"
	on n1 journalctl --no-pager -o cat -u clusterd HOLDFAST_OBJECT=vm HOLDFAST_NAME=web | grep -q web || fail "no event of the VM by its name"
	[ "$(on n1 journalctl --no-pager -o json -t clusterd -p notice -n 1 | jq -r .PRIORITY)" -le 5 ] || fail "no priority"
	say "ok: it has fields"

	say "a removal"
	on n1 sh -c 'dpkg -r holdfast 2>&1' > "$W/said" && fail "removed while a VM runs"
	grep -q "clusterctl node pause NODE --drain" "$W/said" || fail "it does not say what to do: $(cat "$W/said")"
	say "ok: refused while the VM runs"
}

down_moves() {  # after n1 was told to go down: the VM is on n2, and n1's console has said so
	wait_for 600 "the VM runs on n2" vm_is web "running n2" n2
	is "$boot" "$(stamps)" "it moved live"
	lab console n1 --log | tail -c +"$seen" | tr -d '\r' > "$W/console"
	grep -q "drain-node.*moving VMs and volumes away from n1" "$W/console" || fail "n1's console says nothing: $(tail -n 5 "$W/console")"
	say "ok: its console says so"
}
boots() {
	say "a reboot moves the VM away, and n1 takes it back"
	seen=$(lab console n1 --log | wc -c) before=$(on n1 cat /proc/sys/kernel/random/boot_id)
	on n1 systemctl reboot
	down_moves
	forget n1
	rebooted() { answers n1 && [ "$(on n1 cat /proc/sys/kernel/random/boot_id)" != "$before" ] || { forget n1; return 1; }; }
	wait_for 600 "n1 has booted" rebooted
	wait_for 600 "the VM is home" vm_is web "running n1" n2
	wait_for 120 "the guest answers" guest_answers $GUEST
	is "$boot" "$(stamps)" "the guest has not booted"

	say "the power button does the same"
	seen=$(lab console n1 --log | wc -c)
	lab power-button n1 || fail "power-button"
	down_moves
	wait_for 600 "n1 is off" is_off n1
	grep -q "nothing runs on n1 any more" "$W/console" || lab console n1 --log | tail -c +"$seen" | grep -q "nothing runs on n1 any more" || fail "n1 went down with something on it"

	say "all power is lost; the nodes boot before their SAN"
	for node in n2 san; do lab power-off $node || fail "power-off $node"; done
	for node in n1 n2; do lab power-on $node --no-wait || fail "power-on $node"; done
	for node in n1 n2; do
		forget $node
		wait_for 600 "$node answers" answers $node
	done
	lacks /wwn- "no LUN is there" on n1 find /dev/disk
	lab power-on san || fail "power-on san"
	wait_for 900 "the VM runs" guest_answers $GUEST
	wait_for 300 "all are up" all_up 2 n1
	# systemd's own clock of when each became active, in microseconds
	when() { unit n1 "$1" ActiveEnterTimestampMonotonic; }
	began=$(unit n1 clusterd.service ExecMainStartTimestampMonotonic)
	for other in network-online.target multipathd.service open-iscsi.service holdfast-vms.service; do
		[ "$(when $other)" -le "$began" ] || fail "clusterd started at $began, before $other at $(when $other)"
	done
	say "ok: the units started in their order"
	prints_nothing "no unit has failed" failed n1

	say "a node that has a watchdog is protected by it, without a setting"
	ctl n2 status | grep "hold no leases on this node" || fail "n2 has no watchdog, and does not say what is missing: $(ctl n2 status)"
	on n2 sh -c 'modprobe softdog && systemctl reset-failed && systemctl restart wdmd.service sanlock.service' || fail "wdmd and sanlock"
	armed() { ctl n2 status | grep "leases, protected by a watchdog"; }
	wait_for 300 "n2 says so" armed
	on n2 wdmd --dump | grep "allow_scripts 1" || fail "wdmd runs no tests: $(on n2 wdmd --dump)"
}

for part in $(parts); do $part; done
