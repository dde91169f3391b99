#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 cluster
# lab-long: 4 minutes
# The legacy machine type: a disk and a network come to a VM that runs, and leave it: a stock Linux guest finds and uses them, also where it moves meanwhile.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

cluster_with_volume n1 n2 n3
serial_has() { on "$1" grep -aq "$2" /run/holdfast/vm/hot/serial.log; }
disks() { ctl n3 vm show hot --json | jq -c '[.vm.disks[].path]'; }

ctl n1 vm create hot --machine-type legacy --kernel "$H/vmlinuz" --initrd "$H/initrd" --memory 128M --disk vol1/hot.img,size=1M \
	--append "console=ttyS0 quiet hf.idle=1 hf.hot=1" || fail "vm create"
ctl n1 vm start hot --to n2 --timeout 600 || fail "vm start"
wait_for 300 "its guest runs" serial_has n2 "guest: ready"

say "a disk comes"
ctl n1 vm disk add hot vol1/more.img,size=16M,iops=500 --timeout 600 || fail "vm disk add"
is '["hot.img","more.img"]' "$(disks)" "its disks"
wait_for 60 "its guest writes to it" serial_has n2 "guest: vdb wrote"

say "it moves with the VM"
ctl n1 vm migrate hot --to n1 --live --timeout 600 || fail "vm migrate"
wait_for 60 "its guest writes to it there" serial_has n1 "guest: vdb wrote"

say "it leaves, while the guest uses it; the one from which it started stays"
refused "at boot" n1 vm disk remove hot hot.img
ctl n3 vm disk remove hot more.img --keep --timeout 600 || fail "vm disk remove"
is '["hot.img"]' "$(disks)" "its disks"
wait_for 60 "its guest is without it" serial_has n1 "guest: has now:\\."
on n3 sh -c 'head -c 4 /clusterstorage/vol1/more.img' | grep -q "^hot " || fail "what the guest wrote is not there"

say "a network comes, and leaves"
ctl n1 vm set hot --net vmbr0 --timeout 600 || fail "vm set --net"
wait_for 60 "its guest has it" serial_has n1 "guest: has now: eth0"
on n1 sh -c 'ls /sys/class/net/vmbr0/brif' | grep -q '^hf' || fail "it is in no switch"
ctl n1 vm set hot --net none --timeout 600 || fail "vm set --net none"
lacks ^hf "it has left the switch" on n1 ls /sys/class/net/vmbr0/brif

ctl n1 --timeout 600 vm stop hot --force || fail "vm stop"
ctl n1 vm delete hot || fail "vm delete"
on n1 rm /clusterstorage/vol1/more.img

say "8 disks, a CD, a cloud-init seed and 4 NICs; settings that wait for a cold start"
on n1 sh -c 'head -c 1M /dev/zero > /clusterstorage/vol1/hot.iso && echo "#cloud-config" > /root/user-data'
shown() { ctl n1 vm show hot --json | jq -c ".vm | $1"; }
nics=(--net vmbr0 --net vmbr0 --net vmbr0)
ctl n1 vm create hot --kernel "$H/vmlinuz" --initrd "$H/initrd" --memory 128M --append "console=ttyS0 quiet hf.idle=1 hf.hot=1" "${nics[@]}" \
	--disk=vol1/hot{1..7}.img,size=1M --machine-type legacy --cdrom vol1/hot.iso --cloud-init /root/user-data --display-name 'Бухгалтерия' --tags prod,erp ||
	fail "vm create"
ctl n1 vm start hot --to n2 --timeout 600 || fail "vm start"
wait_for 300 "the guest runs" serial_has n2 "guest: ready"
ctl n1 vm disk add hot vol1/hot8.img,size=1M --timeout 600 || fail "the eighth disk"
fails_with "8 disks" n1 vm disk add hot vol1/hot9.img,size=1M
ctl n1 vm set hot "${nics[@]}" --net vmbr0 --timeout 600 || fail "the fourth NIC"
fails_with "16 NICs" n1 vm set hot --net=vmbr{0..16}
wait_for 120 "the guest has the fourth NIC" serial_has n2 "guest: has now:.* eth3"
ctl n1 vm set hot --memory 192M || fail "vm set"
ctl n1 vm migrate hot --to n1 --live --timeout 600 || fail "vm migrate"
wait_for 120 "the guest writes after the migration" serial_has n1 "guest: vd. wrote"
ctl n1 vm show hot
is '[128,{"memory_mib":192},"Бухгалтерия"]' "$(shown '[.memory_mib, .pending, .policy.display_name]')" "the change is still pending"
ctl n1 vm stop hot --force || fail "vm stop"
ctl n1 vm start hot --to n3 --timeout 600 || fail "vm start"
is '[192,{}]' "$(shown '[.memory_mib, .pending]')" "the cold start has applied the change"
wait_for 300 "the guest boots with all NICs" serial_has n3 "guest: has now:.* eth3"
ctl n1 vm stop hot --force && ctl n1 vm delete hot || fail "vm delete"
