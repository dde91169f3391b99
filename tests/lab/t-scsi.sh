#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=1 cluster
# lab-long: 5 minutes
# Disks on virtio-scsi, with the stock drivers: a Linux guest writes stamps, moves live, and hears that its disk has grown; nothing that it
# was told is written is lost. SeaBIOS and OVMF start GRUB from one, and from a CD there, which only the legacy machine type has.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
stampcheck_need
[ -e /usr/share/OVMF/OVMF_CODE_4M.fd ] || skip "no OVMF here: package ovmf"
cluster_with_volume n1 n2
"$LAB_DIR/guest/mkguest" --root "${LAB_CACHE:-$BUILD_DIR/lab}/root" --stamper "$STAMPER" --out "$W/scsi" --scsi yes || fail mkguest
for node in n1 n2; do push $node "$W/scsi/initrd" "$H/scsi-initrd" || fail push; done

say "Linux"
ctl n1 vm create s --kernel "$H/vmlinuz" --initrd "$H/scsi-initrd" --memory 128M --disk vol1/s.img,size=16M --disk-bus scsi \
	--append "console=ttyS0 quiet hf.log=1 hf.generation=1 hf.size_mib=16 hf.ram_mib=4 hf.interval_ms=100 hf.tell_every=10" || fail "vm create"
ctl n1 vm start s --to n1 --timeout 600 || fail "vm start"
wait_for 300 "it has found its disk" serial_said n1 s 'sda. Write cache: enabled.*supports DPO and FUA'
wait_for 300 "and writes" serial_said n1 s '^ack '
ctl n1 vm set s --disk-bus virtio && ctl n1 vm migrate s --to n2 --live --timeout 600 || fail "it does not move with the bus that it was started with"
wait_for 300 "it writes on n2" serial_said n2 s '^ack '
ctl n1 vm disk grow s s.img 24M --timeout 600 || fail "vm disk grow"
wait_for 120 "it hears of that" serial_said n2 s 'sda: detected capacity change from 32768 to 49152'
ctl n1 --timeout 120 vm stop s --force || fail "vm stop"
for node in n1 n2; do on $node grep -a '^ack ' /run/holdfast/vm/s/serial.log; done | tr -d '\r' > "$W/acks"
on n2 head -c 16M /clusterstorage/vol1/s.img > "$W/s.img" && "$STAMPCHECK" "$W/s.img" --acks "$W/acks" || fail "stampcheck"
ctl n1 vm delete s || fail "vm delete"

say "firmware"
mkdir -p "$W/cd/boot/grub" && echo 'echo "grub from its disk"' > "$W/cd/boot/grub/grub.cfg" && grub-mkrescue -o "$W/grub.img" "$W/cd" > "$W/mkrescue" 2>&1 ||
	fail "grub-mkrescue: $(tail -n 3 "$W/mkrescue")"
truncate -s %4096 "$W/grub.img"
uefi_ready n1 n2
for firmware in bios uefi; do
	push n1 "$W/grub.img" /clusterstorage/vol1/$firmware.img || fail "the disk"
	ctl n1 vm create $firmware --memory 128M --firmware $firmware --disk vol1/$firmware.img --disk-bus scsi &&
		ctl n1 vm start $firmware --to n2 --timeout 300 || fail "VM $firmware"
	wait_for 400 "GRUB was started by $firmware" serial_said n2 $firmware 'grub>'
	vm_discard $firmware
	ctl n1 vm create cd --machine-type legacy --memory 128M --firmware $firmware --disk vol1/cd.img,size=4M --cdrom vol1/$firmware.img --boot cdrom --disk-bus scsi &&
		ctl n1 vm start cd --to n2 --timeout 300 || fail "VM cd"
	on n2 grep -q scsi_cdrom /run/holdfast/vm/cd/config.json || fail "its CD is not on virtio-scsi"
	wait_for 400 "GRUB was started from the CD by $firmware" serial_said n2 cd 'grub>'
	if [ $firmware = bios ]; then
		ctl n1 vm set cd --firmware uefi && ctl n1 vm reset cd --timeout 300 || fail "a pending firmware change"
		is uefi "$(ctl n1 vm show cd --json | jq -r .vm.firmware)" "the reset has applied the change"
		wait_for 400 "UEFI boots the CD" serial_said n2 cd 'BdsDxe: starting'
	fi
	vm_discard cd
done
