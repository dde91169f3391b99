#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 cluster
# lab-long: 10 minutes
# A VM with dynamic memory dies while no node has its startup memory free: it boots with the least, the rest lies in a file, `why`
# says so, and the file is gone when its guest has settled.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
cluster_with_volume n1 n2 n3
free() { ctl n1 node list --json | jq -r --arg n "$1" '.nodes[] | select(.name == $n) | .memory_mib - .used_mib'; }
idle() { # idle NAME MIB NODE [OPTIONS]
	ctl n1 vm create "$1" --kernel $H/vmlinuz --initrd $H/initrd --memory "$2M" --append "console=ttyS0 quiet hf.idle=1" "${@:4}" &&
		ctl n1 vm start "$1" --to "$3" || fail "VM $1"
}
granted() { ctl n1 vm show "$1" --json | jq -r .vm.granted_mib; }
has_less() { [ "$(granted "$1")" -lt "$2" ]; }

idle p 512 n1 --memory-min 96M
idle b $(($(free n2) - 300)) n2
idle c $(($(free n3) - 300)) n3
wait_for 400 "p gives back what it does not need" has_less p 250
idle q $(($(free n1) - 250)) n1 # a node uses more than the cluster reserves for it; with what p has, this is still less than 512
on n1 sh -c 'kill -KILL $(cat /run/holdfast/vm/p/vmm.pid)' || fail "no vmm of p"
wait_for 240 "p starts again with too little memory, and why says so" why_has n1 vm p VM_PAGED
wait_for 240 "it runs" vm_is p "running n1"
log_has() { on n1 grep -q "$1" /run/holdfast/vm/p/vmm.log; }
wait_for 600 "its guest has settled, and the file is gone" log_has 'back in RAM'
ctl n1 vm stop p || fail "its guest does not obey any more"
