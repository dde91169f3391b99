#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=1 luns=1
# lab-long: 4 minutes
# lab-parts: halt=1 vga=1 bios pic uefi smm timer
# The chipset and tables of pc-6 under GRUB and Linux, in vmms without a cluster: configuration space, interrupt pins, hot-plug,
# migration, reset and power-off.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/shell-guest.sh"
. "$LAB_DIR/uefi-vmm.sh"
STAMPER=$BUILD_DIR/tests/lab/guest/stamper BIOS=/usr/share/seabios/bios-256k.bin
generation=0
vmms_end() { on n1 sh -c "for run in $D/[0-9]*; do flock -n \$run/lock true || kill -9 \$(cat \$run/vmm.pid); done"; }
clean_up() {
	[ $? = 0 ] || on n1 tail -n 20 "$D/$generation/log" "$D/$generation/serial.log"
	vmms_end
	rm -rf "$W"
}
trap clean_up EXIT
uefi_install "$BUILD_DIR"
on n1 mkdir -p /run/holdfast
push n1 "$LAB_DIR/vmm/vmmctl" $D/vmmctl && push n1 $BIOS $D/bios || fail push

vmm() { on n1 $D/vmmctl --timeout 600 "$D/$generation/control.sock" "$@"; }
state_is() { vmm status 2> /dev/null | jq -e --arg state "$1" '.state == $state' > /dev/null; }
powers_off() { wait_for 300 "$1" on n1 grep -aq guest-shutdown "$D/$generation/log"; }

spawn() {  # spawn [OPTION...]: the next vmm, with the members in $machine
	local run=$D/$((++generation))
	on n1 sh -c "mkdir -m 700 $run; cat > $run/config && setsid -f $D/vmm --config $run/config --foreground $* < /dev/null > $run/log 2>&1" << CONFIG
{"name":"t","generation":$((generation - $#)),"uid":64078,"machine":"pc-6","slots":true,"run_dir":"$run",${machine//TAP/q$generation}}
CONFIG
}

migrate() {
	local source=$D/$generation
	spawn --incoming
	wait_for 60 "the destination waits" state_is incoming
	on n1 $D/vmmctl --timeout 600 --until migration-switched,migration-failed $source/control.sock migrate local="$D/$generation/control.sock" peer=n1 \
		on_stall=switch downtime_ms=2000 , migrate-finish outcome=committed | tail -n 1
	wait_for 60 "the VM has arrived" state_is ready
	on n1 flock $source/lock true
	vmm resume generation=$generation || fail resume
}

halt() {
	mkdir -p "$W/cd/boot/grub" && echo halt > "$W/cd/boot/grub/grub.cfg" && grub-mkrescue -o "$W/grub.img" "$W/cd" 2> /dev/null &&
		truncate -s %4096 "$W/grub.img" && push n1 "$W/grub.img" $D/grub || fail GRUB
	machine="\"cpus\":1,\"memory_mib\":64,\"firmware\":\"$D/bios\",\"disks\":[{\"file\":\"$D/grub\"}]"
	spawn
	powers_off "GRUB's halt powers the VM off"
}

picture_is() {  # picture_is LINES: so many lines start with the 16 colours, and all else is black
	on n1 $D/viewer "$D/$generation/display.sock" count=colours until=0 | grep -x "colours:\( $1\)\{15\} $((640 * 480 - 15 * $1))"
}
vga() {
	sector_make planes_sector.S "$W/planes" && truncate -s 1M "$W/planes"
	push n1 "$W/planes" $D/planes && push n1 "$BUILD_DIR/vmm/vmm-display" $D/vmm-display && push n1 /usr/share/seabios/vgabios-stdvga.bin $D/video || fail push
	push n1 "$LAB_DIR/vmm/viewer" $D/viewer && on n1 chmod 755 $D/vmm-display $D/viewer || fail push
	machine="\"cpus\":1,\"memory_mib\":64,\"firmware\":\"$D/bios\",\"display\":true,\"video_rom\":\"$D/video\",\"disks\":[{\"file\":\"$D/planes\"}]"
	spawn
	wait_for 300 "the BIOS draws in four planes" picture_is 1
	migrate
	on n1 sh -c "printf x | socat -u - UNIX-CONNECT:$D/$generation/serial.sock"
	wait_for 60 "the planes and the latches survive a migration" picture_is 2
}

no_complaint() {
	prints_nothing "Linux accepts the platform" guest "dmesg | grep -i 'ACPI.*\(Error\|Warning\)\|Firmware Bug\|MP-BIOS\|t claim\|configuration invalid\|no space for\|failed to assign\|no GSI\|t derive routing\|nobody cared\|not reserved\|it overlaps'"
}
disks_answer() { is 3 "$(guest 'for d in /dev/nvme0n1 /dev/sd[ab]; do dd if=$d bs=512 count=1 iflag=direct status=none | wc -c; done | grep -c 512')" "$1"; }

huge_pages() {  # huge_pages NAME: the advice for the vmm's writable mappings of such a name, from 8 MiB on
	on n1 cat "/proc/$(on n1 cat "$D/$generation/vmm.pid")/smaps" | awk -v name="$1" '/^[0-9a-f]+-/ { own = $2 ~ /w/ && $6 ~ name }
		/^Size:/ { large = $2 >= 8192 } /^VmFlags:/ && own && large { print ($0 ~ / hg/ ? "hg" : $0 ~ / nh/ ? "nh" : "none") }' | sort -u | xargs
}

# Boots $D/linux with a disk on each bus, and an e1000e.
boot() {  # boot JSON-MEMBERS [MORE-DISKS]
	local bus disks=''
	for bus in sata nvme scsi; do
		on n1 truncate -s 1M $D/$bus
		disks+=",{\"file\":\"$D/$bus\",\"bus\":\"$bus\"}"
	done
	rest="$1,\"disks\":[{\"file\":\"$D/linux\"}$disks${2:-}],\"addable_mib\":128,
		\"nets\":[{\"tap\":\"TAP\",\"bridge\":\"vmbr0\",\"mac\":\"52:54:00:4d:49:7b\",\"e1000e\":true}]"
	machine="\"absent_cpus\":1,$rest"
	spawn
	shell_ready
	wait_for 120 "the guest has all disks" guest_has 'ls /sys/block | grep -c "^[sv]d\|^nvme"' ^4
	mentions "PNP0A08*MMCONFIG" "$(guest 'ls /sys/bus/acpi/devices; cat /proc/iomem' | sed s/ECAM/MMCONFIG/ | xargs)"
	is 4096 "$(guest 'cat /sys/bus/pci/drivers/virtio-pci/0000:00:02.0/config | wc -c')" "virtio-rng has the extended configuration space"
	no_complaint
	disks_answer "each disk answers"
	is "hg nh" "$(huge_pages guest-memory) $(huge_pages '^$')" "only the guest's memory gets huge pages"
}

nic_comes_and_goes() {  # nic_comes_and_goes SLOT
	vmm net-tap "name=hot$1" , hotplug "net=$1" "device={\"tap\":\"hot$1\",\"mac\":\"52:54:00:4d:49:7c\",\"e1000e\":true}" || fail hotplug
	on n1 ip link set "hot$1" up master vmbr0 || fail "the tap"
	wait_for 60 "a hot-plugged NIC passes frames" guest_has "echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore; ip link set eth1 up; arping -D -c 1 -I eth1 $(client_address)" "reply from"
	vmm hotplug "net=$1" || fail "the guest does not release the NIC"
	is "eth0 lo" "$(guest 'ls /sys/class/net' | xargs)" "the NIC is unplugged"
}

grows_and_moves() {
	vmm hotplug cpus=2 added_mib=128 || fail hotplug
	wait_for 120 "the added vCPU is online" guest_has 'cd /sys/devices/system/cpu; echo 1 > cpu1/online; cat online' 0-1
	wait_for 120 "the guest has the added memory" guest_has 'cat /proc/iomem; ls /sys/devices/system/memory' '^memory32'
	machine="\"added_mib\":128,$rest"
	migrate
	disks_answer "each disk answers after a migration"
	nic_comes_and_goes 1 # on the root bus
	nic_comes_and_goes 15 # behind a bridge
	no_complaint
}

power_off() {
	guest '(sleep 1; poweroff -f) < /dev/null > /dev/null 2>&1 & :'
	powers_off "Linux powers the VM off"
}

bios_boot() {  # bios_boot "KERNEL ARGUMENTS"
	on n1 sh -c "echo 200 > $TIMER" # KVM's default
	kernel_make
	rm -f "$W/linux"
	"$LAB_DIR/guest/mkdisk" "$W/g/vmlinuz" "$W/g/initrd" "$KERNEL_ARGUMENTS $1" "$W/linux" && push n1 "$W/linux" $D/linux || fail "the guest"
	boot "\"cpus\":2,\"memory_mib\":192,\"firmware\":\"$D/bios\",\"boot_order\":[{\"disk\":0}]"
}

bios() {
	bios_boot ""
	mentions "OS now controls" "$(guest 'dmesg | grep _OSC')"
	guest 'echo 0 > /sys/bus/pci/slots/3/power'
	wait_for 120 "a disk that the guest ejects is offered again" guest_has 'dmesg | grep -c "nvme.*pci function"' ^2
	guest 'touch /old; (sleep 1; reboot -f) < /dev/null > /dev/null 2>&1 & :'
	wait_for 600 "the guest has booted again" guest_has 'ls /old || ls /dev/nvme0n1' ^/dev
	grows_and_moves
	power_off
}

timer() {
	bios_boot "lapic=notscdeadline noapictimer hpet=disable"
	wait_for 60 "the PIT interrupts on pin 2" guest_has 'cat /proc/interrupts' '^ *0: *[1-9][0-9][0-9].*IO-APIC *2-edge'
}

# Without messages and the I/O APIC, the link devices route every interrupt to the 8259s.
pic() {
	bios_boot "noapic pci=nomsi"
	prints_nothing "only the 8259s interrupt" guest 'grep "IO-APIC\|PCI-MSI" /proc/interrupts'
	migrate
	disks_answer "each disk answers after a migration"
	power_off
}

uefi_linux() {  # uefi_linux [JSON-MEMBERS]
	uefi_ready n1
	kernel_make
	signed_disk_make $D/linux
	on n1 sh -c "rm -f $D/nvram; truncate -s 8M $D/nvram"
	boot "\"cpus\":2,\"memory_mib\":384,\"firmware\":\"$D/code\",\"vars\":\"$OVMF/OVMF_VARS_4M.fd\"${1:+,$1}" ",{\"file\":\"$D/nvram\",\"nvram\":true}"
}

uefi() {
	KERNEL_ARGUMENTS+=" pci=nomsi" uefi_linux
	mentions "IO-APIC*20-fasteoi" "$(guest 'cat /proc/interrupts' | xargs)"
	grows_and_moves
	power_off
}

smm() {
	uefi_linux "\"smm_firmware\":\"$OVMF/OVMF_CODE_4M.secboot.fd\",\"secure_boot\":\"$D/keys\",\"tpm\":true"
	mentions "OS now controls" "$(guest 'dmesg | grep _OSC')"
	is true "$(vmm firmware | jq .smm)" "the VM has SMM"
	is 76 "$(guest 'cat /sys/firmware/acpi/tables/TPM2 | wc -c')" "OVMF has installed the TPM2 table"
	grows_and_moves
	power_off
}

for part in $(parts); do
	$part
	vmms_end
done
