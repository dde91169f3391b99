#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=2 record namespaces
# lab-long: 1 minute
# A node dies, and its key is gone from one of two LUNs. The VM on the other LUN starts elsewhere; the one on that LUN waits for the operator.
# An owner of both volumes releases what the node held only on the LUN where the node is fenced.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
WAITS=10.77.3.71 MOVES=10.77.3.72

writes_elsewhere() { case $(vm_place "$1" n1) in n1 | n2) guest_writes "$2" ;; *) false ;; esac; }

cluster_with_volume n1 n2 n3
ctl n1 volume add vol2 --lun "$(lab status --json | jq -r '.luns[1].id')" || fail "volume add"
for volume in vol1 vol2; do [ "$(owner_of $volume)" = n3 ] || wait_for 120 "n3 owns $volume" ctl n1 volume move $volume n3; done
stamper_create waits $WAITS
VOLUME=vol2 stamper_create moves $MOVES
for vm in waits moves; do ctl n1 vm start $vm --to n3 || fail "vm start"; done
for guest in $WAITS $MOVES; do wait_for 300 "$guest writes" guest_writes $guest; done

dies_without_key n3
wait_for 300 "the VM on the proven LUN writes elsewhere" writes_elsewhere moves $MOVES
is fencing "$(node_state n1 n3)" "n3 is not proven dead"
is n3 "$(owner_of vol1)" "the other volume has no new owner"
vm_is waits "unknown n3" || fail "the other VM is $(vm_at waits)"
has_event n1 FENCE_PARTIAL || fail "no event says what is missing"

ctl n1 node confirm-dead n3 || fail "confirm-dead"
wait_for 300 "after the operator's word the other VM writes, too" writes_elsewhere waits $WAITS

say "another node owns both volumes"
lab power-on n3 || fail "power-on"
wait_for 300 "n3 is up" is_state n1 n3 up
lock_free() { on n1 flock -n "/clusterstorage/$1/lock" true; }
lock_held() { lock_free "$1"; [ $? = 1 ]; }
for volume in vol1 vol2; do
	[ "$(owner_of $volume)" = n1 ] || ctl n1 volume move $volume n1 || fail "volume move"
	on n3 sh -c "setsid -f flock /clusterstorage/$volume/lock sleep infinity > /dev/null 2>&1 < /dev/null"
	wait_for 60 "n3 holds a lock on $volume" lock_held $volume
done
dies_without_key n3
wait_for 300 "the lock on the proven LUN is released" lock_free vol2
lock_held vol1 || fail "the owner released a lock of a node that may still write to vol1"
ctl n1 node confirm-dead n3 || fail "confirm-dead"
wait_for 300 "the other lock is released" lock_free vol1
