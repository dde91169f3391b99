#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=2 record cluster tiny
# lab-long: 3 minutes
# Mistakes at the array and on the LUN: the lockspace is overwritten; the LUN becomes read-only; another LUN is shown under its number.
# Each is said, the other LUN is not reserved, and the VM runs again when all is as it was.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.70
TPG='/sys/kernel/config/target/iscsi/*:san/tpgt_1'

logged() { on "$1" grep -m 1 "$2" /var/log/clusterd.log; }
well() { all_up 2 n1 && [ "$(ctl n1 volume list --json | jq '.volumes[0].attached | length')" = 2 ] && guest_writes $GUEST; }
n2_sees() {  # n2_sees LUN: as its number 1
	on san sh -ec "cd $TPG; acl=\$(echo acls/*:n2); rm -f \$acl/lun_1/lun \$acl/lun_2/lun; ln -s \$PWD/lun/lun_$1 \$acl/lun_1/lun" || fail "the mapping"
}

cluster_with_volume n1 n2
sanlock_join n1 n2
ctl n1 cluster set --quarantine-losses 0 || fail "cluster set"
owner_make n1
stamper_create w $GUEST --failover-limit 20
ctl n1 vm start w --to n2 || fail "vm start"
wait_for 300 "the VM writes" well

say "the lockspace is overwritten"
on n1 dd if=/dev/zero of=/dev/hf-vol1-lease bs=1M count=2 oflag=direct 2> /dev/null || fail dd
wait_for 400 "the owner says so" logged n1 "lockspace was overwritten"
leased() { local at; at=$(vm_place w n1); [ -n "$at" ] && on "$at" sanlock client status | grep -q '^r hf-.*:vm0:'; }
anew() { [ "$(ctl n1 events --json | jq '[.events[] | select(.name == "w" and .old == "starting" and .new == "running")] | length')" -gt 1 ]; }
wait_for 400 "the VM, whose lease was lost, is started anew" anew
wait_for 400 "it holds a lease" leased
wait_for 300 "and writes" well
vm_is w "running n1" || ctl n1 vm migrate w --to n1 --timeout 600 || fail "vm migrate"

say "the LUN is read-only for n2"
on san sh -c "echo 1 > \$(echo $TPG/acls/*:n2/lun_1/write_protect)" || fail "write_protect"
wait_for 60 "n2 says so" logged n2 "heartbeat cannot be written"
on san sh -c "echo 0 > \$(echo $TPG/acls/*:n2/lun_1/write_protect)" || fail "write_protect"
wait_for 300 "the VM writes" well

say "n2 is shown LUN 2 under the number of LUN 1"
n2_sees 2
refuses() { ctl n1 events | grep -m 1 "is another LUN now"; }
wait_for 300 "n2 does not take it for the volume, and says why" refuses
sg_persist_on n1 -i -k "$(lab status --json | jq -r '.luns[1].device')" | grep "NO registered" || fail "n2 has registered a key on LUN 2"
n2_sees 1
wait_for 400 "n2 has the volume again, and the VM writes" well
