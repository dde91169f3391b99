#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 cluster tiny
# lab-long: 5 minutes
# sanlock's lease of a running VM, the fourth lock: it starts with it, a stranger cannot take it and cannot be overrun, a live
# migration hands it over, and a power cut costs no more time than without it.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

runs_at() { vm_is "$1" "running $2" "${3:-n1}"; }
holders() { # the nodes whose sanlock has a lease of VM 0 in the name of a process
	local node list=''
	for node in "$@"; do on "$node" sanlock client status | grep -q '^r .*:vm0:.* p ' && list+=" $node"; done
	echo "${list# }"
}
held_by() { [ "$(holders n1 n2 n3)" = "$1" ]; }
lockspace() { on "$1" sanlock client status | sed -n 's/^s \(hf-[^:]*\):.*/\1/p'; }
lease() { echo "$(lockspace "$1"):vm0:/dev/hf-vol1-lease:1048576"; } # as sanlock(8) writes it

cluster_with_volume n1 n2 n3
sanlock_join n1 n2 n3

say "a start, and strangers"
ctl n1 vm create a --kernel $H/vmlinuz --initrd $H/initrd --memory 128M --append "console=ttyS0 quiet hf.idle=1" \
	--disk vol1/a.img,size=1M || fail "vm create"
ctl n1 vm start a --to n1 || fail "vm start"
wait_for 240 "a runs on n1" runs_at a n1
is n1 "$(holders n1 n2 n3)" "n1 holds its lease, and nobody else"
text=$(on n2 sanlock client command -r "$(lease n2)" -c /bin/true 2>&1)
case $text in *"acquire done -2"*) say "ok: a stranger is refused the lease: ${text##*$'\n'}" ;; *) fail "a stranger took it: $text" ;; esac

say "a live migration hands it over"
ctl n1 vm migrate a --to n2 --live --timeout 900 || fail "vm migrate"
wait_for 240 "a runs on n2" runs_at a n2
wait_for 60 "n2 alone holds its lease" held_by n2

say "a power cut: the proof breaks the lease"
lab power-off n2
elsewhere() { case $(vm_at a) in "running n1" | "running n3") ;; *) return 1 ;; esac; }
wait_for 400 "a runs elsewhere" elsewhere
node=$(vm_at a)
on "${node#running }" grep -E "lease|vm-start a" /var/log/clusterd.log | tail -n 5
is "${node#running }" "$(holders n1 n3)" "its new node alone holds the lease"
ctl n1 vm stop a --force || fail "vm stop"
for node in n1 n3; do lacks '^r .*:vm0:.* p ' "a VM that has ended holds no lease on $node" on $node sanlock client status; done

say "a stranger has it: the start is refused by name"
stranger() { [ "$(holders n1 n3)" = n3 ]; }
on n3 sh -c "setsid sanlock client command -r $(lease n3) -c /bin/sleep 100000 > /dev/null 2>&1 < /dev/null &"
wait_for 60 "a stranger on n3 holds the lease" stranger
refute "it starts" ctl n1 vm start a --to n1
events_of n1 VM_START_FAILED a | grep "held by node id 3" || fail "nobody says who holds it"

say "a sanlock that stands still: the watchdog resets the node"
boot=$(on n3 cat /proc/sys/kernel/random/boot_id)
on n3 sh -c 'kill -STOP $(cat /run/sanlock/sanlock.pid)'
reset() {
	local now
	now=$(on n3 cat /proc/sys/kernel/random/boot_id 2> /dev/null)
	[ -n "$now" ] && [ "$now" != "$boot" ]
}
wait_for 400 "n3 is reset" reset
