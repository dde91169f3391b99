#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=2 record
# lab-long: 20 minutes
# Two nodes and each kind of witness (KINDS="qnetd share disk"), lost in each order:
#   a node, then the witness    the other node takes over, and goes on alone
#   the witness, then a node    the other node's VM runs on, and nothing is changed
#   a node, then the other      the first does not go on without what the second has changed
# The nodes change roles from kind to kind. Last, the cluster's network is cut, and one side goes on.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
# shellcheck source=witness.sh
. "$LAB_DIR/witness.sh"
GUEST=10.77.3.68
ACLS='/sys/kernel/config/target/iscsi/*:san/tpgt_1/acls'

witness_serve() {
	case $kind in
	qnetd) on san sh -c 'mkdir -p /run/corosync-qnetd; [ -d /etc/corosync/qnetd/nssdb ] || corosync-qnetd-certutil -i > /dev/null; corosync-qnetd' ;;
	share) share_serve ;;
	disk) on san sh -c "for acl in $ACLS/*; do [ -L \$acl/lun_2/lun ] || ln -s \${acl%/acls/*}/lun/lun_2 \$acl/lun_2/lun; done" ;;
	esac || fail "the witness does not start"
}
witness_lose() {
	case $kind in
	qnetd) on san sh -c 'kill -KILL $(cat /run/corosync-qnetd/corosync-qnetd.pid)' ;;
	share) on san rpc.nfsd 0 ;;
	disk) on san sh -c "rm $ACLS/*/lun_2/lun" ;;
	esac || fail "the witness does not end"
	wait_for 120 "$1 misses the witness" says "$1" "NO ANSWER"
}
boot() {
	lab power-on "$1" || fail "power-on"
	[ "$kind" != share ] || wait_for 120 "$1 has the share" share_mount "$1"
}
whole() { all_up 2 n1 && votes_are n1 "3 of 3" && votes_are n2 "3 of 3" && [ -n "$(vm_place w n1)" ] && guest_writes $GUEST; }
writes_on() { vm_is w "running $1" "$1" && guest_writes $GUEST; }
change() { ctl "$1" cluster set --retry-ms $((value + 1)) --timeout 60 && value=$((value + 1)); }
nothing_lost() {
	wait_for 400 "both nodes and the witness vote, and the VM writes" whole
	is $value "$(ctl "$a" status --json | jq '.settings["retry-ms"]')" "nothing that was acknowledged is lost"
}

cluster_with_volume n1 n2
ctl n1 cluster set --quarantine-losses 0 || fail "cluster set"
stamper_create w $GUEST --isolation 0 --failover-limit 20
ctl n1 vm start w || fail "vm start"
fails_with "numeric" n1 quorum witness set qnetd san
fails_with "own address" n1 quorum witness set qnetd 127.0.0.1
fails_with "Connection refused" n1 quorum witness set qnetd 10.77.2.2
fails_with "corosync-qnetd" n1 quorum witness set qnetd 10.77.0.2:22
value=2000 a=n1 b=n2

for kind in ${KINDS:-qnetd share disk}; do
	witness_serve
	case $kind in
	qnetd) place=10.77.2.2 ;;
	share) place=$SHARE && for node in n1 n2; do wait_for 60 "$node has the share" share_mount $node; done ;;
	disk) place=$(lab status --json | jq -r '.luns[1].id') ;;
	esac
	wait_for 60 "$kind is the witness" ctl n1 quorum witness set "$kind" "$place"
	wait_for 300 "all three vote" whole
	ctl n2 quorum status
	vm_is w "running $a" || ctl n1 vm migrate w --to $a --timeout 600 || fail "vm migrate"

	say "$kind: $a is lost, then the witness"
	lab power-off $a
	wait_for 300 "the VM writes on $b" writes_on $b
	wait_for 120 "$b needs nobody" votes_are $b "1 of 1"
	witness_lose $b
	change $b || fail "a change by $b alone"
	witness_serve

	say "$kind: $b is lost, too; $a comes back first"
	lab power-off $b
	boot $a
	wait_for 120 "$a waits for $b" says $a "missing: $b"
	soon 15 quorate $a true && fail "$a goes on without what $b has changed"
	ctl $a quorum status
	boot $b
	nothing_lost

	stays=$(vm_place w n1) goes=n1
	[ "$stays" != n1 ] || goes=n2
	say "$kind: the witness is lost, then $goes"
	[ "$(owner_of vol1)" = "$stays" ] || ctl n1 volume move vol1 "$stays" || fail "volume move"
	witness_lose "$stays"
	change $goes || fail "a change without the witness"
	lab power-off $goes
	wait_for 120 "$stays has no quorum" quorate "$stays" false
	change "$stays" && fail "a change without a quorum"
	wait_for 60 "its VM runs on" guest_writes $GUEST
	witness_serve
	boot $goes
	nothing_lost

	say "$kind: the cluster's network is cut"
	lab link $a cluster down
	wait_for 120 "one side has a quorum" one_quorate
	quorate n1 true && winner=n1 || winner=n2
	wait_for 300 "the VM writes on $winner" writes_on $winner
	change $winner && one_quorate || fail "not exactly one side goes on"
	lab link $a cluster up
	nothing_lost

	ctl n1 quorum witness remove || fail "witness remove"
	wait_for 60 "it is gone" says n1 "witness: none"
	read -r a b <<< "$b $a"
done
