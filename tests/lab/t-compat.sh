#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=1 luns=1 seconds=600 tsc_khz=2445378
# A VM that the vmm of each release saved is restored, and continues without booting again.
# The node has the TSC frequency of the saved VMs: their guest has no paravirtual clock, and the emulated CPU cannot scale.
. "$(dirname "$0")/lib.sh"
# shellcheck source=../compat/counter.sh
. "$LAB_DIR/../compat/counter.sh"
on n1 grep -q 'AMD EPYC Processor' /proc/cpuinfo || skip "the VMs were saved on the lab's emulated CPU (LAB_ACCEL=tcg)"
on n1 mkdir -p $D && push n1 "$LAB_DIR/vmm/vmmctl" $D/vmmctl || fail "push"
ready() {
	counter_ctl status | jq -e '.state == "ready"' > /dev/null && return
	on n1 pgrep -f '^/usr/libexec/holdfast/vmm' > /dev/null || fail "the vmm exited: $(on n1 sh -c "cat $D/start.log $D/run/*.log")"
	return 1
}

for saved in "$LAB_DIR"/../compat/*/saved-vm.xz; do
	say "release $(basename "$(dirname "$saved")")"
	xz -dc "$saved" | on n1 sh -c "cat > $D/saved" || fail "push"
	counter_start --restore $D/saved
	wait_for 120 "the VM is restored" ready
	counter_ctl resume generation=6 || fail "resume"
	wait_for 120 "the guest continues" counter_counts
	is 0 "$(on n1 grep -c B $D/run/serial.log)" "boots after the restore"
	counter_quit
done
