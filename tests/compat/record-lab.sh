#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own seconds=1500
# Part of `record`: the release in $RECORD_FROM writes volume metadata, a saved VM of each machine
# type, a checkpoint chain, a thin disk and a VM backup into $RECORD_TO.
. "$(dirname "$0")/../lab/lib.sh"
# shellcheck source=../lab/cluster.sh
. "$LAB_DIR/cluster.sh"
# shellcheck source=counter.sh
. "$LAB_DIR/../compat/counter.sh"
V=/clusterstorage/vol1
guests_need
LAB_ACCEL=tcg lab up --nodes 1 --luns 1 --tsc-khz $COUNTER_TSC_KHZ --stage "$RECORD_FROM/stage" || fail "up"

mkdir -p "$RECORD_TO/machines"
on n1 install -d -o 64079 $D/save
push n1 "$RECORD_FROM/tests/lab/vmm/vmmctl" $D/vmmctl
for MACHINE in direct-{1..3} pc-{1..4}; do
	counter_start
	wait_for 120 "the guest of $MACHINE counts" counter_booted
	counter_ctl save path=$D/save/$MACHINE || fail "save"
	counter_quit
	on n1 cat $D/save/$MACHINE | xz -9e > "$RECORD_TO/machines/$MACHINE.xz"
done

cluster_make n1
volume_make
wait_for 120 "the volume is active" volume_active vol1 n1
on n1 dd if="$(lab status --json | jq -r '.luns[0].device')" bs=1M count=2 iflag=direct | xz -9e > "$RECORD_TO/lun-head.xz"

guests_push n1
on n1 mkdir -p /root/disks/backup
acks() { on n1 grep -ac '^ack ' /run/holdfast/vm/web/serial.log; }
more_than() { [ "$(acks)" -gt "$1" ]; }
writes() { wait_for 300 "the guest writes" more_than $(($(acks) + 2)); }
ctl n1 vm create web --kernel "$H/vmlinuz" --initrd "$H/initrd" --memory 128M --disk vol1/web.img,size=4M \
	--append "console=ttyS0 quiet hf.size_mib=4 hf.ram_mib=1 hf.tell_every=1 hf.interval_ms=2000" || fail "vm create"
ctl n1 vm start web --timeout 600 || fail "vm start"
for step in first second; do
	writes
	ctl n1 vm checkpoint create web $step --timeout 600 || fail "vm checkpoint create"
	writes
	ctl n1 vm backup web /root/disks/backup || fail "vm backup"
done
ctl n1 vm stop web --timeout 600 && ctl n1 vm clone web flat --timeout 600 || fail "vm clone"
on n1 sh -c "sha256sum < $V/flat.img > /root/disks/chain.sha256"
ctl n1 vm disk convert flat flat.img vol1/thin.vhdx --timeout 600 || fail "vm disk convert"
# The expected contents come from the release's own merge, and from qemu-img.
on n1 sh -ec "cd /root/disks; mkdir chain; cp $V/web.img* chain/; cp $V/thin.vhdx .
	qemu-img convert -O raw \$(ls backup/*.qcow2 | tail -n 1) /root/last.img; sha256sum < /root/last.img > backup.sha256
	tar -c . | gzip -1" | gzip -d | xz > "$RECORD_TO/disks.tar.xz"
