#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=2 record
# lab-long: 15 minutes
# Two nodes and a witness, a file on an NFS share and then a LUN: any one of the three may be lost. Of a split one side goes on, never both; and
# a node that missed something does not win with the witness.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
# shellcheck source=witness.sh
. "$LAB_DIR/witness.sh"

vm_runs() { vm_at w n1 | grep -q ^running; }

cluster_with_volume n1 n2
ctl n1 cluster set --quarantine-losses 0 || fail "cluster set" # each node is lost several times here
share_serve
fails_with "local file system" n1 witness set share /tmp
fails_with "on a volume" n1 witness set share /clusterstorage/vol1
fails_with "share" n1 witness set floppy /mnt
fails_with "in use on this node" n1 witness set disk "$(ctl n1 lun list --json | jq -r '.luns[] | select(.volume == "vol1") | .id')"
fails_with "No such file" n1 witness set share $SHARE/nowhere
for node in n1 n2; do wait_for 60 "$node has the share" share_mount $node; done
ctl n1 witness set share $SHARE || fail "witness set"
refused_as EEXIST n1 witness set share $SHARE
wait_for 60 "the witness has a vote" votes_are n1 "3 of 3"
ctl n2 quorum status

ctl n1 vm create w --kernel $H/vmlinuz --initrd $H/initrd --append "console=ttyS0 quiet hf.ip=10.77.3.60/24 hf.size_mib=16" \
	--memory 128M --disk vol1/w.img,size=16M --net vmbr0 || fail "vm create"
ctl n1 vm start w --to n1 || fail "vm start"
wait_for 240 "the VM runs on n1" vm_is w "running n1"

say "n1 loses its power"
lab power-off n1
cut=$SECONDS
wait_for 300 "the VM runs on n2" vm_is w "running n2" n2
say "after $((SECONDS - cut)) s"
has_event n2 HOLD_KNOWN || fail "the hold did not count from the last answer"
wait_for 120 "n1's vote rests, and then the witness's" votes_are n2 "1 of 1"
ctl n2 cluster set --retry-ms 2100 || fail "a change by n2 alone"

say "n2 too; then n1 is back, which does not know of that change"
lab power-off n2
lab power-on n1 || fail "power-on"
wait_for 120 "n1 has the share" share_mount n1
wait_for 120 "n1 waits for n2" says n1 "only node n2 has"
ctl n1 quorum status; is 5 $? "the exit status says that there is no quorum"
lab power-on n2 || fail "power-on"
wait_for 120 "n2 has the share" share_mount n2
for node in n1 n2; do wait_for 300 "$node sees both up" all_up 2 $node; done
is 2100 "$(ctl n1 status --json | jq -r '.settings["retry-ms"]')" "nothing that was acknowledged is lost"
wait_for 300 "the VM runs" vm_runs

say "the cluster's network is cut"
both() { quorate n1 true && quorate n2 true; }
lab link n1 cluster down
wait_for 120 "one side has a quorum" one_quorate
for _ in $(seq 20); do both && fail "both sides have a quorum"; done
quorate n1 true && winner=n1 loser=n2 || winner=n2 loser=n1
wait_for 300 "the VM runs on $winner" vm_is w "running $winner" $winner
ctl $winner cluster set --retry-ms 2200 || fail "a change by $winner"
ctl $loser quorum status
ctl $loser cluster set --retry-ms 2300 && fail "a change by $loser"
lab link n1 cluster up
for node in n1 n2; do wait_for 300 "$node sees both up" all_up 2 $node; done

say "the share is lost"
on san rpc.nfsd 0
wait_for 60 "n1 says so" says n1 "NO ANSWER"
ctl n1 cluster set --retry-ms 2400 || fail "a change without the witness"
is "2 of 3" "$(votes n1)" "the nodes go on without it"
share_serve
wait_for 120 "it is back" votes_are n1 "3 of 3"

ctl n1 witness remove || fail "witness remove"
wait_for 60 "it has no vote" votes_are n1 "2 of 2"
wait_for 60 "nothing of it is left on the share" on n1 sh -c "[ -z \"\$(ls $SHARE)\" ]"

say "a LUN as witness"
lun=$(ctl n1 lun list --json | jq -r '[.luns[] | select(.volume != "vol1") | .id][0]')
device=/dev/disk/by-id/wwn-0x${lun#naa.}
stranger() { on n2 sg_persist -n -o "$@" "$device" || fail "sg_persist $*"; }
stranger -G -S c5bad00100000001 && stranger -R -K c5bad00100000001 -T 8
fails_with "reserved" n1 witness set disk "$lun"
stranger -C -K c5bad00100000001
ctl n1 witness set disk "$lun" || fail "witness set"
wait_for 60 "the LUN has a vote" votes_are n1 "3 of 3"
refused_as "EBUSY witness" n1 volume add vol2 --lun "$lun"
keys() { on n1 sg_persist -n -i -k "$device" | grep -o '0xc6[0-9a-f]\{14\}' | sort -u; }
guarded() { [ "$(keys | wc -l)" = 2 ] && on n1 sg_persist -n -i -r "$device" | grep -q "Write Exclusive, all registrants"; }
wait_for 60 "the LUN is reserved for both nodes" guarded
wait_for 60 "n2 says so" says n2 "reserved for the nodes"
on n1 sg_persist -n -o -C -K "$(keys | head -n 1)" "$device" || fail "no CLEAR"
wait_for 60 "it is reserved again after a stranger has cleared it" guarded
place=$(vm_at w n1 | sed -n 's/^running //p')
[ "$place" = n1 ] && other=n2 || other=n1
lab power-off "$place"
wait_for 300 "the VM runs on $other" vm_is w "running $other" $other
wait_for 120 "$other needs nobody" votes_are $other "1 of 1"
ctl $other cluster set --retry-ms 2500 || fail "a change by $other alone"
copied() { ctl $other status --json | jq -e .witness.copied > /dev/null; }
wait_for 30 "the LUN has a copy of that" copied

say "$other is lost for ever: $place, which was away, is told to go on"
lab power-off $other
lab power-on "$place" || fail "power-on"
retry() { [ "$(ctl "$1" status --json | jq -r '.settings["retry-ms"]')" = "$2" ]; }
wait_for 180 "$place reads on the LUN what $other has changed" retry "$place" 2500
wait_for 60 "$place waits for $other" says "$place" "missing: $other"
ctl "$place" quorum force nonsense && fail "forced by a wrong name"
ctl "$place" quorum force lab || fail "quorum force"
has_event "$place" QUORUM_FORCED || fail "no record of it"
wait_for 300 "the VM runs on $place" vm_is w "running $place" "$place"
lab power-on $other || fail "power-on"
for node in n1 n2; do wait_for 300 "$node sees both up" all_up 2 $node; done
is 2500 "$(ctl $other status --json | jq -r '.settings["retry-ms"]')" "nothing that was acknowledged is lost"

wait_for 300 "all three vote" votes_are n1 "3 of 3"
ctl n1 witness remove || fail "witness remove"
unguarded() { on n1 sg_persist -n -i -k "$device" | grep -q "NO registered"; }
wait_for 60 "no key is left on the LUN" unguarded
