#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 record namespaces
# lab-long: 2 minutes
# A node loses its cluster network and keeps the storage and its VM's clients. It is left alone, and is back as if nothing had been. Then
# its VM may not stay: the node is asked on the LUN to end it, does, and the VM starts elsewhere without a hold.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.63

cluster_with_volume n1 n2 n3
ctl n1 vm create cut --kernel $H/vmlinuz --initrd $H/initrd --append "console=ttyS0 quiet hf.ip=$GUEST/24 hf.size_mib=16" \
	--memory 128M --disk vol1/cut.img,size=16M --net vmbr0,mac=52:54:00:00:00:63 --isolation 20m || fail "vm create"
ctl n1 vm start cut || fail "vm start"
place() { vm_place cut "$1"; }
vmm_pid() { on "$1" pgrep -f 'vm/cut/config.json' | head -n 1; }
wait_for 300 "the VM runs and answers" guest_answers "$GUEST"
a=$(place n1)
b=n1
[ "$a" != n1 ] || b=n2
# Others wait for a volume's owner: that one is never left alone.
[ "$(owner_of vol1 "$b")" = "$b" ] || ctl "$b" volume move vol1 "$b" || fail "volume move"
vmm=$(vmm_pid "$a")

lab link "$a" cluster down || fail "link"
# The guest answers all the time: that is how its node sees that clients reach it.
isolated() { guest_answers "$GUEST"; is_state "$b" "$a" isolated; }
wait_for 300 "$a is isolated" isolated
why_has "$b" node "$a" LEFT_ALONE || fail "why does not say so"
ended=$((SECONDS + 40)) # longer than any lease that was given before
over() { guest_answers "$GUEST" && [ "$SECONDS" -ge "$ended" ]; }
wait_for 180 "the leases of before have ended, and the VM answers" over
lab link "$a" cluster up || fail "link"
wait_for 300 "$a is back" is_state "$b" "$a" up
is "$vmm" "$(vmm_pid "$a")" "its vmm is the one of before"
is "$a" "$(place "$b")" "the VM has not moved"

ctl "$b" vm set cut --isolation 0 || fail "vm set"
lab link "$a" cluster down || fail "link"
elsewhere() { local now; now=$(place "$b"); [ -n "$now" ] && [ "$now" != "$a" ]; }
wait_for 300 "the VM runs elsewhere" elsewhere
ctl "$b" why node "$a" | tee "$W/why"
grep -q "$(reason ENDED_VMS)" "$W/why" || fail "$a was not asked, or did not answer"
lacks vm/cut/config.json "no vmm runs on $a" on "$a" ps -eww -o args
wait_for 300 "the VM answers" guest_answers "$GUEST"
lab link "$a" cluster up || fail "link"
wait_for 300 "$a is back" is_state "$b" "$a" up
