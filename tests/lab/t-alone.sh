#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 namespaces
# lab-long: 2 minutes
# The network between the nodes fails whole: nobody has a majority, and the VM runs on by its node's keys. Then the two others find
# each other and take it over; the first one has left its mark on the LUN, so they wait from their fence on.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.62

cluster_with_volume n1 n2 n3
ctl n1 vm create alone --kernel $H/vmlinuz --initrd $H/initrd --append "console=ttyS0 quiet hf.ip=$GUEST/24 hf.size_mib=16" \
	--memory 128M --disk vol1/alone.img,size=16M --net vmbr0,mac=52:54:00:00:00:62 || fail "vm create"
ctl n1 vm start alone || fail "vm start"
place() { vm_place alone "$1"; }
vmm_pid() { on "$1" pgrep -f 'vm/alone/config.json' | head -n 1; }
wait_for 300 "the VM runs and answers" guest_answers "$GUEST"
a=$(place n1)
others=()
for node in n1 n2 n3; do [ "$node" = "$a" ] || others+=("$node"); done
vmm=$(vmm_pid "$a")

for node in n1 n2 n3; do lab link "$node" cluster down || fail "link"; done
no_quorum() { ctl "$1" status > /dev/null 2>&1; [ $? = 5 ]; }
for node in n1 n2 n3; do wait_for 240 "$node has no quorum" no_quorum "$node"; done
# Longer than any lease that was given before.
ended=$((SECONDS + 40))
over() { [ "$SECONDS" -ge "$ended" ]; }
wait_for 120 "the leases of before have ended" over
guest_answers "$GUEST" || wait_for 20 "the VM answers" guest_answers "$GUEST"
is "$vmm" "$(vmm_pid "$a")" "its vmm is the one of before"
ctl "$a" status | grep -q "VMs keep running, and nothing is started or moved" || fail "status does not say so"
ctl "$a" events --json | jq -r '.events[].text' | grep -q "key is still registered" || fail "no event says why it runs on"

for node in "${others[@]}"; do lab link "$node" cluster up || fail "link"; done
elsewhere() { local now; now=$(place "${others[0]}"); [ -n "$now" ] && [ "$now" != "$a" ]; }
wait_for 300 "the two others have a majority, and the VM runs there" elsewhere
gone() { [ -z "$(vmm_pid "$a")" ]; }
wait_for 120 "it has ended on $a" gone
wait_for 300 "it answers" guest_answers "$GUEST"
lab link "$a" cluster up || fail "link"
wait_for 300 "$a is back" is_state "${others[0]}" "$a" up
