#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=1 namespaces
# lab-long: 1 minute
# VMs run from images on a volume: a VHDX that clusterd made, one that grows as it is written, and a thin raw file. They move while
# their guests write, and what they were told is written is there afterwards, for every reader.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
stampcheck_need
cluster_with_volume n1 n2
V=/clusterstorage/vol1
declare -A file=([made]=made.vhdx [grows]=grows.vhdx [thin]=thin.img)

on n2 hfimg create $V/grows.vhdx 16M && on n2 truncate -s 16M $V/thin.img || fail "the images"
for vm in made grows thin; do
	size=
	[ $vm != made ] || size=,size=24M
	ctl n1 vm create $vm --kernel "$H/vmlinuz" --initrd "$H/initrd" --memory 128M --disk "vol1/${file[$vm]}$size" \
		--append "console=ttyS0 panic=-1 hf.ram_mib=8 hf.tell_every=20 hf.interval_ms=20" || fail "vm create $vm"
	ctl n1 vm start $vm --to n1 --timeout 600 || fail "vm start $vm: $(on n1 tail -n 3 /run/holdfast/vm/$vm/vmm.log)"
done
acks() { on "$1" sh -c "grep -ac '^ack ' /run/holdfast/vm/$2/serial.log"; }
writes() { [ "$(acks "$1" "$2")" -gt "${3:-3}" ]; }
for vm in made grows thin; do wait_for 300 "the guest of $vm writes" writes n1 $vm; done
on n1 grep -aq 'a disk of 32768 sectors' /run/holdfast/vm/grows/serial.log || fail "the disk has another size than its image says"
for vm in made grows thin; do
	ctl n2 vm migrate $vm --to n2 --timeout 600 || fail "vm migrate $vm"
	wait_for 300 "it writes there" writes n2 $vm
	ctl n2 vm stop $vm --timeout 600 || fail "vm stop $vm"
	on n2 hfimg check "$V/${file[$vm]}" || fail "the image of $vm is not whole"
	on n2 hfimg convert "$V/${file[$vm]}" /root/$vm.img --force || fail "convert"
	lab pull n2 /root/$vm.img "$W/$vm.img" && "$STAMPCHECK" "$W/$vm.img" > "$W/check" || fail "$vm: stampcheck: $(cat "$W/check")"
	ctl n1 vm delete $vm || fail "vm delete"
done
say "ok: nothing was lost of what was acknowledged"
