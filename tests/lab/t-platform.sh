#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=2 cluster
# lab-long: 8 minutes
# lab-parts: messages vectors pins firmware tools iso takeover
# pc-6 with the drivers of Linux, SeaBIOS, OVMF and iPXE: SATA, NVMe, e1000e, the USB tablet, clocks and tables.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/shell-guest.sh"
. "$LAB_DIR/tolerance.sh"
UUID=00112233-4455-6677-8899-aabbccddeeff
cluster_with_volume n1 n2

# The limit only ends a connection that has stalled. Under its disk load the emulated guest echoes 5 to 35 KB/s,
# and 2 MiB in 300 s are 7 KB/s on average.
echoes() {
	head -c 2M /dev/urandom > "$W/sent"
	client timeout $((300 * ${HF_SLOW:-1})) bash -c 'exec 3<> /dev/tcp/$0/7; cat "$1" >&3 & head -c 2M <&3' $GUEST "$W/sent" |
		cmp - "$W/sent" || fail "the echo differs or is incomplete"
}
points() {
	local input
	input=$(guest "ls -d /sys/bus/usb/devices/1-1/*/*/input/*/event*")
	guest "cat /dev/input/${input##*/} > /tmp/events 2>&1 < /dev/null & :"
	on n1 sh -c 'clusterctl vm display p > /root/port 2>&1 & echo $! > /root/pid'
	wait_for 120 "the tablet reports the pointer" pointer_seen
	on n1 sh -c 'kill $(cat /root/pid)'
}
pointer_seen() {
	on n1 sh -c '/root/viewer "$(grep -o "127.0.0.1:[0-9]*" /root/port)" point=10,10 point=639,399' > /dev/null 2>&1 &&
		guest_has "od -An -tx2 -w24 /tmp/events" "0003 0000 7f.. 0000"
}

boot() {  # boot "KERNEL ARGUMENTS" OPTION...
	image_make p "$1" "${MODULES:-}"
	push n1 "$LAB_DIR/vmm/viewer" /root/viewer || fail push
	ctl n1 vm create p --os windows --memory "${MEMORY:-192M}" --net vmbr0 --disk vol1/p.img --disk vol1/sata.img,size=4M,bus=sata \
		--disk vol1/nvme.img,size=5M,bus=nvme --disk vol1/scsi.img,size=6M,bus=scsi "${@:2}" &&
		ctl n1 vm start p --to n1 --timeout 300 || fail "VM p"
	booted n1
	DISKS="$(disk_of 4) $(disk_of 5) $(disk_of 6)"
}
booted() {
	wait_for 400 "the guest has booted" serial_said "$1" p "guest: ready"
	wait_for 120 "the guest has all disks" guest_has 'ls /sys/block | grep -c "^sd\|^nvme"' 4
}

verified() { guest_has "for d in $DISKS; do grep -m 1 $1 /tmp/\$d.log; done | wc -l" 3; }
load_start() {
	guest "rm -f /stop /tmp/*.log; for d in $DISKS; do verify \$d < /dev/null > /dev/null 2>&1 & done; :"
	wait_for 200 "each disk was written and read" verified good
}
load_end() {  # load_end NODE IMAGE...
	local node=$1 disk
	guest "touch /stop"
	wait_for 200 "the I/O continues to its end" verified ended
	prints_nothing "every read returned what was written" guest 'cat /tmp/*.log | grep -v "good\|ended"'
	for disk in $DISKS; do
		shift
		is "$(guest "md5sum < /tmp/$disk")" "$(on "$node" sh -c "dd if=$V/$1.img bs=1M skip=2 count=1 status=none | md5sum")" "$1.img has the data"
		prints_nothing "$1.img takes a discard" guest "blkdiscard /dev/$disk"
	done
}

moves_under_load() {
	load_start
	echoes &
	ctl n1 vm migrate p --to n2 "$1" --timeout 600 && wait $! || fail "vm migrate"
	echoes
	load_end n2 sata nvme scsi
	points
	ctl n1 vm disk add p vol1/hot.img,size=7M --timeout 300 || fail "vm disk add"
	wait_for 120 "the guest has the new disk" guest_has 'cat /sys/block/*/size' ^14336
	ctl n1 vm disk remove p hot.img --timeout 300 && ctl n1 vm disk grow p nvme.img 8M || fail "vm disk"
	wait_for 120 "NVMe announces the new size" guest_has 'cat /sys/block/*/size' ^16384
	prints_nothing "no driver complains" guest 'dmesg | grep -i "I/O error\|exception Emask\|nobody cared\|Unit Hang\|nvme.*timeout\|xhci.*\(WARN\|ERROR\)\|ACPI.*\(Error\|Warning\)"'
}

# The last part: it leaves a switch on vmbr0.
takeover() {
	local VM=p
	boot ""
	on n2 sh -ec 'ip link add link vmbr0 vlan5 up type vlan id 5; ip addr add 10.77.5.1/24 dev vlan5' || fail vlan
	must switch create lan --bridge vmbr0 --force
	must vm nic set p 1 "lan,vlan=1,trunk=5,guards=all,ip=$GUEST+10.77.5.2"
	guest 'vconfig add eth0 5; ip addr add 10.77.5.2/24 dev eth0.5; ip addr add 10.77.5.3/24 dev eth0.5; ip link set eth0.5 up'
	emulation_allow
	witness_disk_set # or the quorum needs the standby's node
	must vm set p --fault-tolerance on
	protected
	wait_for 60 "the standby's node reaches the primary on a VLAN" on n2 ping -c 1 10.77.5.2
	load_start
	echoes &
	primary_crash
	wait $! || fail "the connection has not survived"
	wait_for 60 "the VLAN works after the takeover" on n2 ping -c 1 10.77.5.2
	refute "the guards pass another address" on n2 ping -c 3 -W 3 10.77.5.3
	load_end n2 sata nvme scsi
	prints_nothing "no driver complains" guest 'dmesg | grep -i "I/O error\|exception Emask\|Unit Hang\|nvme.*timeout"'
	vm_discard p
}

messages() {
	boot "" --bios-uuid $UUID --asset-tag 'Rack 7'
	is "$UUID $UUID Rack 7 Holdfast" "$(guest 'cd /sys/class/dmi/id; cat product_uuid product_serial chassis_asset_tag sys_vendor | xargs')" SMBIOS
	is 0x1100 "$(guest 'for d in /sys/bus/pci/devices/*; do ! grep -q "0x10[45].\|0x0011" $d/device || cat $d/subsystem_device; done | uniq')" "virtio and pvpanic have the IDs of virtio-win"
	packages_add acpica-tools n1
	guest 'cd /tmp; mkdir t; cp /sys/firmware/acpi/tables/[A-Z]* t; tar c t' | on n1 tar x -C /root
	# Like q35, pc-6 has Processor objects (3168) and a root bridge with both _HID and _ADR (3073).
	on n1 sh -ec 'cd /root/t; for t in ????; do iasl -vs -d $t; iasl -vs -we -vw 3073 -vw 3168 $t.dsl; done; acpiexec -b "execute \_GPE._E01; execute \_GPE._E02; test predefined" DSDT' > "$W/acpi" 2>&1 &&
		! grep "ACPI Error\|ACPI Warning\|Firmware " "$W/acpi" || fail "the tables: $(cat "$W/acpi")"
	guest 'date -u -s "2031-03-01 12:00"; hwclock -uw; echo +2 > /sys/class/rtc/rtc0/wakealarm; echo hpet > /sys/devices/system/clocksource/clocksource0/current_clocksource'
	wait_for 60 "the clock's alarm interrupts" guest_has 'cat /proc/interrupts' ' 8: *[1-9].*rtc0'
	moves_under_load --live
	is "2031-03-01 hpet" "$(guest 'cat /sys/class/rtc/rtc0/date /sys/devices/system/clocksource/*/current* | xargs')" "the clocks have moved"
	ctl n1 vm checkpoint create p c --with-memory --timeout 300 && ctl n1 vm stop p --force &&
		ctl n1 vm checkpoint apply p c && ctl n1 vm start p --to n1 --timeout 300 || fail checkpoint
	wait_for 200 "the guest hears of its new generation ID" guest_has 'cat /sys/firmware/acpi/interrupts/gpe02' '^ *1 '
	say "a backup, a disk move and a merge under load, on overlays"
	load_start
	ctl n1 vm backup p /root/backup && ctl n1 vm move-disk p nvme.img vol1/moved.img --timeout 300 &&
		ctl n1 vm checkpoint delete p c --timeout 300 || fail "an operation"
	load_end n1 sata moved scsi
	guest '(sleep 1; reboot -f) < /dev/null > /dev/null 2>&1 & :'
	booted n1
	is 2031-03-01 "$(guest 'date -u +%F')" "the clock survives a reboot"
	ctl n1 vm stop p --force && ctl n1 vm start p --to n2 --timeout 300 || fail "a cold start"
	booted n2
	is 2031-03-01 "$(guest 'date -u +%F')" "and a cold start on another node"
	vm_discard p
}

queue_interrupts() { guest "awk '/MSI.*eth0-$1-0/ { print \$2 }' /proc/interrupts"; }
vectors() {
	local rx tx state
	boot ""
	is 3 "$(guest 'grep -c "MSI.*eth0" /proc/interrupts')" "the e1000e has a vector each for receiving, sending and the link"
	echoes &
	ctl n1 vm migrate p --to n2 --live --timeout 600 && wait $! || fail "vm migrate"
	rx=$(queue_interrupts rx) tx=$(queue_interrupts tx)
	echoes
	[ "$(queue_interrupts rx)" -gt "$rx" ] && [ "$(queue_interrupts tx)" -gt "$tx" ] || fail "a queue's vector is silent after the migration"
	guest '(while sleep 1; do echo "carrier $(cat /sys/class/net/eth0/carrier) after $(cat /sys/class/net/eth0/carrier_down_count)" > /dev/console; done) < /dev/null > /dev/null 2>&1 & :'
	state=$(guest 'cat /sys/class/net/eth0/carrier_down_count')
	for state in $((state + 1)) $((state + 2)); do
		must vm nic set p 1 link=down
		wait_for 120 "the guest sees the link fail" serial_said n2 p "carrier 0 after $state"
		must vm nic set p 1 link=up
		wait_for 120 "the guest sees the link return" serial_said n2 p "carrier 1 after $state"
	done
	points
	prints_nothing "no driver complains" guest 'dmesg | grep -i "Unit Hang\|NVM\b.*\(error\|valid\)\|falling back\|xhci.*\(WARN\|ERROR\)"'
	vm_discard p
}

pins() {
	boot pci=nomsi --disk-bus nvme --enlightenments none --cpus 2 --threads 2
	is "0-1 0" "$(guest 'echo $(cat /sys/devices/system/cpu/cpu0/topology/package_cpus_list) $(grep -c MSI /proc/interrupts)')" "one socket, and only INTx"
	moves_under_load --quick
	say "a VLAN with jumbo frames, for which Linux splits packets"
	on n2 sh -ec 'for tap in /sys/class/net/hf*.0; do ip link set ${tap##*/} mtu 9000; done; ip link set vmbr0 mtu 9000
		ip link add link vmbr0 vlan5 up type vlan id 5; ip addr add 10.77.5.1/24 dev vlan5' || fail vlan
	guest 'ip link set eth0 mtu 9000; vconfig add eth0 5; ip addr add 10.77.5.2/24 dev eth0.5; ip link set eth0.5 up'
	wait_for 60 "a frame of 9000 bytes" on n2 ping -c 1 -M "do" -s 8972 10.77.5.2
	on n2 timeout 200 sh -c 'nc -N 10.77.5.2 7 < /bin/bash | cmp - /bin/bash && ip link del vlan5 && ip link set vmbr0 mtu 1500' || fail "TCP on the VLAN"
	ctl n1 vm set p --net vmbr0 --net vmbr0,mac=52:54:00:00:00:42 --timeout 300 || fail "vm set"
	wait_for 60 "the guest has a second NIC" guest_has 'cat /sys/class/net/eth1/address' :00:42
	vm_discard p
}

tools() {
	local bus
	MODULES=$DEBIAN_MODULES MEMORY=384M boot "" --bios-uuid $UUID
	debian_mount
	guest_tools "dmidecode iperf3 nvme-cli" dmidecode iperf3 nvme
	packages_add iperf3 n1
	is "$UUID" "$(guest 'dmidecode -s system-uuid')" dmidecode
	mentions "Size: 384 MB" "$(guest 'dmidecode -t 17')"
	is 7 "$(guest 'grep -m 1 ^flags /proc/cpuinfo' | xargs -n 1 | grep -cx 'lm\|nx\|cx16\|lahf_lm\|3dnowprefetch\|sse4_2\|popcnt')" "the CPU features of Windows Server"
	is 0,0,0 "$(debian 'lscpu -p=cpu,core,socket | tail -n 1')" lscpu
	mentions "nsze*0x2800" "$(guest 'nvme id-ns /dev/nvme0n1 | head -n 2')"
	debian "(until [ -e /stop ]; do fio --thread --direct=1 --ioengine=libaio --iodepth=8 --rw=randwrite --bsrange=512-64k --verify=crc32c --randrepeat=0 \
		--loops=5 $(for bus in $DISKS; do printf ' --name=%s --filename=/dev/%s' "$bus" "$bus"; done) > /fio && echo good || cat /fio; done; echo ended) > /log 2>&1 &"
	guest 'iperf3 -s > /tmp/iperf 2>&1 < /dev/null & :'
	wait_for 300 "fio has verified each disk" guest_has 'cat /debian/log' good
	on n1 sh -c "ip addr add 10.77.3.60/24 dev vmbr0; iperf3 -c $GUEST --bidir -b 1M -t 0 --forceflush > /root/iperf 2>&1 < /dev/null & echo \$! > /root/pid"
	must vm migrate p --to n2 --live
	must vm migrate p --to n1 --quick
	on n1 sh -c ': > /root/iperf'
	for bus in RX TX; do wait_for 200 "iperf3 continues: $bus" on n1 grep -a "$bus-C.*[KM]Bytes.*bits/sec" /root/iperf; done
	on n1 sh -c 'kill $(cat /root/pid) && ip addr del 10.77.3.60/24 dev vmbr0' || fail "iperf3 has ended"
	wait_for 300 "fio ends" guest_has 'touch /debian/stop; cat /debian/log' ended
	is "good ended" "$(guest 'uniq /debian/log' | xargs)" "fio --verify"
	vm_discard p
}

iso() {
	local read_cd='dd if=/dev/sr0 bs=2k count=1 iflag=direct status=none | head -c 3'
	on n1 sh -c "yes one | head -c 1M > $V/one.iso"
	boot "" --cdrom vol1/one.iso
	refute "an ISO in use is deleted" on n2 rm $V/one.iso
	refute "an ISO in use is truncated" on n2 truncate -s 0 $V/one.iso
	is one "$(guest "$read_cd")" "the guest still reads its CD"
	must vm save p
	on n1 mv $V/one.iso $V/away.iso || fail mv
	fails_with one.iso n1 vm start p --timeout 200
	on n1 mv $V/away.iso $V/one.iso || fail mv
	must vm start p
	wait_for 120 "the saved guest continues once the ISO is back" guest_has "$read_cd" one
	must vm stop p --force
	on n1 rm $V/one.iso || fail rm
	fails_with one.iso n1 vm start p --timeout 200
	must vm set p --cdrom none
	must vm start p
	vm_discard p
}

platform() { ctl n1 vm show "$1" --json | jq -c '.vm | [.os, .threads, .clock, .asset_tag, .policy.disk_bus, .policy.enlightenments, .disks[].bus, .nets[].model]'; }
copies() {
	local before uuid
	fails_with "INVALID:*need --machine-type v5" n1 vm create a --machine-type legacy --disk vol1/a.img,size=1M --clock local
	ctl n1 vm create a --os windows --cpus 2 --threads 2 --clock utc --asset-tag '<"Büro" & Co>' --enlightenments none \
		--disk vol1/a.img,size=1M --disk vol1/b.img,size=1M,bus=nvme --net vmbr0,model=virtio || fail "vm create"
	fails_with "INVALID:*multiple of" n1 vm set a --cpus 3
	fails_with "INVALID:*8-4-4-4-12" n1 vm set a --bios-uuid 1234
	before=$(platform a) uuid=$(ctl n1 vm show a --json | jq .vm.uuid)
	mentions "windows*utc*sata*nvme*virtio" "$before"
	ctl n1 vm export a $V/export && ctl n1 vm delete a && ctl n1 vm import $V/export --volume vol1 --net vmbr0 && ctl n1 vm clone a c || fail copies
	is "$before $before" "$(platform a) $(platform c)" "an export and a clone keep the platform"
	is "[$uuid,\"\"]" "$(ctl n1 vm list --json | jq -c '[.vms[].bios_uuid] | sort | reverse')" "only the export keeps the UUID"
	on n1 sh -ec "clusterctl config export > /root/c.json; clusterctl vm set c --threads auto --asset-tag ''; clusterctl config import /root/c.json" || fail config
	is "$before" "$(platform c)" "the configuration has the platform"
	ctl n1 vm delete a && ctl n1 vm delete c && on n1 rm -rf $V/export $V/a.img $V/a-2.img || fail "vm delete"
}

firmware() {
	local bus
	copies
	mkdir -p "$W/cd/boot/grub" && echo 'smbios -t 1 -s 5' > "$W/cd/boot/grub/grub.cfg" &&
		grub-mkrescue -o "$W/grub.img" "$W/cd" 2> /dev/null && truncate -s %4096 "$W/grub.img" && push n1 "$W/grub.img" $V/p.img || fail GRUB
	ctl n1 vm create p --os windows --memory 128M --disk vol1/empty.img,size=1M --net vmbr0,mac=52:54:00:00:00:43 --netboot on --cdrom vol1/p.img &&
		ctl n1 vm start p --to n1 --timeout 300 || fail "VM p"
	on n1 timeout 200 tcpdump -i vmbr0 -c 1 ether src 52:54:00:00:00:43 and udp port 67 || fail "iPXE sends nothing"
	vm_discard p
	uefi_ready n1
	on n1 sh -c "echo 200000 > $TIMER" # iPXE counts ticks
	must vm create p --os windows --memory 128M --firmware uefi --disk vol1/empty.img,size=1M --net vmbr0,mac=52:54:00:00:00:44 --netboot on
	must vm start p --to n1
	on n1 timeout 500 tcpdump -i vmbr0 -c 1 ether src 52:54:00:00:00:44 and udp port 67 || fail "OVMF sends nothing on the e1000e"
	vm_discard p
	uefi_ready n1
	for bus in sata nvme; do
		ctl n1 vm create p --os windows --memory 128M --firmware uefi --disk vol1/p.img --disk-bus $bus --product "on $bus" &&
			ctl n1 vm start p --to n1 --timeout 300 || fail "VM p"
		wait_for 400 "OVMF starts GRUB, which reads SMBIOS" serial_said n1 p "on $bus"
		vm_discard p
	done
}

for part in $(parts); do
	$part
	on n1 rm $V/p.img
done
