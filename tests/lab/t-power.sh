#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 record cluster tiny
# lab-long: 2 minutes
# A node loses its power while no LUN answers the others: fence_ipmilan alone proves it dead, and its VM starts once elsewhere.
# tests/cluster/power.py has the other faults, and the checks of the secret.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
# shellcheck source=bmc.sh
. "$LAB_DIR/bmc.sh"
GUEST=10.77.3.60

bmc_need
cluster_with_volume n1 n2 n3
bmc_start n2 "$W"
bmc_device n2 "$W"
stamper_create a $GUEST
ctl n1 vm start a --to n2 || fail "vm start"
wait_for 900 "the BMC has answered n1" bmc_known n1
wait_for 60 "the VM writes" guest_writes $GUEST

lab power-off n2 || fail "power-off"
for node in n1 n3; do lab link $node storage down || fail "link"; done
proven() { [ "$(node_field n2 proof)" = power-off ]; }
# Once the others know that their storage is away, they take n2 for a victim of the same outage.
awaited() { [ "$(node_field n2 reason_code)" = AWAITED_OUTAGE ]; }
decided() { proven || awaited; }
wait_for 600 "n2 is fenced or awaited" decided
! awaited || ctl n1 node cut n2 --no-wait || fail "node cut"
wait_for 600 "the BMC alone proves it" proven
for node in n1 n3; do lab link $node storage up || fail "link"; done
wait_for 300 "the VM writes elsewhere" guest_writes $GUEST
is 2 "$(ctl n1 events --json | jq '[.events[] | select(.name == "a" and .old == "starting" and .new == "running")] | length')" "its starts"
