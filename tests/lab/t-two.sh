#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=2 record cluster tiny
# lab-long: 5 minutes
# lab-parts: qnetd share disk
# Two nodes and each kind of witness, lost in each order:
#   a node, then the witness    the other node takes over, and goes on alone
#   the witness, then a node    the other node's VM runs on, and nothing is changed
#   a node, then the other      the first does not go on without what the second has changed, unless it is forced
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
change_refused() { change "$1"; is 5 $? "$1 changes nothing without a quorum"; }
status_has() { ctl "$1" status --json | jq -e "$2" > /dev/null; }
nothing_lost() {
	wait_for 400 "both nodes and the witness vote, and the VM writes" whole
	is $value "$(ctl "$a" status --json | jq '.settings["retry-ms"]')" "nothing that was acknowledged is lost"
}

qnetd_set() {
	fails_with "numeric" n1 quorum witness set qnetd san
	fails_with "own address" n1 quorum witness set qnetd 127.0.0.1
	fails_with "Connection refused" n1 quorum witness set qnetd 10.77.2.2
	fails_with "corosync-qnetd" n1 quorum witness set qnetd 10.77.0.2:22
	witness_serve
	wait_for 60 "qnetd is the witness" ctl n1 quorum witness set qnetd 10.77.2.2
}

share_set() {
	witness_serve
	fails_with "local file system" n1 witness set share /tmp
	fails_with "on a volume" n1 witness set share /clusterstorage/vol1
	fails_with "share" n1 witness set floppy /mnt
	fails_with "No such file" n1 witness set share $SHARE/nowhere
	for node in n1 n2; do wait_for 60 "$node has the share" share_mount $node; done
	ctl n1 witness set share $SHARE || fail "witness set"
	refused_as EEXIST n1 witness set share $SHARE
}

persist() { sg_persist_on n1 "$@" "$device"; }
keys() { persist -i -k | grep -o '0xc6[0-9a-f]\{14\}' | sort -u; }
guarded() { [ "$(keys | wc -l)" = 2 ] && persist -i -r | grep -q "Write Exclusive, all registrants"; }
unguarded() { persist -i -k | grep -q "NO registered"; }
disk_set() {
	local stranger=c5bad00100000001
	refused "in use on this node" n1 witness set disk "$(lab status --json | jq -r '.luns[0].id')"
	persist -o -G -S $stranger && persist -o -R -K $stranger -T 8 || fail "a stranger's reservation"
	refused "reserved" n2 witness set disk "$lun"
	persist -o -C -K $stranger && ctl n1 witness set disk "$lun" || fail "witness set"
	refused_as "EBUSY witness" n1 volume add vol2 --lun "$lun"
	wait_for 60 "the LUN is reserved for both nodes" guarded
	wait_for 60 "n2 says so" says n2 "reserved for the nodes"
	persist -o -C -K "$(keys | head -n 1)" || fail "no CLEAR"
	wait_for 60 "it is reserved again after a stranger has cleared it" guarded
}

# A LUN has a copy of the state, so the node that was away can be told to go on.
disk_forced() {
	wait_for 180 "$a reads on the LUN what $b has changed" status_has "$a" ".settings[\"retry-ms\"] == $value"
	fails_with nonsense "$a" quorum force nonsense
	ctl "$a" quorum force lab || fail "quorum force"
	has_event "$a" QUORUM_FORCED || fail "no record of it"
	wait_for 300 "the VM writes on $a" writes_on "$a"
}

cluster_with_volume n1 n2
ctl n1 cluster set --quarantine-losses 0 || fail "cluster set"
stamper_create w $GUEST --isolation 0 --failover-limit 20
ctl n1 vm start w || fail "vm start"
read -r lun device < <(lab status --json | jq -r '.luns[1] | "\(.id) \(.device)"')
value=2000 a=n1 b=n2

for kind in $(parts); do
	"${kind}_set"
	wait_for 300 "all three vote" whole
	vm_is w "running $a" || ctl n1 vm migrate w --to $a --timeout 600 || fail "vm migrate"

	say "$kind: $a is lost, then the witness"
	lab power-off $a
	wait_for 300 "the VM writes on $b" writes_on $b
	[ "$kind" != share ] || has_event $b HOLD_KNOWN || fail "the hold did not count from the last answer"
	wait_for 120 "$b needs nobody" votes_are $b "1 of 1"
	witness_lose $b
	change $b || fail "a change by $b alone"
	witness_serve
	[ "$kind" != disk ] || wait_for 120 "the LUN has a copy of that" status_has $b .witness.copied

	say "$kind: $b is lost, too; $a comes back first"
	lab power-off $b
	boot $a
	wait_for 120 "$a waits for $b" says $a "missing: $b"
	[ "$kind" != share ] || wait_for 120 "the witness tells $a why" says $a "only node $b has"
	throughout 15 "$a does not go on without what $b has changed" quorate $a false
	ctl $a quorum status
	is 5 $? "the exit status says that there is no quorum"
	[ "$kind" != disk ] || disk_forced
	boot $b
	nothing_lost

	stays=$(vm_place w n1) goes=n1
	[ "$stays" != n1 ] || goes=n2
	say "$kind: the witness is lost, then $goes"
	owner_make "$stays"
	witness_lose "$stays"
	change $goes || fail "a change without the witness"
	[ "$kind" != share ] || wait_for 60 "the nodes go on without its vote" votes_are "$stays" "2 of 3"
	lab power-off $goes
	wait_for 120 "$stays has no quorum" quorate "$stays" false
	change_refused "$stays"
	wait_for 60 "its VM runs on" guest_writes $GUEST
	witness_serve
	boot $goes
	nothing_lost

	say "$kind: the cluster's network is cut"
	lab link $a cluster down
	wait_for 120 "one side has a quorum" one_quorate
	quorate n1 true && winner=n1 loser=n2 || winner=n2 loser=n1
	for _ in $(seq 20); do quorate $loser false || fail "both sides have a quorum"; done
	wait_for 300 "the VM writes on $winner" writes_on $winner
	change $winner && one_quorate || fail "not exactly one side goes on"
	change_refused $loser
	lab link $a cluster up
	nothing_lost

	ctl n1 quorum witness remove || fail "witness remove"
	wait_for 60 "it is gone" says n1 "witness: none"
	wait_for 60 "it has no vote" votes_are n1 "2 of 2"
	[ "$kind" != share ] || wait_for 60 "nothing of it is left on the share" on n1 sh -c "files=\$(ls $SHARE) && [ -z \"\$files\" ]"
	[ "$kind" != disk ] || wait_for 60 "no key is left on the LUN" unguarded
	read -r a b <<< "$b $a"
done
