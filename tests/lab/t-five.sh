#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=5 luns=1 record namespaces
# lab-long: 2 minutes
# Five nodes: two are split off with the VM and the volume, and come back. One is lost for ever and taken out. The four that are left
# split evenly, and the tie-break decides.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.67

split() { cluster_cut "$1" "$2" && cluster_cut "$2" "$1"; }
runs_on() { [[ $(vm_place v n1) =~ ^n[$1]$ ]] && guest_writes $GUEST; }
lacks_quorum() { ctl "$1" quorum status > "$W/quorum" 2>&1; [ $? = 5 ]; }
votes_are() { [ "$(ctl n1 quorum status --json | jq .votes.expected)" = "$1" ]; }

cluster_with_volume n1 n2 n3 n4 n5
wait_for 300 "all have the volume" volume_attached 5
stamper_create v $GUEST --isolation 0
[ "$(owner_of vol1)" = n4 ] || ctl n1 volume move vol1 n4 || fail "volume move"
ctl n1 vm start v --to n5 || fail "vm start"
wait_for 300 "the VM writes on n5" runs_on 5

split "n1 n2 n3" "n4 n5"
wait_for 400 "the three run the VM" runs_on 123
wait_for 60 "the two have no quorum" lacks_quorum n4
grep "missing: n1, n2, n3" "$W/quorum" || fail "n4 does not say who is missing: $(cat "$W/quorum")"
cluster_heal
wait_for 400 "all are up" all_up 5 n1

lab power-off n5
wait_for 300 "n5 is down" is_state n1 n5 down
ctl n1 node remove n5 || fail "node remove"
ctl n1 cluster set --tie-break 1 || fail "cluster set"
wait_for 120 "four nodes have three votes" votes_are 3
ctl n1 quorum status
wait_for 300 "all have the volume" volume_attached 4
ctl n1 vm stop v --force && ctl n1 vm start v --to n4 || fail "vm start"
wait_for 300 "the VM writes on n4, which has no vote" runs_on 4
split "n1 n2" "n3 n4"
wait_for 400 "n1 and n2 run the VM" runs_on 12
wait_for 60 "n3 and n4 have no quorum" lacks_quorum n3
cluster_heal
wait_for 400 "all are up" all_up 4 n1
