#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=1 luns=1 cluster
# lab-long: 5 minutes
# lab-parts: secure serial bios=2
# A CD that asks for a key as a Windows CD does (guest/mksetup): Setup starts by itself on blank disks, and never afterwards.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/shell-guest.sh"
cluster_with_volume n1
uefi_ready n1
(cd "$W" && "$LAB_DIR/guest/mksetup" "$CACHE") && push n1 "$W/setup.iso" $V/setup.iso || fail "the CD"

said() { on n1 sed -n 's/.*guest: //p' /run/holdfast/vm/w/serial.log | paste -sd ,; }
has_said() { [[ $(said) == *$1 ]]; }
ends_with() { wait_for 600 "the guest says '$1'" has_said "$1"; }
create() { must vm create w --memory 160M --cpus 1 --disk vol1/w.img,size=4M --cdrom vol1/setup.iso "$@"; }
cold_start() { must vm stop w --force && must vm start w; }

install() {  # the reboot finds the CD first, and must go on to the disk
	ends_with Setup
	on n1 python3 -c 'import socket; s = socket.socket(socket.AF_UNIX); s.connect("/run/holdfast/vm/w/serial.sock"); s.send(b"\r"); s.recv(1)' ||
		fail "the key that continues Setup"
	ends_with "no key,installed"
}

secure() {
	create --os win11
	push n1 "$W/certificate" /root/certificate || fail push
	must vm start w
	must vm keys trust w /root/certificate
	cold_start
	install
	say "the ISO is forgotten in the drive"
	cold_start
	ends_with "no key,installed"
	vm_discard w
}

serial() {
	say "without a display, and with a reboot inside the vmm"
	on n1 sh -c "echo 200000 > $TIMER" # OVMF polls the serial port only on timer ticks
	create --os windows --firmware uefi --no-display
	must vm start w
	install
	say "a blank first disk does not hide the system on another"
	must vm stop w --force
	must vm delete w --keep-disks
	must vm create w --os windows --firmware uefi --memory 160M --disk vol1/blank.img,size=4M --disk vol1/w.img --disk vol1/w.nvram,nvram --cdrom vol1/setup.iso --boot cdrom
	must vm start w
	ends_with "no key,installed"
	vm_discard w
	on n1 rm -f $V/w.img $V/w.nvram
}

bios() {
	on n1 sh -c "echo 200 > $TIMER" # KVM's default: the prompt counts timer ticks
	create --os windows --no-display --boot cdrom
	must vm start w
	install
	vm_discard w
}

for part in $(parts); do $part; done
say ok
