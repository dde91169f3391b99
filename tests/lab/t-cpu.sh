#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 15 minutes
# CPU weights, limits and NUMA binding as the kernel sees them, under the systemd units.
# Each node has two sockets, with one CPU and 1 GiB each.
export LAB_HARDWARE=numa
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
trap '[ $? = 0 ] || on n1 journalctl --no-pager -n 40 -u clusterd; "$LAB" down' EXIT
CGROUPS=/sys/fs/cgroup/holdfast.slice/holdfast-vms.service

run() { ctl n1 --timeout 600 "$@" || fail "clusterctl $*"; }
start() {  # start NAME GUEST_OPTIONS OPTION...: on n1
	run vm create "$1" --kernel /srv/kernel --append "hf.idle=1 $2" "${@:3}"
	run vm start "$1" --to n1
	wait_for 240 "the guest of $1 runs" on n1 grep -aq 'guest: ready' "/run/holdfast/vm/$1/serial.log"
}
prints() { [ "$("${@:2}")" = "$1" ]; }
becomes() { wait_for 180 "${*:2} is $1" prints "$@"; }
vmm() { on "$1" cat "/run/holdfast/vm/$2/vmm.pid"; }
cgroup() { on "$1" cat "$CGROUPS/holdfast-vm-$2/$3"; }  # cgroup NODE VM FILE
limited_threads() { on "$1" sh -c 'for t in $(cat "$0"); do cat /proc/$t/comm; done' "$CGROUPS/holdfast-vm-$2/vcpus/cgroup.threads" | xargs; }
affinities() { on "$1" sh -c 'for t in $(grep -l ^vmm-vcpu /proc/$0/task/*/comm | sort -V); do sed -n "s/^Cpus_allowed_list:.//p" ${t%comm}status; done' "$(vmm "$@")" | xargs; }
policies() { on "$1" awk '/guest-memory/ && $2 != "default" { print $2 }' "/proc/$(vmm "$@")/numa_maps" | uniq | xargs; }
guest_mib() { cgroup "$1" "$2" memory.numa_stat | awk -v n="$3" '$1 == "shmem" { sub(/.*=/, "", $(n + 2)); print int($(n + 2) / 2 ^ 20) }'; }  # ... HOST_NODE
numa() { ctl n1 vm show "$1" --json | jq -r ".vm.cpu_use.numa | $2"; }
settings() { ctl n1 vm show "$1" --json | jq -c '.vm.policy | [.cpu_weight, .cpu_reservation, .cpu_limit, .numa_binding]'; }
warns() { ctl n1 node list --json | jq '.nodes[0].warning // "" | test("cpu controller")'; }
throttled() { ctl "$1" metrics | grep -E "^holdfast_vm_cpu_throttled_seconds_total.vm=.$2.. [1-9]"; }
clusterd_restart() {
	on "$1" systemctl restart clusterd || fail "the restart of clusterd"
	wait_for 240 "both nodes are up" all_up 2 "$1"
}

weights() {
	start a hf.spin=1 --memory 64M --cpu-weight 100 --disk vol1/a.img,size=16M
	start b "" --memory 256M --cpu-weight 400
	becomes 250 cgroup n1 a cpu.weight
	becomes 1000 cgroup n1 b cpu.weight
	run vm set a --cpu-reservation 100%
	becomes 1000 cgroup n1 a cpu.weight
	refused "NO_CAPACITY:*80%" n1 vm set b --cpu-reservation 81%

	say "a missing controller is reported"
	on n1 sh -c "echo -cpu > $CGROUPS/cgroup.subtree_control" || fail "the cpu controller stays"
	run vm set a --cpu-reservation none
	becomes true warns
	mentions "Not applied" "$(ctl n1 vm show b)"
	on n1 sh -c "echo +cpu > $CGROUPS/cgroup.subtree_control" || fail "the cpu controller is missing"
	becomes 250 cgroup n1 a cpu.weight
	becomes 1000 cgroup n1 b cpu.weight
	becomes false warns
}

spill() {
	local home
	home=$(numa a '.host_nodes[0]')
	is "$home $((1 - home))" "$(affinities n1 a) $(affinities n1 b)" "the VMs are on different host nodes"
	start c hf.spin=1 --memory 64M
	is "prefer:$home" "$(policies n1 c)" "c shares the host node of a"
	becomes spilled numa c .state
	becomes 0-1 affinities n1 c
	is bound "$(numa b .state)" "the idle host node keeps its VM"
	run vm stop c --force
	run vm stop b --force
}

is_limited() {  # is_limited NODE
	becomes "2000 20000" cgroup "$1" a vcpus/cpu.max
	becomes "22000 20000" cgroup "$1" a cpu.max
	becomes vmm-vcpu0 limited_threads "$1" a
	wait_for 180 "the limit throttles the guest" throttled "$1" a
}

limits() {
	local before
	run vm set a --cpu-limit 50% --cpu-weight 1 --cpu-reservation 5% --numa-binding off
	becomes "10000 20000" cgroup n1 a vcpus/cpu.max
	before=$(vmm n1 a)
	clusterd_restart n1
	run vm set a --cpu-limit 10%
	is_limited n1
	is "$before" "$(vmm n1 a)" "the vmm has outlived clusterd"
	run vm update a
	[ "$(vmm n1 a)" != "$before" ] || fail "the vmm was not replaced"
	is_limited n1
	run vm migrate a --to n2 --live
	is_limited n2
	run vm migrate a --to n1 --quick
	is_limited n1

	say "a limited VM freezes"
	switches_fail 1 n1 n2
	on n1 grep -q "VM a: frozen" /run/holdfast/vm/a/vmm.log || fail "the guard has not frozen the VM"

	say "a busy real-time thread loses its priority"
	before=$(cgroup n1 a vcpus/cgroup.threads)
	on n1 chrt -f -p 1 "$before" || fail "chrt"
	becomes 0 on n1 awk '{ print $41 }' "/proc/$before/task/$before/stat"
	run vm set a --cpu-limit none
	becomes "max 20000" cgroup n1 a vcpus/cpu.max
	run vm set a --cpu-limit 10%
	run vm stop a --force
}

copies() {
	run vm clone a cloned
	run vm export a /var/tmp/export
	run vm import /var/tmp/export/a.ovf --name imported --volume vol1
	on n1 mkdir /srv/nas && on n2 mkdir /srv/nas || fail "mkdir"
	run backup-target add nas --location repo:/srv/nas
	run backup-job create nightly --target nas --vms a --schedule manual
	run backup-job run nightly
	run vm restore a --target nas --as restored
	for vm in cloned imported restored; do is '[1,5,10,"off"]' "$(settings $vm)" "the settings of $vm"; done
	run vm delete a
	wait_for 120 "the cgroup is removed" on n1 test ! -e $CGROUPS/holdfast-vm-a
}

is_bound() {  # is_bound NODE; sets $first, the host node of the guest's first node
	becomes bound numa wide .state
	first=$(numa wide '.host_nodes[0]')
	is "prefer:$first prefer:$((1 - first))" "$(policies "$1" wide)" "the memory policies on $1"
	becomes "$first $((1 - first))" affinities "$1" wide
	mentions "holdfast_vm_numa_host_node{vm=\"wide\",guest_node=\"0\"} $first" "$(ctl "$1" metrics | grep _numa_)"
	mentions "Host NUMA nodes*$first, $((1 - first))" "$(ctl n1 vm show wide)"
}

binding() {
	local first
	start wide hf.ram_mib=32 --cpus 1 --cpus-limit 2 --numa 2 --memory 1200M --memory-limit 2G --disk vol1/wide.img,size=16M
	is_bound n1
	[ "$(guest_mib n1 wide "$first")" -ge 32 ] || fail "the guest's pages are not on host node $first"
	is 0 "$(on n1 grep -c 'default.*guest-memory' "/proc/$(vmm n1 wide)/numa_maps")" "the memory for hot-add is bound too"
	clusterd_restart n1
	run vm update wide
	is_bound n1
	run vm migrate wide --to n2 --live
	is_bound n2
	[ "$(guest_mib n2 wide "$first")" -ge 32 ] || fail "the migrated pages are not on host node $first"
	run vm set wide --numa-binding off
	becomes "0-1 0-1" affinities n2 wide
	run vm set wide --numa-binding auto
	is_bound n2
	run vm migrate wide --to n1 --quick
	is_bound n1
	run vm stop wide --force

	say "a full host node kills no VM"
	on n1 sh -ec "mkdir /run/fill; mount -t tmpfs -o size=2G,mpol=prefer:$first fill /run/fill
		fallocate -l \$(awk '/MemFree/ { print \$4 }' /sys/devices/system/node/node$first/meminfo)K /run/fill/file" || fail "fill"
	start full hf.ram_mib=200 --memory 256M
	is "prefer:$first" "$(policies n1 full)" "the VM is bound to the full node"
	[ "$(guest_mib n1 full $((1 - first)))" -ge 100 ] || fail "the other host node has not given its memory"
	start unfit "" --cpus 2 --numa 1 --memory 64M
	is "no-fit 0-1 0-1" "$(numa unfit .state) $(affinities n1 unfit)" "a guest node with more vCPUs than a host node is not bound"
}

lab up --nodes 2 --luns 1 --cpus 2 --memory 2G --init systemd || fail "up"
units_install n1 n2
cluster_make n1 n2
volume_make
for node in n1 n2; do push $node "$BUILD_DIR/drill/drill-guest" /srv/kernel || fail "push"; done
weights
spill
limits
copies
binding
say "ok"
