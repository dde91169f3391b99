#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 cluster tiny
# lab-short: 4 minutes
# A node loses its power: its VM starts elsewhere when its lease has surely ended, counted from the last beat that a majority
# answered, not from the loss. Prints how long each part took.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.61

cluster_with_volume n1 n2 n3
ctl n1 vm create h --kernel $H/vmlinuz --initrd $H/initrd --append "console=ttyS0 quiet hf.ip=$GUEST/24 hf.size_mib=16" \
	--memory 128M --disk vol1/h.img,size=16M --net vmbr0,mac=52:54:00:00:00:61 || fail "vm create"
ctl n1 vm start h || fail "vm start"
place() { vm_place h "$1"; }
wait_for 300 "the VM runs and answers" guest_answers "$GUEST"
a=$(place n1)
is "$(((128 + 8 + 1024) << 20)) 4096" "$(on "$a" sh -c 'cd /sys/fs/cgroup/holdfast-vm-h && cat memory.max pids.max' | xargs)" "its cgroup's limits"
b=n1
[ "$a" != n1 ] || b=n2
ctl "$b" timing || fail "timing"

cut=$(date +%s%3N)
lab power-off "$a" || fail "power-off"
elsewhere() { local now; now=$(place "$b"); [ -n "$now" ] && [ "$now" != "$a" ]; }
wait_for 300 "the VM runs elsewhere" elsewhere
started=$(date +%s%3N)
wait_for 300 "and answers" guest_answers "$GUEST"
say "after the power cut: VM started elsewhere $((started - cut)) ms, first stamp $(($(date +%s%3N) - cut)) ms"
ctl "$b" why node "$a" | tee "$W/why"
grep -q "$(reason HOLD_KNOWN)" "$W/why" || fail "nobody said when the node was answered last"
lab power-on "$a" || fail "power-on"
wait_for 300 "$a is back" is_state "$b" "$a" up
