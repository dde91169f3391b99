#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 record cluster tiny
# lab-long: 18 minutes
# sanlock's DEAD proves a node dead whose key is gone already. A host id that is taken, and a lockspace without room, refuse starts and
# say why. When sanlock or wdmd dies or stands still, or a VM outlives the node's lease, the watchdog resets the node.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.69

writes_not_on() { [[ $(vm_place w n1) == n[!$1] ]] && guest_writes $GUEST; }

cluster_with_volume n1 n2 n3
owner_make n1
sanlock_join n1 n2
ctl n1 cluster set --sanlock 2 --quarantine-losses 0 || fail "cluster set"  # n3 is lost three times
stamper_create w $GUEST

say "another program has n3's watchdog"
on n3 sh -c 'modprobe softdog && touch /run/other && setsid -f sh -c "
	{ while [ -e /run/other ]; do echo; sleep 1; done; printf V; } > /dev/watchdog" > /dev/null 2>&1 < /dev/null'
wait_for 30 "it is armed" on n3 sh -c '! printf V > /dev/watchdog'
on n3 sh -c 'mkdir -p /run/wdmd && wdmd -S 1; sleep 3; ! pidof wdmd' || fail "wdmd runs without the watchdog"
ctl n3 status | grep "sanlock does not run" || fail "status does not say that n3's VMs would have no leases"
ctl n1 vm start w --to n3 --timeout 300
[ "$(vm_place w n1)" != n3 ] && events_of n1 VM_START_FAILED w n3 | grep "no lease" || fail "n3 did not refuse a VM that must have a lease"
ctl n1 vm stop w --force || fail "vm stop"
on n3 sh -c 'rm /run/other; sleep 3'
sanlock_start n3
wait_for 240 "the log has it that n3's watchdog is armed" why_has n1 node n3 WATCHDOG_ARMED
ctl n3 status | grep "leases, protected by a watchdog" || fail "status does not say what protects"
sanlock_timing() { ctl n1 validate --json | jq -r '[.lines[] | select(.subject == "sanlock'\''s timing") | .state] | join(" ")'; }
timing_is_well() { [ "$(sanlock_timing)" = "ok ok ok" ]; }
wait_for 240 "validate finds sanlock's timing well" timing_is_well
ctl n1 cluster set --storage-ms 90000 || fail "cluster set"
is "warning warning warning" "$(sanlock_timing)" "validate sees that storage-ms has outgrown it"
ctl n1 cluster set --storage-ms 30000 || fail "cluster set"
ctl n1 vm start w --to n3 || fail "vm start"
wait_for 300 "the VM writes" guest_writes $GUEST

say "n3 loses its power, and its key is gone before it can be fenced"
dies_without_key n3
cut=$SECONDS
wait_for 120 "that is no proof" why_has n1 node n3 WATCHDOG_WAIT
wait_for 400 "the VM writes elsewhere" writes_not_on 3
is sanlock "$(node_field n3 proof)" "the proof, $((SECONDS - cut)) s after the power cut"
why_has n1 node n3 PROOF_SANLOCK 2=0 || fail "there was a hold: $(ctl n1 why node n3)"
ctl n1 vm stop w --force || fail "vm stop"

say "another host has n3's id in the lockspace"
space=$(on n1 sanlock client status | sed -n 's/^s \(hf-[^:]*\):.*/\1/p'):3:/dev/hf-vol1-lease:0
on n1 sh -c "sanlock direct release_id -s $space -e n3 && sanlock direct acquire_id -s $space -e stranger -o 1 && touch /run/stranger &&
	setsid -f sh -c 'while [ -e /run/stranger ]; do sanlock direct renew_id -s $space -e stranger -o 1; sleep 2; done
		sanlock direct release_id -s $space -e stranger' > /dev/null 2>&1 < /dev/null" || fail "sanlock direct"
lab power-on n3 || fail "power-on"
sanlock_start n3
shown() { ctl n3 status 2>&1 | grep "this node's id"; }
wait_for 400 "n3 says so" shown
on n1 rm /run/stranger
joined() { on n3 sanlock client status | grep -q '^s .*:0$'; }
wait_for 400 "the stranger goes, and n3 joins" joined

say "sanlock dies on n3, and wdmd on n2"
boot_id() { on "$1" cat /proc/sys/kernel/random/boot_id 2> /dev/null; }
was_reset() { local now; now=$(boot_id "$1"); [ -n "$now" ] && [ "$now" != "$2" ]; }
ctl n1 vm start w --to n3 || fail "vm start"
wait_for 300 "the VM writes" guest_writes $GUEST
boot2=$(boot_id n2) boot3=$(boot_id n3)
on n3 sh -c 'kill -KILL $(cat /run/sanlock/sanlock.pid)' && on n2 sh -c 'kill -KILL $(cat /run/wdmd/wdmd.pid)' || fail "kill"
shown() { ctl n3 status 2>&1 | grep "sanlock does not run"; }
wait_for 50 "n3 says so" shown
shown() { ctl n2 status 2>&1 | grep "wdmd has exited"; }
wait_for 30 "n2 says so" shown
wait_for 400 "n2 is reset" was_reset n2 "$boot2"
wait_for 400 "n3 is reset" was_reset n3 "$boot3"
sanlock_start n2 n3
wait_for 400 "all are up" all_up 3 n1
wait_for 400 "the VM writes" guest_writes $GUEST

# Nobody fences here, so sanlock renews n3's lockspace all the while and has no reason to end anything.
say "clusterd and a vmm stand still on n3; then wdmd on n2"
vm_is w "running n3" || ctl n1 vm migrate w --to n3 --timeout 600 || fail "vm migrate"
ctl n1 cluster set --silent-ms 600000 || fail "cluster set"
boot2=$(boot_id n2) boot3=$(boot_id n3)
on n3 sh -c 'kill -STOP $(cat /run/holdfast/clusterd.pid) $(pgrep -x vmm)' || fail "kill"
wait_for 400 "n3 is reset" was_reset n3 "$boot3"
sanlock_start n3
wait_for 400 "all are up" all_up 3 n1
on n2 sh -c 'kill -STOP $(cat /run/wdmd/wdmd.pid)' || fail "kill"
wait_for 400 "n2 is reset" was_reset n2 "$boot2"
sanlock_start n2
wait_for 400 "all are up" all_up 3 n1
wait_for 400 "the VM writes" guest_writes $GUEST
ctl n1 vm stop w --force || fail "vm stop"

say "more VMs on a volume than its lockspace has leases"
on n1 sh -c 'cd /clusterstorage/vol1 && seq -f f%g.img 0 599 | xargs truncate -s 1M' || fail "the disks"
for from in $(seq 0 50 550); do
	ctl n1 config export | jq --argjson from $from '.vms += [.vms[0] as $vm | range($from; $from + 50) as $i |
		$vm | {name: "f\($i)", memory_mib, cpus, kernel, disks: [{volume: "vol1", path: "f\($i).img"}]}]' |
		on n1 sh -c 'cat > /run/many.json'
	ctl n1 config import /run/many.json > /dev/null || fail "config import"
done
stamper_create last $GUEST
ctl n1 vm start last --timeout 60 && fail "it was started without a lease"
ctl n1 why vm last | grep "limit of [0-9]* leases" || fail "nobody says why: $(ctl n1 why vm last)"
