#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=1 cluster
# lab-long: 12 minutes
# lab-parts: loop vmms bios uefi
# Guests that reset in a loop or have nothing to boot, on KVM with Debian's SeaBIOS and OVMF.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

command -v xorriso mcopy > /dev/null || skip "no xorriso or mcopy here: packages xorriso, mtools"
[ -e /usr/share/OVMF/OVMF_CODE_4M.fd ] || skip "no OVMF here: package ovmf"
cluster_with_volume n1 n2

image() { push n1 "$W/$1" "/clusterstorage/vol1/$1" || fail "the image $1"; }
disk() { sector_make boot_sector.S "$W/$1.img" "${@:2}" && truncate -s 1M "$W/$1.img" && image "$1.img"; } # disk VM CPP-OPTION...
run() { ctl n1 vm create "$@" && ctl n1 vm start "$1" --to "${TO:-n1}" --timeout 300 || fail "VM $1"; }
# As n2 sees it, unless a node is named.
fault() { ctl "${2:-n2}" vm list --json | jq -r --arg n "$1" '.vms[] | select(.name == $n) | "\(.boot_fault) \(.boot_fault_cause)"'; }
has_fault() { [ "$(fault "$1")" = "$2" ]; }
is_healthy() { has_fault "$1" "null null"; }
generation() { ctl n2 vm show "$1" --json | jq .vm.generation; }
generation_exceeds() { [ "$(generation "$1")" -gt "$2" ]; }
vmm_log() { on "$1" cat "/run/holdfast/vm/$2/vmm.log"; }
resets_exceed() { [ "$(vmm_log "$1" "$2" | grep -c 'reset by the guest')" -gt "$3" ]; } # NODE VM COUNT
is_delayed() { # is_delayed NODE VM: for long enough to migrate
	on "$1" /root/vmmctl "/run/holdfast/vm/$2/control.sock" status | jq -e '[.. | .delay_ms? | numbers][0] > 20000' > /dev/null
}
is_shown() { # is_shown VM REASON STATE
	mentions "$1 *running, $3" "$(ctl n2 status)"
	mentions "running, $3" "$(ctl n2 vm show "$1")"
	is "$2" "$(ctl n2 vm show "$1" --json | jq -r .vm.reason_code)" "the reason of VM $1"
	mentions "holdfast_vm_boot_fault{vm=\"$1\"} 1" "$(ctl n2 metrics)"
	mentions "Likely causes*vm reset $1" "$(ctl n2 why vm "$1")"
	why_has n2 vm "$1" "$2" || fail "why vm $1"
	is 1 "$(event_count n2 "$2" "$1")" "events of VM $1"
}

part_loop() {
	disk crash -DRESETS=60000 -DTRIPLE
	disk setup -DRESETS=4
	push n2 "$LAB_DIR/vmm/vmmctl" /root/vmmctl || fail push

	say "a triple fault in each boot, and a guest that reboots four times"
	TO=n2 run crash --memory 64M --disk vol1/crash.img
	TO=n2 run setup --memory 64M --disk vol1/setup.img
	wait_for 300 "the healthy guest's kernel runs" serial_said n2 setup "kernel is up"
	is "2 2" "$(vmm_log n2 setup | grep -c 'reset port') $(vmm_log n2 setup | grep -c 'keyboard controller')" "resets by kind"
	wait_for 300 "the loop is recognized" has_fault crash "reset-loop triple-fault"
	lacks "rip 0xfff0" "no registers of a vCPU that KVM has reset" vmm_log n2 crash

	say "the vmm shortens its log inside its sandbox, long before clusterd would"
	on n2 sh -c 'yes filler | head -c 2000000 >> /run/holdfast/vm/crash/vmm.log'
	wait_for 120 "the log is short" on n2 sh -c '[ "$(wc -c < /run/holdfast/vm/crash/vmm.log)" -lt 500000 ]'
	mentions "triple fault*dropped" "$(vmm_log n2 crash | grep -v filler)"

	say "the fault outlasts a restart of clusterd, and a migration"
	on n2 sh -c 'kill $(cat /run/holdfast/clusterd.pid)'
	wait_for 300 "n2 knows the fault again" on n2 sh -c 'clusterctl vm list 2> /dev/null | grep -q "^crash.*reset loop"'
	wait_for 300 "both nodes are up" all_up 2 n2
	wait_for 600 "the guest waits for its next boot" is_delayed n2 crash
	ctl n1 vm migrate crash --to n1 --live --timeout 300 || fail "vm migrate"
	wait_for 300 "the loop goes on" resets_exceed n1 crash 0
	is_shown crash VM_RESET_LOOP "reset loop"
	ctl n1 vm stop crash --timeout 300 || fail "vm stop"
	mentions guest-shutdown "$(vmm_log n1 crash)"
	is_healthy crash || fail "a stopped VM has a boot fault"
	is 0 "$(event_count n2 'VM_RESET_LOOP|VM_NO_BOOT_DEVICE' setup)" "events of the healthy guest"
}

# With nested virtualisation, as with a TPM, each reset needs a new vmm.
part_vmms() {
	local events was
	disk nested -DRESETS=13
	run nested --memory 64M --disk vol1/nested.img --nested on
	wait_for 900 "the loop is recognized" has_event n2 VM_RESET_LOOP nested
	was=$(generation nested)
	wait_for 300 "the guest resets again" generation_exceeds nested "$was"
	events=$(event_count n2 '.*' nested)
	wait_for 900 "the loop ends" has_event n2 VM_BOOTED nested
	is "14 $((events + 1))" "$(on n1 grep -c 'vm-start nested: done' /var/log/clusterd.log) $(event_count n2 '.*' nested)" "vmms and events"
	is_healthy nested || fail "the fault stays"
}

part_bios() {
	local vm
	mkdir "$W/cd" && sector_make boot_sector.S "$W/cd/sector" -DRESETS=0
	xorriso -as mkisofs -quiet -b sector -no-emul-boot -boot-load-size 1 -o "$W/cd.iso" "$W/cd" || fail xorriso
	image cd.iso
	run plain --memory 64M --disk vol1/plain.img,size=1M
	run screen --memory 64M --disk vol1/screen.img,size=1M --display
	for vm in plain screen; do
		wait_for 300 "$vm has no boot device" has_fault $vm "no-boot-device all-tried"
	done
	wait_for 300 "SeaBIOS tries again" resets_exceed n1 screen 0
	for vm in plain screen; do
		is_shown $vm VM_NO_BOOT_DEVICE "no boot device"
		ctl n1 vm set $vm --cdrom vol1/cd.iso --timeout 300 || fail "vm set --cdrom"
	done
	for vm in plain screen; do
		wait_for 400 "$vm boots from the CD" serial_said n1 $vm "kernel is up"
		wait_for 60 "the fault has cleared" is_healthy $vm
		is "1 1" "$(event_count n2 VM_NO_BOOT_DEVICE $vm) $(event_count n2 VM_BOOTED $vm)" "events of $vm"
	done
}

part_uefi() {
	uefi_ready n1 n2
	say "a disk without a boot loader"
	printf '@echo -off\r\nfs0:\\linux.efi console=ttyS0 No bootable device.\r\n' > "$W/go.nsh"
	truncate -s 32M "$W/shell.img" && mformat -i "$W/shell.img" :: && mcopy -i "$W/shell.img" "$W/go.nsh" :: &&
		mcopy -i "$W/shell.img" "$W/vmlinuz" ::linux.efi || fail "the disk"
	image shell.img
	run shell --memory 256M --disk vol1/shell.img --firmware uefi
	wait_for 600 "OVMF starts its shell" has_fault shell "no-boot-device uefi-shell"
	ctl n1 vm migrate shell --to n2 --live --timeout 300 || fail "vm migrate"
	is_shown shell VM_NO_BOOT_DEVICE "no boot device"
	printf 'fs0:\\go.nsh\r' | on n2 timeout 10 clusterctl vm console shell > /dev/null
	wait_for 600 "Linux prints the firmware's words" serial_said n2 shell "Kernel command line.*No bootable device"
	wait_for 60 "the fault has cleared" is_healthy shell
	is "1 1" "$(event_count n2 VM_NO_BOOT_DEVICE shell) $(event_count n2 VM_BOOTED shell)" "events"
	vm_discard shell

	say "with a display and a NIC"
	run pxe --memory 128M --disk vol1/pxe.img,size=1M --firmware uefi --display --net vmbr0
	wait_for 600 "OVMF falls back to the network" has_fault pxe "no-boot-device network"
	vm_discard pxe

	say "Secure Boot refuses the shell"
	run secure --memory 256M --disk vol1/secure.img,size=1M --firmware uefi --secure-boot on
	wait_for 600 "OVMF gives up" has_fault secure "no-boot-device all-tried"
	vm_discard secure
}

for part in $(parts); do "part_$part"; done
say "ok"
