#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=1 luns=1
# lab-long: 4 minutes
# One vmm on one node, no cluster, with disks that are not as usual: a sparse image on a file system without room for it, which stops
# the guest until there is some; an image on a file system over 4096-byte sectors, which the guest is told; a read-only disk.
. "$(dirname "$0")/lib.sh"
# shellcheck source=one-vmm.sh
. "$LAB_DIR/one-vmm.sh"
APPEND="quiet hf.log=1 hf.ram_mib=8 hf.tell_every=20 hf.interval_ms=10"

on n1 sh -c "modprobe loop 2> /dev/null; truncate -s 16M $D/ro && losetup -r -f --show $D/ro > $D/ro.loop &&
	mkdir -p $D/m $D/k && truncate -s 40M $D/lun && truncate -s 32M $D/lun4k &&
	mkfs.ext4 -q -m 0 $D/lun && mount -o loop $D/lun $D/m && truncate -s 16M $D/m/disk.img &&
	loop=\$(losetup -f --show -b 4096 $D/lun4k) && mkfs.ext4 -q -b 4096 \$loop && mount \$loop $D/k && truncate -s 8M $D/k/disk.img &&
	{ dd if=/dev/zero of=$D/m/filler bs=1M 2> /dev/null; truncate -s -128K $D/m/filler && sync; }" ||
	fail "small file systems"
RO=$(on n1 cat $D/ro.loop)
start "$C,$K,\"disks\":[{\"file\":\"$D/m/disk.img\"},{\"file\":\"$D/k/disk.img\"},{\"file\":\"$RO\",\"readonly\":true}]"
wait_for 300 "the guest sees its disks" serial_has 'vdc. .*logical blocks'
serial_has 'vda. .* 512-byte logical blocks' && serial_has 'vdb. 2048 4096-byte logical blocks' || fail "the guest is not told 4096: $(on n1 grep -a logical $D/run/serial.log)"
say "ok: the guest is told blocks of 4096 bytes"
stalled() { ctl status | grep -q '"stalled": "no space on the file system of disk'; }
wait_for 300 "the full file system stops the guest" stalled || fail "status: $(ctl status)"
status=$(ctl status)
case $status in *'"state": "running"'*) ;; *) fail "status: $status" ;; esac
case $status in *'"state": "no-space"'*) ;; *) fail "status: $status" ;; esac
case $status in *'"errors": '[1-9]*) fail "the guest was given an error: $status" ;; esac
case $status in *'"readonly": true'*) ;; *) fail "status: $status" ;; esac
refute "a VM whose writes wait is saved" ctl save path=$D/saved 2> "$W/refused"
grep -q 'no space on the file system of disk' "$W/refused" || fail "save: $(cat "$W/refused")"
on n1 sh -c "rm -f $D/m/filler && sync"
ctl resume > /dev/null || fail "resume"
goes_on() { ! stalled; }
wait_for 120 "it goes on when there is room" goes_on
log_has() { on n1 grep -q "$1" $D/run/vmm.log; }
log_has 'is full.*paused' && log_has 'writes completed' || fail "vmm.log: $(on n1 cat $D/run/vmm.log)"
wait_for 300 "it writes more" serial_has '^ack [0-9]* 5 '
ctl shutdown || fail "shutdown"
wait_for 240 "it ends" ended
stamps_whole $D/m/disk.img
on n1 sh -c "umount $D/m $D/k; losetup -D"
