#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=1 luns=1
# lab-short: 5 minutes
# One vmm on one node, no cluster: what cannot start says why; a stock kernel boots, writes its disk,
# answers over the bridge, talks on serial port and console, obeys the power button; SIGTERM ends it.
. "$(dirname "$0")/lib.sh"
# shellcheck source=one-vmm.sh
. "$LAB_DIR/one-vmm.sh"
APPEND="hf.ram_mib=8 hf.tell_every=20 hf.interval_ms=10"

on n1 sh -c "echo 'not a kernel' > $D/text"
refused() { # refused WHAT TEXT-IN-THE-ERROR MEMBERS [WRAPPER]
	local out
	out=$(config "$3" "timeout 60 ${4:-} $D/vmm --foreground --config $D/config.json < /dev/null 2>&1")
	[ $? = 1 ] || fail "$1: exit status is not 1: $out"
	case $out in *"$2"*) say "ok: refused: $1" ;; *) fail "$1: the error does not say '$2': $out" ;; esac
}
refused "a kernel that is not a kernel" "allowed: a 64-bit Linux bzImage" "$C,\"kernel\":\"$D/text\""
refused "no kernel" "$D/none: No such file" "$C,\"kernel\":\"$D/none\""
refused "a disk that is not there" "disk $D/none" "$C,$K,\"disks\":[{\"file\":\"$D/none\"}]"
refused "a disk of odd size" "multiple of 512" "$C,$K,\"disks\":[{\"file\":\"$D/text\"}]"
refused "too little memory" "need at least" "\"cpus\":1,$K,\"memory_mib\":32"
on n1 sh -c ": > $D/empty; ln -f $D/disk.img $D/other.img; truncate -s 16M $D/ro; modprobe loop 2>/dev/null
	losetup -r -f --show $D/ro > $D/ro.loop" || fail "no loop device"
RO=$(on n1 cat $D/ro.loop)
refused "an empty initrd" "initrd $D/empty: 0 bytes; allowed" "$C,\"kernel\":\"$D/vmlinuz\",\"initrd\":\"$D/empty\""
refused "more memory than the host has" "memory_mib: 1048576; allowed on this host" "\"cpus\":1,$K,\"memory_mib\":1048576"
refused "two names of one file" "the same file as disk" "$C,$K,\"disks\":[{\"file\":\"$D/disk.img\"},{\"file\":\"$D/other.img\"}]"
refused "a read-only device" "$RO: the device is read-only; allowed" "$C,$K,\"disks\":[{\"file\":\"$RO\"}]"
BIOS=/usr/share/seabios/bios-256k.bin
on n1 sh -c "cd $D; head -c 128K $BIOS > half; head -c 100000 $BIOS > odd; truncate -s 512M huge; yes | head -c 1M > nvram" || fail "the firmwares"
for file in CODE VARS; do push n1 /usr/share/OVMF/OVMF_${file}_4M.fd $D/$file || fail "package ovmf"; done
UEFI="$C,\"firmware\":\"$D/CODE\",\"vars\""
refused "half a firmware" "firmware $D/half: no reset vector" "$C,\"firmware\":\"$D/half\""
for file in odd huge; do refused "a firmware of $file size" "firmware $D/$file: invalid size" "$C,\"firmware\":\"$D/$file\""; done
refused "truncated variables" "vars $D/odd: invalid size" "$UEFI:\"$D/odd\",\"disks\":[{\"file\":\"$D/nvram\",\"nvram\":true}]"
refused "garbage as NVRAM" "unknown contents" "$UEFI:\"$D/VARS\",\"disks\":[{\"file\":\"$D/nvram\",\"nvram\":true}]"
refused "a truncated ISO" "$D/odd" "$C,\"firmware\":\"$BIOS\",\"disks\":[{\"file\":\"$D/odd\",\"cdrom\":true,\"readonly\":true}]"
refused "a host without KVM" "/dev/kvm: No such file" "$C,$K" "unshare -m sh -c 'mount -t tmpfs none /dev && exec \"\$@\"' sh"
refused "too many processors" "cpus: 65; allowed: an integer from 1 to 64" "\"cpus\":65,\"memory_mib\":128,$K"

boot() { start "\"cpus\":$1,$K,\"memory_mib\":128,\"disks\":[{\"file\":\"$D/disk.img\"}]"; }  # boot CPUS
guest_prints() { serial_has "$1" || { ended && fail "the vmm has ended before the guest printed '$1'"; }; }
boot 3
wait_for 300 "a stamp of generation 5 is on the disk" guest_prints '^ack [0-9]* 5 '
serial_has 'Brought up 1 node, 3 CPUs' || fail "the guest has not three processors"
wait_for 120 "the guest answers over the bridge" on n1 ping -q -c 1 -W 5 $GUEST
is 64078 "$(on n1 sh -c "stat -c %u /proc/\$(cat $D/run/vmm.pid)")" "the vmm is a user of its own"
is 0000000000000000 "$(on n1 sh -c "sed -n 's/^CapPrm:[[:space:]]*//p' /proc/\$(cat $D/run/vmm.pid)/status")" "without capabilities"
is 2 "$(on n1 sh -c "sed -n 's/^Seccomp:[[:space:]]*//p' /proc/\$(cat $D/run/vmm.pid)/status")" "with a system call filter"
is 0:700 "$(on n1 stat -c %u:%a $D/run)" "the run folder is root's"
second=$(on n1 timeout 60 $D/vmm --foreground --config $D/config.json 2>&1) && fail "a second vmm runs on the folder"
case $second in *"another vmm"*) say "ok: a second vmm on the folder is refused" ;; *) fail "a second vmm: $second" ;; esac
serial_has 'Linux version' && on n1 test -S $D/run/serial.sock -a -S $D/run/console.sock || fail "the second one took something of the first"
late=$(on n1 sh -c "timeout 20 socat -u -T 5 UNIX-CONNECT:$D/run/serial.sock - | grep -ac 'Linux version'")
[ "$late" -ge 1 ] || fail "a late reader of serial.sock does not see the boot"
say "ok: a late reader of the serial port sees the boot"
ctl shutdown || fail "shutdown"
wait_for 240 "the power button ends the VM" ended
on n1 grep -q 'guest-shutdown' $D/run/vmm.log || fail "vmm.log does not say guest-shutdown"
stamps_whole $D/disk.img

boot 8
wait_for 400 "eight vCPUs boot" guest_prints 'guest: ready'
serial_has 'Brought up 1 node, 8 CPUs' || fail "the guest has not eight processors"
on n1 sh -c "kill -TERM \$(cat $D/run/vmm.pid)"
wait_for 240 "SIGTERM ends the VM" ended
refute "the tap is left behind" on n1 test -e /sys/class/net/t0
on n1 losetup -d "$RO"
